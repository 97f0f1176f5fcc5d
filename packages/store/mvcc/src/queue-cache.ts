// Remembers the live keys of ranges that are read in the order of creation, as the queues of locks and elections are. Every holder
// leaves a deleted key behind, so a scan of such a range gets slower until the next compaction. A remembered range is brought to
// another revision by looking up only the keys that were created or deleted in between.
import type { PagePlace } from './page-counts.js';
import type { ReadView } from './read-view.js';

/** Filtering and sorting so many keys fits into one slice. */
export const QUEUE_KEYS_MAX = 2048;
/** So many look-ups take about a millisecond. */
const CHANGED_KEYS_MAX = 512;
/** The ranges that were used longest ago are forgotten beyond this. */
const BYTES_MAX = 1024 * 1024;
const ENTRY_BYTES = 64;

export interface QueuedKey {
  readonly key: string;
  readonly create: number;
}

export interface ChangeLog {
  /** Makes the log record from now on. */
  start(): void;
  /** Returns the keys of the range that were created or deleted between its revision and the other, if the log reaches so far. */
  changedKeys(range: PagePlace, other: number): ReadonlySet<string> | undefined;
}

interface Queue {
  readonly revision: number;
  readonly keys: readonly QueuedKey[];
  readonly bytes: number;
}

export class QueueCache {
  readonly #log: ChangeLog;
  /** The least recently used comes first. */
  readonly #queues = new Map<string, Queue>();
  #bytes = 0;

  constructor(log: ChangeLog) {
    this.#log = log;
  }

  /** Returns the live keys in no particular order, or undefined if the range must be scanned. */
  keysOf(range: PagePlace, readView: ReadView): readonly QueuedKey[] | undefined {
    const known = this.#queues.get(nameOf(range));
    const changed = known && this.#log.changedKeys(range, known.revision);
    if (known === undefined || changed === undefined || changed.size > CHANGED_KEYS_MAX) return undefined;
    const keys = known.keys.filter(({ key }) => !changed.has(key));
    for (const key of changed) {
      const head = readView.headAt(key, range.revision);
      if (head !== undefined && !head.deleted) keys.push({ key, create: head.create });
    }
    this.remember(range, keys);
    return keys;
  }

  /** @param keys all live keys of the range, at a revision whose entry is completely applied */
  remember(range: PagePlace, keys: readonly QueuedKey[]): void {
    const name = nameOf(range);
    if (range.revision < (this.#queues.get(name)?.revision ?? 0)) return;
    this.#forget(name);
    const bytes = keys.reduce((sum, { key }) => sum + key.length + ENTRY_BYTES, name.length + 2 * ENTRY_BYTES);
    if (keys.length > QUEUE_KEYS_MAX || bytes > BYTES_MAX) return;
    this.#log.start();
    this.#queues.set(name, { revision: range.revision, keys, bytes });
    this.#bytes += bytes;
    while (this.#bytes > BYTES_MAX) this.#forget(this.#queues.keys().next().value!);
  }

  #forget(name: string): void {
    this.#bytes -= this.#queues.get(name)?.bytes ?? 0;
    this.#queues.delete(name);
  }
}

const nameOf = ({ from, to = '' }: PagePlace): string => `${from.length} ${from}${to}`;
