// This suite runs `reknit drill`, and keeps what it says of each round.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { DrillSample } from '../report/results.js';
import type { Common } from './rounds.js';

const FAULTS = ['crash', 'hang'];

type Line = Omit<DrillSample, 'injected' | 'system'> & { readonly kind: string; readonly fault: string };

/** A drill that does not pass fails the suite. */
export async function measureDrills({ systems, rounds, directory }: Common): Promise<readonly DrillSample[]> {
  const system = systems.find(({ name }) => name === 'reknit');
  if (system?.healed === undefined) throw new Error('this suite needs Reknit with Raft');
  const words = [system.healed[0]!, 'drill', FAULTS.join(), `--rounds=${rounds}`, `--data=${join(directory, 'drill')}`, '--json'];
  const { stdout } = await promisify(execFile)(system.file, words).catch((error: Error & { readonly stdout: string }) => {
    throw new Error(`${error.message}${error.stdout.trim().split('\n').at(-1)}`);
  });
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
  return FAULTS.flatMap((injected) =>
    lines
      .filter(({ kind, fault }) => kind === 'round' && fault === injected)
      .map(({ times, rightlyNamed, acknowledged, lost, stale, falseActions }, at) => ({
        system: system.name,
        round: at + 1,
        injected,
        times,
        rightlyNamed,
        acknowledged,
        lost,
        stale,
        falseActions,
      })),
  );
}
