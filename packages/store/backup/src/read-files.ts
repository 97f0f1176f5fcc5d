// Reads stored files to the end, to find those that a restore could not use.
import type { LogEntry, SnapshotEntry } from './catalogue.js';
import { type BackupError, isFileFault } from './errors.js';
import { type Repository, unframe } from './format/framing.js';
import { readLog } from './format/log-records.js';

/** A log file has a few megabytes, and is held in memory while it is read. */
const FILES_AT_ONCE = 8;

/** Returns the results in the order of the items. */
export async function mapInBatches<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += FILES_AT_ONCE)
    results.push(...(await Promise.all(items.slice(at, at + FILES_AT_ONCE).map(work))));
  return results;
}

/** Returns what is wrong with the file. A fault of the storage is thrown. */
export async function faultOfFile(
  repository: Repository,
  file: SnapshotEntry | LogEntry,
  signal: AbortSignal | undefined,
): Promise<BackupError | undefined> {
  try {
    if (file.kind === 'log') await readLog(repository, file, signal);
    else for await (const _ of unframe(repository, file, signal));
    return undefined;
  } catch (error) {
    if (isFileFault(error)) return error;
    throw error;
  }
}
