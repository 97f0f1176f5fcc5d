// Carries out what the table says about one shard, on a member that holds it. As in configuration/reconfiguration.ts, nobody sends
// commands: each replica keeps comparing its epoch with the record, so a new leader continues and every step may be done twice.
//
// A move is: record, open, copy as a learner, one stop-sign, a read barrier in the new epoch, and the closing record.
import type { Millis } from '@reknit/base';
import type { ConfigurationEpoch, Epoch, NodeId } from '@reknit/consensus';
import type { CopyLimit } from '../group/copy-pace.js';
import type { Group } from '../group/group.js';
import { mostUpToDate, transferTarget } from '../group/leadership.js';
import { LeadReturn } from './lead-return.js';
import { fits, planOf } from './refit.js';
import { allReplicas, type Move, membersOf, replicasAfter, type ShardRecord } from './table.js';

/** A copy that makes no progress for this long goes on, but no longer keeps the member from sending another. */
const STALLED_AFTER: Millis = 10_000;

/** A replica or its table may lag for a moment, so it waits this long before it tests whether the two really differ. */
const MISFIT_AFTER: Millis = 1000;

/** The copy that this replica has begun as the leader. A snapshot that is on its way outlasts the leadership. */
interface Copy {
  readonly move: number;
  readonly target: NodeId;
  /** The last decided index when the copy began. Later entries reach the target as they reach any follower. */
  readonly through: number;
  /** From 0 to 1. A snapshot that is sent again begins at 0, but `reached` never falls. */
  share: number;
  reached: number;
  progressAt: Millis;
  isDone: boolean;
}

export class ShardDriver {
  readonly #self: NodeId;
  readonly #group: Group;
  readonly #rate: CopyLimit;
  readonly #return: LeadReturn;
  #proving = false;
  /** An epoch that has answered a read, which proves that a majority has begun it and decided an entry. */
  #proven: ConfigurationEpoch | undefined;
  #copy: Copy | undefined;
  /** The record that does not fit this replica's epoch. `stage` is set once a read barrier has shown that the replica does not lag. */
  #misfit: { readonly shard: ShardRecord; testAt: Millis; stage?: ConfigurationEpoch } | undefined;

  constructor(self: NodeId, group: Group, rate: CopyLimit) {
    this.#rate = rate;
    this.#self = self;
    this.#return = new LeadReturn(self);
    this.#group = group;
  }

  /** How much of the shard the target of its move has, from 0 to 1. Only a replica that has begun a copy knows. */
  get copiedShare(): number | undefined {
    return this.#copy?.reached;
  }

  /** When this replica will next try to hand over to the preferred one, as of the last `drive`. */
  get returnsAt(): Millis {
    return this.#return.dueAt;
  }

  /** Tells whether this replica is sending the bulk of a copy. */
  isCopying(now: Millis): boolean {
    const copy = this.#copy;
    return copy !== undefined && !copy.isDone && now - copy.progressAt < STALLED_AFTER;
  }

  /** Tells whether the shard's move waits for `beginCopy`. */
  awaitsCopy({ epoch, move }: ShardRecord): boolean {
    const { status } = this.#group;
    const isDue = move?.opened === true && move.cancelled !== true && status.epoch === epoch && status.role === 'leader';
    return isDue && this.#copy?.move !== move.id;
  }

  /** @param move of a shard for which `awaitsCopy` holds */
  beginCopy({ id, to }: Move, now: Millis): void {
    const target = to!.member;
    const through = Math.max(1, this.#group.status.commit);
    this.#copy = { move: id, target, through, share: 0, reached: 0, progressAt: now, isDone: false };
  }

  /** @param successors returns the peers that may be given the leadership */
  drive(shard: ShardRecord, now: Millis, successors: () => ReadonlySet<NodeId>): void {
    const { epoch, role, leader } = this.#group.status;
    this.#return.observe({ leader, preferred: shard.replicas[0]!.member }, now);
    this.#followCopy(shard, now);
    if (!this.#fits(shard)) this.#testMisfit(shard, now);
    if (!fits(shard, this.#group.status.stage)) return;
    if (shard.move === undefined) this.#returnLeadership(shard, now, successors);
    else if (epoch === shard.epoch) this.#move(shard, shard.move);
    else if (epoch === shard.epoch + 1 && role === 'leader') this.#prove();
  }

  /** Returns the record that ends the shard's move, or the same record while its outcome is not proven. */
  closed(shard: ShardRecord): ShardRecord {
    const stage = this.#proven;
    if (shard.move === undefined || stage?.epoch !== shard.epoch + 1 || !fits(shard, stage)) return shard;
    const replicas = stage.plan === planOf(shard.move, 'done') ? replicasAfter(shard) : shard.replicas;
    return { ...shard, epoch: stage.epoch, protocol: stage.protocol, replicas, move: undefined };
  }

  /** Returns the shard's epoch, if it is proven that this record does not describe it. */
  misfitOf(shard: ShardRecord): ConfigurationEpoch | undefined {
    return this.#misfit?.shard === shard ? this.#misfit.stage : undefined;
  }

  /** The record must also list this replica while it votes. */
  #fits(shard: ShardRecord): boolean {
    const { id, status } = this.#group;
    const isListed = allReplicas(shard).some((replica) => replica.member === this.#self && replica.id === id);
    return fits(shard, status.stage) && (isListed || !status.stage.voters.includes(this.#self));
  }

  /** The record was read before the barrier, and is replaced by compare-and-set. Without a fork, one of the two would thus show a change. */
  #testMisfit(shard: ShardRecord, now: Millis): void {
    const group = this.#group;
    if (this.#misfit?.shard !== shard) this.#misfit = { shard, testAt: now + MISFIT_AFTER };
    const misfit = this.#misfit;
    if (now < misfit.testAt || !group.hasLeader || group.status.role === 'learner') return;
    misfit.testAt = now + MISFIT_AFTER;
    const ready = (): void => {
      if (!this.#fits(shard) && group.status.role !== 'learner') misfit.stage = group.status.stage;
    };
    group.read({ ready, failed: () => undefined });
  }

  #followCopy({ epoch, move }: ShardRecord, now: Millis): void {
    const { status, snapshots } = this.#group;
    const copy = this.#copy;
    const target = status.epoch === epoch ? move?.to?.member : undefined;
    snapshots.limit = target && { peer: target, rate: this.#rate };
    if (copy === undefined) return;
    const isSender = status.role === 'leader' || snapshots.sentShare(copy.target) > 0;
    if (target === undefined || move?.id !== copy.move || move.cancelled === true || !isSender) {
      this.#copy = undefined;
      return;
    }
    const matched = status.progress.find(({ id }) => id === copy.target)?.match ?? 0;
    const share = Math.max(snapshots.sentShare(copy.target), Math.min(1, matched / copy.through));
    if (share !== copy.share) copy.progressAt = now;
    copy.share = share;
    copy.reached = Math.max(copy.reached, share);
    copy.isDone = matched >= copy.through;
  }

  #move(shard: ShardRecord, move: Move): void {
    const group = this.#group;
    const target = move.to?.member;
    // Until then an earlier replica on the target could answer in place of the new one.
    if (target !== undefined && move.opened !== true) return;
    if (group.status.role !== 'leader' || this.awaitsCopy(shard)) return;
    if (target !== undefined && move.cancelled !== true && !group.status.stage.learners.includes(target))
      group.epochs.setLearners(shard.epoch, [target]);
    const stage = this.#nextEpoch(shard, move);
    group.epochs.prepare(stage);
    if (move.cancelled === true || target === undefined || this.#hasCaughtUp(target, stage)) group.epochs.stop(stage);
  }

  /** The pre-flight asks only for a majority, which the old voters alone may give. */
  #hasCaughtUp(target: NodeId, { plan }: ConfigurationEpoch): boolean {
    const { preflight, progress } = this.#group.status;
    const isReplicating = progress.some(({ id, state }) => id === target && state === 'replicate');
    return isReplicating && preflight?.stage.plan === plan && !preflight.missing.some(({ id }) => id === target);
  }

  #nextEpoch(shard: ShardRecord, move: Move): ConfigurationEpoch {
    const isCancelled = move.cancelled === true;
    const voters = [...membersOf(isCancelled ? shard.replicas : replicasAfter(shard))].sort();
    const others = this.#group.status.progress.filter(({ id }) => voters.includes(id));
    return {
      epoch: (shard.epoch + 1) as Epoch,
      protocol: isCancelled ? shard.protocol : move.protocol,
      voters,
      learners: [],
      plan: planOf(move, isCancelled ? 'cancelled' : 'done'),
      preferred: voters.includes(this.#self) ? this.#self : mostUpToDate(others),
    };
  }

  #prove(): void {
    const group = this.#group;
    const { stage } = group.status;
    if (this.#proving || this.#proven?.epoch === stage.epoch) return;
    this.#proving = true;
    group.read({
      ready: () => {
        this.#proving = false;
        this.#proven = stage;
      },
      failed: () => {
        this.#proving = false;
      },
    });
  }

  #returnLeadership({ replicas }: ShardRecord, now: Millis, successors: () => ReadonlySet<NodeId>): void {
    if (now < this.#return.dueAt) return;
    const { member, damaged } = replicas[0]!;
    if (damaged === true || !successors().has(member) || transferTarget(this.#group.status, new Set([member])) === undefined)
      return this.#return.postpone(now);
    this.#return.onOffered(now);
    this.#group.transfer(member);
  }
}
