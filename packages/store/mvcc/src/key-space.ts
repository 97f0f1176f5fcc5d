// One keyspace: revision logic over layers of recent versions in memory, over durable pages. See types.ts for the contract.
import { assert, crc32c, FLOOR_LEVEL, formatAt, toBinaryString, utf8Encode } from '@reknit/base';
import { ChangeScan } from './change-scan.js';
import { CompactionJob } from './compaction/compaction-job.js';
import { Deletion } from './deletion.js';
import { flushBytesFor, flushWrites, LEISURELY_SHARE, OVERLAY_BYTES_MAX } from './flush.js';
import { HashJob } from './hash-job.js';
import { historyOf } from './history.js';
import { KeyCounts } from './key-counts.js';
import type { LeaseTable } from './leases/lease-table.js';
import { REVOKED_PER_STEP, RevocationJob } from './leases/revocation-job.js';
import type { StoredState } from './meta.js';
import { type OpenedPages, openPages } from './open-pages.js';
import { DONE, PUT_DONE, refuse, succeeding } from './outcomes.js';
import { Overlay } from './overlay.js';
import type { Pages, PagesHome, PageWrite } from './pages.js';
import { RangeJob, readRange } from './range-task.js';
import { ReadLimit } from './read-limit.js';
import { RewritablePages } from './rewritable-pages.js';
import { ScrubJob } from './scrub-job.js';
import { atOnce, finish, finishedJob, Slice, type Work, WorkJob } from './slicing.js';
import { ViewSnapshot } from './snapshot.js';
import { type Installed, SnapshotInstall } from './snapshot-install.js';
import { checkPut, checkRange, isPlainPut, mayWrite, runTxn, type TxnState } from './txn.js';
import type {
  AppliedPosition,
  AppliedTxn,
  CallerRecord,
  DeleteRangeRequest,
  DeleteRangeResult,
  HashResult,
  History,
  ImportedKey,
  Job,
  KeySpace,
  KeySpaceOptions,
  KeyValueSink,
  LeaseGrant,
  Leases,
  MvccStatistics,
  OperationCounts,
  Outcome,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  Revision,
  ScrubResult,
  SnapshotSink,
  SnapshotSource,
  TxnRequest,
  TxnResults,
} from './types.js';
import { Writer } from './writer.js';

const REPLACED = 'a snapshot from another member is replacing the state, which also defragments it';

/** Opens the current generation of `home`. The caller replays the log from `flushed.index` + 1. */
export function* keySpaceOpening(home: PagesHome, options: KeySpaceOptions): Work<KeySpace> {
  const salt = crc32c(utf8Encode(options.keyspace ?? ''));
  return new PagedKeySpace(home, options, salt, yield* openPages(home, options.branch, salt));
}

/** Runs all slices of `keySpaceOpening` at once. */
export const openKeySpace = (home: PagesHome, options: KeySpaceOptions): KeySpace => atOnce(keySpaceOpening(home, options));

class PagedKeySpace implements KeySpace {
  readonly #home: PagesHome;
  readonly #salt: number;
  readonly #cachedKeysMax: number | undefined;
  readonly #overlayBytesMax: number;
  readonly #flushBytes: () => number;
  readonly #level: () => number;
  #pages: RewritablePages;
  #install: SnapshotInstall | undefined;
  #leases: LeaseTable;
  #overlay: Overlay;
  #stored: StoredState;
  #leftovers: readonly PageWrite[];
  #applied: AppliedPosition;
  #revision: number;
  #compactRevision: number;
  #keys: number;
  readonly counts: OperationCounts = { puts: 0, deletes: 0, ranges: 0, txns: 0, compactedVersions: 0 };
  #configured: CallerRecord;
  #encoded: Uint8Array | undefined;
  /** How far the pages are physically compacted, and whether a job goes on with it or may have stopped halfway. */
  #compacted: { readonly revision: number; readonly job: 'none' | 'running' | 'interrupted' };
  #closed = false;
  #midEntry = false;
  #writer: Writer;
  #keyCounts: KeyCounts;

  constructor(home: PagesHome, options: KeySpaceOptions, salt: number, opened: OpenedPages) {
    this.#home = home;
    this.#cachedKeysMax = options.cachedKeysMax;
    this.#salt = salt;
    this.#overlayBytesMax = options.overlayBytesMax ?? OVERLAY_BYTES_MAX * (options.memoryShare ?? 1);
    this.#flushBytes = () => options.flushBytes ?? flushBytesFor(this.#keys, options.memoryShare);
    this.#level = options.level ?? (() => FLOOR_LEVEL);
    this.#pages = opened.pages;
    this.#stored = opened.stored;
    this.#compacted = {
      revision: opened.compacted,
      job: opened.compacted < opened.stored.compactRevision ? 'interrupted' : 'none',
    };
    this.#leases = opened.leases;
    this.#leftovers = opened.leftovers;
    this.#overlay = new Overlay(opened.view, opened.stored.revision, opened.longKeys, salt, this.#cachedKeysMax);
    this.#applied = this.#stored.position;
    this.#revision = this.#stored.revision;
    this.#compactRevision = this.#stored.compactRevision;
    this.#keys = this.#stored.keys;
    this.#configured = this.#stored.configuration;
    this.#keyCounts = new KeyCounts(this.#stored, this.#cachedKeysMax);
    this.#writer = this.#newWriter();
  }

  get revision(): Revision {
    return this.#revision as Revision;
  }

  get compactRevision(): Revision {
    return this.#compactRevision as Revision;
  }

  get applied(): AppliedPosition {
    return this.#applied;
  }

  get flushed(): AppliedPosition {
    return this.#stored.position;
  }

  get flushDue(): boolean {
    if (this.#overlay.frozen !== undefined) return false;
    return this.#unflushedBytes() >= this.#flushBytes() || this.#compactRevision > this.#stored.compactRevision;
  }

  get overlayFull(): boolean {
    return this.#overlayBytes() >= this.#overlayBytesMax;
  }

  range(request: RangeRequest): Outcome<RangeResult> {
    const error = checkRange(this.#state(), request);
    if (error !== undefined) return refuse(error);
    this.counts.ranges++;
    return {
      ok: true,
      value: readRange(this.#overlay.readView, request, request.revision > 0 ? request.revision : this.#revision),
    };
  }

  rangeJob(request: RangeRequest, sink?: KeyValueSink): Job<Outcome<RangeResult>> {
    const error = checkRange(this.#state(), request);
    if (error !== undefined) return finishedJob(refuse(error));
    const revision = request.revision > 0 ? request.revision : this.#revision;
    this.counts.ranges++;
    return new RangeJob(this.#overlay.readView, request, revision, { sink, counts: this.#keyCounts });
  }

  put(request: PutRequest): Outcome<PutResult> {
    const error = isPlainPut(request) ? undefined : checkPut(this.#state(), request);
    if (error !== undefined) return refuse(error);
    const writer = this.#beginWrite();
    const value = writer.put(request);
    this.#take(writer);
    return value.prevKv === undefined ? PUT_DONE : { ok: true, value };
  }

  deleteRange(request: DeleteRangeRequest): Outcome<DeleteRangeResult> {
    return finish(this.deletionJob(request));
  }

  deletionJob(request: DeleteRangeRequest): Job<Outcome<DeleteRangeResult>> {
    const writer = this.#beginWrite();
    return this.#entryJob(writer, succeeding(new Deletion(writer, request, new Slice(), new ReadLimit()).run()));
  }

  get midEntry(): boolean {
    return this.#midEntry;
  }

  txn(request: TxnRequest, results?: TxnResults): Outcome<AppliedTxn> {
    return finish(this.txnJob(request, results));
  }

  txnJob(request: TxnRequest, results: TxnResults = 'read'): Job<Outcome<AppliedTxn>> {
    const state = this.#state();
    const writes = mayWrite(request);
    const writer = this.#beginWrite(writes ? this.#writer : this.#newWriter());
    const work = runTxn(state, writer, request, results);
    if (writes) return this.#entryJob(writer, work);
    const readView = state.readView.retain();
    return new WorkJob(work, () => readView.release());
  }

  compact(revision: number): Outcome<undefined> {
    if (revision <= this.#compactRevision) return refuse('compacted');
    if (revision > this.#revision) return refuse('future-revision');
    this.#compactRevision = revision;
    return { ok: true, value: undefined };
  }

  leap(revision: number): void {
    assert(revision > this.#revision && !this.#midEntry, 'a revision is issued once', () => [revision, this.#revision]);
    this.#revision = revision;
    this.#compactRevision = revision;
  }

  importKeys(keys: Iterable<ImportedKey>, spare: number): void {
    const writer = this.#beginWrite();
    for (const imported of keys) {
      if (writer.liveHead(toBinaryString(imported.key)) !== undefined) continue;
      if (imported.revision !== writer.main) {
        this.#take(writer);
        this.#beginWrite().main = imported.revision > this.#revision ? imported.revision : Math.max(spare, this.#revision + 1);
      }
      writer.import(imported);
    }
    this.#take(writer);
    // Only a compacted history may have gaps.
    if (writer.changes > 0) this.#compactRevision = this.#revision;
  }

  get compactionFinished(): boolean {
    return this.#compacted.revision >= this.#compactRevision;
  }

  compactionJob(mayTakeTime?: () => boolean): Job<true> | undefined {
    const { revision: from, job } = this.#compacted;
    const to = this.#stored.compactRevision;
    if (to <= from || job === 'running') return undefined;
    const pages = this.#pages;
    this.#compacted = { revision: from, job: 'running' };
    return new CompactionJob({
      from,
      to,
      resumes: job === 'interrupted',
      keys: this.#keys,
      counts: this.counts,
      flushBytes: flushBytesFor(this.#keys),
      readView: () => this.#overlay.readView,
      isCurrent: () => pages === this.#pages,
      write: (batch, done) => pages.write(batch, done, () => this.#compactRevision === to && mayTakeTime?.() === true),
      advanced: () => this.#refresh(pages),
      sweep: (removed) => this.#overlay.sweepLongKeys(removed),
      finished: () => this.#compactionEnded(pages, to, 'none'),
      cancelled: () => this.#compactionEnded(pages, from, 'interrupted'),
    });
  }

  scrubJob(pace?: 'in-slices' | 'at-once'): Job<ScrubResult> {
    return new ScrubJob(() => (this.#closed ? undefined : { readView: this.#overlay.readView, stored: this.#stored }), pace);
  }

  countAhead(host: 'quiet' | 'busy'): boolean {
    if (this.#midEntry || this.#install?.underWay === true || (host === 'busy' && !this.#keyCounts.inUse)) return false;
    return this.#keyCounts.splitSome(this.#overlay.readView, this.#revision);
  }

  get leases(): Leases {
    return this.#leases;
  }

  grantLease(grant: LeaseGrant): Outcome<undefined> {
    if (this.#leases.has(grant.id)) return refuse('lease-exists');
    this.#leases.grant(grant);
    return DONE;
  }

  revokeLease(id: bigint): Outcome<undefined> {
    const lease = this.#leases.get(id);
    if (lease === undefined) return refuse('lease-not-found');
    const writer = this.#beginWrite();
    writer.deleteAttached(lease.attachedKeys().sort(), id);
    this.#leases.remove(lease);
    this.#take(writer);
    return DONE;
  }

  revocationJob(id: bigint): Job<Outcome<undefined>> {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.keyCount <= REVOKED_PER_STEP) return finishedJob(this.revokeLease(id));
    const writer = this.#beginWrite();
    this.#midEntry = true;
    return new RevocationJob({
      lease,
      writer,
      finished: () => {
        this.#midEntry = false;
        this.#leases.remove(lease);
        this.#take(writer);
      },
      cancelled: () => {
        this.#midEntry = false;
      },
    });
  }

  get configuration(): Uint8Array {
    this.#encoded ??= typeof this.#configured === 'function' ? this.#configured() : this.#configured;
    return this.#encoded;
  }

  get configured(): CallerRecord {
    return this.#configured;
  }

  configure(configuration: CallerRecord): void {
    this.#configured = configuration;
    this.#encoded = undefined;
  }

  end(position: AppliedPosition): void {
    this.#applied = position;
  }

  flush(done: (error: Error | undefined) => void): void {
    assert(!this.#midEntry, 'an entry is flushed whole');
    const pages = this.#pages;
    const state = this.#stateToStore();
    const parts = {
      leftovers: this.#leftovers,
      layer: this.#overlay.freeze(),
      leases: this.#leases.ledger.take(state.flush),
      longKeys: this.#overlay.longKeys,
      newest: this.#overlay.readView.newest,
      state,
      salt: this.#salt,
    };
    const flushed = (error: Error | undefined): void => {
      if (error === undefined && pages === this.#pages && !this.#closed) this.#flushed(state);
      done(error);
    };
    // A flush may take its time unless a compaction waits for it, the next flush is due, or writes may soon have to wait for it.
    const routine = this.#compactRevision === this.#stored.compactRevision;
    const hasRoom = (): boolean => this.#overlayBytes() < this.#overlayBytesMax * LEISURELY_SHARE;
    pages.write(flushWrites(parts), flushed, () => routine && hasRoom() && this.#unflushedBytes() < this.#flushBytes());
  }

  changesFrom(revision: number): ChangeScan {
    return new ChangeScan(this.#overlay.readView, revision, this.#compactRevision);
  }

  hashJob(revision: number, compactRevision: number = this.#compactRevision): Job<Outcome<HashResult>> {
    if (revision > this.#revision) return finishedJob(refuse('future-revision'));
    if (revision > 0 && revision < this.#compactRevision) return finishedJob(refuse('compacted'));
    return new HashJob(this.#overlay.readView, revision > 0 ? revision : this.#revision, compactRevision);
  }

  snapshot(): SnapshotSource {
    return new ViewSnapshot(this.#overlay.readView, this.#stored, this.#pages.sizeBytes().inUse);
  }

  history(): History {
    return historyOf(this.#overlay.readView, this);
  }

  beginInstall(position: AppliedPosition): SnapshotSink {
    assert(this.mayInstall, 'no snapshot begins while defragmented pages become current');
    this.cancelDefragmentation(REPLACED);
    const adopt = (installed: Installed): void => this.#adopt(installed);
    this.#install = new SnapshotInstall({ home: this.#home, position, salt: this.#salt, adopt });
    return this.#install;
  }

  get mayInstall(): boolean {
    return !this.#pages.promoting;
  }

  defragment(done: (error: Error | undefined) => void): void {
    if (this.#install?.underWay === true) return done(new Error(REPLACED));
    const pages = this.#pages;
    pages.rewrite(this.#home, (error) => {
      if (error === undefined) this.#refresh(pages);
      done(error);
    });
  }

  cancelDefragmentation(cause: string): void {
    this.#pages.abandon(new Error(cause));
  }

  statistics(): MvccStatistics {
    const { total, inUse } = this.#pages.sizeBytes();
    return { keys: this.#keys, sizeBytes: total, inUseBytes: inUse, overlayBytes: this.#overlayBytes() };
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#overlay.close();
    this.#pages.close();
  }

  #state(): TxnState {
    return {
      readView: this.#overlay.readView,
      revision: this.#revision,
      compactRevision: this.#compactRevision,
      leases: this.#leases,
    };
  }

  /** @param writer a read-only transaction brings its own, because entries are applied between its slices */
  #beginWrite(writer: Writer = this.#writer): Writer {
    return writer.begin(this.#overlay.readView, this.#overlay.active, this.#leases, this.#revision + 1);
  }

  #newWriter(): Writer {
    return new Writer(this.#overlay.readView, this.#overlay.active, this.#leases, this.counts, this.#keyCounts);
  }

  /** A flush that is under way may end between two slices, so the writer's view is retained. */
  #entryJob<T>(writer: Writer, work: Work<T>): Job<T> {
    const readView = writer.readView.retain();
    this.#midEntry = true;
    return new WorkJob(this.#takenAtEnd(writer, work), () => {
      this.#midEntry = false;
      readView.release();
    });
  }

  *#takenAtEnd<T>(writer: Writer, work: Work<T>): Work<T> {
    const result = yield* work;
    this.#take(writer);
    return result;
  }

  #take(writer: Writer): void {
    if (writer.changes === 0) return;
    this.#revision = writer.main;
    this.#keys += writer.keysAdded;
  }

  #overlayBytes(): number {
    return this.#unflushedBytes() + (this.#overlay.frozen?.bytes ?? 0);
  }

  #unflushedBytes(): number {
    return this.#overlay.active.bytes + this.#leases.ledger.bytes;
  }

  #stateToStore(): StoredState {
    return {
      format: formatAt('state', this.#level()),
      position: this.#applied,
      revision: this.#revision,
      compactRevision: this.#compactRevision,
      keys: this.#keys,
      flush: this.#stored.flush + 1,
      configuration: this.configuration,
    };
  }

  #flushed(state: StoredState): void {
    this.#stored = state;
    this.#leftovers = [];
    this.#overlay.flushed(this.#pages.view(), state.revision);
    // Otherwise the writer would keep the flushed layer in memory until the next write.
    if (!this.#midEntry) this.#beginWrite();
  }

  #compactionEnded(pages: Pages, revision: number, job: 'none' | 'interrupted'): void {
    if (pages !== this.#pages || this.#closed) return;
    this.#compacted = { revision, job };
    this.#refresh(pages);
  }

  #refresh(pages: Pages): void {
    if (pages !== this.#pages || this.#closed) return;
    this.#overlay.refresh(pages.view());
  }

  #adopt(installed: Installed): void {
    if (this.#closed) return installed.pages.close();
    const old = this.#pages;
    this.#install = undefined;
    this.#midEntry = false;
    this.#pages = new RewritablePages(installed.pages);
    this.#stored = installed.state;
    this.#leftovers = [];
    this.#compacted = { revision: installed.state.compactRevision, job: 'none' };
    this.#applied = installed.state.position;
    this.#revision = installed.state.revision;
    this.#compactRevision = installed.state.compactRevision;
    this.#keys = installed.state.keys;
    this.configure(installed.state.configuration);
    const view = this.#pages.view();
    this.#leases = installed.leases;
    this.#overlay.close();
    this.#overlay = new Overlay(view, installed.state.revision, installed.longKeys, this.#salt, this.#cachedKeysMax);
    this.#keyCounts = new KeyCounts(installed.state, this.#cachedKeysMax);
    this.#writer = this.#newWriter();
    old.close();
  }
}
