// The releases of each component: the directories that it has run from, who deployed them, and which were withdrawn. They follow
// from the revisions, but are remembered for longer.

import { isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import type { DeployedRelease } from '@reknit/model';
import { isFront } from '@reknit/proxy';
import { isRollback } from '@reknit/rollout';

export interface Release extends Omit<DeployedRelease, 'name'> {
  readonly component: string;
  readonly path: string;
  /** The `cwd` that led there, if that was another path. */
  readonly link?: string | undefined;
  readonly withdrawn?: Withdrawal | undefined;
}

export interface Withdrawal {
  /** This is absent if its own deploy has failed or was cancelled. */
  readonly by?: string | undefined;
  readonly at: number;
}

/** One revision, with the components of all hosts that are known. The last of a name counts. */
interface Deploy extends Omit<DeployedRelease, 'name'> {
  readonly components: readonly ProcessComponent[];
  readonly undoes?: number | undefined;
  readonly code?: string | undefined;
}

/** Hosts rarely keep as many releases of one program. */
const PER_COMPONENT_MAX = 20;
/** Each takes about 200 bytes. */
const RELEASES_MAX = 2000;

/** A database and its fronts do not run from their `cwd`. */
const hasReleases = (each: ProcessComponent): boolean =>
  each.replication === undefined && isStartedByAgent(each) && !isFront(each);

/** @param known the release in force is the last one of its component */
export function withDeploy(
  known: readonly Release[],
  { components, revision, by, code, at, undoes }: Deploy,
): readonly Release[] {
  const user = by.replace(/ \(.*\)$/, '');
  const withdrawn = undoes !== undefined ? { at } : isRollback({ code }) ? { by: user, at } : undefined;
  const byName = new Map(components.filter(hasReleases).map((each) => [each.name, each]));
  return [...byName.values()].reduce((all, { name: component, cwd, release: path = cwd }) => {
    const own = all.filter((each) => each.component === component);
    if (own.at(-1)?.path === path) return all;
    const earlier = own.find((each) => each.path === path);
    const deployed = (withdrawn && earlier) ?? {
      component,
      path,
      link: cwd === path ? earlier?.link : cwd,
      revision,
      by: user,
      at,
    };
    const past = own.filter((each) => each !== earlier).map((each) => (each === own.at(-1) ? { ...each, withdrawn } : each));
    const kept = [...past, { ...deployed, withdrawn: undefined }].slice(-PER_COMPONENT_MAX);
    return [...all.filter((each) => !own.includes(each)), ...kept].slice(-RELEASES_MAX);
  }, known);
}

/**
 * The name is the directory below `releases`, or else the last part of the path that tells it from its link or its neighbour. A
 * directory that has neither is no release.
 */
export function nameOfRelease(
  { component, path, link }: Pick<Release, 'component' | 'path' | 'link'>,
  all: readonly Release[],
): string | undefined {
  const other = (link ?? all.findLast((each) => each.component === component && each.path !== path)?.path)?.split('/');
  const parts = path.split('/');
  const differing = other && (parts.findLast((part, at) => part !== other.at(at - parts.length)) || path);
  const below = parts.includes('releases') ? parts[parts.lastIndexOf('releases') + 1] : undefined;
  return below === undefined || other?.includes(below) ? differing : below;
}

export type NamedRelease = Release & DeployedRelease;

/** Returns the remembered release that this declaration runs. */
export function releaseOf(
  { name: component, cwd, release: path = cwd }: ProcessComponent,
  all: readonly Release[],
): NamedRelease | undefined {
  const found = all.find((each) => each.component === component && each.path === path);
  const name = found && nameOfRelease(found, all);
  return found && name ? { ...found, name } : undefined;
}

/** Returns the release of each component that has one. The last component of a name counts. */
export const releasesOf = (components: readonly ProcessComponent[], all: readonly Release[]): readonly NamedRelease[] =>
  [...new Map(components.map((each) => [each.name, each])).values()].flatMap((each) => releaseOf(each, all) ?? []);
