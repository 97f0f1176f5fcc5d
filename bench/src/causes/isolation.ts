// Runs a part of the benchmark again, in a network, mounts and processes of its own.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The shell is the first process of its namespace, so it reaps orphans, and everything ends with it. */
const ISOLATION = `ulimit -c 0; ip link set lo up
echo '127.0.0.1 localhost' > hosts; printf '%s: files\\n' passwd group hosts > nsswitch.conf
for file in hosts nsswitch.conf; do mount --bind $file /etc/$file; done
"$@"; exit`;

/** scripts/runner/scoring-options.mjs describes them. */
export interface ScoringOptions {
  readonly verbose: boolean;
  readonly blind: boolean;
  readonly json?: string;
  readonly keep: boolean;
  readonly record: boolean;
  readonly batch: number;
  readonly jobs: number;
  /** It is set in the process that `runIsolated` starts. */
  readonly inside?: string;
}

/** Runs this benchmark with `--inside DIRECTORY`. Returns what it gives to `finishInside`, or undefined if it fails. */
export async function runIsolated<Result>(words: readonly string[], { keep }: ScoringOptions): Promise<Result | undefined> {
  const cwd = mkdtempSync(join(tmpdir(), 'reknit-causes-'));
  chmodSync(cwd, 0o755);
  // The first four are Node.js, the runner, `bench` and the benchmark's name.
  const self = [...process.argv.slice(0, 4), '--inside', cwd, ...words];
  const args = ['--net', '--ipc', '--pid', '--mount-proc', '--kill-child', 'sh', '-ec', ISOLATION, 'sh', ...self];
  const [status] = await once(spawn('unshare', args, { cwd, stdio: 'inherit' }), 'exit');
  const result = status === 0 ? JSON.parse(readFileSync(join(cwd, 'outcomes.json'), 'utf8')) : undefined;
  if (keep) console.log(`kept ${cwd}`);
  else rmSync(cwd, { recursive: true, force: true });
  return result;
}

/** A batch mostly waits, so several can share a machine. */
export async function forEachBatch<Batch>(
  batches: readonly Batch[],
  jobs: number,
  run: (batch: Batch) => Promise<void>,
): Promise<void> {
  const waiting = batches.values();
  const work = async (): Promise<void> => {
    for (const batch of waiting) await run(batch);
  };
  await Promise.all(Array.from({ length: jobs }, work));
}

export const inBatches = <Item>(items: readonly Item[], size: number): readonly (readonly Item[])[] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));

export function finishInside(result: unknown): never {
  writeFileSync('outcomes.json', JSON.stringify(result));
  process.exit(0);
}
