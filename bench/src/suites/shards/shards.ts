// This suite measures sharded keyspaces: what shards cost, and how the work of one member falls as members are added.
import { join } from 'node:path';
import { simulateMovement } from '@reknit/simulator';
import { Cluster } from '../../cluster/cluster.js';
import { builtIn, type System, withFlags } from '../../cluster/systems.js';
import type { ShardsPart, ShardsSample } from '../../report/results.js';
import type { Common } from '../rounds.js';
import { measureGrowth } from './growth.js';
import { measureHangs, measureIdle } from './hangs.js';
import { measureGets, measurePuts } from './rates.js';
import { measureRebuild } from './rebuild.js';
import type { Trial } from './trial.js';

export interface ShardsSettings extends Common {
  readonly parts: readonly ShardsPart[];
  readonly keys: number;
  readonly megabytes: number;
  /** A built checkout of another version. */
  readonly baseline: string | undefined;
}

const PARTS: Readonly<Record<ShardsPart, (trial: Trial) => Promise<void>>> = {
  puts: measurePuts,
  gets: measureGets,
  growth: measureGrowth,
  idle: measureIdle,
  hangs: measureHangs,
  rebuild: measureRebuild,
  movement: measureMovement,
};

export async function measureShards(settings: ShardsSettings): Promise<ShardsSample[]> {
  const samples: ShardsSample[] = [];
  for (let round = 1; round <= settings.rounds; round++)
    for (const system of settings.systems.filter(({ name }) => name.startsWith('reknit')))
      for (const part of settings.parts) samples.push(await measurePart(settings, system, round, part));
  return samples;
}

async function measurePart(settings: ShardsSettings, system: System, round: number, part: ShardsPart): Promise<ShardsSample> {
  const { keys, megabytes, baseline, directory } = settings;
  const report = (line: string): void => settings.report(`round ${round}  ${system.name}  ${line}`);
  const clusters: Cluster[] = [];
  const figures: Record<string, number> = {};
  const start = async (version: System, members: number): Promise<Cluster> => {
    clusters.push(await Cluster.start(version, join(directory, `${system.name}-${clusters.length}`), members));
    return clusters.at(-1)!;
  };
  const began = performance.now();
  try {
    await PARTS[part]({
      sizes: [keys, 10 * keys],
      megabytes,
      start: (members, flags = []) => start(withFlags(system, ...flags), members),
      startBaseline: async () => (baseline === undefined ? undefined : start(builtIn(baseline, system), 3)),
      note: (row, value) => {
        figures[row] = value;
        report(`${row}: ${value.toFixed(2)}`);
      },
    });
    report(`${part} took ${Math.round((performance.now() - began) / 1000)} s`);
    return { system: system.name, round, figures, fault: undefined };
  } catch (error) {
    const fault = `${part}: ${error instanceof Error ? error.message : error}`;
    report(fault);
    return { system: system.name, round, figures, fault };
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

async function measureMovement({ note }: Trial): Promise<void> {
  for (const { event, members, moves, minimum, fullest, mean } of simulateMovement({ members: 15, shards: 64 })) {
    const row = `simulated, 64 shards, ${members} members after a ${event}`;
    note(`${row}: moves (the formula: ${minimum.toFixed(1)})`, moves);
    note(`${row}: replicas of the fullest (the mean: ${mean.toFixed(1)})`, fullest);
  }
}
