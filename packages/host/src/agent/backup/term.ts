// One agent's term as the runner of the backup. It keeps one process storing, and starts another one for each verification. A process that
// ends or falls silent is started again with back-off. Nothing here touches a member or a component.
import { backOffMs, type Millis } from '@reknit/base';
import type { BackupSettings } from '@reknit/config';
import { type ProblemKind, problemKindOf } from '@reknit/failover';
import type { Clock } from '@reknit/runtime';
import type { BackupPoint, Failure, Message, Progress, Task } from './messages.js';
import { type BackupProblem, isWorthAnIncident, problemsOf } from './problems.js';

export interface Worker {
  /** Resolves once the process has ended and its scratch files are gone. Never rejects. */
  stop(): Promise<void>;
}

export interface WorkerEvents {
  readonly onMessage: (message: Message) => void;
  /** Called once, after the last message, and never during the launch. */
  readonly onExit: (how: string) => void;
}

export type Launch = (task: Task, settings: BackupSettings, events: WorkerEvents) => Worker;

export interface TermOptions {
  readonly clock: Pick<Clock, 'now' | 'wall'>;
  readonly settings: BackupSettings;
  readonly launch: Launch;
  /** A verification from before this wall-clock time proves nothing about these settings. */
  readonly changedAt: number;
}

const RESTART_MS = { first: 1000, max: 60_000 };
/** The storing process reports every second. */
const SILENT_MAX_MS: Millis = 60_000;
const VERIFY_AGAIN_MS = {
  first: 5000,
  /** An operator who has mended the backup waits this long at most for the incident to close. */
  max: 10 * 60_000,
};
/** A verification that takes longer hangs. */
const VERIFY_MAX_MS: Millis = 6 * 3_600_000;
/** A fresh snapshot makes the backup whole again. If this many have not, more would only fill the storage. */
const FRESH_SNAPSHOTS_MAX = 3;
const CURED_BY_SNAPSHOT: ReadonlySet<ProblemKind> = new Set(['damaged', 'incomplete']);

/** A verification that fails with one of these shows that a restore would fail too. */
const REFUTING: ReadonlySet<ProblemKind> = new Set(['damaged', 'incomplete', 'undecryptable', 'foreign']);
/** These faults lie in the place, so another host would meet them too. */
const SAME_ON_EVERY_HOST: ReadonlySet<string> = new Set(['competing', 'old-key']);
/** With these a verification has not reached a verdict. */
const INCONCLUSIVE: ReadonlySet<string> = new Set(['cluster-away', 'storage-away', 'other-place', 'not-compared']);

/** One kind of process: running, or waiting for its next start. */
interface Slot {
  worker?: Worker | undefined;
  /** When it is due to start or, while it runs, to be taken for hung. */
  dueAt: Millis;
  /** The failures in a row. */
  failures: number;
  failure?: Failure | undefined;
}

export class Term {
  readonly #options: TermOptions;
  readonly #beganAt: Millis;
  readonly #storing: Slot = { dueAt: Number.NEGATIVE_INFINITY, failures: 0 };
  readonly #verifying: Slot = { dueAt: Number.NEGATIVE_INFINITY, failures: 0 };
  readonly #problemSince: Map<ProblemKind, Millis> = new Map();
  /** On the monotonic clock: all that was acknowledged before it is stored. */
  #storedUntil: Millis | undefined;
  #confirmedAt: Millis | undefined;
  /** Whether the storing process has found that a restore would fail, and has not confirmed the backup since. */
  #isBroken = false;
  #branch: string | undefined;
  #otherFailures: readonly Failure[] = [];
  #verified: BackupPoint | undefined;
  /** A verification from before this wall-clock time proves nothing about the files and the key of now. */
  #outdatedAt: number;
  /** Whether the verification that runs began before that time. */
  #isVerifyingOutdated = false;
  #failingSince: Millis | undefined;
  #freshSnapshots = 0;
  #hasVerdict = false;
  storedRevision: number | undefined;
  snapshot: BackupPoint | undefined;
  /** The sharded keyspaces that a restore would return. */
  keyspaces: readonly string[] | undefined;

  constructor(options: TermOptions) {
    this.#options = options;
    this.#beganAt = options.clock.now();
    this.#outdatedAt = options.changedAt;
  }

  /** The time's worth of writes that would be lost with all disks. It grows while no process reports, and is unknown while a restore would fail. */
  get lagMs(): Millis | undefined {
    return this.#isRefuted ? undefined : this.#ageOf(this.#storedUntil);
  }

  get verified(): BackupPoint | undefined {
    return this.#isRefuted ? undefined : this.#verified;
  }

  /** The age of the newest evidence that the place is the declared one, that the key opens it and that the chain is whole. */
  get confirmedAgoMs(): Millis | undefined {
    return this.#isRefuted ? undefined : this.#ageOf(this.#confirmedAt);
  }

  /** Whether this term has both stored and verified, so that the absence of a problem means something. */
  get isSettled(): boolean {
    return this.#storedUntil !== undefined && this.#hasVerdict;
  }

  /** For how long storing has failed without a break. */
  get failingForMs(): Millis {
    return this.#failingSince === undefined ? 0 : this.#options.clock.now() - this.#failingSince;
  }

  /** Starts what is due, and returns the problems: all of them, and those that deserve an incident by now. */
  step(): { readonly all: readonly BackupProblem[]; readonly lasting: readonly BackupProblem[] } {
    const { clock, settings } = this.#options;
    const now = clock.now();
    this.#tend(this.#storing, () => this.#startStoring());
    if (this.#storedUntil !== undefined && !this.#isBroken) this.#tend(this.#verifying, () => this.#startVerifying());
    const storing = this.#storing.failure === undefined ? [] : [this.#storing.failure, ...this.#otherFailures];
    this.#failingSince = storing.every(({ fault }) => SAME_ON_EVERY_HOST.has(fault)) ? undefined : (this.#failingSince ?? now);
    const ageOf = (point: BackupPoint | undefined): Millis | undefined => point && clock.wall() - point.time;
    const ages = { snapshotAgeMs: ageOf(this.snapshot), verifiedAgeMs: ageOf(this.#verified) };
    const failures = storing.concat(this.#verifying.failure ?? []);
    const all = problemsOf({ termMs: now - this.#beganAt, lagMs: this.#ageOf(this.#storedUntil), ...ages, failures }, settings);
    for (const kind of this.#problemSince.keys()) if (!all.some((each) => each.kind === kind)) this.#problemSince.delete(kind);
    for (const { kind } of all) if (!this.#problemSince.has(kind)) this.#problemSince.set(kind, now);
    return { all, lasting: all.filter(({ kind }) => isWorthAnIncident(kind, now - this.#problemSince.get(kind)!)) };
  }

  async end(): Promise<void> {
    await Promise.all([this.#storing.worker?.stop(), this.#verifying.worker?.stop()]);
  }

  get #isRefuted(): boolean {
    const { failure } = this.#verifying;
    return this.#isBroken || (failure !== undefined && REFUTING.has(problemKindOf(failure)));
  }

  #ageOf(time: Millis | undefined): Millis | undefined {
    return time === undefined ? undefined : this.#options.clock.now() - time;
  }

  #tend(slot: Slot, start: () => Worker): void {
    if (this.#options.clock.now() < slot.dueAt) return;
    if (slot.worker === undefined) slot.worker = start();
    else void slot.worker.stop();
  }

  #startStoring(): Worker {
    const { clock, settings, launch } = this.#options;
    const slot = this.#storing;
    const startedAt = clock.now();
    let told: Failure | undefined;
    slot.dueAt = startedAt + SILENT_MAX_MS;
    return launch({ kind: 'store' }, settings, {
      onMessage: (message) => {
        slot.dueAt = clock.now() + SILENT_MAX_MS;
        if (message.kind === 'failed') told = message.failure;
        if (message.kind === 'progress') this.#noteProgress(message);
      },
      onExit: (how) => {
        if (clock.now() - startedAt > RESTART_MS.max) slot.failures = 0;
        slot.worker = undefined;
        slot.failure = told ?? crash('stores the backup', how);
        slot.dueAt = clock.now() + backOffMs(RESTART_MS, slot.failures++);
      },
    });
  }

  #noteProgress(progress: Progress): void {
    const { storedUntil, storedRevision, snapshot, branch = this.#branch, confirmedAt, isBroken = false, failure } = progress;
    const { clock } = this.#options;
    const monotonic = (time: number): Millis => clock.now() - Math.max(0, clock.wall() - time);
    // A process that has only just begun has not refuted the failure of the one before.
    if (failure !== undefined || storedUntil !== undefined) this.#storing.failure = failure;
    this.#otherFailures = progress.otherFailures ?? [];
    if (isBroken || branch !== (this.#branch ?? branch)) this.#outdateVerification();
    this.#branch = branch;
    this.#isBroken = isBroken || (this.#isBroken && storedUntil === undefined);
    if (storedUntil !== undefined) this.#storedUntil = monotonic(storedUntil);
    if (confirmedAt !== undefined) this.#confirmedAt = monotonic(confirmedAt);
    this.storedRevision = storedRevision ?? this.storedRevision;
    this.keyspaces = progress.keyspaces;
    this.snapshot = snapshot ?? this.snapshot;
  }

  /** What was verified has changed, so it is verified anew as soon as it is whole. */
  #outdateVerification(): void {
    const { clock } = this.#options;
    this.#verified = undefined;
    this.#outdatedAt = clock.wall();
    this.#isVerifyingOutdated = true;
    this.#hasVerdict = false;
    this.#verifying.dueAt = clock.now();
  }

  #startVerifying(): Worker {
    const { clock, settings, launch } = this.#options;
    const slot = this.#verifying;
    const isBroken = slot.failure !== undefined && CURED_BY_SNAPSHOT.has(problemKindOf(slot.failure));
    const snapshotFirst = isBroken && this.#freshSnapshots++ < FRESH_SNAPSHOTS_MAX;
    const unlessAfter = Math.max(this.#outdatedAt, clock.wall() - settings.verifyEveryMs);
    let outcome: Message | undefined;
    slot.dueAt = clock.now() + VERIFY_MAX_MS;
    this.#isVerifyingOutdated = false;
    return launch({ kind: 'verify', unlessAfter, snapshotFirst, acceptsLoss: isBroken }, settings, {
      onMessage: (message) => {
        if (message.kind !== 'known') outcome = message;
        else if (!this.#isVerifyingOutdated && message.verified.time > this.#outdatedAt) this.#verified = message.verified;
      },
      onExit: (how) => {
        slot.worker = undefined;
        if (this.#isVerifyingOutdated) return;
        if (outcome?.kind === 'verified') this.#noteVerified(outcome.verified);
        else this.#noteUnverified(outcome?.kind === 'failed' ? outcome.failure : crash('verifies the backup', how));
      },
    });
  }

  #noteVerified(verified: BackupPoint): void {
    const { clock, settings } = this.#options;
    const ageMs = Math.max(0, clock.wall() - verified.time);
    this.#verified = verified;
    this.#hasVerdict = true;
    this.#freshSnapshots = 0;
    Object.assign(this.#verifying, { failure: undefined, failures: 0, dueAt: clock.now() + settings.verifyEveryMs - ageMs });
  }

  #noteUnverified(failure: Failure): void {
    const slot = this.#verifying;
    slot.dueAt = this.#options.clock.now() + backOffMs(VERIFY_AGAIN_MS, slot.failures++);
    // A try that could not look at the backup does not refute the damage that an earlier one has found.
    const saysNothing = INCONCLUSIVE.has(failure.fault);
    if (!saysNothing || slot.failure === undefined) slot.failure = failure;
    this.#hasVerdict ||= !saysNothing;
  }
}

const crash = (work: string, how: string): Failure => ({
  fault: 'crashed',
  message: `the process that ${work} has ended ${how}; it is started again, and if this lasts, check the memory of this host`,
});
