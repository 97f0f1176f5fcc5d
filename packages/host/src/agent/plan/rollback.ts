// The declaration that a rollback leads to.
import { type Said, say } from '@reknit/base/codes';
import type { ProcessComponent } from '@reknit/kinds';
import { withReleases } from '@reknit/programs';
import { filesChangedBy, isMigration, pinned } from '@reknit/rollout';
import { agentConfigPath } from '../desired/config-file.js';
import { type Revision, readHistory } from '../desired/history.js';
import { areSameComponents } from '../desired/same-components.js';
import { withCommonVersions } from './common-versions.js';
import { type PlanRefusal, refusal, type Target } from './contract.js';
import { keptForBackups, withPresentBackups } from './present-backups.js';
import { onPresentHosts } from './present-hosts.js';
import { whyNotPassed } from './rollback-refusal.js';
import {
  componentsIn,
  type HostsAnswer,
  hostsOf,
  type Running,
  type Scope,
  type Share,
  sharedIn,
  withUnknownHosts,
} from './shares.js';

/** Returns the revisions to which all hosts can go back together. */
export const fleetRevisions = (dataDir: string): readonly number[] =>
  earlierRevisions(readHistory(agentConfigPath(dataDir)), undefined).map(({ revision }) => revision);

/** Gives each host the components that it had in an earlier revision. `pages` and all backups stay as they are. */
export function targetOfRollback(
  { config, isFleet }: Scope,
  wanted: number | undefined,
  present: HostsAnswer,
): Target | PlanRefusal {
  // The share of one host does not show whether the others have changed.
  const hadOtherHosts = (shares: readonly Share[]): boolean =>
    config.roster !== undefined && (!isFleet || hostsIn(shares) !== hostsIn(withUnknownHosts(present.shares, present)));
  const asThen = ({ shares }: Earlier): readonly Share[] =>
    present.shares.map((share) => {
      if (hadOtherHosts(shares))
        return {
          ...share,
          components: componentsToRestore(acrossHostChange(shares, share, present.shares), share.components, shares),
        };
      const then = shares.find(({ host, isPartial }) => host === share.host && !isPartial)?.components;
      const alike = share.components.map((now) => sharedIn(shares, share.host).find(({ name }) => name === now.name) ?? now);
      return { ...share, components: componentsToRestore(then ?? alike, share.components, shares) };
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
  const history = readHistory(agentConfigPath(config.dataDir));
  const states = earlierRevisions(history, isFleet ? undefined : (config.gossip?.host ?? ''));
  const target = states.findLast((each) =>
    wanted === undefined ? each.outcome === 'applied' && differs(each) : each.revision === wanted,
  );
  const since = ({ revision }: Earlier): readonly Revision[] => history.filter((each) => each.revision > revision);
  const later = target === undefined ? states : states.slice(states.indexOf(target) + 1);
  // A revision that is asked for by its number may lie far back, but it must undo something.
  const asPresent = wanted === undefined ? later.find((each) => !differs(each)) : target && !differs(target) ? target : undefined;
  const further =
    target === undefined || target === asPresent
      ? undefined
      : { revision: target.revision, components: differingNames(restored(target), present.shares) };
  const obstacle = asPresent && whyNotPassed({ passed: since(asPresent), target: further, isFleet });
  if (obstacle !== undefined) return refusal('impossible', obstacle);
  if (target === undefined) return refusalOfUnknown(wanted, isFleet);
  const files = filesChangedBy(since(target).flatMap(({ changes }) => changes));
  const findings = [
    ...checkUnfinished(target),
    ...(files.length === 0 ? [] : [say('change.files-stay', { files })]),
    ...keptIn(target).map((name) => say('change.backup-stays', { name })),
  ];
  const shares = withUnknownHosts(restored(target), present);
  return { shares, declared: componentsIn(shares), earlier: target.revision, findings };
}

const refusalOfUnknown = (revision: number | undefined, isFleet: boolean): PlanRefusal =>
  revision === undefined
    ? refusal('impossible', say(isFleet ? 'change.no-earlier-fleet-revision' : 'change.no-earlier-revision'))
    : refusal('invalid', say(isFleet ? 'change.unknown-fleet-revision' : 'change.unknown-revision', { revision }));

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

/** What the hosts ran before a revision counts too, because they may have got that one by one. @param host undefined for the whole fleet */
function earlierRevisions(history: readonly Revision[], host: string | undefined): readonly Earlier[] {
  const isFleet = host === undefined;
  const states = history.flatMap(({ revision, outcome, components, fleet }) => {
    const { shares, before } = (isFleet ? fleet : { shares: [{ host, components, pages: [] }] }) ?? {};
    return [...(before ? [{ ...before, outcome: 'applied' as const }] : []), ...(shares ? [{ revision, outcome, shares }] : [])];
  });
  const seen = history.flatMap(({ components }) => components);
  return isFleet ? withCommonVersions(states, seen) : states;
}

/** An earlier version of a migration would not undo what the later one has done, so migrations stay as they are. */
function componentsToRestore(
  earlier: Running['components'],
  present: Running['components'],
  shares: readonly Share[],
): Running['components'] {
  const all = [...present, ...earlier, ...componentsIn(shares)];
  const staying = (old: ProcessComponent): ProcessComponent | undefined =>
    present.find((now) => now.name === old.name && old.policy.oneShot === true && isMigration(now, all));
  // The mark of a fleet's job says what is true after the rollback, also if that revision is older than the mark.
  const marked = ({ policy: { hasNoDependants: _, ...policy }, ...each }: ProcessComponent): ProcessComponent => {
    const isMarked = (present.find(({ name }) => name === each.name) ?? earlier.find(({ name }) => name === each.name))?.policy
      .hasNoDependants;
    const isPlain = isMarked && policy.oneShot && all.every((other) => !other.policy.dependsOn.includes(each.name));
    return { ...each, policy: isPlain ? { ...policy, hasNoDependants: true } : policy };
  };
  const components = earlier.map(({ fallBack: _, ...old }) => marked(staying(old) ?? old));
  const restored = pinned({ components, pages: [] }, { components: present, pages: [] });
  // A link may have moved again without an apply.
  return pinned(restored, { components: withReleases(present), pages: [] }).components;
}

function checkUnfinished({ revision, outcome, shares }: Earlier): readonly Said[] {
  const hasJobs = componentsIn(shares).some(({ policy }) => policy.oneShot === true);
  return outcome === 'applied' ? [] : [say(hasJobs ? 'change.never-applied-job' : 'change.never-applied', { revision })];
}
