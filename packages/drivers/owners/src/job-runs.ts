// The past runs of a timer's job. The journal has them at the first look, also those of earlier boots, and its follower adds the rest.
import { historyOf, type JournalEntry } from './journal.js';
import type { ServiceExit } from './owner.js';
import type { Environment } from './systemctl.js';

/** systemd writes three lines about a run, so a monthly full backup is still among those of a daily job. */
const LINES_MAX = 300;

export interface JobRun {
  readonly invocation: string | undefined;
  readonly hasFailed: boolean;
  readonly exit?: ServiceExit | undefined;
  /** In milliseconds since 1970. */
  readonly startedAt?: number | undefined;
  readonly endedAt: number;
  /** By the monotonic clock, which stands still in a suspend and is never set. It is absent if the start is not on record. */
  readonly tookMs?: number | undefined;
}

/** Returns the runs that have ended by themselves, oldest first. @param said systemd's lines about the job */
export function runsIn(said: readonly JournalEntry[]): readonly JobRun[] {
  const runs: JobRun[] = [];
  const [starts, exits] = [new Map<string | undefined, JournalEntry>(), new Map<string | undefined, ServiceExit | undefined>()];
  for (const entry of said) {
    const { invocation, event, line, monotonicUs } = entry;
    const isOfLastRun = runs.length > 0 && runs.at(-1)!.invocation === invocation;
    if (event?.kind === 'start') starts.getOrInsert(invocation, entry);
    else if (event?.kind === 'exit') exits.set(invocation, event.exit);
    // A stop, such as that of a shutdown, leaves a one-shot failed.
    else if (event?.kind === 'stop' && isOfLastRun) runs.pop();
    else if (event?.isSuccess || (event?.kind === 'failure' && !(isOfLastRun && runs.at(-1)!.hasFailed))) {
      // A start that never got a process is reported under the id of the run before it.
      const start = invocation === undefined || isOfLastRun ? undefined : starts.get(invocation);
      runs.push({
        invocation,
        hasFailed: event.kind === 'failure',
        exit: exits.get(invocation),
        startedAt: start?.line.at,
        endedAt: line.at,
        tookMs: start && (monotonicUs - start.monotonicUs) / 1000,
      });
    }
  }
  return runs;
}

export class JobRuns {
  readonly #env: Environment;
  readonly #lines: Map<string, readonly JournalEntry[]> = new Map();

  constructor(env: Environment) {
    this.#env = env;
  }

  /** @param keep true if `note` will get each further line about this unit */
  async of(unit: string, { keep }: { readonly keep: boolean }): Promise<readonly JobRun[]> {
    if (!keep) this.#lines.delete(unit);
    const known = this.#lines.get(unit);
    if (known !== undefined) return runsIn(known);
    if (keep) this.#lines.set(unit, []);
    const past = await historyOf(this.#env, unit, LINES_MAX).catch(() => undefined);
    if (past === undefined || !keep) this.#lines.delete(unit);
    else this.#lines.set(unit, joined(past, this.#lines.get(unit) ?? []));
    return runsIn(this.#lines.get(unit) ?? past ?? []);
  }

  note(unit: string, entries: readonly JournalEntry[]): void {
    const known = this.#lines.get(unit);
    const said = known === undefined ? [] : entries.filter(({ event }) => event !== undefined);
    if (said.length > 0) this.#lines.set(unit, joined(known!, said));
  }

  forgetAllBut(units: ReadonlySet<string>): void {
    for (const unit of this.#lines.keys()) if (!units.has(unit)) this.#lines.delete(unit);
  }
}

const joined = (earlier: readonly JournalEntry[], later: readonly JournalEntry[]): readonly JournalEntry[] =>
  [...new Map([...earlier, ...later].map((entry) => [entry.line.cursor, entry])).values()].slice(-LINES_MAX);
