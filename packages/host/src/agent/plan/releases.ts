// Names the releases that a change deploys, and finds those that were withdrawn before.

import { say } from '@reknit/base/codes';
import type { ProcessComponent } from '@reknit/kinds';
import { agentConfigPath } from '../desired/config-file.js';
import { readReleases } from '../desired/history.js';
import { nameOfRelease, releasesOf, withDeploy } from '../desired/releases.js';
import { type Finding, type PlannedRelease, refusal } from './contract.js';
import type { HostsAnswer, Scope } from './shares.js';

export function plannedReleases(
  { config: { dataDir, gossip } }: Scope,
  { shares, changes, hosts }: HostsAnswer,
): readonly PlannedRelease[] {
  const known = readReleases(agentConfigPath(dataDir));
  const isChanged = ({ name }: ProcessComponent): boolean => changes.some(({ component }) => component === name);
  // This host remembers its own paths, so its share comes last.
  const components = [...shares, ...shares.filter(({ host }) => host === gossip?.host)]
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

const localMinute = (at: number): string =>
  new Date(at - new Date(at).getTimezoneOffset() * 60_000).toISOString().slice(0, 16).replace('T', ' ');

/** Components that share a release share its sentence. @param ofRolledBack what follows if a person has withdrawn it */
export function checkWithdrawn(releases: readonly PlannedRelease[], ofRolledBack: 'warn' | 'refuse'): readonly Finding[] {
  const returning = releases.filter(({ withdrawn }) => withdrawn !== undefined);
  return [...Map.groupBy(returning, ({ name }) => name)].map(([release, alike]) => {
    const { from, withdrawn } = alike.at(-1)!;
    const [by, time] = [alike.findLast((each) => each.withdrawn?.by)?.withdrawn?.by, localMinute(withdrawn!.at)];
    const cause = by === undefined ? say('change.undone-on', { time }) : say('change.rolled-back-by', { by, time });
    const names = alike.map(({ component }) => component);
    const reason = say('change.withdrawn', { names, release, cause, present: from?.name, path: from?.path });
    return by === undefined || ofRolledBack === 'warn' ? reason : refusal('unconfirmed', say('change.needs-yes', { reason }));
  });
}
