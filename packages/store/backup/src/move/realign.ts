// Finds out what the target holds after a kill or a write of unknown outcome, by reading the histories of both sides from the last known
// position. Each revision of the target must be one of these, or somebody else has written it:
// - the source's next revision, or a part of it;
// - the expiry of a lease that was not kept alive meanwhile. Its keys are written again;
// - an earlier run's repair of such keys.
import { equalBytes, toBinaryString } from '@reknit/base';
import type { KeyValue, WatchEvent } from '@reknit/client';
import { callForEach, readGrantedTtl } from '../follow/calls.js';
import type { Revision } from '../follow/changes.js';
import { UNKNOWN_TTL } from '../follow/lease-tracker.js';
import { readBefore, revisionsAfter } from './history.js';
import { ask, BEGIN_AGAIN, MoveError, showKey } from './move-error.js';
import type { TargetLeases } from './target-leases.js';
import type { TargetWriter } from './target-writer.js';
import type { Clusters, Position, Report } from './types.js';

/** The last event of each key, by the key as a binary string. */
type EventsByKey = Map<string, WatchEvent>;

interface Findings {
  readonly position: Position;
  /** The puts that bring back the keys of expired leases. */
  readonly expired: EventsByKey;
  /** What is missing of the source's next revision, if a part of it has been written. */
  readonly rest: EventsByKey | undefined;
}

/** Moves the writer's position to the target's newest revision. */
export async function realign(clusters: Clusters, writer: TargetWriter, leases: TargetLeases, report: Report): Promise<void> {
  await leases.reload();
  const { position, expired, rest } = await examine(clusters, writer.position);
  let { target } = position;
  for (const missing of [expired, rest]) {
    if (missing === undefined || missing.size === 0) continue;
    const events = [...missing.values()];
    const ids = new Set(events.map(({ kv }) => kv.lease).filter((id) => id !== 0n));
    const ttlOf = (id: bigint): Promise<number | undefined> =>
      ask(clusters.clock, 'source', () => readGrantedTtl(clusters.source, id));
    await leases.grant(await callForEach(ids, async (id) => ({ id, ttl: (await ttlOf(id)) ?? UNKNOWN_TTL })));
    target = await writer.write(events, target);
  }
  writer.position = { source: position.source + Number(rest !== undefined), target };
  if (expired.size === 0) return;
  const message = `leases expired at the target while nothing kept them alive. Their keys (${expired.size}) are back with new revisions and versions, and later keys get higher revisions`;
  report({ event: 'notice', message });
}

async function examine(clusters: Clusters, known: Position): Promise<Findings> {
  const originals = revisionsAfter(clusters, 'source', known.source);
  const expired: EventsByKey = new Map();
  let { source, target } = known;
  let pending: EventsByKey | undefined;
  let isBegun = false;
  try {
    for await (const written of revisionsAfter(clusters, 'target', known.target)) {
      target = written.revision;
      pending ??= byKey((await originals.next()).value?.events ?? []);
      const events = byKey(written.events);
      if (isPartOf(events, pending)) {
        strikeOff(events, pending, expired);
        isBegun = pending.size > 0;
        if (!isBegun) [source, pending] = [source + 1, undefined];
      } else await trackExpired(clusters, written, expired);
    }
  } finally {
    await originals.return();
  }
  return { position: { source, target }, expired, rest: isBegun ? pending : undefined };
}

function strikeOff(written: EventsByKey, pending: EventsByKey, expired: EventsByKey): void {
  // The deletion of a key that had expired leaves no event.
  const vanished = [...pending].filter(([key, { type }]) => type === 'delete' && expired.has(key)).map(([key]) => key);
  for (const key of [...written.keys(), ...vanished]) {
    pending.delete(key);
    expired.delete(key);
  }
}

/** The revision is not one of the source's, so it must be a repair or an expiry. */
async function trackExpired(clusters: Clusters, written: Revision, expired: EventsByKey): Promise<void> {
  const events = byKey(written.events);
  if (isPartOf(events, expired)) {
    for (const key of events.keys()) expired.delete(key);
    return;
  }
  for (const kv of await expiredIn(clusters, written)) {
    expired.set(toBinaryString(kv.key), { type: 'put', kv, prevKv: undefined });
  }
}

const byKey = (events: readonly WatchEvent[]): EventsByKey =>
  new Map(events.map((event) => [toBinaryString(event.kv.key), event]));

const isPartOf = (part: EventsByKey, whole: EventsByKey): boolean =>
  [...part].every(([key, { type, kv }]) => {
    const other = whole.get(key);
    return other?.type === type && other.kv.lease === kv.lease && equalBytes(other.kv.value, kv.value);
  });

/** Returns the keys as they were before, or throws if the revision is not the end of a lease. */
async function expiredIn(clusters: Clusters, { revision, events }: Revision): Promise<readonly KeyValue[]> {
  const put = events.find(({ type }) => type === 'put');
  const before = put ? [] : await callForEach(events, ({ kv }) => readBefore(clusters, 'target', kv.key, revision));
  const lease = before[0]?.lease ?? 0n;
  if (lease !== 0n && before.every((kv): kv is KeyValue => kv?.lease === lease)) return before;
  const problem = `somebody else has written key ${showKey((put ?? events[0]!).kv.key)} at the target, in revision ${revision}`;
  throw new MoveError('wrong-target', problem, `keep clients away from the target until the switch-over, ${BEGIN_AGAIN}`);
}
