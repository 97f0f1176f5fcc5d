// Knows how many keys each block of the key space holds, now and at recent revisions, so that a range is counted without a scan.
// All of it is in memory and local to this member. It begins as one block with all keys, and ranges cut it where they count.
// The host also cuts large blocks in the background, so that no range has to scan more than a few thousand keys.
//
// Each creation and deletion changes the current tally and is noted in a short log. The tally of an earlier revision is the current
// one with the log undone. A finer tally of an earlier revision becomes the current one with the log redone.
import { countFront } from './block-split.js';
import { PageCounts, type PagePlace } from './page-counts.js';
import { QueueCache } from './queue-cache.js';
import type { ReadView } from './read-view.js';
import { Tally, UNKNOWN } from './tally.js';

/** The older half is dropped at this length. Undoing all of it takes about ten milliseconds. */
const LOG_LENGTH_MAX = 65_536;
/** A logged key takes about as much memory as this many slots of the cache of versions. */
const CACHED_KEYS_PER_CHANGE = 8;
/** Queues alone need less, because a busy one is read every few changes. */
const QUEUE_LOG_LENGTH_MAX = 8192;
/** Tallies are kept for this many revisions, so that a client can page for longer than the log reaches. */
const REVISIONS_MAX = 16;
/** A range that ends in a block of this size scans about as long as a page of 500 keys takes to read. */
const BLOCK_KEYS_MAX = 4096;

export class KeyCounts {
  readonly pages: PageCounts = new PageCounts();
  readonly queues: QueueCache = new QueueCache({
    start: () => {
      this.#logLengthMax ||= QUEUE_LOG_LENGTH_MAX;
    },
    changedKeys: (range, other) => this.#changedKeys(range, other),
  });
  #current: Tally;
  /** The log holds every change above this revision. */
  #loggedAbove: number;
  /** Nothing is logged until a large range has been counted, a block was split, or a queue is remembered. */
  #logLengthMax = 0;
  #inUse = false;
  #splitting: 'due' | 'done' | 'abandoned' = 'due';
  readonly #logKeys: string[] = [];
  /** The revision of each change. It is negative for a deletion. */
  readonly #logRevisions: number[] = [];
  /** The least recently used comes first. */
  readonly #kept = new Map<number, Tally>();
  readonly #fullLogLength: number;

  /** @param cachedKeysMax a shard has smaller caches, and gets only its part of the changes */
  constructor(
    { keys, revision }: { readonly keys: number; readonly revision: number },
    cachedKeysMax: number = Number.POSITIVE_INFINITY,
  ) {
    this.#fullLogLength = Math.max(QUEUE_LOG_LENGTH_MAX, Math.min(LOG_LENGTH_MAX, cachedKeysMax / CACHED_KEYS_PER_CHANGE));
    this.#current = new Tally([''], [keys]);
    this.#loggedAbove = revision;
  }

  /** @param change 1 if the key was created, -1 if it was deleted */
  note(key: string, revision: number, change: 1 | -1): void {
    if (this.#current.add(key, change) > BLOCK_KEYS_MAX) this.#splitAgain();
    if (this.#logLengthMax === 0) {
      this.#loggedAbove = revision;
      return;
    }
    this.#logKeys.push(key);
    if (this.#logRevisions.push(change * revision) < this.#logLengthMax) return;
    this.#logKeys.splice(0, this.#logLengthMax / 2);
    this.#loggedAbove = Math.abs(this.#logRevisions.splice(0, this.#logLengthMax / 2).at(-1)!);
  }

  /**
   * The result never changes.
   * @param revision one whose entry is completely applied
   */
  at(revision: number): Tally {
    this.#logLengthMax = this.#fullLogLength;
    this.#inUse = true;
    const tally =
      this.#kept.get(revision) ??
      (revision >= this.#loggedAbove ? this.#replay(this.#current, revision, -1) : new Tally([''], [UNKNOWN]));
    this.#keep(revision, tally);
    return tally;
  }

  /** Takes a finer tally of a revision. Of two ranges that were counted side by side, only the later one's blocks stay. */
  improve(revision: number, tally: Tally): void {
    this.#keep(revision, tally);
    if (revision >= this.#loggedAbove) this.#current = this.#replay(tally, revision, 1);
    this.#splitAgain();
  }

  /** Whether a large range has been counted. */
  get inUse(): boolean {
    return this.#inUse;
  }

  /**
   * Takes one step towards blocks that are all small, and returns whether more are needed. After damage it takes no more.
   * @param revision the current one, whose entry is completely applied
   */
  splitSome(readView: ReadView, revision: number): boolean {
    if (this.#splitting !== 'due') return false;
    const { starts, counts } = this.#current;
    const at = counts.findIndex((count) => !(count <= BLOCK_KEYS_MAX));
    if (at < 0) {
      // This joins the empty blocks that a queue leaves behind.
      this.#current = this.#current.refined(new Map());
      this.#splitting = 'done';
      return false;
    }
    this.#splitting = 'abandoned';
    const front = countFront(readView, { from: starts[at]!, to: starts[at + 1] }, revision);
    this.#splitting = 'due';
    this.#current = this.#current.split(at, front, BLOCK_KEYS_MAX / 2);
    this.#logLengthMax = this.#fullLogLength;
    this.#kept.delete(revision);
    return true;
  }

  #changedKeys({ from, to, revision }: PagePlace, other: number): ReadonlySet<string> | undefined {
    const [above, through] = [Math.min(revision, other), Math.max(revision, other)];
    if (above < this.#loggedAbove) return undefined;
    const keys = new Set<string>();
    for (let at = this.#logKeys.length - 1; at >= 0 && Math.abs(this.#logRevisions[at]!) > above; at--) {
      const key = this.#logKeys[at]!;
      if (key >= from && (to === undefined || key < to) && Math.abs(this.#logRevisions[at]!) <= through) keys.add(key);
    }
    return keys;
  }

  #splitAgain(): void {
    if (this.#splitting === 'done') this.#splitting = 'due';
  }

  /** Returns a copy in which the changes above `revision` are redone (1) or undone (-1). */
  #replay(tally: Tally, revision: number, direction: 1 | -1): Tally {
    const copy = tally.copy();
    for (let at = this.#logKeys.length - 1; at >= 0 && Math.abs(this.#logRevisions[at]!) > revision; at--)
      copy.add(this.#logKeys[at]!, direction * Math.sign(this.#logRevisions[at]!));
    return copy;
  }

  #keep(revision: number, tally: Tally): void {
    this.#kept.delete(revision);
    this.#kept.set(revision, tally);
    if (this.#kept.size <= REVISIONS_MAX) return;
    const [oldest] = this.#kept.keys();
    this.#kept.delete(oldest!);
  }
}
