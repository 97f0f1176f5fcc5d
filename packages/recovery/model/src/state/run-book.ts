// The recent runs of each job on one host. Each job has its own file and its own limit, so a frequent one pushes out nothing else.
import { attempt, parseJson } from '@reknit/base';
import type { Said } from '@reknit/base/codes';
import { type Disk, readText, replaceFile } from '@reknit/runtime';
import type { ExitStatus } from '../facts.js';

export interface BegunRun {
  /** It is unique among the runs of its job on this host. */
  readonly id: string;
  readonly component: string;
  readonly subject: string;
  /** With `agent` nobody has asked for it: the host has started, the job has moved here, or a failed run is retried. */
  readonly trigger: 'schedule' | 'repeat' | 'manual' | 'deploy' | 'agent';
  /** It is present if the run was that of another host, which was lost. */
  readonly host?: string | undefined;
  readonly by?: string | undefined;
  /** The number of the order that has started it, among those for its job. */
  readonly order?: number | undefined;
  /** All times are milliseconds since 1970. */
  readonly dueAt?: number | undefined;
  readonly startedAt: number;
}

export interface RunEnd {
  /** With `unknown` its agent or its host was lost, and nobody has seen the exit code. With `stopped` somebody has ended it. */
  readonly outcome: 'succeeded' | 'failed' | 'timed-out' | 'unknown' | 'stopped' | 'missed';
  readonly endedAt: number;
  readonly exit?: ExitStatus | undefined;
  readonly reason?: Said | undefined;
  /** The end of its output, without secrets. */
  readonly log: readonly string[];
}

/** A run without an outcome is under way. */
export type Run = BegunRun & Partial<RunEnd>;

/** This is a day of an hourly job. */
const RUNS_MAX = 24;
/** With these a job's file stays below 300 kB. */
const LOG_MAX = { lines: 50, characters: 240 };

const isRun = (value: unknown): value is Run => {
  const { id, subject, startedAt } = Object(value);
  return typeof id === 'string' && typeof subject === 'string' && typeof startedAt === 'number';
};

/** The runs under way and the last success stay, however many others follow. */
function bounded(runs: readonly Run[]): readonly Run[] {
  const lastSuccess = runs.find(({ outcome }) => outcome === 'succeeded');
  return runs.filter((run, at) => at < RUNS_MAX || run === lastSuccess || (run.outcome === undefined && at < 2 * RUNS_MAX));
}

export class RunBook {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #runs: Map<string, readonly Run[]> = new Map();

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  /** The newest comes first. A missing or damaged file is an empty list. */
  list(component: string): readonly Run[] {
    const known = this.#runs.get(component) ?? this.#read(component);
    if (known.length > 0) this.#runs.set(component, known);
    return known;
  }

  /** Replaces a run of the same id. @returns whether it is durable. Otherwise, on a full disk for example, only this agent knows it. */
  begin(run: BegunRun): boolean {
    return this.#keep(run.component, [run, ...this.list(run.component).filter(({ id }) => id !== run.id)]);
  }

  /** A run keeps its first outcome. */
  end({ component, id }: Pick<BegunRun, 'component' | 'id'>, end: RunEnd): void {
    const runs = this.list(component);
    const at = runs.findIndex((each) => each.id === id && each.outcome === undefined);
    const log = end.log.slice(-LOG_MAX.lines).map((line) => line.slice(0, LOG_MAX.characters));
    if (at >= 0) this.#keep(component, runs.with(at, { ...runs[at]!, ...end, log }));
  }

  /** Keeps the job's file, and reads it again when it is next needed. `reknit grow` may replace it meanwhile. */
  close(component: string): void {
    this.#runs.delete(component);
  }

  /** Call it when a job is no longer declared. */
  forget(component: string): void {
    this.#runs.delete(component);
    attempt(() => this.#disk.remove(this.#pathOf(component)));
  }

  #keep(component: string, all: readonly Run[]): boolean {
    const runs = bounded(all);
    this.#runs.set(component, runs);
    const isWritten = attempt(() => {
      if (!this.#disk.exists(this.#directory)) this.#disk.makeDirectory(this.#directory);
      replaceFile(this.#disk, this.#pathOf(component), `${JSON.stringify({ format: 1, runs })}\n`);
      return true;
    });
    return isWritten ?? false;
  }

  #read(component: string): readonly Run[] {
    const text = attempt(() => readText(this.#disk, this.#pathOf(component)));
    const { runs } = Object(parseJson(text ?? ''));
    return Array.isArray(runs) ? runs.filter(isRun) : [];
  }

  #pathOf(component: string): string {
    return `${this.#directory}/${encodeURIComponent(component)}.json`;
  }
}
