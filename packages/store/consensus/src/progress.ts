// A leader's record of one follower, and how much it may send. The states are those of etcd:
//
// - probe: the end of the follower's log is a guess. One message carries entries, then only empty ones follow until an answer.
// - replicate: the guess was right. Messages are pipelined up to a limit, and `next` runs ahead of the answers.
// - snapshot: the entries that it needs are gone. None are sent until an answer shows that it is past the gap.
import { assert, type Millis } from '@reknit/base';
import { following, higher } from './index-arithmetic.js';
import { type Index, type NodeId, noIndex } from './types.js';

export type Flow =
  | { readonly kind: 'probe'; sentThrough: Index | undefined }
  /** The last index of each entry message that is not answered yet, oldest first. */
  | { readonly kind: 'replicate'; readonly inFlight: Index[] }
  | { readonly kind: 'snapshot'; readonly index: Index; repeatAt: Millis };

export class Progress {
  readonly id: NodeId;
  /** Highest index known to be durable there and equal to the leader's. */
  match: Index = noIndex;
  /** First index of the next entry message. */
  next: Index;
  flow: Flow = { kind: 'probe', sentThrough: undefined };
  /** Highest commit index that was sent. */
  announced: Index = noIndex;
  /** Highest heartbeat sequence that it answered. */
  acknowledged = 0;
  heardAt: Millis;
  sentAt: Millis;
  /** It is false while the connection is lost, when entries would be read for nothing. */
  reachable = true;
  /** It is false for the rest of this leadership once the follower's disk is known to have lost data. */
  trusted = true;

  constructor(id: NodeId, next: Index, now: Millis) {
    this.id = id;
    this.next = next;
    this.heardAt = now;
    this.sentAt = now;
  }

  mayCarryEntries(inFlightMax: number): boolean {
    if (!this.reachable) return false;
    if (this.flow.kind === 'probe') return this.flow.sentThrough === undefined;
    return this.flow.kind === 'replicate' && this.flow.inFlight.length < inFlightMax;
  }

  sentEntries(through: Index): void {
    assert(this.flow.kind !== 'snapshot', 'no entries are sent beside a snapshot');
    if (this.flow.kind === 'probe') {
      this.flow.sentThrough = through;
      return;
    }
    this.flow.inFlight.push(through);
    this.next = following(through);
  }

  /** An answer that everything up to `match` is durable there. Old and repeated answers change nothing. */
  accepted(match: Index): void {
    this.match = higher(this.match, match);
    this.next = higher(this.next, following(this.match));
    const flow = this.flow;
    if (flow.kind === 'replicate') {
      while (flow.inFlight.length > 0 && flow.inFlight[0]! <= this.match) flow.inFlight.shift();
    } else if (flow.kind === 'probe' && this.match >= this.next - 1) {
      this.replicate(flow.sentThrough);
    }
  }

  /** @param next an index at which the logs may agree; never at or below what the follower has acknowledged */
  probeFrom(next: Index): void {
    this.next = higher(next, following(this.match));
    this.flow = { kind: 'probe', sentThrough: undefined };
  }

  /** Stops counting this follower, because its disk loses what it acknowledges. */
  distrust(): void {
    this.match = noIndex;
    this.acknowledged = 0;
    this.heardAt = Number.NEGATIVE_INFINITY;
    this.reachable = false;
    this.trusted = false;
  }

  awaitSnapshot(index: Index, repeatAt: Millis): void {
    this.flow = { kind: 'snapshot', index, repeatAt };
  }

  get inFlight(): number {
    return this.flow.kind === 'replicate' ? this.flow.inFlight.length : 0;
  }

  /** The probe's entries need not be sent again, because they came in the message that the follower has just accepted. */
  private replicate(sentThrough: Index | undefined): void {
    const underWay = sentThrough !== undefined && sentThrough > this.match;
    this.flow = { kind: 'replicate', inFlight: underWay ? [sentThrough] : [] };
    if (underWay) this.next = following(sentThrough);
  }
}
