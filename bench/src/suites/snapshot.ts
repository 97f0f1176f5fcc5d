// This suite times `etcdctl snapshot save` and a restore on one member, and measures what running snapshots do to other requests.
import { execFile } from 'node:child_process';
import { rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Cluster } from '../cluster/cluster.js';
import { Control } from '../cluster/control.js';
import { type System, withFlags } from '../cluster/systems.js';
import { KEY_BYTES, keyAt } from '../load/requests.js';
import { spawnLoad } from '../load/spawn-load.js';
import type { UnaryResult } from '../load/unary-load.js';
import type { SnapshotSample } from '../report/results.js';
import { type Common, costOf, inRounds } from './rounds.js';

export interface SnapshotSettings extends Common {
  /** The size of all keys and values. */
  readonly megabytes: number;
}

const PAIR_BYTES = 1000;
const PUTS_PER_TRANSACTION = 100;
const WRITERS = 4;
/** The pause lets the member write out what it was given. */
const REST_MS = 8000;
const LOAD = {
  kind: 'put',
  connections: 10,
  pace: { perSecond: 1000 },
  requests: 20_000,
  keys: 10_000,
} as const;
/** etcd's default of 2 GiB would refuse the data. */
const QUOTA = `--quota-backend-bytes=${2 ** 36}`;

const run = (file: string, words: readonly string[]): Promise<unknown> =>
  promisify(execFile)(file, words, { env: { ...process.env, ETCDCTL_API: '3' } });

export const measureSnapshots = (settings: SnapshotSettings): Promise<readonly SnapshotSample[]> =>
  inRounds(settings, async (system, round) => {
    const sample = await measureSystem(withFlags(system, QUOTA), settings);
    const times = `save ${sample.saveSeconds.toFixed(1)} s, restore ${sample.restoreSeconds.toFixed(1)} s`;
    settings.report(`round ${round}  ${system.name.padEnd(10)} ${times}`);
    return { system: system.name, round, ...sample };
  });

async function measureSystem(
  system: System,
  { megabytes, directory }: SnapshotSettings,
): Promise<Omit<SnapshotSample, 'system' | 'round'>> {
  const keys = Math.ceil((megabytes * 1e6) / PAIR_BYTES / PUTS_PER_TRANSACTION) * PUTS_PER_TRANSACTION;
  const [file, place] = [join(directory, 'snapshot.db'), join(directory, system.name)];
  try {
    const source = await Cluster.start(system, place, 1);
    const { refused, ...saved } = await source.stopAfter(() => measureSave(source, keys, file));
    const target = await Cluster.prepare(system, place, 1);
    const { complete, ...restored } = await target.stopAfter(() => measureRestore(target, keys, file));
    const fault = refused > 0 ? `${refused} puts were refused` : undefined;
    return { ...saved, ...restored, fault: complete ? fault : 'the restored member lacks keys' };
  } finally {
    rmSync(file, { force: true });
  }
}

interface Saved extends Pick<SnapshotSample, 'saveSeconds' | 'saveCpuSeconds' | 'fileBytes' | 'quiet' | 'duringSnapshot'> {
  readonly refused: number;
}

async function measureSave(cluster: Cluster, keys: number, file: string): Promise<Saved> {
  const port = cluster.members[0]!.clientPort;
  const save = (): Promise<unknown> =>
    run('etcdctl', [`--endpoints=127.0.0.1:${port}`, '--dial-timeout=60s', 'snapshot', 'save', file]);
  const load = (): Promise<UnaryResult> => spawnLoad('unary', { ...LOAD, ports: [port], firstKey: keys });
  await fill(port, keys);
  await sleep(REST_MS);
  const { seconds, cpu } = await costOf(cluster, save);
  const saved = { saveSeconds: seconds, saveCpuSeconds: cpu, fileBytes: statSync(file).size };
  // The first load creates the keys, and has the server's code compiled.
  await load();
  const quiet = await load();
  const during = await besideSnapshots(port, load);
  return { ...saved, quiet: quiet.latency, duringSnapshot: during.latency, refused: quiet.refused + during.refused };
}

/**
 * The work begins with the first bytes, because sending costs a member more than preparing. The bytes are discarded: a backup goes to
 * another disk, and writing it to the member's would only measure how the two wait for each other's syncs.
 */
async function besideSnapshots<T>(port: number, work: () => Promise<T>): Promise<T> {
  const control = new Control(port);
  const ended = new AbortController();
  try {
    return await new Promise<T>((resolve, reject) => {
      let working = false;
      const begun = (): void => {
        if (!working) work().then(resolve, reject);
        working = true;
      };
      const again = (): void => void control.discardSnapshot(ended.signal, begun).then(again, reject);
      again();
    });
  } finally {
    ended.abort();
    control.close();
  }
}

async function fill(port: number, keys: number): Promise<void> {
  const control = new Control(port);
  const value = Uint8Array.from({ length: PAIR_BYTES - KEY_BYTES }, (_, at) => at * 167);
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keys)
      await control.putAll(
        Array.from({ length: PUTS_PER_TRANSACTION }, () => keyAt(next++)),
        value,
      );
  };
  await Promise.all(Array.from({ length: WRITERS }, write)).finally(() => control.close());
}

/** The time includes the first start, because etcd builds its index only then. */
async function measureRestore(
  cluster: Cluster,
  keys: number,
  file: string,
): Promise<{ restoreSeconds: number; complete: boolean }> {
  const { system } = cluster;
  const member = cluster.members[0]!;
  const [tool, ...words] = system.restore!;
  const flags = member.restoreWords;
  const { seconds: restoreSeconds } = await costOf(cluster, async () => {
    await run(tool!, [...words, file, ...flags]);
    cluster.start(member);
    await cluster.serves(member);
  });
  const found = await cluster.with(member, (control) =>
    Promise.all([0, keys >> 1, keys - 1].map((at) => control.get(keyAt(at)))),
  );
  return { restoreSeconds, complete: found.every((value) => value?.length === PAIR_BYTES - KEY_BYTES) };
}
