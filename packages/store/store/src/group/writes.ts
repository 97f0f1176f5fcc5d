// Every write that a client of this member waits for, from arrival to answer.
//
// A write is queued while no leader is known: nothing was sent, so it may still go anywhere. Once proposed here or forwarded
// to the leader its outcome is open: it is answered by the entry that carries its sequence, or as unknown when what carried
// it is lost. It is never sent twice, unless the leader said that it did not propose it.

import { type Millis, RisingIdMap } from '@reknit/base';
import type { NodeId, Proposed, Schedulable } from '@reknit/consensus';
import type { Failure } from '@reknit/grpc';
import type { Refused } from '../auth/apply-auth.js';
import { EtcdErrors } from '../errors.js';
import { soonIf } from '../member-clock.js';
import type { ApplyResult } from './apply.js';
import { EnvelopeSealer, type Operation, sequenceOf } from './envelope.js';
import { type Admits, isAdmitted } from './write-admission.js';

/** Receives the answer. Exactly one of the two methods is called, once. */
export interface WriteWaiter {
  applied(result: ApplyResult): void;
  failed(failure: Failure): void;
}

/** Bounds the memory of one group's waiting writes. Beyond it clients are told to slow down. */
export const WAITING_BYTES_MAX: number = 256 * 1024 * 1024;

/** A waiting write and its call cost this much beside the payload. Counting it bounds a flood of small writes. */
const WRITE_OVERHEAD_BYTES = 512;

/** One turn proposes or forwards at most this much, so that one batch never holds up the log. */
const TURN_BYTES_MAX = 4 * 1024 * 1024;

interface PendingWrite {
  readonly sequence: number;
  readonly payload: Uint8Array;
  readonly waiter: WriteWaiter;
  readonly deadline: Millis;
  /** The member that the write was sent to, or undefined while it is queued. */
  sentTo: NodeId | undefined;
  /** The epoch in which it was sent. */
  sentIn: number;
}

/** Proposals that another member forwarded to this one. */
interface ForeignBatch {
  readonly from: NodeId;
  /** The epoch in which they were forwarded. In the next epoch their origin proposes them again itself. */
  readonly epoch: number;
  readonly payloads: readonly Uint8Array[];
}

export interface WriteCallbacks {
  /** Returns the present epoch. */
  epoch(): number;
  /** Tells which writes may be proposed or forwarded now. @param wanted returns the bytes of all waiting writes */
  admits(wanted: () => number): Admits;
  /** Returns the quota's test for this turn's writes, or undefined if no quota applies here. */
  withinQuota?(): ((payload: Uint8Array) => boolean) | undefined;
  propose(payloads: readonly Uint8Array[]): Proposed;
  /** Returns false, and sends nothing, if the link is down or busy. */
  forward(leader: NodeId, payloads: readonly Uint8Array[]): boolean;
  refuse(origin: NodeId, sequences: readonly number[]): void;
  /** Groups that are given the same counter share the limit on waiting writes. */
  readonly shared?: { waitingBytes: number } | undefined;
  /**
   * Returns until when the writes sent to a former leader may still be answered. Without it they fail at once. Shards hand their
   * leadership over by themselves, and then each such write is either in the new leader's log or refused.
   */
  readonly graceUntil?: (() => Millis) | undefined;
  readonly memoryShare?: number | undefined;
}

/** A write that was sent to a former leader. */
interface DoubtedWrite {
  readonly write: PendingWrite;
  readonly sentTo: NodeId;
  readonly until: Millis;
}

export class Writes implements Schedulable {
  readonly #self: NodeId;
  readonly #origin: number;
  readonly #sealer: EnvelopeSealer;
  readonly #callbacks: WriteCallbacks;
  readonly #pending = new RisingIdMap<PendingWrite>();
  #queue: PendingWrite[] = [];
  #foreign: ForeignBatch[] = [];
  /** The presumed leader refused these. They wait for the next tick, so that they do not bounce back and forth. */
  #refused: PendingWrite[] = [];
  #doubted: DoubtedWrite[] = [];
  #nextSequence = 1;
  #waitingBytes = 0;
  readonly #shared: { waitingBytes: number };
  readonly #waitingBytesMax: number;
  #failures = 0;

  /** @param origin random for each process start, so that entries from before a restart answer nobody */
  constructor(self: NodeId, origin: number, callbacks: WriteCallbacks) {
    this.#self = self;
    this.#origin = origin;
    this.#sealer = new EnvelopeSealer(origin);
    this.#callbacks = callbacks;
    this.#shared = callbacks.shared ?? { waitingBytes: 0 };
    this.#waitingBytesMax = WAITING_BYTES_MAX * (callbacks.memoryShare ?? 1);
  }

  /** The number of submitted writes that have failed since the start. */
  get failures(): number {
    return this.#failures;
  }

  get waiting(): number {
    return this.#pending.size;
  }

  hasWork(): boolean {
    return this.#queue.length > 0 || this.#foreign.length > 0;
  }

  nextDeadline(): Millis {
    return soonIf(this.hasWork() || this.#refused.length > 0);
  }

  /** @param deadline not before that of any write submitted earlier */
  submit(operation: Operation, request: Uint8Array, deadline: Millis, waiter: WriteWaiter): void {
    if (this.#shared.waitingBytes + request.length > this.#waitingBytesMax) return waiter.failed(EtcdErrors.tooManyRequests);
    const sequence = this.#nextSequence++;
    const payload = this.#sealer.seal(operation, sequence, request);
    const write: PendingWrite = { sequence, payload, waiter, deadline, sentTo: undefined, sentIn: 0 };
    this.#waitingBytes += payload.length + WRITE_OVERHEAD_BYTES;
    this.#shared.waitingBytes += payload.length + WRITE_OVERHEAD_BYTES;
    this.#pending.add(sequence, write);
    this.#queue.push(write);
  }

  addForeign(from: NodeId, payloads: readonly Uint8Array[]): void {
    this.#foreign.push({ from, epoch: this.#callbacks.epoch(), payloads });
  }

  /** Makes one proposal of the queued and the forwarded writes, once a turn. Returns 'more' if some are left for another turn. */
  dispatch(): 'more' | 'done' {
    if (!this.hasWork()) return 'done';
    this.#dropForeignOfOtherEpochs();
    const admits = this.#callbacks.admits(this.#wanted);
    if (admits !== 'all')
      for (const write of this.#turnAway((payload) => isAdmitted(payload, admits))) this.#fail(write, EtcdErrors.noSpace);
    // A write beyond the quota raises the alarm and waits for it, so that a client that is refused also finds the alarm.
    const withinQuota = this.#callbacks.withinQuota?.();
    if (withinQuota !== undefined) for (const write of this.#turnAway(withinQuota)) this.#refused.push(write);
    if (!this.hasWork()) return 'done';
    const own = this.#queue.slice(0, countWithin(this.#queue, TURN_BYTES_MAX));
    const payloads = own.map((write) => write.payload);
    const foreign = this.#foreign.shift();
    if (foreign !== undefined) for (const payload of foreign.payloads) payloads.push(payload);
    const proposed = this.#callbacks.propose(payloads);
    if (proposed.accepted) {
      this.#markSent(own, this.#self);
      return this.hasWork() ? 'more' : 'done';
    }
    if (foreign !== undefined) this.#foreign.unshift(foreign);
    this.#refuseForeign();
    const { leader } = proposed;
    if (leader === undefined || leader === this.#self || own.length === 0) return 'done';
    if (!this.#callbacks.forward(leader, payloads.slice(0, own.length))) return 'done';
    this.#markSent(own, leader);
    return this.hasWork() ? 'more' : 'done';
  }

  onApplied(origin: number, sequence: number, result: ApplyResult | Refused): void {
    if (origin !== this.#origin) return;
    const write = this.#pending.get(sequence);
    if (write === undefined) {
      // The write was given up while it was applied in slices. Its open ranges would keep their view for ever.
      if (result.kind === 'txn' && result.outcome.ok) result.outcome.value.rest?.cancel();
      return;
    }
    this.#settle(write);
    if (result.kind === 'refused') write.waiter.failed(result.failure);
    else write.waiter.applied(result);
  }

  /** Tells whether a client waits for this entry's result. If none does, the result need not be read. */
  awaits(origin: number, sequence: number): boolean {
    return origin === this.#origin && this.#pending.get(sequence) !== undefined;
  }

  /** The leader certainly did not propose these: they may go again. */
  onRefused(from: NodeId, sequences: readonly number[]): void {
    for (const sequence of sequences) {
      const write = this.#pending.get(sequence);
      if (write === undefined || write.sentTo !== from) continue;
      write.sentTo = undefined;
      this.#refused.push(write);
    }
  }

  /**
   * The epoch has ended, and all its decided entries are applied here. A write sent in it that is still pending is void, so it
   * can safely be proposed again in the next epoch.
   */
  onEpochEnded(epoch: number): void {
    const again: PendingWrite[] = [];
    for (const write of this.#pending.values()) {
      if (write.sentTo === undefined || write.sentIn > epoch) continue;
      write.sentTo = undefined;
      again.push(write);
    }
    this.#queue = again.concat(this.#queue);
  }

  tick(): void {
    if (this.#refused.length === 0) return;
    this.#queue = this.#queue.concat(this.#refused.filter(this.#isPending));
    this.#refused = [];
  }

  /** Fails the writes sent to a member that is gone or no longer leads. Their outcome is unknown. */
  failSentTo(node: NodeId, failure: Failure): void {
    for (const write of this.#pending.values()) if (write.sentTo === node) this.#fail(write, failure);
  }

  /** @param leader the writes sent to it stay pending; with undefined, every sent write fails */
  failSentElsewhereThan(leader: NodeId | undefined, failure: Failure): void {
    for (const write of this.#pending.values()) {
      if (write.sentTo !== undefined && write.sentTo !== leader) this.#fail(write, failure);
    }
  }

  /** @param leader the writes sent to it are not concerned */
  onLeaderChanged(leader: NodeId | undefined): void {
    const until = this.#callbacks.graceUntil?.();
    if (until === undefined) return this.failSentElsewhereThan(leader, EtcdErrors.timeoutLeaderFailed);
    for (const write of this.#pending.values()) {
      const { sentTo } = write;
      if (sentTo !== undefined && sentTo !== leader) this.#doubted.push({ write, sentTo, until });
    }
  }

  expire(now: Millis): void {
    if (this.#doubted.length > 0) this.#expireDoubted(now);
    let expiredQueued = false;
    for (const write of this.#pending.values()) {
      if (write.deadline > now) break;
      expiredQueued ||= write.sentTo === undefined;
      this.#fail(write, EtcdErrors.timeout);
    }
    if (expiredQueued) this.#queue = this.#queue.filter(this.#isPending);
  }

  failAll(failure: Failure): void {
    this.#queue = [];
    for (const write of this.#pending.values()) this.#fail(write, failure);
  }

  /** This includes the writes that are sent but undecided, because they may not be in the log yet. */
  readonly #wanted = (): number => {
    let bytes = this.#waitingBytes;
    for (const { payloads } of this.#foreign) for (const payload of payloads) bytes += payload.length;
    return bytes;
  };

  readonly #isPending = (write: PendingWrite): boolean => this.#pending.get(write.sequence) !== undefined;

  #expireDoubted(now: Millis): void {
    const due = this.#doubted.filter(({ until }) => until <= now);
    this.#doubted = this.#doubted.filter(({ until }) => until > now);
    for (const { write, sentTo } of due)
      if (this.#isPending(write) && write.sentTo === sentTo) this.#fail(write, EtcdErrors.timeoutLeaderFailed);
  }

  #markSent(writes: readonly PendingWrite[], to: NodeId): void {
    const epoch = this.#callbacks.epoch();
    for (const write of writes) {
      write.sentTo = to;
      write.sentIn = epoch;
    }
    this.#queue = writes.length === this.#queue.length ? [] : this.#queue.slice(writes.length);
  }

  /**
   * Removes the writes that fail the test, which sees each once, and returns this member's own. A peer that forwarded one is told,
   * and then judges by the alarm.
   */
  #turnAway(passes: (payload: Uint8Array) => boolean): readonly PendingWrite[] {
    const queue = this.#queue;
    const own: PendingWrite[] = [];
    this.#queue = [];
    // A test may queue an alarm, which is kept.
    for (const write of queue) (passes(write.payload) ? this.#queue : own).push(write);
    this.#foreign = this.#foreign.flatMap((batch) => {
      const payloads: Uint8Array[] = [];
      const refused: Uint8Array[] = [];
      for (const payload of batch.payloads) (passes(payload) ? payloads : refused).push(payload);
      if (refused.length > 0) this.#callbacks.refuse(batch.from, refused.map(sequenceOf));
      return payloads.length === 0 ? [] : [{ ...batch, payloads }];
    });
    return own;
  }

  #dropForeignOfOtherEpochs(): void {
    if (this.#foreign.length === 0) return;
    const epoch = this.#callbacks.epoch();
    if (this.#foreign.some((batch) => batch.epoch !== epoch))
      this.#foreign = this.#foreign.filter((batch) => batch.epoch === epoch);
  }

  #refuseForeign(): void {
    for (const batch of this.#foreign) this.#callbacks.refuse(batch.from, batch.payloads.map(sequenceOf));
    this.#foreign = [];
  }

  #fail(write: PendingWrite, failure: Failure): void {
    this.#settle(write);
    this.#failures++;
    write.waiter.failed(failure);
  }

  #settle(write: PendingWrite): void {
    this.#pending.delete(write.sequence);
    this.#waitingBytes -= write.payload.length + WRITE_OVERHEAD_BYTES;
    this.#shared.waitingBytes -= write.payload.length + WRITE_OVERHEAD_BYTES;
  }
}

/** Counts the leading writes that fit into `bytesMax`, but at least one. */
function countWithin(writes: readonly PendingWrite[], bytesMax: number): number {
  let bytes = 0;
  for (let count = 0; count < writes.length; count++) {
    bytes += writes[count]!.payload.length;
    if (bytes > bytesMax) return Math.max(1, count);
  }
  return writes.length;
}
