// The continuous backup: it chooses a branch, writes it until the cluster's history has a gap or the key changes, and begins again.
import type { Millis } from '@reknit/base';
import { BackupError } from '../errors.js';
import { FollowError } from '../follow/changes.js';
import type { Keys } from '../format/framing.js';
import { volatileMemory } from '../place.js';
import { isRemote } from '../storage/storage.js';
import { pause } from '../time.js';
import { BranchWriter, type WriterOptions } from './branch-writer.js';
import { type ChosenBranch, chooseBranch } from './choose-branch.js';
import { hasSameKey, KeyFollower } from './key-follower.js';
import { type BackupStatus, Problems } from './status.js';
import { beginBranch, type SourceOptions, takeSnapshot } from './take-snapshot.js';

export interface RunBackupOptions extends SourceOptions {
  /** The time between two snapshots. */
  readonly everyMs: number;
  /** How far back a restore can go. */
  readonly keepMs: number;
  /** The time between two log files, and between two calls of `onStatus`. The default is one second. */
  readonly flushMs?: number | undefined;
  /** The time between two checks that a restore would succeed. The default is 4 times `flushMs`, and 15 times for S3. */
  readonly checkEveryMs?: number | undefined;
  /** Reads the keys anew. It is called every `flushMs`, and the backup goes on with the keys that it returns. */
  readonly readKeys?: (() => Promise<Keys>) | undefined;
  /** A shard has no users, so a change of the cluster's users needs no snapshot of it. */
  readonly ignoresUsers?: boolean | undefined;
  readonly signal: AbortSignal;
  readonly onStatus: (status: BackupStatus) => void;
}

/** After the signal, what is buffered may take this long to be stored. */
const LAST_FLUSH_MS = 5000 as Millis;
/** A check costs one listing, which S3 charges for. */
const FLUSHES_PER_CHECK = { folder: 4, s3: 15 };
/** Each attempt to begin with a new key takes a snapshot. */
const KEY_DELAY_MS_MAX = 300_000;
/** A refusal may have cost the download of a snapshot, so the next attempt waits several times as long as it took. */
const REFUSAL_REST = { factor: 10, msMax: 300_000 };

/**
 * Runs until the signal aborts. Faults of the storage and of the cluster are reported in the status and retried with back-off.
 * Several may run at once, because no file is ever changed.
 */
export const runBackup = (options: RunBackupOptions): Promise<void> => new BackupRun(options).run();

class BackupRun {
  readonly #options: WriterOptions & Pick<RunBackupOptions, 'onStatus'>;
  readonly #deadline = new AbortController();
  readonly #keys: KeyFollower;
  #writer: BranchWriter | undefined;
  /** The branch that was begun with a new key, for the next writer. */
  #prepared: ChosenBranch | undefined;
  #status: BackupStatus = {};

  constructor(given: RunBackupOptions) {
    const { clock, flushMs = 1000, memory = volatileMemory() } = given;
    const { checkEveryMs = flushMs * FLUSHES_PER_CHECK[isRemote(given.storage) ? 's3' : 'folder'] } = given;
    const problems = new Problems(clock);
    const namesHistory = given.memory !== undefined;
    this.#options = { ...given, flushMs, checkEveryMs, memory, namesHistory, problems, deadline: this.#deadline.signal };
    this.#keys = new KeyFollower(given, given.readKeys);
  }

  async run(): Promise<void> {
    const written = Promise.all([this.#write(), this.#followKeys()]).finally(() => this.#deadline.abort());
    // A write to a folder that hangs cannot be cancelled, so it is not awaited after the deadline.
    await Promise.race([written, this.#supervise()]);
    this.#report();
  }

  async #supervise(): Promise<void> {
    const { clock, flushMs, signal, deadline } = this.#options;
    for (; !signal.aborted && !deadline.aborted; await pause(clock, flushMs, signal)) this.#report();
    await pause(clock, LAST_FLUSH_MS, deadline);
    this.#deadline.abort();
  }

  /** What the last writer has stored stays in the status, until the next one has been checked or a restore is known to fail. */
  #report(): void {
    const { problems, onStatus } = this.#options;
    const current = this.#writer?.status;
    const known = current?.confirmedAt === undefined ? this.#status : current;
    const isBroken = problems.preventRestore || !this.#keys.isCurrent;
    this.#status = {
      ...(current ?? this.#status),
      storedUntil: isBroken ? undefined : (known.storedUntil ?? this.#status.storedUntil),
      confirmedAt: isBroken ? undefined : known.confirmedAt,
      isBroken,
      problem: problems.all[0],
      problems: problems.all,
    };
    onStatus(this.#status);
  }

  async #write(): Promise<void> {
    const { clock, signal } = this.#options;
    while (!signal.aborted) {
      const began = clock.now();
      try {
        const { keys } = this.#keys;
        const options = { ...this.#options, ...keys };
        const prepared = this.#prepared;
        this.#prepared = undefined;
        const branch = prepared ?? (await chooseBranch(options));
        const first = branch.continues ? undefined : await takeSnapshot(options, branch, signal);
        this.#writer = new BranchWriter(options, branch, first);
        if (keys !== this.#keys.keys) this.#writer.end();
        await this.#writer.run();
      } catch (error) {
        if (signal.aborted) return;
        await this.#restAfter(error, clock.now() - began);
      }
    }
  }

  async #restAfter(error: unknown, tookMs: number): Promise<void> {
    const { clock, signal, problems, checkEveryMs } = this.#options;
    if (!isGap(error)) problems.report('follow', error);
    this.#report();
    if (error instanceof BackupError && error.fault === 'other-cluster')
      await pause(clock, Math.min(REFUSAL_REST.factor * tookMs, REFUSAL_REST.msMax), signal);
    // A share that is mounted again is found by one listing, so that is not put off for long.
    await problems.backOff('follow', signal, problems.has('other-place') ? checkEveryMs : undefined);
  }

  async #followKeys(): Promise<void> {
    const { clock, flushMs, signal, deadline, problems } = this.#options;
    for (; !signal.aborted && !deadline.aborted; await pause(clock, flushMs, signal)) {
      let next: Keys | undefined;
      try {
        next = await this.#keys.poll();
        if (next !== undefined) await this.#changeKeys(next);
        problems.clear('key');
      } catch (error) {
        if (signal.aborted) return;
        problems.report('key', error);
        if (next !== undefined) await problems.backOff('key', signal, KEY_DELAY_MS_MAX);
      }
    }
  }

  /** The writer with the working key goes on until a snapshot is stored with the new one. */
  async #changeKeys(next: Keys): Promise<void> {
    const options = { ...this.#options, ...next };
    // The working key opens the files that prove the history.
    const oldKeys = [...(next.oldKeys ?? []), this.#keys.keys.key ?? []].flat();
    if (!hasSameKey(next, this.#keys.keys))
      this.#prepared = await beginBranch(options, await chooseBranch({ ...options, oldKeys }));
    this.#keys.keys = next;
    this.#status = {};
    this.#writer?.end();
    this.#writer = undefined;
  }
}

const isGap = (error: unknown): boolean =>
  error instanceof FollowError && error.reason !== 'unreachable' && error.reason !== 'refused';
