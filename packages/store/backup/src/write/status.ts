import { backOffMs } from '@reknit/base';
import { BackupError, type BackupFault } from '../errors.js';
import { type BackupClock, pause } from '../time.js';
import { explainCluster } from './take-snapshot.js';

export interface BackupProblem {
  readonly fault: BackupFault;
  readonly message: string;
  readonly since: number;
}

export interface BackupStatus {
  readonly branch?: string | undefined;
  readonly storedRevision?: number | undefined;
  /** All that was acknowledged before this time can be restored. What came later is lost if all disks are lost now. */
  readonly storedUntil?: number | undefined;
  /** The newest snapshot in the storage. */
  readonly snapshot?: { readonly revision: number; readonly time: number } | undefined;
  /** When the place was last found to be the known one, with a whole chain that the key opens and that a restore would choose. */
  readonly confirmedAt?: number | undefined;
  /** Whether a restore is known not to give this cluster's newest data. `storedUntil` and `confirmedAt` are absent then. */
  readonly isBroken?: boolean | undefined;
  /** The first of `problems`. */
  readonly problem?: BackupProblem | undefined;
  readonly problems?: readonly BackupProblem[] | undefined;
}

/** The problems are reported in this order. */
const TASKS = ['key', 'log', 'snapshot', 'chain', 'follow', 'check', 'prune', 'old-key'] as const;
type Task = (typeof TASKS)[number];

const FIRST_DELAY_MS = 250;
const DELAY_MS_MAX = 30_000;

/** Keeps the problem and the back-off of each task of a running backup. */
export class Problems {
  readonly #clock: BackupClock;
  readonly #problems = new Map<Task, BackupProblem>();
  readonly #failures = new Map<Task, number>();

  constructor(clock: BackupClock) {
    this.#clock = clock;
  }

  get all(): readonly BackupProblem[] {
    return TASKS.flatMap((task) => this.#problems.get(task) ?? []);
  }

  /** Whether a restore is known not to give this cluster's newest data. */
  get preventRestore(): boolean {
    return this.isFailing('chain') || this.has('other-place') || this.has('other-cluster');
  }

  isFailing(task: Task): boolean {
    return this.#problems.has(task);
  }

  has(fault: BackupFault): boolean {
    return this.all.some((problem) => problem.fault === fault);
  }

  /** An error that is no operational fault is thrown again. */
  report(task: Task, error: unknown): void {
    const known = explainCluster(error);
    if (!(known instanceof BackupError)) throw error;
    const since = this.#problems.get(task)?.since ?? this.#clock.wall();
    this.#problems.set(task, { fault: known.fault, message: known.message, since });
  }

  clear(task: Task): void {
    this.#problems.delete(task);
    this.#failures.delete(task);
  }

  /** Forgets a fault that is over, whichever task has met it. */
  clearFault(fault: BackupFault): void {
    for (const [task, problem] of this.#problems) if (problem.fault === fault) this.clear(task);
  }

  /** Counts a failure, and returns the time to wait after it. */
  nextDelayMs(task: Task, delayMsMax: number = DELAY_MS_MAX): number {
    const failures = this.#failures.get(task) ?? 0;
    this.#failures.set(task, failures + 1);
    return backOffMs({ first: FIRST_DELAY_MS, max: delayMsMax }, failures);
  }

  backOff(task: Task, signal: AbortSignal, delayMsMax?: number): Promise<void> {
    return pause(this.#clock, this.nextDelayMs(task, delayMsMax), signal);
  }
}
