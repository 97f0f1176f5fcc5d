// Runs one Range request over one read view, in slices. In key order, values are loaded as they are found. For other orders the
// heads are collected, sorted in slices and cut to the limit, and only then are values loaded. If only the first few of many are
// wanted, the rest are dropped along the way, because a million short-lived objects cause garbage collection pauses.
//
// As in etcd, a request without sort order and filters collects only the first `limit` keys (and one more, to set `more`). If it
// has a sort target but no order, only those keys are sorted.
import { compareBytes, fromBinaryString, toBinaryString, unreachable } from '@reknit/base';
import { CorruptRecordError } from './errors.js';
import { type KeySelection, select } from './interval.js';
import type { KeyCounts } from './key-counts.js';
import { KeyScan } from './key-scan.js';
import type { PagePlace } from './page-counts.js';
import { INDEX } from './page-keys.js';
import { QUEUE_KEYS_MAX, type QueuedKey } from './queue-cache.js';
import { type Counting, countRange } from './range-count.js';
import type { ReadView } from './read-view.js';
import type { Head } from './record-codec.js';
import { SlicedSort } from './sliced-sort.js';
import { extraCost } from './slicing.js';
import type { Job, KeyValue, KeyValueSink, Outcome, RangeRequest, RangeResult } from './types.js';

const SORT_BY_CREATE = 2;
const SORT_BY_VALUE = 4;
const ORDER_NONE = 0;
const ORDER_DESCENDING = 2;

export const EMPTY_RANGE: RangeResult = { kvs: [], more: false, count: 0 };

/** Up to this limit, only the best keys are kept while collecting. That many, plus as many candidates, can be sorted in one slice. */
const KEPT_LIMIT_MAX = 2048;
/** At least this many candidates are sorted together, so that a limit of one does not sort at each key. */
const CANDIDATES_MIN = 1024;
/** Once this many keys were only counted, the rest of the range is counted by blocks. */
const COUNTED_ONE_BY_ONE = 128;
/** A queue is remembered once its scan has passed this many keys, live or deleted. */
const QUEUE_SCANNED_MIN = 16;
/** The heads of this many keys are looked up at once. */
const QUEUE_LIMIT_MAX = 256;

interface Found {
  readonly key: string;
  readonly head: Head;
  /** The value is loaded early only if the order depends on it. */
  value: Uint8Array | undefined;
}

type RangePhase =
  | { readonly kind: 'scan' }
  | { readonly kind: 'count'; readonly counting: Counting }
  | { readonly kind: 'sort'; readonly sort: SlicedSort<Found> }
  | { readonly kind: 'load'; readonly sorted: readonly Found[]; readonly end: number; at: number }
  | { readonly kind: 'done' };

/** @param revision the one to read at, already checked */
class RangeTask {
  readonly #readView: ReadView;
  readonly #request: RangeRequest;
  readonly #collectMax: number;
  readonly #filters: boolean;
  /** Whether the answer is in another order than key order. */
  readonly #sorts: boolean;
  readonly #compare: (left: Found, right: Found) => number;
  /** The number of candidates to collect before all but the best are dropped. */
  readonly #candidatesMax: number;
  readonly #selection: KeySelection;
  readonly #revision: number;
  /** Nothing is read before the first step, because a transaction may begin very many ranges at once. */
  #scan: KeyScan | undefined;
  /** It is undefined for a single key. */
  readonly #place: PagePlace | undefined;
  /** Whether the answer may be one page of a paginated range. */
  readonly #isPage: boolean;
  readonly #counts: KeyCounts | undefined;
  /** The count of the whole range, if an earlier page has determined it. */
  readonly #known: number | undefined;
  #found: Found[] = [];
  /** The live keys so far, if the request reads the end of a queue and they are few enough to be remembered. */
  #queued: QueuedKey[] | undefined;
  #scanned = 0;
  #kvs: KeyValue[] = [];
  #stage: RangePhase = { kind: 'scan' };
  #count = 0;
  /** The number of counted keys that passed the filters. */
  #passed = 0;
  /** The remaining budget of the current slice, in records. */
  #left = 0;
  /** The last key that was loaded in the order of keys. */
  #last = '';

  constructor(readView: ReadView, request: RangeRequest, revision: number, counts?: KeyCounts) {
    this.#readView = readView;
    this.#request = request;
    this.#filters = hasFilters(request);
    this.#sorts = request.sortTarget !== 0 || request.sortOrder === ORDER_DESCENDING;
    const needsAll = this.#sorts && (request.sortOrder !== ORDER_NONE || this.#filters);
    const most = request.limit <= 0 || needsAll ? Number.POSITIVE_INFINITY : request.limit;
    this.#collectMax = request.countOnly ? 0 : this.#sorts ? most + 1 : most;
    this.#compare = comparison(request);
    const mayForget = needsAll && request.limit > 0 && request.limit <= KEPT_LIMIT_MAX;
    this.#candidatesMax = mayForget ? Math.max(CANDIDATES_MIN, 2 * request.limit) : Number.POSITIVE_INFINITY;
    const selection = select(request.key, request.rangeEnd);
    this.#selection = selection;
    this.#revision = revision;
    this.#counts = counts;
    this.#isPage = selection.kind === 'interval' && this.#collectMax === request.limit && !this.#filters;
    if (selection.kind === 'interval') {
      this.#place = { revision, ...selection.interval };
      if (counts !== undefined && needsAll && readsQueue(request)) this.#queued = [];
      if (this.#isPage) this.#known = counts?.pages.get(this.#place);
    }
  }

  /**
   * Returns undefined until it has finished.
   * @param records how many to look at before returning, fewer if they are large
   */
  step(records: number): RangeResult | undefined {
    const stage = this.#stage;
    this.#left = records;
    switch (stage.kind) {
      case 'scan':
        if (!this.#readRemembered() && this.#scanSome()) this.#arrange();
        break;
      case 'count':
        this.#countSome(stage.counting);
        break;
      case 'sort':
        this.#sortSome(stage.sort, records);
        break;
      case 'load':
        this.#loadSome(stage);
        break;
      case 'done':
        break;
      default:
        unreachable(stage);
    }
    if (this.#stage.kind !== 'done') return undefined;
    const { limit, countOnly } = this.#request;
    const passed = this.#known ?? this.#passed;
    const more = limit > 0 && !countOnly && passed > limit;
    if (more && this.#isPage) this.#counts?.pages.note({ ...this.#place!, from: `${this.#last}\0` }, passed - limit);
    return { kvs: this.#kvs, more, count: this.#known ?? this.#count };
  }

  /** Returns the key values loaded since the last call. The result holds the rest. */
  take(): readonly KeyValue[] {
    const kvs = this.#kvs;
    if (kvs.length > 0) this.#kvs = [];
    return kvs;
  }

  close(): void {
    this.#scan?.close();
    if (this.#stage.kind === 'count') this.#stage.counting.return(0);
  }

  /** Returns false if the range must be scanned. */
  #readRemembered(): boolean {
    if (this.#queued === undefined || this.#scan !== undefined) return false;
    const keys = this.#counts?.queues.keysOf(this.#place!, this.#readView);
    if (keys === undefined) return false;
    const direction = this.#request.sortOrder === ORDER_DESCENDING ? -1 : 1;
    const passed = keys.filter(({ create }) => passesCreate(this.#request, create));
    passed.sort((left, right) => direction * (left.create - right.create) || (left.key < right.key ? -1 : 1));
    this.#count = keys.length;
    this.#passed = passed.length;
    const sorted = passed
      .slice(0, this.#request.limit)
      .map(({ key }) => ({ key, head: this.#readView.headAt(key, this.#revision) ?? lost(key), value: undefined }));
    this.#stage = { kind: 'load', sorted, end: sorted.length, at: 0 };
    this.#loadSome(this.#stage);
    return true;
  }

  /** Returns true once the whole range has been scanned. */
  #scanSome(): boolean {
    const selection = this.#selection;
    if (selection.kind === 'point') this.#collect(selection.key, this.#readView.headAt(selection.key, this.#revision));
    if (selection.kind !== 'interval') return true;
    this.#scan ??= new KeyScan(this.#readView, selection.interval, this.#revision);
    const scan = this.#scan;
    for (; this.#left > 0; this.#left--) {
      if (this.#known !== undefined && this.#passed === this.#request.limit) return true;
      const step = scan.step();
      if (step === 'end') return true;
      this.#scanned++;
      if (step === 'skipped') continue;
      this.#collect(scan.key, scan.head);
      if (this.#counts !== undefined && this.#passed >= this.#collectMax + COUNTED_ONE_BY_ONE) {
        this.#countFrom(`${scan.key}\0`, this.#counts);
        break;
      }
    }
    return false;
  }

  #countFrom(from: string, counts: KeyCounts): void {
    const { revision, to } = this.#place!;
    if (from === to) return;
    this.close();
    this.#stage = { kind: 'count', counting: countRange({ readView: this.#readView, revision }, { from, to }, counts) };
  }

  /** More keys have passed the filters than the limit allows, so it no longer matters whether the rest would. */
  #countSome(counting: Counting): void {
    const next = counting.next();
    if (next.done !== true) return;
    this.#count += next.value;
    this.#passed += next.value;
    this.#arrange();
  }

  #collect(key: string, head: Head | undefined): void {
    if (head === undefined || head.deleted) return;
    this.#count++;
    if ((this.#queued?.push({ key, create: head.create }) ?? 0) > QUEUE_KEYS_MAX) this.#queued = undefined;
    if (this.#filters && !passes(this.#request, head)) return;
    if (this.#passed++ >= this.#collectMax) return;
    if (!this.#sorts) {
      this.#kvs.push(this.#load(key, head));
      this.#last = key;
      return;
    }
    const value = this.#request.sortTarget === SORT_BY_VALUE ? this.#readView.value(key, head) : undefined;
    if (value !== undefined) this.#left -= extraCost(value.length);
    this.#found.push({ key, head, value });
    if (this.#found.length >= this.#candidatesMax) this.#keepBest();
  }

  /** The sort is stable, so among equal keys the earlier ones stay, as if all had been sorted at the end. */
  #keepBest(): void {
    this.#found.sort(this.#compare);
    this.#found.length = this.#request.limit;
  }

  #arrange(): void {
    this.close();
    if (this.#queued !== undefined && this.#scanned >= QUEUE_SCANNED_MIN)
      this.#counts?.queues.remember(this.#place!, this.#queued);
    if (this.#found.length === 0) {
      this.#stage = { kind: 'done' };
      return;
    }
    this.#stage = { kind: 'sort', sort: new SlicedSort(this.#found, this.#compare) };
    this.#found = [];
  }

  #sortSome(sort: SlicedSort<Found>, records: number): void {
    const sorted = sort.step(records);
    if (sorted === undefined) return;
    const { limit } = this.#request;
    this.#stage = { kind: 'load', sorted, end: limit > 0 ? Math.min(limit, sorted.length) : sorted.length, at: 0 };
  }

  #loadSome(stage: RangePhase & { readonly kind: 'load' }): void {
    for (; stage.at < stage.end && this.#left > 0; stage.at++, this.#left--) {
      const { key, head } = stage.sorted[stage.at]!;
      this.#kvs.push(this.#load(key, head));
    }
    if (stage.at === stage.end) this.#stage = { kind: 'done' };
  }

  #load(key: string, head: Head): KeyValue {
    const kv = this.#readView.keyValue(key, head, !this.#request.keysOnly);
    this.#left -= extraCost(kv.value.length);
    return kv;
  }
}

function comparison({ sortTarget, sortOrder }: RangeRequest): (left: Found, right: Found) => number {
  const ascending = COMPARE_BY[sortTarget] ?? COMPARE_BY[0]!;
  return sortOrder === ORDER_DESCENDING ? (left, right) => -ascending(left, right) : ascending;
}

const COMPARE_BY: readonly ((left: Found, right: Found) => number)[] = [
  (left, right) => (left.key < right.key ? -1 : left.key > right.key ? 1 : 0),
  (left, right) => left.head.version - right.head.version,
  (left, right) => left.head.create - right.head.create,
  (left, right) => left.head.main - right.head.main,
  (left, right) => compareBytes(left.value!, right.value!),
];

const hasFilters = (request: RangeRequest): boolean =>
  request.minModRevision !== 0 ||
  request.maxModRevision !== 0 ||
  request.minCreateRevision !== 0 ||
  request.maxCreateRevision !== 0;

const passes = (request: RangeRequest, head: Head): boolean =>
  (request.maxModRevision === 0 || head.main <= request.maxModRevision) &&
  (request.minModRevision === 0 || head.main >= request.minModRevision) &&
  passesCreate(request, head.create);

const passesCreate = (request: RangeRequest, create: number): boolean =>
  (request.maxCreateRevision === 0 || create <= request.maxCreateRevision) &&
  (request.minCreateRevision === 0 || create >= request.minCreateRevision);

const readsQueue = ({ sortTarget, limit, countOnly, minModRevision, maxModRevision }: RangeRequest): boolean =>
  sortTarget === SORT_BY_CREATE &&
  limit > 0 &&
  limit <= QUEUE_LIMIT_MAX &&
  !countOnly &&
  minModRevision === 0 &&
  maxModRevision === 0;

function lost(key: string): never {
  throw new CorruptRecordError(INDEX, fromBinaryString(key), 'a live key is missing');
}

/** About half a millisecond of work. */
const RECORDS_PER_STEP = 100;

export interface RangeJobOptions {
  readonly sink?: KeyValueSink | undefined;
  readonly counts?: KeyCounts | undefined;
}

/** Retains the read view until it is finished or cancelled. */
export class RangeJob implements Job<Outcome<RangeResult>> {
  readonly #readView: ReadView;
  readonly #task: RangeTask;
  readonly #sink: KeyValueSink | undefined;
  #open = true;

  constructor(readView: ReadView, request: RangeRequest, revision: number, { sink, counts }: RangeJobOptions = {}) {
    this.#sink = sink;
    this.#task = new RangeTask(readView, request, revision, counts);
    this.#readView = readView.retain();
  }

  step(): Outcome<RangeResult> | undefined {
    const value = this.#task.step(RECORDS_PER_STEP);
    if (this.#sink !== undefined) {
      const kvs = this.#task.take();
      if (kvs.length > 0) this.#sink(kvs);
    }
    if (value === undefined) return undefined;
    this.cancel();
    return { ok: true, value: this.#sink === undefined ? value : { ...value, kvs: [] } };
  }

  cancel(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#task.close();
    this.#readView.release();
  }
}

/** Reads a whole range at once. A single key without filters takes a shorter path. */
export function readRange(readView: ReadView, request: RangeRequest, revision: number): RangeResult {
  if (request.rangeEnd.length > 0 || hasFilters(request)) return readAll(new RangeTask(readView, request, revision));
  const key = toBinaryString(request.key);
  const head = request.countOnly || request.keysOnly ? readView.headAt(key, revision) : readView.headForValueAt(key, revision);
  if (head === undefined || head.deleted) return EMPTY_RANGE;
  if (request.countOnly) return { kvs: [], more: false, count: 1 };
  return { kvs: [readView.keyValue(key, head, !request.keysOnly)], more: false, count: 1 };
}

function readAll(task: RangeTask): RangeResult {
  try {
    let result = task.step(Number.POSITIVE_INFINITY);
    while (result === undefined) result = task.step(Number.POSITIVE_INFINITY);
    return result;
  } finally {
    task.close();
  }
}
