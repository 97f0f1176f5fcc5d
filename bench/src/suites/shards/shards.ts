// This suite measures sharded keyspaces: what shards cost, and how the work of one member falls as members are added.
import { join } from 'node:path';
import { simulateMovement } from '@reknit/simulator';
import { Cluster } from '../../cluster/cluster.js';
import { builtIn, type System, type SystemName, withFlags } from '../../cluster/systems.js';
import type { ShardsPart, ShardsSample } from '../../report/results.js';
import type { Common } from '../rounds.js';
import { measureGrowth } from './growth.js';
import { measureHangs, measureIdle } from './hangs.js';
import { measureGets, measurePuts } from './rates.js';
import { measureRebuild } from './rebuild.js';
import type { Trial } from './trial.js';

export interface ShardsSettings extends Common, Pick<Trial, 'keys' | 'megabytes' | 'copyRate'> {
  readonly parts: readonly ShardsPart[];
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
      for (const part of settings.parts) samples.push(...(await measurePart(settings, system, round, part)));
  return samples;
}

async function measurePart(settings: ShardsSettings, system: System, round: number, part: ShardsPart): Promise<ShardsSample[]> {
  const { keys, megabytes, copyRate, baseline, directory } = settings;
  const report = (name: string, line: string): void => settings.report(`round ${round}  ${name}  ${line}`);
  const etcd = settings.systems.find(({ name }) => name === 'etcd');
  const clusters: Cluster[] = [];
  const noted = new Map<SystemName, Record<string, number>>([[system.name, {}]]);
  const start = async (version: System, members: number): Promise<Cluster> => {
    clusters.push(await Cluster.start(version, join(directory, `${version.name}-${clusters.length}`), members));
    return clusters.at(-1)!;
  };
  const began = performance.now();
  let fault: string | undefined;
  let leftOut: string | undefined;
  try {
    await PARTS[part]({
      keys,
      megabytes,
      copyRate,
      start: (members, flags = []) => start(withFlags(system, ...flags), members),
      startBaseline: async () => (baseline === undefined ? undefined : start(builtIn(baseline, system), 3)),
      startEtcd: etcd && ((flags) => start(withFlags(etcd, ...flags), 3)),
      note: (row, value, name = system.name) => {
        noted.set(name, { ...noted.get(name), [row]: value });
        report(name, `${row}: ${value.toFixed(2)}`);
      },
      leaveOut: (reason) => {
        leftOut = reason;
      },
    });
  } catch (error) {
    fault = error instanceof Error ? error.message : String(error);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
  report(system.name, `${part}: ${fault ?? `took ${Math.round((performance.now() - began) / 1000)} s`}`);
  return [...noted].map(([name, figures]) => ({ system: name, round, part, figures, leftOut, fault }));
}

async function measureMovement({ note }: Trial): Promise<void> {
  for (const { event, members, moves, minimum, fullest, mean } of simulateMovement({ members: 15, shards: 64 })) {
    const row = `simulated, 64 shards, ${members} members after a ${event}`;
    note(`${row}: moves (the formula: ${minimum.toFixed(1)})`, moves);
    note(`${row}: replicas of the fullest (the mean: ${mean.toFixed(1)})`, fullest);
  }
}
