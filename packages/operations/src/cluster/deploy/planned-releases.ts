// Names the releases that a change deploys, and finds those that were withdrawn before.

import { agentConfigPath, nameOfRelease, readReleases, releasesOf, type Withdrawal, withDeploy } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { dateTime } from '../../common/format.js';
import { invalidError } from '../../common/operation-error.js';
import type { Answer, Hosts } from './changed-hosts.js';

export interface PlannedRelease {
  readonly component: string;
  readonly name: string;
  readonly path: string;
  /** The release that runs now, which may be the same. It is absent for a new component. */
  readonly from?: { readonly name: string; readonly path: string; readonly by: string } | undefined;
  readonly withdrawn?: Withdrawal | undefined;
}

export function plannedReleases({ dataDir, own }: Hosts, { shares, changes, hosts }: Answer): readonly PlannedRelease[] {
  const known = readReleases(agentConfigPath(dataDir));
  const isChanged = ({ name }: ProcessComponent): boolean => changes.some(({ component }) => component === name);
  // This host remembers its own paths, so its share comes last.
  const components = [...shares, ...shares.filter(({ host }) => host === own)]
    .flatMap((each) => each.components)
    .filter(isChanged);
  const next = withDeploy(known, { components, revision: 0, by: '', at: 0 });
  return releasesOf(components, next).map(({ component, name, path }) => {
    // Another host may have gone back alone.
    const returning = hosts.flatMap(({ returns = [] }) => returns).find((each) => each.component === component);
    if (returning !== undefined) return returning;
    const earlier = known.filter((each) => each.component === component);
    const present = earlier.at(-1);
    const from = present && { name: nameOfRelease(present, next) ?? present.path, path: present.path, by: present.by };
    return { component, name, path, from, withdrawn: earlier.find((each) => each.path === path)?.withdrawn };
  });
}

/** Components that share a release share its sentence. */
function returnsTo(returning: readonly PlannedRelease[]): readonly { readonly what: string; readonly cure: string }[] {
  return [...new Map(returning.map((each) => [each.name, each])).values()].map(({ name, from, withdrawn }) => {
    const { by, at } = withdrawn!;
    const components = returning.filter((each) => each.name === name).map(({ component }) => component);
    const cause = `${by === undefined ? 'its deploy was undone' : `${by} rolled it back`} on ${dateTime(at).slice(0, -':00.000'.length)}`;
    return {
      what: `this returns ${components.join(', ')} to the withdrawn release ${name}: ${cause}`,
      cure: `keep ${from?.name}, let cwd lead to ${from?.path}`,
    };
  });
}

export const warningsOfWithdrawn = (releases: readonly PlannedRelease[]): readonly string[] =>
  returnsTo(releases.filter(({ withdrawn }) => withdrawn !== undefined)).map(({ what, cure }) => `warning: ${what}. To ${cure}`);

/** A deploy that has failed by itself may be tried again, because its checks would stop it again. @throws OperationError */
export function refuseRolledBack(releases: readonly PlannedRelease[]): void {
  const [first] = returnsTo(releases.filter(({ withdrawn }) => withdrawn?.by !== undefined));
  if (first === undefined) return;
  throw invalidError(
    `nothing was changed, because ${first.what}`,
    `to ${first.cure}; to deploy it anyway, use  reknit apply --yes`,
  );
}
