// Writes one branch for as long as the cluster can be followed without a gap. Four loops run side by side: one fills the log's
// buffer from the cluster, one stores it, one takes snapshots and prunes, and one checks that a restore would succeed. So a long
// upload does not delay the log.
import { backOffMs, type Millis } from '@reknit/base';
import { type LateSpan, lateNameOf, reachOf, readCatalogue } from '../catalogue.js';
import { BackupError } from '../errors.js';
import { follow } from '../follow/follow.js';
import { GuardedStorage, type PlaceMemory } from '../place.js';
import { pruneHistory } from '../prune.js';
import { chunksOf } from '../storage/storage.js';
import { pause } from '../time.js';
import { Audit, type Verdict } from './audit.js';
import { type ChosenBranch, nameHistory } from './choose-branch.js';
import { type LogStart, LogWriter } from './log-writer.js';
import type { BackupStatus, Problems } from './status.js';
import { demandSameStore } from './store-identity.js';
import { type SourceOptions, storeSnapshot, type TakenSnapshot, takeSnapshot } from './take-snapshot.js';

export interface WriterOptions extends SourceOptions {
  readonly everyMs: number;
  readonly keepMs: number;
  readonly flushMs: number;
  readonly checkEveryMs: number;
  readonly memory: PlaceMemory;
  readonly namesHistory: boolean;
  readonly ignoresUsers?: boolean | undefined;
  /** It ends all that involves the cluster. */
  readonly signal: AbortSignal;
  /** It aborts a little later, and ends the attempts to store what is buffered. */
  readonly deadline: AbortSignal;
  readonly problems: Problems;
}

/** A log file that takes this long is reported, although it may still arrive. */
const SLOW_MS = 15_000 as Millis;
/** After a change of users the next snapshot waits this many times as long as the last one took. */
const REST_FACTOR = 10;
/** A failed snapshot costs the cluster more than other retries do. */
const SNAPSHOT_DELAY_MS_MAX = 300_000;

/** A restore to a time is refused where the backup has not followed for this long: between two writers, and within one. */
const LATE_MS = { first: 2000, later: 10_000 };

const authText = (enabled: boolean, revision: number): string => `${enabled} ${Math.max(1, revision)}`;

export class BranchWriter {
  readonly #options: WriterOptions & { readonly storage: GuardedStorage };
  readonly #audit: Audit;
  readonly #branch: ChosenBranch;
  readonly #start: LogStart;
  readonly #log: LogWriter;
  readonly #ended = new AbortController();
  readonly #abandoned = new AbortController();
  #taken: TakenSnapshot | undefined;
  #snapshot: BackupStatus['snapshot'];
  /** Whether a stored snapshot and the stored log lead to the first revision that this writer follows. */
  #hasBase = false;
  /** These three are monotonic times. */
  #pruneAt = 0;
  #dueAt = 0;
  #restUntil = 0;
  /** The state of the users in the last snapshot. For an earlier writer's snapshot it is assumed to be that of a new cluster. */
  #storedAuth = authText(false, 1);
  #usersChanged = false;
  #isNamed: boolean;
  #confirmedAt: number | undefined;
  /** The monotonic time of the next check. */
  #checkAt = 0;
  /** When a snapshot is due because the chain is broken, and how many were taken for that since the last regular one. */
  #repairAt = Number.POSITIVE_INFINITY;
  #repairs = 0;
  /** Asks for a file later than `time`, once the cluster has answered after `askedAt`. So a lost cluster does not seem to go on. */
  #outlive: { readonly time: number; readonly askedAt: number } | undefined;
  /** The last moment at which the cluster's revision was known. */
  #followed: { readonly revision: number; readonly time: number; readonly lateMs: number };
  readonly #lateSpans: LateSpan[] = [];

  /** A new branch begins with a snapshot, which this writer stores and closes. */
  constructor(given: WriterOptions, branch: ChosenBranch, first: TakenSnapshot | undefined) {
    const { continues, name, cluster } = branch;
    const storage = new GuardedStorage(given.storage, branch.place!);
    const options = { ...given, storage, deadline: AbortSignal.any([given.deadline, this.#abandoned.signal]) };
    this.#options = options;
    this.#audit = new Audit(options, branch);
    this.#isNamed = continues !== undefined;
    this.#branch = branch;
    this.#taken = first;
    this.#start = {
      branch: name,
      cluster,
      after: continues?.after ?? first!.content.revision,
      leases: first?.content.leases ?? [],
    };
    this.#log = new LogWriter({ storage, key: branch.key }, this.#start, options.random);
    this.#followed = { revision: this.#start.after, time: continues?.branch.lastTime ?? first!.time, lateMs: LATE_MS.first };
    if (first !== undefined) this.#storedAuth = authText(first.content.auth.enabled, first.content.auth.revision);
    const stored = continues?.branch.snapshots.at(-1);
    if (stored === undefined) return;
    this.#noteSnapshot(stored);
    const ageMs = Math.max(0, options.clock.wall() - stored.time);
    if (this.#hasBase) this.#dueAt = options.clock.now() + options.everyMs - ageMs;
  }

  /** It is undefined while nothing in this branch can be restored. */
  get status(): BackupStatus | undefined {
    if (!this.#hasBase) return undefined;
    const { clock, checkEveryMs, problems } = this.#options;
    const { storedRevision, storedUntil: stored } = this.#log;
    const confirmedAt = this.#confirmedAt;
    const status = { branch: this.#branch.name, storedRevision, snapshot: this.#snapshot, confirmedAt };
    if (stored === undefined || confirmedAt === undefined) return status;
    // An idle cluster writes nothing, so only the checks show that the storage is still there.
    const isConfirmed = !problems.isFailing('check') && clock.now() < this.#checkAt + 2 * checkEveryMs;
    return { ...status, storedUntil: isConfirmed ? stored : Math.min(stored, confirmedAt) };
  }

  /** Stops following. What is buffered is still stored. */
  end(): void {
    this.#ended.abort();
  }

  /** Rejects with what ended the following, after all that had arrived is stored. */
  async run(): Promise<void> {
    const loops = [this.#follow(), this.#storeLog(), this.#keepSnapshots(), this.#keepChecking()];
    const results = await Promise.allSettled(loops.map((loop) => loop.finally(() => this.#ended.abort())));
    await this.#taken?.file.close();
    const failed = results.findLast((result) => result.status === 'rejected');
    if (failed !== undefined) throw failed.reason;
  }

  async #follow(): Promise<void> {
    const { client, clock, flushMs, problems } = this.#options;
    const signal = this.#ended.signal;
    const end = (): void => this.#ended.abort();
    if (this.#options.signal.aborted || signal.aborted) return;
    this.#options.signal.addEventListener('abort', end, { signal });
    const { after, leases, cluster } = this.#start;
    const from = { client, after, clusterId: BigInt(`0x${cluster}`), leases: leases.map(({ id }) => id) };
    const checkSource = (): Promise<void> => demandSameStore(client, this.#branch.store, signal);
    for await (const change of follow({ ...from, checkSource, signal, clock, markIntervalMs: flushMs })) {
      this.#log.add(change, clock.wall());
      if (change.kind === 'caught-up') {
        problems.clear('follow');
        this.#noteCaughtUp(change.revision, change.atMs);
      }
      if (change.kind === 'auth' && this.#options.ignoresUsers !== true)
        this.#usersChanged = authText(change.enabled, change.authRevision) !== this.#storedAuth;
      while (this.#log.isFull && !signal.aborted) await pause(clock, flushMs / 10, signal);
    }
  }

  #noteCaughtUp(revision: number, time: number): void {
    const now = this.#options.clock.wall();
    const before = this.#followed;
    this.#followed = { revision, time, lateMs: LATE_MS.later };
    if (revision > before.revision && now - before.time > before.lateMs + this.#options.flushMs)
      this.#lateSpans.push({ after: before.revision, revision, time: Math.ceil(before.time), until: Math.ceil(now) });
    if (this.#outlive === undefined || time < this.#outlive.askedAt) return;
    // Every version reads a record that changes no lease, and counts its file as part of the branch.
    this.#log.add({ kind: 'leases', granted: [], revoked: [] }, Math.max(now, this.#outlive.time + 1));
    this.#outlive = undefined;
  }

  async #keepChecking(): Promise<void> {
    const { clock, flushMs } = this.#options;
    const ended = this.#ended.signal;
    for (; !ended.aborted; await pause(clock, flushMs / 4, ended))
      if (this.#hasBase && clock.now() >= this.#checkAt) await this.#check();
  }

  async #check(): Promise<void> {
    const { clock, checkEveryMs, problems } = this.#options;
    const ended = this.#ended.signal;
    const [began, snapshot] = [clock.wall(), this.#snapshot];
    try {
      const verdict = await this.#audit.check(this.#log.storedRevision, ended);
      if (ended.aborted) return;
      problems.clear('check');
      problems.clearFault('other-place');
      this.#noteVerdict(verdict, began);
    } catch (error) {
      if (ended.aborted) return;
      problems.report('check', error);
      if (problems.has('other-place')) await this.#leaveIfPlaceIsReplaced();
    }
    // A snapshot that was stored meanwhile is checked at once.
    if (snapshot === this.#snapshot) this.#checkAt = clock.now() + checkEveryMs;
  }

  #noteVerdict(verdict: Verdict, began: number): void {
    const { clock, checkEveryMs, everyMs, problems } = this.#options;
    if (verdict.kind === 'succeeded') return this.end();
    if (verdict.kind !== 'broken') this.#repairAt = Number.POSITIVE_INFINITY;
    if (verdict.kind === 'whole') {
      this.#confirmedAt = began;
      problems.clear('chain');
      return verdict.lackingKey === undefined ? problems.clear('old-key') : problems.report('old-key', verdict.lackingKey);
    }
    this.#confirmedAt = undefined;
    if (verdict.kind === 'competing') {
      if (verdict.outliveTime !== undefined) this.#outlive ??= { time: verdict.outliveTime, askedAt: clock.wall() };
      return problems.report('chain', verdict.error);
    }
    const { fault, message } = verdict.error;
    problems.report(
      'chain',
      new BackupError(fault, `${message} A new snapshot is taken; earlier moments may be lost, so check the storage.`),
    );
    // The first delay lets the problem be reported before it is mended.
    this.#repairAt = Math.min(this.#repairAt, clock.now() + backOffMs({ first: checkEveryMs / 2, max: everyMs }, this.#repairs));
  }

  /** The buffered log belongs to a branch of the lost place, so it is dropped. */
  async #leaveIfPlaceIsReplaced(): Promise<void> {
    const known = await this.#options.memory.recall(this.#options.deadline).catch(() => undefined);
    if (known === undefined || known.place === this.#branch.place) return;
    this.#abandoned.abort();
    this.end();
  }

  async #storeLog(): Promise<void> {
    const { clock, flushMs, deadline, problems, storage } = this.#options;
    const slow = `The storage ${storage.place} did not accept a small file within ${SLOW_MS / 1000} s. Check the storage and the network.`;
    const ended = this.#ended.signal;
    while (!deadline.aborted && !(ended.aborted && this.#log.isEmpty)) {
      for (let tenth = 0; tenth < 10 && !this.#log.hasWholeFile; tenth++) await pause(clock, flushMs / 10, ended);
      const timer = clock.after(SLOW_MS, () => problems.report('log', new BackupError('storage-away', slow)));
      try {
        await this.#flush().finally(() => timer.cancel());
        problems.clear('log');
      } catch (error) {
        if (deadline.aborted) return;
        problems.report('log', error);
        const isElsewhere = problems.has('other-place');
        // The checks have ended with the following, and the buffer must not wait for a place that was given up.
        if (isElsewhere && ended.aborted) await this.#leaveIfPlaceIsReplaced();
        await problems.backOff('log', deadline, isElsewhere ? this.#options.checkEveryMs : undefined);
      }
    }
  }

  async #flush(): Promise<void> {
    const { storage, deadline } = this.#options;
    for (; this.#lateSpans[0] !== undefined; this.#lateSpans.shift())
      await storage.write(lateNameOf(this.#branch.name, this.#lateSpans[0]), chunksOf(Buffer.from('{"version":1}\n')), deadline);
    await this.#log.flush(deadline);
  }

  async #keepSnapshots(): Promise<void> {
    const { clock, flushMs, problems, storage } = this.#options;
    const ended = this.#ended.signal;
    // The first snapshot is tried even if the cluster is gone by now, because the log is useless without it.
    do {
      const now = clock.now();
      if (now >= this.#dueAt) this.#repairs = 0;
      if (
        this.#taken !== undefined ||
        now >= Math.min(this.#dueAt, this.#repairAt) ||
        (this.#usersChanged && now >= this.#restUntil)
      ) {
        const isStored = await this.#storeSnapshot();
        // Pruning also follows a failure, because it may make the room that was lacking.
        await this.#tidy(() => this.#prune());
        if (!isStored) await problems.backOff('snapshot', ended, SNAPSHOT_DELAY_MS_MAX);
      } else {
        // A snapshot that failed earlier may since have been stored by another writer.
        problems.clear('snapshot');
        if (now >= this.#pruneAt) await this.#tidy(() => this.#prune());
      }
      for (const name of this.#log.takeRemovable()) await this.#tidy(() => storage.remove(name, ended));
      await pause(clock, flushMs, ended);
    } while (!ended.aborted);
  }

  async #storeSnapshot(): Promise<boolean> {
    const { clock, everyMs, problems, deadline } = this.#options;
    const began = clock.now();
    try {
      if (this.#taken === undefined) {
        const usersChanged = this.#usersChanged;
        this.#usersChanged = false;
        this.#taken = await this.#takeSnapshot().catch((error) => {
          this.#usersChanged ||= usersChanged;
          throw error;
        });
        this.#storedAuth = authText(this.#taken.content.auth.enabled, this.#taken.content.auth.revision);
      }
      if (!this.#isNamed) await nameHistory(this.#options.storage, this.#branch, this.#taken.time, deadline);
      this.#isNamed = true;
      this.#noteSnapshot(await storeSnapshot(this.#options, this.#branch, this.#taken, deadline));
    } catch (error) {
      if (!this.#ended.signal.aborted) problems.report('snapshot', error);
      return false;
    }
    await this.#taken.file.close();
    this.#taken = undefined;
    problems.clear('snapshot');
    if (this.#repairAt !== Number.POSITIVE_INFINITY) this.#repairs++;
    this.#repairAt = Number.POSITIVE_INFINITY;
    this.#checkAt = Math.min(this.#checkAt, clock.now());
    this.#restUntil = clock.now() + REST_FACTOR * (clock.now() - began);
    this.#dueAt = this.#hasBase ? began + everyMs : this.#restUntil;
    return true;
  }

  /** A cluster that has restarted empty may answer before the follower notices it. Its snapshot must not enter this branch. */
  async #takeSnapshot(): Promise<TakenSnapshot> {
    const known = this.#log.storedRevision;
    const taken = await takeSnapshot(this.#options, this.#branch, this.#ended.signal);
    const { revision } = taken.content;
    if (revision >= known) return taken;
    await taken.file.close();
    throw new BackupError(
      'cluster-away',
      `The cluster sent a snapshot of revision ${revision}, although it had reached ${known}. Check that it has its data and a quorum.`,
    );
  }

  #noteSnapshot({ revision, time }: { readonly revision: number; readonly time: number }): void {
    const stored = this.#branch.continues?.branch;
    this.#snapshot = { revision, time };
    this.#hasBase ||= (stored === undefined ? revision : reachOf(stored, revision)) >= this.#start.after;
  }

  async #prune(): Promise<void> {
    const { storage, keepMs, clock, problems } = this.#options;
    const signal = this.#ended.signal;
    const catalogue = await readCatalogue(storage, signal);
    const own = catalogue.branches.find(({ name }) => name === this.#branch.name);
    // What is old may be all that can be restored while the newest chain is broken.
    if (this.#repairAt === Number.POSITIVE_INFINITY)
      await pruneHistory(catalogue, own, { storage, keepMs, now: clock.wall(), signal });
    problems.clear('prune');
    this.#pruneAt = Number.POSITIVE_INFINITY;
  }

  /** A failure to remove files is reported, and a prune follows with back-off. */
  async #tidy(work: () => Promise<void>): Promise<void> {
    try {
      if (!this.#ended.signal.aborted) await work();
    } catch (error) {
      if (this.#ended.signal.aborted) return;
      const { problems, clock } = this.#options;
      problems.report('prune', error);
      this.#pruneAt = clock.now() + problems.nextDelayMs('prune');
    }
  }
}
