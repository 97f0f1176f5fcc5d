// A worker process runs one search as often as asked, each time from the next unused seed. Each search is the entry point of its
// own bundle, which holds either a mutant or the unchanged sources.
import type { Search } from './mutant.js';

export interface WorkerOrder {
  readonly search: Search;
  readonly repeats: number;
  /** A mutant that survives this many seeds in one repetition counts as not found. */
  readonly seedsMax: number;
}

export type WorkerReport =
  /** It is sent between two seeds, every few seconds. */
  | { readonly kind: 'alive' }
  | { readonly kind: 'found'; readonly seeds: number; readonly seconds: number; readonly finding: string }
  | { readonly kind: 'survived'; readonly seeds: number; readonly seconds: number };

/** Runs one seed, and returns the violation that it found, if any. */
export type RunSeed<Kind extends Search['kind']> = (
  search: Search & { readonly kind: Kind },
  seed: number,
) => string | undefined | Promise<string | undefined>;

const FINDING_LENGTH_MAX = 300;
const ALIVE_EVERY_MS = 5_000;

export function serveSearch<Kind extends Search['kind']>(runSeed: RunSeed<Kind>): void {
  process.once('message', (order: WorkerOrder) => {
    // An error of the worker itself is not a finding, so it ends the process with a failure.
    work(order, runSeed).then(
      () => process.disconnect(),
      (error: unknown) => {
        console.error(error);
        process.exit(1);
      },
    );
  });
}

async function work<Kind extends Search['kind']>(
  { search, repeats, seedsMax }: WorkerOrder,
  runSeed: RunSeed<Kind>,
): Promise<void> {
  let seed = 0;
  let reportedAt = performance.now();
  const next = (): number => {
    if (performance.now() - reportedAt > ALIVE_EVERY_MS) {
      send({ kind: 'alive' });
      reportedAt = performance.now();
    }
    return ++seed;
  };
  for (let left = repeats; left > 0; left--) {
    const first = seed;
    const begun = process.cpuUsage();
    let finding: string | undefined;
    // The cast is safe because the runner starts the bundle for this kind of search.
    while (finding === undefined && seed - first < seedsMax) finding = await runSeed(search as Search & { kind: Kind }, next());
    const effort = { seeds: seed - first, seconds: cpuSecondsSince(begun) };
    if (finding === undefined) return send({ kind: 'survived', ...effort });
    send({ kind: 'found', ...effort, finding: finding.slice(0, FINDING_LENGTH_MAX) });
  }
}

/** CPU time is measured, so that a busy machine does not make a mutant look hard to find. */
function cpuSecondsSince(begun: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(begun);
  return (user + system) / 1e6;
}

const send = (reports: WorkerReport): void => void process.send?.(reports);

/** Returns the message of anything that was thrown, on one line. */
export const messageOf = (error: unknown): string =>
  (error instanceof Error ? error.message : String(error)).replaceAll(/\s+/g, ' ').trim();
