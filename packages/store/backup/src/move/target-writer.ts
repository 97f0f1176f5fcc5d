// Writes each revision of the source as one transaction of the target. Both began at the same revision, so keys get the same revisions
// and versions on both sides, and an answer with any other revision proves that something else has written.
//
// Waiting for one sync for each revision could not keep up with a busy source. So many transactions are sent at once, each on the
// condition that the one before it has been applied. Those that overtake fail without effect, and are sent again.
import { equalBytes } from '@reknit/base';
import { Code, type CompareInput, compare, EtcdError, type OperationInput, type WatchEvent } from '@reknit/client';
import { isTransient } from '../follow/calls.js';
import type { Revision } from '../follow/changes.js';
import { blame, Misaligned, MoveError, showKey } from './move-error.js';
import { leaseOfDeleted, nest, operationOf, repeatsKey, withRanges } from './operations.js';
import type { TargetLeases } from './target-leases.js';
import type { Clusters, Position, Report } from './types.js';

/** This stays below a server's limit of streams on a connection, beside the refreshes of leases. */
const IN_FLIGHT_MAX = 256;
/** Above this, it pays to ask the target for a shorter way to delete the keys. */
const PLAIN_EVENTS_MAX = 1000;
/** Conditions count against the target's limit of operations too. */
const CONDITIONS_MAX = 32;
const LARGE_WRITE_TIMEOUT_MS = 60_000;

type Events = readonly WatchEvent[];
type Outcome = 'applied' | 'not-applied' | 'too-large';

export class TargetWriter {
  /** It names only whole revisions of the source. */
  position: Position;
  readonly #clusters: Clusters;
  readonly #leases: TargetLeases;
  readonly #report: Report;
  #inFlight = 4;

  constructor(clusters: Clusters, leases: TargetLeases, position: Position, report: Report) {
    this.#clusters = clusters;
    this.#leases = leases;
    this.position = position;
    this.#report = report;
  }

  /** Throws Misaligned if the target must be examined before anything more is written. */
  async apply(revisions: readonly Revision[], signal: AbortSignal): Promise<void> {
    for (let at = 0; at < revisions.length;) {
      signal.throwIfAborted();
      const chain = chainOf(revisions.slice(at, at + this.#inFlight), this.position.target);
      const applied = chain.length > 1 ? await this.#applyChain(chain) : 0;
      if (applied === 0) await this.#applyAlone(revisions[at]!);
      at += Math.max(applied, 1);
    }
  }

  /** Writes the events after the target's revision `after`, in as few revisions as it accepts. Returns the last of them. */
  async write(events: Events, after: number): Promise<number> {
    if (events.length <= PLAIN_EVENTS_MAX) return await this.#writeOrSplit(events.map(operationOf), after);
    const lease = await leaseOfDeleted(this.#clusters, events);
    const ttl = lease === undefined ? undefined : this.#leases.ttls().get(lease);
    if (lease === undefined || ttl === undefined) {
      return await this.#writeOrSplit(
        repeatsKey(events) ? events.map(operationOf) : await withRanges(this.#clusters, events),
        after,
      );
    }
    // The source may still have the lease. If it has not, the follower says so later.
    await this.#leases.revoke([lease]);
    await this.#leases.grant([{ id: lease, ttl }]);
    return after + 1;
  }

  async #applyAlone({ revision, events }: Revision): Promise<void> {
    const target = await this.write(events, this.position.target);
    const parts = target - this.position.target;
    this.position = { source: revision, target };
    if (parts === 1) return;
    const message = `revision ${revision} is too large for the target and was written in ${parts} parts, so later keys get higher revisions`;
    this.#report({ event: 'notice', message });
  }

  /** Returns how many were applied. */
  async #applyChain(chain: readonly Link[]): Promise<number> {
    const { source, target } = this.position;
    const outcomes = await Promise.allSettled(
      chain.map(({ events, order }, at) => this.#send(events.map(operationOf), target + at + 1, order)),
    );
    let applied = 0;
    for (const outcome of outcomes) {
      if (outcome.status === 'rejected') throw outcome.reason;
      if (outcome.value === 'applied') applied++;
    }
    this.position = { source: source + applied, target: target + applied };
    this.#inFlight = Math.min(IN_FLIGHT_MAX, applied === chain.length ? this.#inFlight * 2 : 2 * applied + 4);
    return applied;
  }

  async #writeOrSplit(operations: readonly OperationInput[], after: number): Promise<number> {
    const outcome = await this.#send(operations, after + 1, []);
    if (outcome === 'applied') return after + 1;
    if (outcome === 'not-applied') throw new Misaligned(`the target refuses revision ${after + 1}`);
    if (operations.length === 1) {
      const problem = `the value of key ${showKey(keyOf(operations[0]!))} is too large for the target`;
      throw new MoveError('refused', problem, 'restart its members with a higher --max-request-bytes, and run this again');
    }
    const half = Math.ceil(operations.length / 2);
    return await this.#writeOrSplit(operations.slice(half), await this.#writeOrSplit(operations.slice(0, half), after));
  }

  async #send(operations: readonly OperationInput[], revision: number, order: readonly CompareInput[]): Promise<Outcome> {
    // An earlier attempt with an unknown outcome may arrive late. These conditions let only one of the two be applied.
    const [first] = operations as readonly [OperationInput];
    const once = [
      compare.modRevision(keyOf(first), '<', revision),
      ...(first.put ? [] : [compare.version(keyOf(first), '>', 0)]),
    ];
    const options =
      operations.length > PLAIN_EVENTS_MAX || first.deleteRange?.rangeEnd ? { timeoutMs: LARGE_WRITE_TIMEOUT_MS } : {};
    try {
      const { succeeded, header } = await this.#clusters.target.kv.txn(
        { compare: [...order, ...once], success: nest(operations) },
        options,
      );
      if (!succeeded) return 'not-applied';
      if (header?.revision === revision) return 'applied';
      throw new Misaligned(`the target has written revision ${header?.revision} instead of ${revision}`);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (/too large|too many operations|larger than max|duplicate key/.test(error.message)) return 'too-large';
      const mayPass = isTransient(error) || error.outcome === 'unknown' || error.code === Code.notFound;
      throw mayPass ? new Misaligned(error.message, { cause: error }) : blame('target', error);
    }
  }
}

const keyOf = ({ put, deleteRange }: OperationInput): Uint8Array => (put ?? deleteRange)?.key as Uint8Array;

/** A transaction of a chain, with the conditions that hold only once the one before it has been applied. */
interface Link {
  readonly events: Events;
  readonly order: readonly CompareInput[];
}

/**
 * A put proves itself by its revision. A deletion leaves none, so its proof is that of the revision before it together with the absence
 * of a key. The chain ends at a deletion that destroys that earlier proof.
 */
function chainOf(revisions: readonly Revision[], after: number): readonly Link[] {
  const chain: Link[] = [];
  let order: readonly CompareInput[] = [];
  let proving: Uint8Array | undefined;
  for (const { events } of revisions) {
    if (events.length > PLAIN_EVENTS_MAX || order.length > CONDITIONS_MAX) break;
    chain.push({ events, order });
    const put = events.findLast(({ type }) => type === 'put');
    if (put !== undefined) {
      proving = put.kv.key;
      order = [compare.modRevision(proving, '=', after + chain.length)];
    } else if (events.some(({ kv }) => proving !== undefined && equalBytes(kv.key, proving))) break;
    else order = [...order, compare.absent(events[0]!.kv.key)];
  }
  return chain;
}
