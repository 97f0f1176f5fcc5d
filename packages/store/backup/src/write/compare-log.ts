// Compares the last revision in a branch's log with the events that the cluster has for it.
import { equalBytes } from '@reknit/base';
import { CompactedError, type WatchEvent } from '@reknit/client';
import type { Branch } from '../catalogue.js';
import { isFileFault } from '../errors.js';
import { FIRST_KEY } from '../follow/calls.js';
import { type LoggedEvent, readLog } from '../format/log-records.js';
import { type BackupClock, pause } from '../time.js';
import { type CompareOptions, isCompactedError } from './compare-state.js';

type Options = CompareOptions & { readonly clock: BackupClock };

/** A member sends old events within milliseconds. It sends none if a compaction has dropped them. */
const EVENTS_MS = 10_000;

export async function isCompacted({ client, signal }: Options, revision: number): Promise<boolean> {
  try {
    await client.kv.range({ key: FIRST_KEY, countOnly: true, revision }, { signal });
    return false;
  } catch (error) {
    if (isCompactedError(error)) return true;
    throw error;
  }
}

export async function compareLog(options: Options, branch: Branch): Promise<'same' | 'different' | 'unknown'> {
  // All files of a branch have the same key, so an old key does not count here.
  const log = branch.logs.findLast(({ after, revision }) => after < revision);
  if (log === undefined || log.revision !== branch.logs.at(-1)!.revision) return 'unknown';
  try {
    const stored = (await readLog({ storage: options.storage, key: options.key }, log, options.signal)).findLast(
      (record) => record.kind === 'revision',
    )!.events;
    const live = await eventsAt(options, log.revision);
    if (live?.length === stored.length && live.every((event, at) => isSame(event, stored[at]!))) return 'same';
    // A compaction at exactly this revision may have dropped some of its events.
    return live === undefined || (await isCompacted(options, log.revision - 1)) ? 'unknown' : 'different';
  } catch (error) {
    if (isFileFault(error) || error instanceof CompactedError) return 'unknown';
    throw error;
  }
}

async function eventsAt({ client, clock, signal }: Options, revision: number): Promise<readonly WatchEvent[] | undefined> {
  const watch = client.watch({ key: '', prefix: true, startRevision: revision }, { signal });
  const done = new AbortController();
  try {
    const first = await Promise.race([watch.next(), pause(clock, EVENTS_MS, done.signal)]);
    return first?.value?.revision === revision ? first.value.events : undefined;
  } finally {
    done.abort();
    watch.close();
  }
}

function isSame({ type, kv }: WatchEvent, stored: LoggedEvent): boolean {
  if (!equalBytes(kv.key, stored.key) || (type === 'delete') !== stored.deleted) return false;
  return (
    stored.deleted ||
    (equalBytes(kv.value, stored.value) && kv.version === stored.version && kv.createRevision === stored.createRevision)
  );
}
