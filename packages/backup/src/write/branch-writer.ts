// Writes one branch for as long as the cluster can be followed without a gap. Three loops run side by side: one fills the log's
// buffer from the cluster, one stores it, and one takes snapshots and prunes. So a long upload does not delay the log.
import type { Millis } from '@reknit/base';
import { reachOf, readCatalogue, rivalOf } from '../catalogue.js';
import { BackupError } from '../errors.js';
import { follow } from '../follow/follow.js';
import { pruneCatalogue } from '../prune.js';
import { type BackupClock, pause } from '../time.js';
import type { ChosenBranch } from './choose-branch.js';
import { type LogStart, LogWriter } from './log-writer.js';
import type { BackupStatus, Problems } from './status.js';
import { type SourceOptions, storeSnapshot, type TakenSnapshot, takeSnapshot } from './take-snapshot.js';

export interface WriterOptions extends SourceOptions {
  readonly clock: BackupClock;
  readonly everyMs: number;
  readonly keepMs: number;
  readonly flushMs: number;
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

const authText = (enabled: boolean, revision: number): string => `${enabled} ${Math.max(1, revision)}`;

export class BranchWriter {
  readonly #options: WriterOptions;
  readonly #branch: ChosenBranch;
  readonly #start: LogStart;
  readonly #log: LogWriter;
  readonly #ended = new AbortController();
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

  /** A new branch begins with a snapshot, which this writer stores and closes. */
  constructor(options: WriterOptions, branch: ChosenBranch, first: TakenSnapshot | undefined) {
    const { continues, name, cluster } = branch;
    this.#options = options;
    this.#branch = branch;
    this.#taken = first;
    this.#start = {
      branch: name,
      cluster,
      after: continues?.after ?? first!.content.revision,
      leases: first?.content.leases ?? [],
    };
    this.#log = new LogWriter(options, this.#start);
    if (first !== undefined) this.#storedAuth = authText(first.content.auth.enabled, first.content.auth.revision);
    const stored = continues?.branch.snapshots.at(-1);
    if (stored === undefined) return;
    this.#noteSnapshot(stored);
    const ageMs = Math.max(0, options.clock.wall() - stored.time);
    if (this.#hasBase) this.#dueAt = options.clock.now() + options.everyMs - ageMs;
  }

  /** It is undefined while nothing in this branch can be restored. */
  get status(): BackupStatus | undefined {
    const { storedRevision, storedUntil } = this.#log;
    return this.#hasBase ? { branch: this.#branch.name, storedRevision, storedUntil, snapshot: this.#snapshot } : undefined;
  }

  /** Rejects with what ended the following, after all that had arrived is stored. */
  async run(): Promise<void> {
    const loops = [this.#follow(), this.#storeLog(), this.#keepSnapshots()];
    const results = await Promise.allSettled(loops.map((loop) => loop.finally(() => this.#ended.abort())));
    await this.#taken?.file.close();
    const failed = results.findLast((result) => result.status === 'rejected');
    if (failed !== undefined) throw failed.reason;
  }

  async #follow(): Promise<void> {
    const { client, clock, flushMs, problems } = this.#options;
    const signal = this.#ended.signal;
    const end = (): void => this.#ended.abort();
    if (this.#options.signal.aborted) return;
    this.#options.signal.addEventListener('abort', end, { signal });
    const { after, leases, cluster } = this.#start;
    const from = { client, after, clusterId: BigInt(`0x${cluster}`), leases: leases.map(({ id }) => id) };
    for await (const change of follow({ ...from, signal, clock, markIntervalMs: flushMs })) {
      this.#log.add(change, clock.wall());
      if (change.kind === 'caught-up') problems.clear('follow');
      if (change.kind === 'auth') this.#usersChanged = authText(change.enabled, change.authRevision) !== this.#storedAuth;
      while (this.#log.isFull && !signal.aborted) await pause(clock, flushMs / 10, signal);
    }
  }

  async #storeLog(): Promise<void> {
    const { clock, flushMs, deadline, problems, storage } = this.#options;
    const slow = `The storage ${storage.place} has not taken a small file within ${SLOW_MS / 1000} s. Check it and the way to it.`;
    const ended = this.#ended.signal;
    while (!deadline.aborted && !(ended.aborted && this.#log.isEmpty)) {
      for (let tenth = 0; tenth < 10 && !this.#log.hasWholeFile; tenth++) await pause(clock, flushMs / 10, ended);
      const timer = clock.after(SLOW_MS, () => problems.report('log', new BackupError('storage-away', slow)));
      try {
        await this.#log.flush(deadline).finally(() => timer.cancel());
        problems.clear('log');
      } catch (error) {
        if (deadline.aborted) return;
        problems.report('log', error);
        await problems.backOff('log', deadline);
      }
    }
  }

  async #keepSnapshots(): Promise<void> {
    const { clock, flushMs, problems, storage } = this.#options;
    const ended = this.#ended.signal;
    // The first snapshot is tried even if the cluster is gone by now, because the log is useless without it.
    do {
      const now = clock.now();
      if (this.#taken !== undefined || now >= this.#dueAt || (this.#usersChanged && now >= this.#restUntil)) {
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
      this.#noteSnapshot(await storeSnapshot(this.#options, this.#branch, this.#taken, deadline));
    } catch (error) {
      if (!this.#ended.signal.aborted) problems.report('snapshot', error);
      return false;
    }
    await this.#taken.file.close();
    this.#taken = undefined;
    problems.clear('snapshot');
    this.#restUntil = clock.now() + REST_FACTOR * (clock.now() - began);
    this.#dueAt = this.#hasBase ? began + everyMs : this.#restUntil;
    return true;
  }

  /** A cluster that has restarted empty may answer before the follower notices it. Its snapshot must not enter this branch. */
  async #takeSnapshot(): Promise<TakenSnapshot> {
    const known = this.#log.storedRevision;
    const taken = await takeSnapshot(this.#options, this.#ended.signal);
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
    const rival = own && rivalOf(catalogue, own);
    if (rival !== undefined)
      throw new BackupError(
        'other-cluster',
        `Another cluster writes to ${storage.place} too, in ${rival.name}. Nothing is pruned. Give it a place of its own, and move that folder there.`,
      );
    await pruneCatalogue(catalogue, { storage, keepMs, now: clock.wall(), signal });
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
