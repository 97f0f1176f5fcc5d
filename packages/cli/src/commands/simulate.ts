// `reknit simulate`: runs whole clusters in virtual time, for each seed and protocol. Many runs use all cores and are printed in
// order. A failing run is printed with the command that replays it, and is shrunk on request.

import { formatCount, plural } from '@reknit/operations/common';
import {
  replayCommand,
  reportToJson,
  runSimulation,
  SeedsTotals,
  SHRINK_ATTEMPTS_DEFAULT,
  type Shrunk,
  type SimulationOptions,
  shrink,
} from '@reknit/simulator';
import { EXIT } from '../exit-codes.js';
import { jsonLine } from '../output/json.js';
import { type Terminal, terminalFor } from '../output/terminal.js';
import { TraceFile, writePage } from '../simulate/files.js';
import { planOf, type RunPlan, type SimulateOptions } from '../simulate/plan.js';
import { type Ran, runHere, runOnThreads } from '../simulate/runs.js';
import { showRun, showSummary, shrinkProgress } from '../simulate/show.js';

/** With more runs than this, only the failing ones are printed. */
const LINES_MAX = 20;

type Failure = Pick<Ran, 'options' | 'report'>;

export async function simulate(options: SimulateOptions): Promise<number> {
  const plan = planOf(options);
  const terminal = terminalFor(options);
  // With --shrink the trace is that of the run that is left in the end.
  const trace = options.trace === undefined ? undefined : new TraceFile(options.trace);
  const runs = new Runs(plan, options, terminal, options.shrink === true ? undefined : trace);
  const failure = await runs.all();
  runs.conclude();
  const small = failure !== undefined && options.shrink === true ? shrinkIt(failure, options, terminal) : undefined;
  if (small !== undefined && trace !== undefined) runSimulation({ ...small.options, trace: trace.event });
  trace?.close();
  if (options.html !== undefined) writePage(options.html, small?.options ?? failure?.options ?? runs.first);
  return failure === undefined ? EXIT.ok : EXIT.failed;
}

class Runs {
  readonly #plan: RunPlan;
  readonly #options: SimulateOptions;
  readonly #terminal: Terminal;
  readonly #trace: TraceFile | undefined;
  readonly #totals = new SeedsTotals();
  readonly #begun = performance.now();

  constructor(plan: RunPlan, options: SimulateOptions, terminal: Terminal, trace: TraceFile | undefined) {
    this.#plan = plan;
    this.#options = options;
    this.#terminal = terminal;
    this.#trace = trace;
  }

  get first(): SimulationOptions {
    const { first, protocols, shape } = this.#plan;
    return { ...shape, seed: first, protocol: protocols[0]! };
  }

  /** @returns the first run that broke a rule */
  async all(): Promise<Failure | undefined> {
    let failure: Failure | undefined;
    for await (const ran of this.#made()) {
      this.#tell(ran);
      if (ran.report.violations.length > 0) failure ??= ran;
    }
    return failure;
  }

  /** A trace is written during its run, so traced runs stay on this thread. */
  #made(): AsyncIterable<Ran> | Iterable<Ran> {
    const { threads } = this.#plan;
    const goesOn = ({ seed }: SimulationOptions): boolean => !this.#isOver(seed);
    return threads === 1 ? runHere(this.#jobs(), goesOn) : runOnThreads(this.#jobs(), threads, goesOn);
  }

  *#jobs(): Generator<SimulationOptions> {
    const { first, seeds, protocols, shape } = this.#plan;
    const traced = this.#trace === undefined ? {} : { trace: this.#trace.event };
    for (let seed = first; seed < first + seeds; seed++) {
      for (const protocol of protocols) yield { ...shape, seed, protocol, ...traced };
    }
  }

  conclude(): void {
    const summary = this.#totals.summary(performance.now() - this.#begun);
    this.#terminal.endProgress();
    if (this.#count === 1) return;
    if (this.#options.json === true) jsonLine({ kind: 'summary', ...summary });
    else showSummary(this.#terminal, summary);
  }

  get #count(): number {
    return this.#plan.seeds * this.#plan.protocols.length;
  }

  /** The first seed is run whatever the clock says. */
  #isOver(seed: number): boolean {
    const { within } = this.#options;
    return within !== undefined && seed > this.#plan.first && performance.now() - this.#begun > within;
  }

  #tell({ report, tookMs }: Ran): void {
    this.#totals.add(report);
    if (this.#options.json === true) jsonLine({ kind: 'simulation', ...reportToJson(report) });
    else if (this.#count <= LINES_MAX || report.violations.length > 0) showRun(this.#terminal, report, tookMs, this.#plan.shape);
    this.#terminal.progress(this.#progress());
  }

  #progress(): string {
    const { runs, failed, virtualMs, realMs } = this.#totals.summary(performance.now() - this.#begun);
    const rate = formatCount(Math.round(virtualMs / Math.max(1, realMs)));
    return `  ${formatCount(runs)} of ${plural(this.#count, 'run')}, ${failed.length} with violations, ${rate} times real time`;
  }
}

function shrinkIt({ options, report }: Failure, { json }: SimulateOptions, terminal: Terminal): Shrunk {
  const shrunk = shrink(options, report, {
    attemptsMax: SHRINK_ATTEMPTS_DEFAULT,
    goesOn: () => true,
    onStep: (step) => terminal.progress(shrinkProgress(step)),
  });
  terminal.endProgress();
  const { seed, ...shape } = shrunk.options;
  const replay = replayCommand(seed, shape);
  if (json === true) {
    const { attempts, report: small } = shrunk;
    jsonLine({ kind: 'shrunk', attempts, replay, faults: small.faults, violations: small.violations });
    return shrunk;
  }
  terminal.line(`  minimised in ${plural(shrunk.attempts, 'run')}: ${plural(shrunk.report.faults.length, 'fault event')} left`);
  for (const { number, at, kind } of shrunk.report.faults) terminal.line(`      ${at.toFixed(1)} ms  ${kind} (event ${number})`);
  for (const { rule, detail } of shrunk.report.violations) terminal.line(`      ${rule}: ${detail}`);
  terminal.line(`      replay:  ${terminal.paint.cyan(replay)}`);
  return shrunk;
}
