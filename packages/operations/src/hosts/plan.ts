// Decides which steps are left of a change of hosts, and what it puts at risk. It does no I/O.
//
// The new host joins beside the old one, which leaves only then. A living host waits until its data are copied. A dead one has nothing
// to give, so its member goes first, and the copies are awaited last.

import { hasKeptCopy } from '@reknit/engine';
import { lostByChange, type RoleReport, refusalOfLoss } from '@reknit/failover';
import { isServing, type Outage, outagesAfterStop } from '@reknit/health';
import { hostsOf, type RosterHost, stayingInstancesIn } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { lacksMajority, sayKeptFiles } from '@reknit/model';
import { plural } from '../common/format.js';
import { OperationError } from '../common/operation-error.js';
import type { HostChange } from './request.js';
import { isListed, memberOn, primaryOf, reportOf, rolesOf, type Survey, shardsOn } from './survey.js';

export type StepKind =
  | 'join'
  | 'add-member'
  | 'extend'
  | 'start'
  | 'check'
  | 'copy'
  | 'drain'
  | 'move-shards'
  | 'move-member'
  | 'remove-member'
  | 'remove'
  | 'shrink'
  | 'verify';

export interface Situation extends HostChange {
  readonly seen: Survey;
  /** What the fleet runs, without proxies. */
  readonly components: readonly ProcessComponent[];
  readonly isPerHost: boolean;
}

export interface LastCopy {
  readonly name: string;
  readonly text: string;
  /** Otherwise it is copied before the host goes. */
  readonly isLost: boolean;
}

export interface HostPlan extends HostChange {
  /** The old host is still in the fleet, and its agent does not report. */
  readonly isUnreachable: boolean;
  readonly steps: readonly { readonly kind: StepKind; readonly text: string }[];
  readonly lastCopies: readonly LastCopy[];
  /** The components that would go on running on an unreachable host if it were only cut off. */
  readonly unfenced: readonly string[];
  readonly warnings: readonly string[];
}

const ORDER: Readonly<Record<'living' | 'dead', readonly StepKind[]>> = {
  living: [
    'join',
    'add-member',
    'extend',
    'start',
    'check',
    'copy',
    'move-shards',
    'drain',
    'remove-member',
    'remove',
    'shrink',
    'move-member',
    'verify',
  ],
  dead: ['remove-member', 'join', 'add-member', 'extend', 'start', 'remove', 'shrink', 'move-member', 'check', 'copy', 'verify'],
};

type Texts = Partial<Record<StepKind, string | false>>;

const on = ({ components }: Situation, { name }: RosterHost): readonly ProcessComponent[] =>
  components.filter((each) => hostsOf(each).includes(name));
const isDatabase = ({ replication }: ProcessComponent): boolean => replication !== undefined;
const namesOf = (all: readonly { readonly name: string }[]): string => all.map(({ name }) => name).join(', ');

/** @param final the components of the file at the end of the change */
export function planChange(situation: Situation, final: readonly ProcessComponent[]): HostPlan {
  const { seen, old, added } = situation;
  const leaving = old !== undefined && isListed(seen, old) ? old : undefined;
  const isLiving = old === undefined || reportOf(seen, old.name) !== undefined;
  const numbered = old === undefined || situation.isPerHost ? undefined : memberOn(seen, old);
  const texts: Texts = {
    ...(added && stepsOfAdded({ ...situation, components: final }, added)),
    ...(leaving && stepsOfOld(situation, leaving)),
    ...(old && { shrink: `take ${old.name} out of reknit.yaml, and of all databases, proxies and programs` }),
    ...(numbered && { 'move-member': `replace the member ${numbered.name} on a spare` }),
    verify: 'check that programs serve, and that shards have their replicas',
  };
  const isUnreachable = leaving !== undefined && !isLiving;
  const unfenced = (isUnreachable ? on(situation, leaving) : []).filter(
    (each) => !isDatabase(each) && (each.policy.whenCutOff === 'run' || isOnlyOnOld(situation, each)),
  );
  return {
    ...{ old, added, isUnreachable },
    steps: ORDER[isLiving ? 'living' : 'dead'].flatMap((kind) => (texts[kind] ? [{ kind, text: texts[kind] }] : [])),
    lastCopies: leaving === undefined ? [] : lastCopiesOn(situation, leaving),
    unfenced: unfenced.map(({ name }) => name),
    warnings: warningsOf(situation, leaving),
  };
}

const isOnlyOnOld = ({ old, added }: Situation, component: ProcessComponent): boolean =>
  hostsOf(component).every((host) => host === old?.name || host === added?.name);

function stepsOfAdded(situation: Situation, added: RosterHost): Texts {
  const { seen, old, isPerHost } = situation;
  const { name, address } = added;
  const own = on(situation, added);
  const declares = own.length === 0 ? '' : `, and declare ${namesOf(own)} there`;
  return {
    join: !isListed(seen, added) && `tell all agents of ${name} at ${address}`,
    'add-member': isPerHost && memberOn(seen, added) === undefined && `add the member ${name} to the store`,
    extend: (old === undefined || isListed(seen, old)) && `enter ${name} in reknit.yaml${declares}`,
    start:
      (reportOf(seen, name) === undefined || (isPerHost && memberOn(seen, added)?.role !== 'voter')) && `start Reknit on ${name}`,
    check: own.length > 0 && `check that ${name} can run ${namesOf(own)}`,
    copy: own.some(isDatabase) && `copy ${namesOf(own.filter(isDatabase))} to ${name}`,
  };
}

function stepsOfOld({ seen, isPerHost }: Situation, old: RosterHost): Texts {
  const { name } = old;
  const [member, report] = [memberOn(seen, old), reportOf(seen, name)];
  const shards = shardsOn(seen, member).length;
  const primaries = (report?.replicas ?? []).flatMap(({ term, component }) => (term === undefined ? [] : component));
  const rebuilds = report === undefined && shards > 0 ? `, which rebuilds ${plural(shards, 'shard')}` : '';
  return {
    drain: `move the programs off ${name}${primaries.length === 0 ? '' : `, and switch ${primaries.join(', ')} over, which ends open connections`}`,
    'move-shards': isPerHost && shards > 0 && `move ${plural(shards, 'shard')} off ${name}`,
    'remove-member': isPerHost && member !== undefined && `remove the member ${name} from the store${rebuilds}`,
    remove: `remove ${name} from the fleet; it stops everything${report === undefined ? ' if it returns' : ', and keeps its files'}`,
  };
}

/** Of a host that is down, its last report counts. */
const keptCopiesOn = ({ hosts }: Survey, old: RosterHost): readonly RoleReport[] =>
  (hosts.find(({ name }) => name === old.name)?.report?.replicas ?? []).filter(hasKeptCopy);

export function lastCopiesOn(situation: Situation, old: RosterHost): readonly LastCopy[] {
  const { seen } = situation;
  const [member, report] = [memberOn(seen, old), reportOf(seen, old.name)];
  const shards = shardsOn(seen, member).flatMap((shard): readonly LastCopy[] => {
    const { name, members, unavailable } = shard;
    if (!lacksMajority({ ...shard, unavailable: [...new Set([...unavailable, member!.name])] })) return [];
    const text = `shard ${name} has ${members.length === 1 ? 'no other replica' : 'no majority without it'}`;
    return [{ name, text, isLost: report === undefined }];
  });
  const databases = on(situation, old)
    .filter(isDatabase)
    .flatMap(({ name }): readonly LastCopy[] => {
      const others = rolesOf(seen, name).filter((each) => each.name !== old.name);
      if (others.some(({ term, observation }) => term?.serves === true || (report && observation?.isStreaming))) return [];
      const text = others.some(({ observation }) => observation?.data === 'present')
        ? `no other instance of ${name} is known to have its latest writes (see  reknit why ${name} )`
        : `no other host has the data of ${name}`;
      return [{ name, text, isLost: report === undefined }];
    });
  const volatile = on(situation, old).filter((each) => each.policy.state === 'volatile' && !isDatabase(each));
  const memories = (report?.subjects ?? [])
    .filter((each) => isServing(each) && volatile.some(({ name }) => name === each.component))
    .map(({ subject: name }) => ({ name, text: `${name} keeps its state only in memory`, isLost: true }));
  const kept = keptCopiesOn(seen, old).map(({ subject: name }) => ({
    name,
    text: `${name} has a kept copy, which may hold writes that the primary lacks`,
    isLost: true,
  }));
  const files = stayingInstancesIn(seen.hosts)
    .filter(
      ({ host, component }) =>
        host === old.name && on(situation, old).some((each) => each.name === component && !isDatabase(each)),
    )
    .map(({ subject: name, files }) => ({
      name,
      text: `${name} would start without its files, because ${sayKeptFiles(name, files).text}`,
      isLost: true,
    }));
  return [...shards, ...databases, ...kept, ...memories, ...files];
}

function warningsOf(situation: Situation, old: RosterHost | undefined): readonly string[] {
  const { seen, added, isPerHost } = situation;
  const others = seen.roster.hosts.filter(({ name }) => name !== old?.name && name !== added?.name);
  const own = old === undefined ? [] : on(situation, old);
  const shrinks = old !== undefined && added === undefined;
  return [
    ...(shrinks ? outagesWithout(situation, old) : []).map(({ text }) => `without host ${old!.name}, ${text}`),
    ...others
      .filter(({ name }) => reportOf(seen, name) === undefined)
      .map(({ name }) => `host ${name} does not report, and learns of the change when it returns`),
    ...own
      .filter((each) => !isDatabase(each) && isOnlyOnOld(situation, each))
      .map(({ name }) => `${name} has run only on ${old!.name}, and its files do not move`),
    ...own
      .filter((each) => shrinks && isDatabase(each) && hostsOf(each).length === 2)
      .map(({ name }) => `${name} is left without a replica`),
    ...(shrinks && isPerHost && others.length < 3
      ? [`with ${plural(others.length, 'member')}, the store stops when one fails`]
      : []),
  ];
}

/** A numbered member stops with its host, and its successor copies from the others. Any other is removed first. */
function outagesWithout({ seen, isPerHost }: Situation, old: RosterHost): readonly Outage[] {
  const member = memberOn(seen, old);
  const voters = member === undefined ? [] : seen.members.filter(({ role }) => role === 'voter').map(({ name }) => name);
  // Its shards are moved first, and nothing is stopped for want of the store, because that is refused.
  const stop = { host: old.name, handsOver: true, drainedHosts: seen.drainedHosts ?? [], shards: [], singletons: [] };
  return outagesAfterStop({ now: 0, hosts: seen.hosts }, { voters, removedVoter: isPerHost ? member?.name : undefined, ...stop });
}

export function whyNoMajorityWithout(situation: Situation, old: RosterHost): string | undefined {
  // The successor's member votes before this one leaves.
  if (situation.isPerHost && situation.added !== undefined) return undefined;
  const outage = outagesWithout(situation, old).find(({ kind }) => kind === 'store');
  return outage && `without host ${old.name}, ${outage.text}`;
}

/** Refuses what no flag allows. @throws OperationError */
export function refuseImpossible(situation: Situation): void {
  const { seen, old, added, isPerHost } = situation;
  if (old === undefined || !isListed(seen, old)) return;
  const replace = `use  reknit host replace ${old.name} NAME=ADDRESS`;
  const stranded = added === undefined ? on(situation, old).filter((each) => isOnlyOnOld(situation, each)) : [];
  if (stranded.length > 0)
    throw new OperationError(
      `${namesOf(stranded)} may run on no other host than ${old.name}`,
      `${replace} , or change  hosts:  with  reknit apply --fleet  first`,
    );
  if (reportOf(seen, old.name) === undefined) return;
  const kept = keptCopiesOn(seen, old)[0];
  if (kept !== undefined)
    throw new OperationError(
      `host ${old.name} has a kept copy of ${kept.component}, which may hold writes that the primary lacks`,
      `first promote or discard ${kept.subject} with  reknit copies ${kept.component}`,
    );
  for (const { component, inspection } of reportOf(seen, old.name)?.replicas?.filter(({ term }) => term !== undefined) ?? []) {
    const lost = lostByChange(inspection, []);
    // The only instance has nobody to hand over to before the new host has its copy. The drain refuses then.
    if (lost.length > 0 && rolesOf(seen, component).length > 1)
      throw new OperationError(`host ${old.name} has the primary of ${component}`, refusalOfLoss(component, lost));
  }
  const shards = shardsOn(seen, memberOn(seen, old));
  const lack = whyNoMajorityWithout(situation, old);
  if (lack !== undefined)
    throw new OperationError(lack, 'the store needs a majority, so first start or replace the hosts that are down');
  const tight = shards.find(({ replicas }) => isPerHost && added === undefined && replicas >= seen.members.length);
  if (tight !== undefined) throw new OperationError(`shard ${tight.name} needs ${plural(tight.replicas, 'member')}`, replace);
  const unled = on(situation, old).find((each) => isDatabase(each) && primaryOf(seen, each.name) === undefined);
  if (unled !== undefined)
    throw new OperationError(
      `${unled.name} has no primary, so ${old.name} may have its latest data`,
      `see  reknit why ${unled.name}`,
    );
  const [last] = lastCopiesOn(situation, old).filter(({ name, isLost }) =>
    shards.some((each) => each.name === name) ? !isPerHost : !isLost && !added,
  );
  if (last !== undefined)
    throw new OperationError(
      `host ${old.name} has a last copy: ${last.text}`,
      'wait for a replica, or move shards with  reknit member drain',
    );
}

export interface Consent {
  readonly confirmOff?: boolean | undefined;
  readonly acceptLoss?: boolean | undefined;
}

/** @throws OperationError */
export function requireConsent({ old, isUnreachable, lastCopies }: HostPlan, { confirmOff, acceptLoss }: Consent): void {
  const lost = lastCopies.filter(({ isLost }) => isLost);
  if (isUnreachable && confirmOff !== true)
    throw new OperationError(
      `host ${old!.name} does not answer, and may still run`,
      'start Reknit there, or make sure that the machine is off and add --confirm-off',
    );
  if (lost.length > 0 && acceptLoss !== true)
    throw new OperationError(
      `the last copy of ${namesOf(lost)} would be lost with host ${old!.name}`,
      'save it first, or give it up with --accept-loss',
    );
}
