// The process of one run on this host: its start, its time limit, its end when the quorum stays away, and its outcome.
import { attempt, formatDuration, type Millis, messageOf } from '@reknit/base';
import { joined, type Said, said, say } from '@reknit/base/codes';
import type { EndedRun, ExaminationRequest, ExitStatus, FencingWatchdog, RunEnd, ScheduledRun } from '@reknit/model';
import { sayExit, sayRootCause, subjectOfRuns, withLastWords } from '@reknit/model';
import type { ProcessIdentity, Timer } from '@reknit/runtime';
import type { SchedulerPorts } from './ports.js';

/** This applies unless the job declares `stop.grace`. */
const GRACE_MS: Millis = 10_000;
/** The agent goes first, because it can say why it has killed the run. */
const WATCHDOG_AFTER_MS: Millis = 2000;

type Ending = Pick<RunEnd, 'outcome'> & { readonly problem?: Said | undefined };

export class OwnRun {
  readonly run: ScheduledRun;
  ended: EndedRun | undefined;
  /** Resolves once the outcome is known. */
  readonly whenEnded: Promise<void>;
  readonly #ports: SchedulerPorts;
  readonly #job: string;
  readonly #subject: string;
  #resolve: () => void = () => undefined;
  #process: ProcessIdentity | undefined;
  /** Why this agent ends the process. */
  #ending: Ending | undefined;
  #limit: Timer | undefined;
  #expiry: Timer | undefined;
  #watchdog: FencingWatchdog | undefined;
  #unwatch: (() => void) | undefined;
  #isReleased = false;

  constructor(ports: SchedulerPorts, job: string, run: ScheduledRun) {
    this.#ports = ports;
    this.#job = job;
    this.#subject = subjectOfRuns(job);
    this.run = run;
    this.whenEnded = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  /** Never rejects. */
  async start(timeoutMs: Millis): Promise<void> {
    const { driver } = this.#ports;
    this.#enter();
    try {
      // This also waits until the leftovers of the last run are gone.
      const earlier = await driver().identify(this.#subject, GRACE_MS);
      if (this.#isReleased) return;
      if (this.#ending !== undefined) return this.#finish(this.#ending, undefined, []);
      if (earlier !== undefined) throw new Error(`an earlier run still has the process ${earlier.process.pid}`);
      this.#follow(
        driver().start(this.#subject, this.run.id, ({ exit }) => void this.#noteExit(exit)),
        timeoutMs,
      );
    } catch (error) {
      const startError = messageOf(error);
      const { fix } = await this.#examine({ startError });
      const problem = joined([say('schedule.not-started', { host: this.run.host, reason: startError }), fix]);
      this.#finish({ outcome: 'failed', problem }, undefined, []);
    }
  }

  /** Looks for the run that an earlier agent has claimed. It is never started now, because it may have run already. */
  adopt(timeoutMs: Millis): void {
    const { book, driver, runtime } = this.#ports;
    const { outcome, endedAt = 0, reason } = book.list(this.#job).find(({ id }) => id === this.run.id) ?? {};
    if (outcome !== undefined) {
      this.ended = { ...this.run, endedAt, outcome, problem: reason };
      return this.#resolve();
    }
    this.#enter();
    const process = driver().findLaunched(this.#subject, this.run.id);
    if (process === undefined) return void this.#noteExit(undefined);
    this.#unwatch = driver().watch(this.#subject, process, ({ exit }) => void this.#noteExit(exit));
    this.#follow(process, timeoutMs, Math.max(0, runtime.clock.wall() - this.run.startedAt));
  }

  /** Lets the run go on until this time of the monotonic clock. Without a time it needs no quorum any more. */
  holdUntil(until: Millis | undefined): void {
    const { clock, log } = this.#ports.runtime;
    this.#expiry?.cancel();
    if (until === undefined || this.ended !== undefined) return this.#releaseWatchdog();
    this.#expiry = clock.after(Math.max(0, until - clock.now()), () => this.kill());
    try {
      this.#watchdog ??= this.#ports.watchdogOf(this.#job);
      this.#watchdog.hold([this.#subject], until + WATCHDOG_AFTER_MS);
    } catch (error) {
      log.log('warn', `${this.#job}: the fencing watchdog cannot be updated (${messageOf(error)})`);
    }
  }

  /** Another host may start a run, so there is no time for a graceful stop. */
  kill(): void {
    this.#ending ??= this.#unknown(say('schedule.cut-off', { host: this.run.host }));
    if (this.#process !== undefined) void this.#ports.driver().fence(this.#subject, this.#process, GRACE_MS);
  }

  /** Resolves once the process is gone, or has outlasted its kill. @param problem is absent if nobody is to be paged */
  async stop(problem: Said | undefined, outcome: RunEnd['outcome'] = 'stopped'): Promise<void> {
    this.#ending ??= { outcome, problem };
    const result = this.#process && (await this.#ports.driver().stop(this.#subject, this.#process, GRACE_MS));
    if (result !== 'still-there') await this.whenEnded;
  }

  /** The process and its watchdog go on, for the next agent. */
  release(): void {
    this.#isReleased = true;
    this.#limit?.cancel();
    this.#expiry?.cancel();
    this.#unwatch?.();
  }

  #enter(): void {
    const { host: _, ...run } = this.run;
    this.#ports.book.begin({ ...run, component: this.#job, subject: this.#subject });
  }

  #follow(process: ProcessIdentity, timeoutMs: Millis, ranMs: Millis = 0): void {
    const { id, host } = this.run;
    this.#process = process;
    this.#watchdog?.refresh?.();
    this.#limit = this.#ports.runtime.clock.after(Math.max(0, timeoutMs - ranMs), () => {
      const late = say('schedule.timed-out', { host, limit: formatDuration(timeoutMs) });
      const found = withLastWords(late, this.#ports.driver().lastWords(this.#subject));
      void this.stop(joined([found, say('fix.schedule.timeout', { job: this.#job, run: id })]), 'timed-out');
    });
  }

  #unknown(reason: Said): Ending {
    return { outcome: 'unknown', problem: joined([reason, say('fix.schedule.unknown', { job: this.#job })]) };
  }

  async #noteExit(exit: ExitStatus | undefined): Promise<void> {
    if (this.#isReleased) return;
    const driver = this.#ports.driver();
    const { host } = this.run;
    const log = driver.lastLines(this.#subject);
    this.#process = undefined;
    this.#limit?.cancel();
    // A program may answer the signal to stop with code 0, and has not done its work then.
    if (this.#ending !== undefined) return this.#finish(this.#ending, exit, log);
    if (exit?.code === 0) return this.#finish({ outcome: 'succeeded' }, exit, log);
    if ((exit?.code ?? exit?.signal) === undefined)
      return this.#finish(this.#unknown(say('schedule.exit-unseen', { host })), exit, log);
    const lastWords = driver.lastWords(this.#subject);
    const { cause, fix } = await this.#examine({ exit });
    const failure =
      cause === undefined
        ? say('schedule.failed', { host, exit: sayExit(exit) })
        : say('schedule.failed-because', { host, exit: sayExit(exit), cause });
    this.#finish({ outcome: 'failed', problem: joined([withLastWords(failure, lastWords), fix]) }, exit, log);
  }

  async #examine(request: ExaminationRequest): Promise<{ readonly cause?: Said; readonly fix: Said }> {
    const { driver, runtime } = this.#ports;
    const examining = attempt(() => driver().examine(this.#subject, { ...request, onset: runtime.clock.wall() }));
    const found = (await examining)?.rootCause;
    // A mere error says no more than the last line of the log.
    if (found === undefined || found.name === 'new-error')
      return { fix: say('fix.schedule.output', { job: this.#job, run: this.run.id }) };
    return { cause: sayRootCause(found), fix: said({ text: found.nextStep, ...found.coded?.nextStep }) };
  }

  #finish({ outcome, problem }: Ending, exit: ExitStatus | undefined, log: readonly string[]): void {
    if (this.#isReleased) return;
    const { book, runtime } = this.#ports;
    const endedAt = Math.round(runtime.clock.wall());
    book.end({ component: this.#job, id: this.run.id }, { outcome, endedAt, exit, reason: problem, log });
    this.ended = { ...this.run, endedAt, outcome, problem };
    this.holdUntil(undefined);
    this.#resolve();
  }

  #releaseWatchdog(): void {
    attempt(() => this.#watchdog?.release());
    this.#watchdog = undefined;
  }
}
