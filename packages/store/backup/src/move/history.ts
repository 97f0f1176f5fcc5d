// Reads a finished part of a cluster's history.
import type { Client, KeyValue, WatchEvent } from '@reknit/client';
import { callForEach, readGrantedTtl, readHead } from '../follow/calls.js';
import type { Revision } from '../follow/changes.js';
import { follow } from '../follow/follow.js';
import { ask, blame, type Side } from './move-error.js';
import type { Clusters } from './types.js';

/** The clients by side. It needs only the side that is read. */
type Having<S extends Side> = Readonly<Record<S, Client>> & Pick<Clusters, 'clock'>;

export const headOf = async <S extends Side>(clusters: Having<S>, side: S): Promise<number> =>
  (await ask(clusters.clock, side, () => readHead(clusters[side]))).revision;

/** Yields the revisions after `after` that exist when the first one is asked for. */
export async function* revisionsAfter<S extends Side>(
  clusters: Having<S>,
  side: S,
  after: number,
): AsyncGenerator<Revision, void> {
  const head = await headOf(clusters, side);
  if (head === after) return;
  try {
    for await (const change of follow({ client: clusters[side], clock: clusters.clock, after })) {
      for (const revision of change.kind === 'revisions' ? change.revisions : []) {
        yield revision;
        if (revision.revision >= head) return;
      }
    }
  } catch (error) {
    throw blame(side, error);
  }
}

export const readBefore = async <S extends Side>(
  clusters: Having<S>,
  side: S,
  key: Uint8Array,
  revision: number,
): Promise<KeyValue | undefined> =>
  (await ask(clusters.clock, side, () => clusters[side].kv.range({ key, revision: revision - 1 }))).kvs[0];

/** Whether the source's revision is the end of a lease. Leases go on expiring after all clients have stopped. */
export async function isEndOfLease(clusters: Having<'source'>, { revision, events }: Revision): Promise<boolean> {
  if (events.some(({ type }) => type === 'put')) return false;
  const leaseOf = async ({ kv }: WatchEvent): Promise<bigint> =>
    (await readBefore(clusters, 'source', kv.key, revision))?.lease ?? 0n;
  const lease = await leaseOf(events[0]!);
  if (lease === 0n || (await ask(clusters.clock, 'source', () => readGrantedTtl(clusters.source, lease))) !== undefined)
    return false;
  // A client's deletion of several keys may begin with one whose lease has ended since.
  return (await callForEach(events.slice(1), leaseOf)).every((other) => other === lease);
}
