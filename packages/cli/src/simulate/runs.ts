// Makes many runs, on this thread or on workers, and yields them in the requested order. The output does not depend on timing.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { runSimulation, type SimulationOptions, type SimulationReport } from '@reknit/simulator';

export interface Ran {
  readonly options: SimulationOptions;
  readonly report: SimulationReport;
  readonly tookMs: number;
}

/** Resolves with undefined if the time was up before the run began. */
export type Run = (options: SimulationOptions) => Promise<Ran | undefined>;

/** A thread may be this many runs ahead of the next one to be printed. Their reports are kept in memory. */
const AHEAD_PER_THREAD = 8;

/** The size of a thread's young generation. Most of what a run allocates dies young. */
const NURSERY_MB = 96;

/**
 * @param jobs are taken as threads become free
 * @param goesOn is called right before each run
 */
export async function* runOnThreads(
  jobs: Iterable<SimulationOptions>,
  threads: number,
  goesOn: (options: SimulationOptions) => boolean,
): AsyncGenerator<Ran> {
  const pool = new Threads(threads);
  try {
    yield* inOrder(jobs, threads * AHEAD_PER_THREAD, (options) => pool.run(options, goesOn));
  } finally {
    await pool.close();
  }
}

export function* runHere(jobs: Iterable<SimulationOptions>, goesOn: (options: SimulationOptions) => boolean): Generator<Ran> {
  for (const options of jobs) {
    if (!goesOn(options)) return;
    const began = performance.now();
    yield { options, report: runSimulation(options), tookMs: performance.now() - began };
  }
}

/** Makes up to `atOnceMax` runs at once, and ends at the first that was skipped. */
export async function* inOrder(jobs: Iterable<SimulationOptions>, atOnceMax: number, run: Run): AsyncGenerator<Ran> {
  const open: Promise<Ran | undefined>[] = [];
  const next = jobs[Symbol.iterator]();
  for (;;) {
    while (open.length < atOnceMax) {
      const job = next.next();
      if (job.done === true) break;
      const ran = run(job.value);
      // The rejection is reported when this run is awaited in its turn.
      ran.catch(() => undefined);
      open.push(ran);
    }
    const ran = await open.shift();
    if (ran === undefined) return;
    yield ran;
  }
}

class Threads {
  readonly #all: readonly Worker[];
  readonly #idle: Worker[];
  readonly #waiting: ((thread: Worker) => void)[] = [];

  constructor(count: number) {
    const program = new URL('simulation-thread.js', import.meta.url);
    const resourceLimits = { maxYoungGenerationSizeMb: NURSERY_MB };
    this.#all = Array.from({ length: count }, () => new Worker(program, { resourceLimits }));
    this.#idle = [...this.#all];
  }

  /** Runs start in the order of the calls. */
  async run(options: SimulationOptions, goesOn: (options: SimulationOptions) => boolean): Promise<Ran | undefined> {
    const thread = this.#idle.pop() ?? (await new Promise<Worker>((resolve) => this.#waiting.push(resolve)));
    try {
      if (!goesOn(options)) return undefined;
      thread.postMessage(options);
      const [ran] = await once(thread, 'message');
      return ran as Ran;
    } finally {
      const waiter = this.#waiting.shift();
      if (waiter === undefined) this.#idle.push(thread);
      else waiter(thread);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map((thread) => thread.terminate()));
  }
}
