// Writes each run of a job into the book of runs, whoever has started it. It only watches the calls of the driver, and decides nothing.
import { messageOf } from '@reknit/base';
import { said } from '@reknit/base/codes';
import type { BegunRun, Driver, ExitStatus, ProcessEnd, Run, RunBook, RunEnd } from '@reknit/model';
import { componentOf, routeDriver } from '@reknit/model';
import type { Clock } from '@reknit/runtime';

export type RunCause = Pick<BegunRun, 'trigger' | 'by' | 'order'>;

interface RecorderOptions {
  readonly clock: Clock;
  readonly book: RunBook;
  /** It is a plain object, as `combineDrivers` makes it. */
  readonly driver: Driver;
  causeOf(subject: string): RunCause;
}

export class RunRecorder {
  /** The engine gets this in the place of the driver. */
  readonly driver: Driver;
  readonly #options: RecorderOptions;
  /** The outcome of each job whose process the engine is ending. */
  readonly #ending: Map<string, 'stopped' | 'timed-out'> = new Map();

  constructor(options: RecorderOptions) {
    const { driver } = options;
    const recording =
      (subject: string, onEnd: (end: ProcessEnd) => void) =>
      (end: ProcessEnd): void => {
        this.#end(subject, end.exit);
        onEnd(end);
      };
    this.#options = options;
    this.driver = {
      ...routeDriver(() => driver),
      get subjects() {
        return driver.subjects;
      },
      start: (subject, token, onEnd) => this.#start(subject, () => driver.start(subject, token, recording(subject, onEnd))),
      watch: (subject, process, onEnd) => driver.watch(subject, process, recording(subject, onEnd)),
      stop: (subject, process, graceMs) => {
        this.#noteEnding(subject);
        return driver.stop(subject, process, graceMs);
      },
      fence: (subject, process, withinMs) => {
        this.#noteEnding(subject);
        return driver.fence(subject, process, withinMs);
      },
    };
  }

  /** Call it for each subject in which a new agent has found no process. */
  noteGone(subject: string): void {
    this.#end(subject, undefined);
  }

  #start<Process>(subject: string, start: () => Process): Process {
    const { clock, book, causeOf } = this.#options;
    if (!this.#isJob(subject)) return start();
    this.noteGone(subject);
    const [component, startedAt] = [componentOf(subject), Math.round(clock.wall())];
    const id = `${startedAt.toString(36)}-${subject.slice(component.length + 1)}`;
    book.begin({ id, component, subject, startedAt, ...causeOf(subject) });
    try {
      return start();
    } catch (error) {
      book.end({ component, id }, { outcome: 'failed', endedAt: startedAt, reason: said(messageOf(error)), log: [] });
      throw error;
    }
  }

  #noteEnding(subject: string): void {
    const { clock, driver } = this.#options;
    const run = this.#openRun(subject);
    if (run === undefined || this.#ending.has(subject)) return;
    const limitMs = driver.policy?.(subject)?.startWithinMs ?? Number.POSITIVE_INFINITY;
    this.#ending.set(subject, clock.wall() - run.startedAt >= limitMs ? 'timed-out' : 'stopped');
  }

  #end(subject: string, exit: ExitStatus | undefined): void {
    const { clock, book, driver } = this.#options;
    const run = this.#openRun(subject);
    if (run === undefined) return;
    const outcome = this.#ending.get(subject) ?? outcomeOf(exit);
    this.#ending.delete(subject);
    book.end(run, { outcome, endedAt: Math.round(clock.wall()), exit, log: driver.lastLines?.(subject) ?? [] });
  }

  #openRun(subject: string): Run | undefined {
    const runs = this.#isJob(subject) ? this.#options.book.list(componentOf(subject)) : [];
    return runs.find((each) => each.subject === subject && each.outcome === undefined);
  }

  #isJob(subject: string): boolean {
    const { driver } = this.#options;
    return driver.subjects.includes(subject) && driver.policy?.(subject)?.oneShot === true;
  }
}

function outcomeOf({ code, signal }: ExitStatus = {}): RunEnd['outcome'] {
  if (code === undefined && signal === undefined) return 'unknown';
  return code === 0 ? 'succeeded' : 'failed';
}
