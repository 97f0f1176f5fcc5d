// Lists the revisions that a host remembers, and goes back to one of them.
import { say } from '@reknit/base/codes';
import {
  agentConfigPath,
  componentsOfRevision,
  type NamedRelease,
  type Revision,
  readHistory,
  readReleases,
  releasesOf,
} from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { withReleases } from '@reknit/programs';
import { pinned } from '@reknit/rollout';
import { invalidError, OperationError } from '../../common/operation-error.js';
import type { Running } from '../databases/database-warnings.js';
import { deploymentIn, nearestDirectory } from '../deployment/deployment.js';
import { areSameComponents } from '../layout/same-components.js';
import { type ChangeOptions, type ChangeResult, change } from './change.js';
import { componentsIn, type Hosts, hostsFor, type Share, sharedIn, withUnknownHosts } from './changed-hosts.js';
import { withCommonVersions } from './common-versions.js';
import { keptForBackups, withPresentBackups } from './present-backups.js';
import { hostsOf, onPresentHosts } from './present-hosts.js';
import { refusePassing, warningOfFiles } from './rollback-refusal.js';
import { requireStayingFiles } from './staying-files.js';

export interface History {
  readonly dataDir: string;
  /** The revision that is in force. */
  readonly current: number;
  /** The declarations are left out, because they may hold secrets. */
  readonly revisions: readonly (Omit<Revision, 'components' | 'fleet'> & {
    readonly isOfFleet?: true;
    readonly releases: readonly NamedRelease[];
  })[];
}

export function listRevisions(data: string | undefined): History {
  const { dataDir, config } = deploymentIn(nearestDirectory(data));
  const known = readReleases(agentConfigPath(dataDir));
  const revisions = readHistory(agentConfigPath(dataDir)).map(({ components, fleet, ...rest }) => ({
    ...rest,
    releases: releasesOf(componentsOfRevision({ components, ...(fleet && { fleet }) }), known),
    ...(fleet && { isOfFleet: true as const }),
  }));
  return { dataDir, current: config.revision ?? 1, revisions };
}

/** Returns the revisions to which all hosts can go back together. */
export const fleetRevisions = (dataDir: string): readonly number[] =>
  earlierRevisions({ dataDir, own: '', isFleet: true }).map(({ revision }) => revision);

/** Gives each host the components that it had in an earlier revision. `pages` and all backups stay as they are. */
export async function rollBack(wanted: number | undefined, options: ChangeOptions): Promise<ChangeResult> {
  const hosts = hostsFor(deploymentIn(nearestDirectory(options.data)), options);
  const present = await hosts.ask({ kind: 'read' });
  // The share of one host does not show whether the others have changed.
  const hadOtherHosts = (shares: readonly Share[]): boolean =>
    hosts.config.roster !== undefined &&
    (!options.fleet || hostsIn(shares) !== hostsIn(withUnknownHosts(present.shares, present)));
  const asThen = ({ shares }: Earlier): readonly Share[] =>
    present.shares.map((share) => {
      if (hadOtherHosts(shares))
        return { ...share, components: componentsToRestore(acrossHostChange(shares, share, present.shares), share.components) };
      const then = shares.find(({ host, isPartial }) => host === share.host && !isPartial)?.components;
      const alike = share.components.map((now) => sharedIn(shares, share.host).find(({ name }) => name === now.name) ?? now);
      return { ...share, components: componentsToRestore(then ?? alike, share.components) };
    });
  const all = componentsIn(present.shares);
  const keptIn = (earlier: Earlier): readonly string[] => keptForBackups(componentsIn(asThen(earlier)), all);
  const restored = (earlier: Earlier): readonly Share[] => {
    const kept = keptIn(earlier);
    return asThen(earlier).map((share, at) => {
      const own = present.shares[at]!.components;
      const components = withPresentBackups(share.components, [...own, ...all]);
      return { ...share, components: [...components, ...own.filter(({ name }) => kept.includes(name))] };
    });
  };
  const differs = (earlier: Earlier): boolean =>
    restored(earlier).some(({ components }, at) => !areSameComponents(components, present.shares[at]!.components));
  const states = earlierRevisions(hosts);
  const target = states.findLast((each) =>
    wanted === undefined ? each.outcome === 'applied' && differs(each) : each.revision === wanted,
  );
  const history = readHistory(agentConfigPath(hosts.dataDir));
  const since = ({ revision }: Earlier): readonly Revision[] => history.filter((each) => each.revision > revision);
  const later = target === undefined ? states : states.slice(states.indexOf(target) + 1);
  // A revision that is asked for by its number may lie far back, but it must undo something.
  const asPresent = wanted === undefined ? later.find((each) => !differs(each)) : target && !differs(target) ? target : undefined;
  if (asPresent !== undefined)
    refusePassing({
      passed: since(asPresent),
      target:
        target === undefined || target === asPresent
          ? undefined
          : { revision: target.revision, components: differingNames(restored(target), present.shares) },
      isFleet: hosts.isFleet,
    });
  const [whose, orAlone] = options.fleet
    ? [' of the fleet', ' , or go back on one host with  reknit rollback --host NAME']
    : ['', ''];
  if (target === undefined)
    throw wanted === undefined
      ? new OperationError(`no earlier revision${whose} differs from this one`, `see  reknit history${orAlone}`)
      : invalidError(`revision ${wanted}${whose} is not in the history`, `see  reknit history${orAlone}`);
  const warnings = [
    ...warningOfUnfinished({ ...target, components: componentsIn(target.shares) }),
    ...warningOfFiles(since(target)),
    ...keptIn(target).map((name) => `warning: ${name} stays, because a rollback ends no backup; remove it with  reknit apply`),
  ];
  const shares = withUnknownHosts(restored(target), present);
  const declared = componentsIn(shares);
  await requireStayingFiles(hosts, declared);
  const request = { shares, scope: 'everything', readsLinks: false, basedOn: present.revision, warnings } as const;
  const { text: by, code } = say('revision.rollback', { by: options.by, revision: target.revision });
  return await change(hosts, { ...request, code, declared, earlier: target.revision }, { ...options, by });
}

function differingNames(one: readonly Share[], other: readonly Share[]): readonly string[] {
  const named = ({ components }: Share, name: string): readonly ProcessComponent[] =>
    components.filter((each) => each.name === name);
  return componentsIn([...one, ...other])
    .map(({ name }) => name)
    .filter((name) => one.some((share, at) => !areSameComponents(named(share, name), named(other[at]!, name))));
}

/** A host that has just been removed has no share, but the others' components still name it. */
const hostsIn = (shares: readonly Share[]): string =>
  [...new Set(shares.flatMap(({ host, components }) => [host, ...components.flatMap(hostsOf)]))].sort().join();

/** Returns what a host is to run of a revision from before the hosts of the fleet changed. */
function acrossHostChange(earlier: readonly Share[], own: Share, present: readonly Share[]): readonly ProcessComponent[] {
  const then = earlier.find(({ host }) => host === own.host)?.components;
  const kept = own.components.flatMap((now) => {
    const old = [...(then ?? []), ...componentsIn(earlier)].find(({ name }) => name === now.name);
    return old === undefined ? [] : [onPresentHosts(old, now)];
  });
  return [...kept, ...(then ?? []).filter(({ name }) => componentsIn(present).every((each) => each.name !== name))];
}

type Earlier = Pick<Revision, 'revision' | 'outcome'> & { readonly shares: readonly Share[] };

/** What the hosts ran before a revision counts too, because they may have got that one by one. */
function earlierRevisions({ dataDir, own: host, isFleet }: Pick<Hosts, 'dataDir' | 'own' | 'isFleet'>): readonly Earlier[] {
  const history = readHistory(agentConfigPath(dataDir));
  const states = history.flatMap(({ revision, outcome, components, fleet }) => {
    const { shares, before } = (isFleet ? fleet : { shares: [{ host, components, pages: [] }] }) ?? {};
    return [...(before ? [{ ...before, outcome: 'applied' as const }] : []), ...(shares ? [{ revision, outcome, shares }] : [])];
  });
  const seen = history.flatMap(({ components }) => components);
  return isFleet ? withCommonVersions(states, seen) : states;
}

/** An earlier version of a job, a migration for example, would not undo what the later one has done, so jobs stay as they are. */
export function componentsToRestore(earlier: Running['components'], present: Running['components']): Running['components'] {
  const components = earlier.map(
    ({ fallBack: _, ...old }) => (old.policy.oneShot === true && present.find(({ name }) => name === old.name)) || old,
  );
  const restored = pinned({ components, pages: [] }, { components: present, pages: [] });
  // A link may have moved again without an apply.
  return pinned(restored, { components: withReleases(present), pages: [] }).components;
}

export function warningOfUnfinished({
  revision,
  outcome,
  components,
}: Pick<Revision, 'revision' | 'outcome' | 'components'>): readonly string[] {
  if (outcome === 'applied') return [];
  const jobs = components.some(({ policy }) => policy.oneShot === true)
    ? ', and a rollback does not run its version of a job'
    : '';
  return [`warning: revision ${revision} was never applied completely${jobs}`];
}
