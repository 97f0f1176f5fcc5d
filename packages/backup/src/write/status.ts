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
  readonly problem?: BackupProblem | undefined;
}

/** The first that has a problem is reported. */
const TASKS = ['log', 'snapshot', 'follow', 'prune'] as const;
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

  get first(): BackupProblem | undefined {
    return TASKS.map((task) => this.#problems.get(task)).find((problem) => problem !== undefined);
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

  /** Counts a failure, and returns the time to wait after it. */
  nextDelayMs(task: Task, delayMsMax: number = DELAY_MS_MAX): number {
    const failures = this.#failures.get(task) ?? 0;
    this.#failures.set(task, failures + 1);
    return Math.min(delayMsMax, FIRST_DELAY_MS * 2 ** failures);
  }

  backOff(task: Task, signal: AbortSignal, delayMsMax?: number): Promise<void> {
    return pause(this.#clock, this.nextDelayMs(task, delayMsMax), signal);
  }
}
