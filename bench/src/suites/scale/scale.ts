// This suite measures what grows with the data, at several sizes. Every figure is a cost, so less is better.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../cluster/cluster.js';
import { type System, withFlags } from '../../cluster/systems.js';
import { isCurrent } from '../../report/publishable.js';
import { SCALE_PARTS, type ScalePart, type ScaleSample } from '../../report/results.js';
import { whole } from '../../report/table.js';
import type { Common } from '../rounds.js';
import { Calls } from './calls.js';
import { behind, restart } from './members.js';
import { list, operations, pages, stream } from './operations.js';
import type { Trial } from './trial.js';
import { compact, large, leases, load } from './writes.js';

export interface ScaleSettings extends Common {
  readonly sizes: readonly number[];
  /** By default each size has its own parts. */
  readonly parts: readonly ScalePart[] | undefined;
}

/** The default quota of etcd would refuse the larger runs. */
const QUOTA = `--quota-backend-bytes=${64 * 1024 ** 3}`;
const EXIT_NOTICED_WITHIN_MS = 1000;
/** Above this size only the cost of operations is measured by default, because the other parts would take an hour. */
const ALL_PARTS_KEYS_MAX = 1_000_000;

const PARTS: Readonly<Record<ScalePart, (trial: Trial) => Promise<void>>> = {
  load,
  operations,
  pages,
  restart,
  stream,
  list,
  behind,
  compact,
  large,
  leases,
};
/** Each of these needs an empty cluster. The others follow each other on one that `load` has filled. */
const ALONE: readonly ScalePart[] = ['large', 'leases'];

/** Returns the parts for each cluster of one system and size, in their order. */
export function planClusters(keys: number, asked: readonly ScalePart[] | undefined): readonly (readonly ScalePart[])[] {
  const wanted = asked ?? (keys > ALL_PARTS_KEYS_MAX ? ['operations', 'pages', 'restart', 'stream'] : SCALE_PARTS);
  const parts = SCALE_PARTS.filter((part) => wanted.includes(part));
  const shared = parts.filter((part) => !ALONE.includes(part));
  const alone = parts.filter((part) => ALONE.includes(part)).map((part) => [part]);
  return shared.length === 0 ? alone : [[...new Set<ScalePart>(['load', ...shared])], ...alone];
}

/** Only the member that is asked works for a page, so pages alone need no others, which would triple the time of the load. */
const membersFor = (parts: readonly ScalePart[]): number => (parts.join() === 'load,pages' ? 1 : 3);

export async function measureScale(settings: ScaleSettings): Promise<readonly ScaleSample[]> {
  const samples: ScaleSample[] = [];
  for (let round = 1; round <= settings.rounds; round++)
    for (const keys of settings.sizes)
      for (const parts of planClusters(keys, settings.parts))
        for (const system of settings.systems) {
          const offered = parts.filter(
            (part) => part !== 'stream' || system.name.startsWith('reknit') || isCurrent(system.version),
          );
          samples.push(...(await measureCluster(settings, system, { round, keys }, offered)));
        }
  // A load that only prepares other parts must not replace the published one.
  return samples.filter(({ part, fault }) => fault !== undefined || (settings.parts?.includes(part) ?? true));
}

/** After a fault nothing is known about the cluster, so the remaining parts do not count either. */
async function measureCluster(
  settings: ScaleSettings,
  system: System,
  { round, keys }: Pick<ScaleSample, 'round' | 'keys'>,
  parts: readonly ScalePart[],
): Promise<readonly ScaleSample[]> {
  const cluster = await Cluster.start(withFlags(system, QUOTA), join(settings.directory, system.name), membersFor(parts)).catch(
    String,
  );
  // A start that fails must not cost the samples of the other clusters.
  if (typeof cluster === 'string')
    return parts.map((part) => ({ system: system.name, round, keys, part, figures: {}, fault: cluster }));
  const shared = { cluster, calls: new Calls(), keys, held: { keys: 0, rewritten: 0 } };
  const say = (text: string): void => settings.report(`round ${round}  ${whole(keys)} keys  ${system.name.padEnd(10)} ${text}`);
  const samples: ScaleSample[] = [];
  try {
    for (const part of parts) {
      const figures: Record<string, number> = {};
      const note = (row: string, value: number): void => {
        figures[row] = value;
        say(`${row}: ${value.toFixed(2)}`);
      };
      const begun = performance.now();
      const failed = samples.find(({ fault }) => fault !== undefined);
      const fault =
        failed === undefined ? await faultOfPart(part, { ...shared, note }) : `left out, because ${failed.part} failed`;
      say(`${part}: ${fault ?? `took ${Math.round((performance.now() - begun) / 1000)} s`}`);
      samples.push({ system: system.name, round, keys, part, figures, fault });
    }
    return samples;
  } finally {
    shared.calls.close();
    await cluster.stop();
  }
}

async function faultOfPart(part: ScalePart, trial: Trial): Promise<string | undefined> {
  try {
    await PARTS[part](trial);
    return undefined;
  } catch (error) {
    return `${error instanceof Error ? error.message : String(error)}${await endedMembers(trial.cluster)}`;
  }
}

/** The directory is removed afterwards, so the last words of a member that has ended belong in the report. */
async function endedMembers(cluster: Cluster): Promise<string> {
  await sleep(EXIT_NOTICED_WITHIN_MS);
  return cluster.members
    .flatMap((member) => {
      const how = member.child?.exitCode ?? member.child?.signalCode ?? null;
      return how === null ? [] : [`\n${member.name} ended (${how}): ${member.lastLines}`];
    })
    .join('');
}
