// Keeps an error of Reknit's own with the subject whose handling has caused it.
//
// For that subject alone it is as if the agent had died: its supervisor and its role end, and its process, its lease and its fencing
// watchdog stay as they are. After a pause new ones go on from the journal. If the error lasts, the watchdog fences a primary.
import { backOffMs, createRedactor, type Millis, messageOf } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Notice } from '@reknit/health';
import type { Clock, Timer } from '@reknit/runtime';

/** The first retries come well within a lease. The later ones have no end, because somebody has been paged. */
const PAUSE_MS = { first: 100, max: 60_000 };
/** A subject that has been handled without an error for this long counts as well again. */
const FORGOTTEN_AFTER_MS: Millis = 30_000;
export const DEFECT_NEXT = 'reknit logs agent';

interface Supervision {
  readonly executor: { suspend(subject: string): boolean; add(subject: string): void };
  readonly roles: { suspend(subject: string): void } | undefined;
  readonly reporter: { notify(notice: Notice): void };
  begin(subject: string): Promise<void>;
}

interface Defect {
  readonly text: string;
  readonly count: number;
  isSuspended: boolean;
  timer: Timer;
}

export class Defects {
  /** The engine sets this once its parts exist. */
  supervision: Supervision | undefined;
  readonly #clock: Clock;
  readonly #onDefect: ((subject: string, error: unknown) => void) | undefined;
  readonly #bySubject: Map<string, Defect> = new Map();

  /** @param onDefect without it every error is thrown on */
  constructor(clock: Clock, onDefect: ((subject: string, error: unknown) => void) | undefined) {
    this.#clock = clock;
    this.#onDefect = onDefect;
  }

  get areContained(): boolean {
    return this.#onDefect !== undefined;
  }

  /** Returns undefined if the work has failed. */
  guard<Result>(subject: string, work: () => Result): Result | undefined {
    try {
      return work();
    } catch (error) {
      return void this.note(subject, error);
    }
  }

  /** Returns a clock whose callbacks are guarded. */
  clockOf(subject: string): Clock {
    const clock = this.#clock;
    return {
      now: () => clock.now(),
      wall: () => clock.wall(),
      after: (delay, callback) => clock.after(delay, () => this.guard(subject, callback)),
      soon: (callback) => clock.soon(() => this.guard(subject, callback)),
    };
  }

  note(subject: string, error: unknown): void {
    if (this.#onDefect === undefined) throw error;
    const { supervision } = this;
    const last = this.#bySubject.get(subject);
    if (supervision === undefined || last?.isSuspended === true) return;
    last?.timer.cancel();
    const count = (last?.count ?? 0) + 1;
    const text = `the agent hit an error while handling it (${createRedactor([])(messageOf(error))}), and is retrying`;
    const timer = this.#clock.after(backOffMs(PAUSE_MS, count - 1), () => {
      defect.isSuspended = false;
      defect.timer = this.#clock.after(FORGOTTEN_AFTER_MS, () => this.forget(subject));
      supervision.executor.add(subject);
      supervision.begin(subject).catch((again: unknown) => this.note(subject, again));
    });
    const defect: Defect = { text, count, isSuspended: true, timer };
    this.#bySubject.set(subject, defect);
    this.#onDefect(subject, error);
    supervision.roles?.suspend(subject);
    if (!supervision.executor.suspend(subject)) return this.forget(subject);
    const key = `defect ${Math.round(this.#clock.wall())}`;
    if (count === 1)
      supervision.reporter.notify({ subject, key, ...say('page.defect', { reason: `${subject}: ${text}` }), next: DEFECT_NEXT });
  }

  isSuspended(subject: string): boolean {
    return this.#bySubject.get(subject)?.isSuspended === true;
  }

  describe(subject: string): string | undefined {
    return this.#bySubject.get(subject)?.text;
  }

  forget(subject: string): void {
    this.#bySubject.get(subject)?.timer.cancel();
    this.#bySubject.delete(subject);
  }

  end(): void {
    this.supervision = undefined;
    for (const subject of this.#bySubject.keys()) this.forget(subject);
  }
}
