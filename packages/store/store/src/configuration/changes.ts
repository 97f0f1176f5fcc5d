// Pure functions that compute the next configuration for a change, or refuse it, in etcd's order and with etcd's texts where it
// has the case. The member that is asked runs them on its own applied record, which the log's compare-and-set makes safe.

import { assert, unreachable } from '@reknit/base';
import type { MessageCode } from '@reknit/base/codes';
import type { NodeId, ProtocolName } from '@reknit/consensus';
import { type Failure, Status } from '@reknit/grpc';
import { EtcdErrors } from '../errors.js';
import type { ReportOf } from '../shards/placement.js';
import { changeTable, removalFailure, type TableChange, tableOf } from '../shards/table-changes.js';
import { describePlan, newcomer, voterIds } from './plans.js';
import type { Configuration, MemberRecord, MemberRole, Plan, PlannedChange } from './record.js';
import { type UpgradeParticipant, unfinished, upgradeOf } from './upgrade.js';

/** This is etcd's default. Each learner costs the leader as much as a voter. */
const LEARNERS_MAX = 1;
/** A request is asked again within seconds; nobody makes so many changes meanwhile. */
const REQUESTS_KEPT = 16;

export type Change =
  | {
      readonly kind: 'add';
      readonly id: NodeId;
      readonly peerUrls: readonly string[];
      readonly learner: boolean;
      /** Applies etcd's check: the reachable voters must be a majority even if the new member counted and were down. */
      readonly strict?: boolean;
    }
  | {
      readonly kind: 'remove';
      readonly member: NodeId;
      /** It is announced in the same entry, so that no crash can turn a replacement into a removal. */
      readonly successor?: Pick<MemberRecord, 'id' | 'peerUrls'> | undefined;
    }
  | { readonly kind: 'promote'; readonly member: NodeId }
  | { readonly kind: 'update'; readonly member: NodeId; readonly peerUrls: readonly string[] }
  | { readonly kind: 'replace'; readonly member: NodeId; readonly id: NodeId; readonly peerUrls: readonly string[] }
  | { readonly kind: 'switch'; readonly protocol: ProtocolName }
  /** Cancels the plan with that id, or without an id whichever plan is under way. */
  | { readonly kind: 'cancel'; readonly plan: string | undefined }
  /** The cluster's level rises: no older version is wanted back. */
  | { readonly kind: 'finish-upgrade' }
  | { readonly kind: 'shards'; readonly table: TableChange };

export interface Request {
  /** Two requests with the same id make one change. */
  readonly id: string;
  /** If it is given, the request is refused in any other epoch. */
  readonly epoch: number | undefined;
  readonly change: Change;
}

/** The other members, as seen by the member that is asked. */
export interface ClusterView {
  /** The limit on learners, if it is not etcd's default. */
  readonly learnersMax?: number | undefined;
  /** Tells whether the link to that member is up. A member always reaches itself. */
  reaches(member: NodeId): boolean;
  readonly reportOf?: ReportOf | undefined;
  /** A learner has nearly all of the log, and said so lately. */
  inSync(member: NodeId): boolean;
  /** Returns the members and agents that must speak a level before the cluster uses it. */
  participants(now: Configuration): readonly UpgradeParticipant[];
}

export type Decision =
  | { readonly kind: 'next'; readonly next: Configuration }
  /** There is nothing to do, because the request was made before or changes nothing. */
  | { readonly kind: 'settled' }
  | { readonly kind: 'refused'; readonly failure: Failure };

const SETTLED: Decision = { kind: 'settled' };

export function decide(now: Configuration, request: Request, view: ClusterView): Decision {
  const { id, epoch, change } = request;
  if (concerns(now.plan, id) || now.requests.includes(id)) return SETTLED;
  if (now.cancelled?.includes(id)) return refused(cancelledFailure);
  if (epoch !== undefined && epoch !== now.epoch) return refused(otherEpoch(epoch, now.epoch));
  if (change.kind === 'cancel') return cancel(now, id, change.plan);
  if (change.kind === 'shards') return changeShards(now, id, change.table, view);
  if (change.kind === 'remove' && change.successor !== undefined) {
    const removal = decide(now, { ...request, change: { kind: 'remove', member: change.member } }, view);
    return removal.kind === 'next' ? next(withSuccessor(now, removal.next, change.member, change.successor)) : removal;
  }
  if (now.plan !== undefined) return withPlan(now, now.plan, request, view);
  switch (change.kind) {
    case 'add':
      return add(now, id, change, view);
    case 'remove':
      return remove(now, id, change.member, view);
    case 'promote':
      return promote(now, id, change.member, view);
    case 'update':
      return update(now, id, change.member, change.peerUrls);
    case 'replace':
      return replace(now, id, change, view);
    case 'switch':
      return switchProtocol(now, id, change.protocol);
    case 'finish-upgrade':
      return finishUpgrade(now, view);
    default:
      return unreachable(change);
  }
}

/** Moves the plan to the phase in which leaders may append stop-signs. */
export const stopping = (now: Configuration, plan: Plan): Configuration => ({
  ...after(now),
  plan: { ...plan, phase: 'stopping' },
});

/** Closes a plan once every group runs as planned. */
export function closed(now: Configuration, plan: Plan): Configuration {
  const votes = new Set(plan.voters);
  const suspended = plan.change.kind === 'suspend' ? plan.change.members : [];
  const leave = ({ id, role }: MemberRecord): boolean => role === 'voter' && !votes.has(id) && !suspended.includes(id);
  const members = now.members
    .filter((member) => !leave(member))
    .map((member): MemberRecord => (suspended.includes(member.id) ? { ...member, role: 'pending', isSuspended: true } : member));
  return {
    ...requested(now, plan.id),
    epoch: now.epoch + 1,
    protocol: plan.protocol,
    members: members.map((member) => (votes.has(member.id) ? { ...member, role: 'voter' } : member)),
    removed: [...now.removed, ...now.members.filter(leave).map(({ id }) => id)],
  };
}

/** Closes a withdrawn plan once every group has begun an epoch like the one before. */
export const closedUnchanged = (now: Configuration, plan: Plan, withdrawal: string): Configuration => ({
  ...withoutPlan(now, plan, withdrawal),
  epoch: now.epoch + 1,
});

/** Tells whether the request made or withdrew the plan under way, so that its outcome is open. */
export const concerns = (plan: Plan | undefined, request: string): boolean =>
  plan !== undefined && (plan.id === request || plan.withdrawal === request);

/** Pins a member's incarnation at first contact. Returns undefined if it already has one, or is unknown. */
export function pinned(now: Configuration, id: NodeId, name: string, incarnation: string): Configuration | undefined {
  const member = now.members.find((each) => each.id === id);
  if (member === undefined || member.incarnation !== undefined) return undefined;
  return { ...after(now), plan: now.plan, members: changed(now.members, { ...member, name, incarnation }) };
}

function add(now: Configuration, request: string, change: Change & { kind: 'add' }, view: ClusterView): Decision {
  const { id, peerUrls, learner } = change;
  const failure = newMemberFailure(now, id, peerUrls);
  if (failure !== undefined) return refused(failure);
  const voters = voterIds(now.members);
  // A single member can grow only by such an addition.
  if (change.strict === true && voters.length > 1 && !hasMajority(voters, view, voters.length + 1))
    return refused(EtcdErrors.unhealthy);
  if (learner) {
    const learners = now.members.filter(({ role }) => role === 'learner');
    if (learners.length >= (view.learnersMax ?? LEARNERS_MAX)) return refused(EtcdErrors.tooManyLearners);
    return next({ ...requested(now, request), members: changed(now.members, newMember(id, peerUrls, 'learner')) });
  }
  if (!keepsQuorum(voters, voters, view)) return refused(EtcdErrors.unhealthy);
  return planned(now, request, { kind: 'add', member: id }, [...voters, id], newMember(id, peerUrls, 'pending'));
}

function remove(now: Configuration, request: string, id: NodeId, view: ClusterView): Decision {
  const member = now.members.find((each) => each.id === id);
  if (member === undefined) return refused(EtcdErrors.memberNotFound);
  if (member.role !== 'voter') return next(without(requested(now, request), id));
  const voters = voterIds(now.members);
  const rest = voters.filter((voter) => voter !== id);
  if (rest.length === 0) return refused(EtcdErrors.notEnoughStarted);
  if (!keepsQuorum(voters, rest, view)) return refused(EtcdErrors.unhealthy);
  const failure = removalFailure(now, id, (node) => view.reaches(node));
  return failure === undefined ? planned(now, request, { kind: 'remove', member: id }, rest) : refused(failure);
}

/** `resumed` plans the successor's vote once it has joined. A removal that was cancelled may have announced it already. */
function withSuccessor(
  now: Configuration,
  removal: Configuration,
  old: NodeId,
  { id, peerUrls }: Pick<MemberRecord, 'id' | 'peerUrls'>,
): Configuration {
  const others = now.members.filter((member) => member.id !== old);
  if (taken(others, peerUrls)) return removal;
  const role = now.members.find((member) => member.id === old)?.role === 'learner' ? 'learner' : 'pending';
  return { ...removal, members: changed(removal.members, newMember(id, peerUrls, role)) };
}

function promote(now: Configuration, request: string, id: NodeId, view: ClusterView): Decision {
  const member = now.members.find((each) => each.id === id);
  if (member === undefined) return refused(EtcdErrors.memberNotFound);
  if (member.role !== 'learner') return refused(EtcdErrors.memberNotLearner);
  if (member.incarnation === undefined || !view.inSync(id)) return refused(EtcdErrors.learnerNotReady);
  return planned(now, request, { kind: 'promote', member: id }, [...voterIds(now.members), id]);
}

function update(now: Configuration, request: string, id: NodeId, peerUrls: readonly string[]): Decision {
  const member = now.members.find((each) => each.id === id);
  if (member === undefined) return refused(EtcdErrors.memberNotFound);
  const others = now.members.filter((each) => each.id !== id);
  if (taken(others, peerUrls)) return refused(EtcdErrors.peerUrlExists);
  return next({ ...requested(now, request), members: changed(now.members, { ...member, peerUrls: sorted(peerUrls) }) });
}

function replace(now: Configuration, request: string, change: Change & { kind: 'replace' }, view: ClusterView): Decision {
  const { member: old, id, peerUrls } = change;
  const member = now.members.find((each) => each.id === old);
  if (member === undefined) return refused(EtcdErrors.memberNotFound);
  if (member.role !== 'voter') return refused(notAVoter(member));
  const failure = newMemberFailure(now, id, peerUrls);
  if (failure !== undefined) return refused(failure);
  const voters = voterIds(now.members);
  if (!keepsQuorum(voters, voters, view)) return refused(EtcdErrors.unhealthy);
  const shardFailure = removalFailure(now, old, (node) => view.reaches(node));
  if (shardFailure !== undefined) return refused(shardFailure);
  const target = [...voters.filter((voter) => voter !== old), id];
  return planned(now, request, { kind: 'replace', member: old, by: id }, target, newMember(id, peerUrls, 'pending'));
}

function switchProtocol(now: Configuration, request: string, protocol: ProtocolName): Decision {
  if (protocol === now.protocol) return SETTLED;
  const next: Plan = {
    id: request,
    change: { kind: 'switch', protocol },
    voters: voterIds(now.members),
    protocol,
    phase: 'catching-up',
  };
  return { kind: 'next', next: { ...after(now), plan: next } };
}

/** The table changes beside a plan, and keeps the ids of its own requests, so that the flags go on describing the members. */
function changeShards(now: Configuration, request: string, change: TableChange, view: ClusterView): Decision {
  const shards = changeTable(now, request, change, { reaches: (node) => view.reaches(node), reportOf: view.reportOf });
  if ('code' in shards) return refused(shards);
  return shards === tableOf(now) ? SETTLED : next({ ...now, version: now.version + 1, shards });
}

/** The request's id is not kept. A repeat finds the upgrade finished anyway, and the flags go on describing the members. */
function finishUpgrade(now: Configuration, view: ClusterView): Decision {
  const upgrade = upgradeOf(now, view.participants(now));
  if (upgrade === undefined) return SETTLED;
  return upgrade.waitsFor.length > 0 ? refused(unfinished(upgrade)) : next({ ...after(now), level: upgrade.to });
}

/** Removing the member that a plan announced cancels the plan. Any other change is refused, unless the plan gives way. */
function withPlan(now: Configuration, plan: Plan, request: Request, view: ClusterView): Decision {
  const { id, change } = request;
  const announced = plan.change.kind === 'promote' ? undefined : newcomer(plan);
  if (change.kind === 'remove' && change.member === announced) return cancel(now, id, plan.id);
  const free = deferred(now, plan);
  return free === undefined ? refused(underWay(plan, now.members)) : decide(free, request, view);
}

/**
 * A plan that adds a voter which has never started gives way: the member stays pending, and `resumed` plans its vote once it has
 * joined. No stop-sign can be in flight then, because a plan stops only after its new member has joined. Returns the same version
 * without the plan, or undefined if the plan does not give way.
 */
function deferred(now: Configuration, plan: Plan): Configuration | undefined {
  const hasJoined = now.members.some(({ id, incarnation }) => id === newcomer(plan) && incarnation !== undefined);
  if (plan.change.kind !== 'add' || hasJoined) return undefined;
  return { ...requested(now, plan.id), version: now.version };
}

/** Plans the vote of a pending member whose plan gave way. Returns undefined if there is none that has joined and is reachable. */
export function resumed(now: Configuration, view: Pick<ClusterView, 'reaches'>): Configuration | undefined {
  const member = now.members.find(
    ({ id, role, incarnation, isSuspended }) =>
      role === 'pending' && incarnation !== undefined && !isSuspended && view.reaches(id),
  );
  if (member === undefined) return undefined;
  const free = now.plan === undefined ? now : deferred(now, now.plan);
  if (free === undefined) return undefined;
  const { id } = member;
  const decision = planned(free, `add ${id} at ${now.version}`, { kind: 'add', member: id }, [...voterIds(now.members), id]);
  return decision.kind === 'next' ? decision.next : undefined;
}

/** Plans an epoch in which these voters have no vote. Returns undefined while another change is under way. */
export function suspending(now: Configuration, members: readonly NodeId[]): Configuration | undefined {
  const free = now.plan === undefined ? now : deferred(now, now.plan);
  const rest = voterIds(now.members).filter((id) => !members.includes(id));
  const decision = free && planned(free, `suspend at ${now.version}`, { kind: 'suspend', members }, rest);
  return decision?.kind === 'next' ? decision.next : undefined;
}

function cancel(now: Configuration, request: string, wanted: string | undefined): Decision {
  const { plan } = now;
  if (plan === undefined || (wanted !== undefined && wanted !== plan.id)) return refused(NOTHING_TO_CANCEL);
  return plan.phase === 'stopping' ? withdraw(now, plan, request) : next(withoutPlan(now, plan, request));
}

/**
 * The plan's stop-signs may be in flight and cannot be recalled. So leaders now append stop-signs that change nothing, and the
 * first one that `default` decides counts for every group. This ends a plan whose new member was lost.
 */
function withdraw(now: Configuration, plan: Plan, request: string): Decision {
  if (plan.withdrawal !== undefined) return refused(underWay(plan, now.members));
  return next({ ...after(now), plan: { ...plan, withdrawal: request } });
}

/** Drops the plan and removes the member that it announced. */
function withoutPlan(now: Configuration, plan: Plan, request: string): Configuration {
  const cancelled = [...(now.cancelled ?? []).slice(1 - REQUESTS_KEPT), plan.id];
  const rest = { ...requested(now, request), cancelled };
  const announced = plan.change.kind === 'promote' ? undefined : newcomer(plan);
  return announced === undefined ? rest : without(rest, announced);
}

function planned(
  now: Configuration,
  id: string,
  change: PlannedChange,
  voters: readonly NodeId[],
  announced?: MemberRecord,
): Decision {
  const members = announced === undefined ? now.members : changed(now.members, announced);
  const plan: Plan = { id, change, voters: [...voters].sort(), protocol: now.protocol, phase: 'catching-up' };
  return next({ ...after(now), members, plan });
}

function newMemberFailure(now: Configuration, id: NodeId, peerUrls: readonly string[]): Failure | undefined {
  if (now.removed.includes(id) || now.members.some((member) => member.id === id)) return EtcdErrors.memberExists;
  return taken(now.members, peerUrls) ? EtcdErrors.peerUrlExists : undefined;
}

const taken = (members: readonly MemberRecord[], urls: readonly string[]): boolean =>
  members.some((member) => member.peerUrls.some((url) => urls.includes(url)));

const newMember = (id: NodeId, peerUrls: readonly string[], role: MemberRole): MemberRecord => ({
  id,
  name: '',
  peerUrls: sorted(peerUrls),
  role,
});

/** A majority must be reachable both to decide the change and to continue after it. */
function keepsQuorum(before: readonly NodeId[], later: readonly NodeId[], view: ClusterView): boolean {
  return hasMajority(before, view) && hasMajority(later, view);
}

const hasMajority = (voters: readonly NodeId[], view: ClusterView, size: number = voters.length): boolean =>
  voters.filter((voter) => view.reaches(voter)).length > Math.floor(size / 2);

/** Adds the member, or replaces its record. */
function changed(members: readonly MemberRecord[], member: MemberRecord): readonly MemberRecord[] {
  return [...members.filter(({ id }) => id !== member.id), member].sort((left, right) => (left.id < right.id ? -1 : 1));
}

function without(now: Configuration, id: NodeId): Configuration {
  assert(!now.removed.includes(id), 'a member is removed once', () => id);
  return { ...now, members: now.members.filter((member) => member.id !== id), removed: [...now.removed, id] };
}

/** Returns the next version, without a plan. */
function after(now: Configuration): Configuration {
  const { plan: _, ...rest } = now;
  return { ...rest, version: now.version + 1 };
}

function requested(now: Configuration, id: string): Configuration {
  return { ...after(now), requests: [...now.requests.slice(1 - REQUESTS_KEPT), id] };
}

const sorted = (urls: readonly string[]): readonly string[] => [...urls].sort();

const next = (configuration: Configuration): Decision => ({ kind: 'next', next: configuration });

const refused = (failure: Failure): Decision => ({ kind: 'refused', failure });

const precondition = (message: string): Failure => ({ code: Status.failedPrecondition, message });

const NOTHING_TO_CANCEL: Failure = precondition('reknit: no reconfiguration is under way that could be cancelled');

/** A client that waited for a cancelled plan gets this failure. */
export const cancelledFailure: Failure = precondition('reknit: the reconfiguration was cancelled');

const underWay = (plan: Plan, members: readonly MemberRecord[]): Failure => ({
  code: Status.failedPrecondition,
  detailCode: 'store.change-under-way' satisfies MessageCode,
  message: `reknit: a reconfiguration is under way: ${describePlan(plan, members)}; wait for its end, or end it with  reknit member cancel`,
});

const notAVoter = ({ id, name }: MemberRecord): Failure =>
  precondition(`reknit: member ${name || id} does not vote, so it cannot be replaced; remove it and add another`);

const otherEpoch = (expected: number, epoch: number): Failure =>
  precondition(`reknit: the configuration is ${epoch}, not ${expected} as the request expects; read it again`);
