// This suite measures what grows with the data: loading, counting, paging, catching up, compacting, large values and many leases.
// Every figure is a cost, so less is better. All sizes follow from the number of keys.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type MemberProcess } from '../cluster/cluster.js';
import { anonymousMegabytes } from '../cluster/proc.js';
import { bytesField, numberField } from '../cluster/protobuf.js';
import type { System } from '../cluster/systems.js';
import { keyAt, leaseIdAt } from '../load/requests.js';
import { spawnLoad } from '../load/spawn-load.js';
import type { ScalePart, ScaleSample } from '../report/results.js';
import { median } from '../report/statistics.js';
import { whole } from '../report/table.js';
import { Calls, expectStored, KV, PAGE_KEYS } from './scale-calls.js';
import { countWrongKeys } from './verify.js';

export interface ScaleSettings {
  readonly systems: readonly System[];
  readonly rounds: number;
  readonly keys: number;
  readonly parts: readonly ScalePart[];
  readonly directory: string;
  readonly report: (line: string) => void;
}

interface Trial {
  readonly cluster: Cluster;
  readonly calls: Calls;
  readonly keys: number;
  note(row: string, value: number): void;
}

/** The default quota of etcd would refuse the larger runs. */
const QUOTA = `--quota-backend-bytes=${64 * 1024 ** 3}`;
/** Every member has flushed what it was given after this time. */
const SETTLE_MS = 8000;
const EXIT_NOTICED_WITHIN_MS = 1000;
/** This is more than the catch-up entries of both systems. Only beside a large state does Reknit keep the log for longer. */
const PUTS_BEHIND = 20_000;
/** A member has this long to catch up, and more for much data. */
const CATCH_UP_WITHIN_MS = 20_000;
const CATCH_UP_MS_PER_KEY = 0.15;
const STATUS_WITHIN_MS = 300;
const LARGE_VALUE_BYTES = 100 * 1024;
const KEYS_PER_LARGE_VALUE = 100;
const KEYS_PER_LEASE = 20;
const COUNTS = 10;
const CLUSTER = '/etcdserverpb.Cluster';
const SHRINK_WITHIN_MS = 30_000;

const PARTS: Readonly<Record<ScalePart, (trial: Trial) => Promise<void>>> = {
  list: async (trial) => {
    await load(trial);
    await list(trial);
  },
  compact: async (trial) => {
    await load(trial);
    await compact(trial);
    await shrink(trial);
  },
  behind: async (trial) => {
    await load(trial);
    await catchUp(trial, 'small', trial.keys);
    await refill(trial, 'small', trial.keys + PUTS_BEHIND);
  },
  large,
  leases,
};

export async function measureScale(settings: ScaleSettings): Promise<readonly ScaleSample[]> {
  const samples: ScaleSample[] = [];
  for (let round = 1; round <= settings.rounds; round++) {
    for (const part of settings.parts) {
      for (const system of settings.systems) samples.push(await measurePart(settings, system, round, part));
    }
  }
  return samples;
}

async function measurePart(settings: ScaleSettings, system: System, round: number, part: ScalePart): Promise<ScaleSample> {
  const words: System['words'] = (self, all) => [...system.words(self, all), QUOTA];
  const cluster = await Cluster.start({ ...system, words }, join(settings.directory, system.name));
  const calls = new Calls(cluster);
  const sample = { system: system.name, round, part, figures: {} as Record<string, number> };
  const say = (text: string): void => settings.report(`round ${round}  ${system.name.padEnd(10)} ${text}`);
  const note = (row: string, value: number): void => {
    sample.figures[row] = value;
    say(`${row}: ${value.toFixed(2)}`);
  };
  try {
    await PARTS[part]({ cluster, calls, keys: settings.keys, note });
    return { ...sample, fault: undefined };
  } catch (error) {
    const fault = `${error instanceof Error ? error.message : String(error)}${await endedMembers(cluster)}`;
    say(`${part}: ${fault}`);
    return { ...sample, fault };
  } finally {
    calls.close();
    await cluster.stop();
  }
}

/** The directory is removed afterwards, so the last words of a member that has ended belong in the report. */
async function endedMembers(cluster: Cluster): Promise<string> {
  await sleep(EXIT_NOTICED_WITHIN_MS);
  return cluster.members
    .flatMap((member) => {
      const how = member.child === undefined ? 'earlier' : (member.child.exitCode ?? member.child.signalCode);
      return how === null ? [] : [`\n${member.place.name} ended (${how}): ${cluster.lastWords(member)}`];
    })
    .join('');
}

async function costOf(cluster: Cluster, work: () => Promise<unknown>): Promise<{ seconds: number; cpu: number }> {
  const [begun, before] = [performance.now(), cluster.resources().cpuSeconds];
  await work();
  return { seconds: (performance.now() - begun) / 1000, cpu: cluster.resources().cpuSeconds - before };
}

async function load({ cluster, calls, keys, note }: Trial): Promise<void> {
  const leader = await cluster.whole();
  const { cpu } = await costOf(cluster, () => calls.putBatches(leader, keys).then(() => sleep(SETTLE_MS)));
  await expectValues(cluster, keys);
  note(`load ${whole(keys)} keys in batches: CPU s`, cpu);
}

async function expectValues(cluster: Cluster, keys: number): Promise<void> {
  const { sampled, wrong } = await countWrongKeys(cluster, 0, keys);
  expectStored(sampled - wrong, sampled, 'right values');
}

async function list({ cluster, calls, keys, note }: Trial): Promise<void> {
  const leader = await cluster.whole();
  for (const ask of ['count-only', 'first-page'] as const) {
    const { cpu } = await costOf(cluster, () => calls.repeat(COUNTS, 1, () => calls.expectCount(leader, keys, ask)));
    note(`${ask}, ${COUNTS} times: CPU s`, cpu);
  }
  const { seconds } = await costOf(cluster, () => calls.listInPages(keys));
  note(`list in pages of ${PAGE_KEYS}, rotating members: s`, seconds);
}

async function compact({ cluster, calls, keys, note }: Trial): Promise<void> {
  const leader = await cluster.whole();
  await calls.putBatches(leader, keys);
  await sleep(SETTLE_MS);
  note('put p99 at rest: ms', await calls.p99Beside(leader, sleep(3000)));
  const compaction = costOf(cluster, () => calls.compact(leader));
  note('put p99 while compacting: ms', await calls.p99Beside(leader, compaction));
  note(`compact ${whole(keys)} versions: s`, (await compaction).seconds);
  await calls.expectCount(leader, keys, 'count-only');
  await expectValues(cluster, keys);
}

async function shrink({ cluster, calls, keys, note }: Trial): Promise<void> {
  const leader = await cluster.whole();
  const full = await calls.sizeBytes(leader);
  await calls.deleteAll(leader, keys);
  await calls.compact(leader);
  const deadline = performance.now() + SHRINK_WITHIN_MS;
  while ((await calls.sizeBytes(leader)) > full / 2 && performance.now() < deadline) await sleep(250);
  note('file after deleting and compacting: MB', (await calls.sizeBytes(leader)) / 2 ** 20);
}

/** Stops a follower, writes, and measures from its start until it has applied everything. */
async function catchUp(trial: Trial, values: 'small' | 'large', keys: number): Promise<void> {
  const { cluster, calls } = trial;
  const leader = await cluster.whole();
  const follower = cluster.members.find((member) => member !== leader)!;
  calls.close();
  cluster.kill(follower);
  await cluster.ended(follower);
  const puts = { kind: 'put', dialect: 'etcd', requests: PUTS_BEHIND, firstKey: keys, keys: PUTS_BEHIND } as const;
  const job = { ...puts, ports: [leader.place.clientPort], connections: 4, pace: { inFlight: 100 } };
  expectStored(PUTS_BEHIND - (await spawnLoad('unary', job)).refused, PUTS_BEHIND, 'accepted puts');
  await sleep(SETTLE_MS);
  await timeStart(trial, `catch up ${whole(PUTS_BEHIND)} puts, ${values} values`, follower, keys + PUTS_BEHIND);
}

/** Replaces a follower by an empty member at the same address, in the way that etcd asks for. */
async function refill(trial: Trial, values: 'small' | 'large', keys: number): Promise<void> {
  const { cluster, calls } = trial;
  const leader = await cluster.whole();
  const follower = cluster.members.find((member) => member !== leader)!;
  const { memberId } = await cluster.status(follower);
  // etcd refuses changes until its members have been connected for five seconds.
  await sleep(SETTLE_MS);
  calls.close();
  cluster.kill(follower);
  await cluster.ended(follower);
  rmSync(follower.place.directory, { recursive: true });
  await calls.call(leader, `${CLUSTER}/MemberRemove`, numberField(1, memberId));
  await calls.call(leader, `${CLUSTER}/MemberAdd`, bytesField(1, Buffer.from(`http://127.0.0.1:${follower.place.peerPort}`)));
  // The new member may ask either of the others for its id, so both must know of it.
  for (const member of cluster.members) if (member !== follower) await cluster.serves(member);
  await timeStart(trial, `fill an emptied member, ${values} values`, follower, keys, ['--initial-cluster-state=existing']);
}

async function timeStart(
  { cluster, calls, note, keys: size }: Trial,
  row: string,
  follower: MemberProcess,
  keys: number,
  flags: readonly string[] = [],
): Promise<void> {
  const other = cluster.members.find((member) => member !== follower)!;
  const { applied } = await cluster.status(other);
  const begun = performance.now();
  cluster.start(follower, flags);
  const { seconds, cpu } = await costOf(cluster, async () => {
    while ((await appliedBy(cluster, follower)) < applied) {
      if (performance.now() - begun > CATCH_UP_WITHIN_MS + CATCH_UP_MS_PER_KEY * size)
        throw new Error(`a member did not catch up: ${cluster.lastWords(follower)}`);
      cluster.expectAllRunning();
      // A new member of etcd reports its snapshot as applied only after a further write.
      await cluster.serves(other);
      await sleep(100);
    }
  });
  // Reknit's new member is a learner until it has caught up.
  await cluster.serves(follower);
  await calls.expectCount(follower, keys, 'count-only');
  note(`${row}: s`, seconds);
  note(`${row}: CPU s`, cpu);
}

/** A starting member of etcd may never answer on a connection that came too early. */
async function appliedBy(cluster: Cluster, member: MemberProcess): Promise<bigint> {
  const status = await cluster.with(member, (control) =>
    Promise.race([control.status().catch(() => undefined), sleep(STATUS_WITHIN_MS, undefined)]),
  );
  return status?.applied ?? 0n;
}

async function large(trial: Trial): Promise<void> {
  const { cluster, calls, keys, note } = trial;
  const leader = await cluster.whole();
  const count = Math.ceil(keys / KEYS_PER_LARGE_VALUE);
  const value = Uint8Array.from({ length: LARGE_VALUE_BYTES }, (_, at) => Math.imul(at, 0x9e37_79b1) >>> 24);
  const put = (at: number): Promise<unknown> => calls.call(leader, `${KV}/Put`, bytesField(1, keyAt(at)), bytesField(2, value));
  const { cpu } = await costOf(cluster, () => calls.repeat(count, 16, put).then(() => sleep(SETTLE_MS)));
  note(`put ${whole(count)} values of 100 KiB: CPU s/GiB`, (cpu * 2 ** 30) / (count * LARGE_VALUE_BYTES));
  await catchUp(trial, 'large', count);
  await refill(trial, 'large', count + PUTS_BEHIND);
  for (const member of cluster.members) {
    const stored = await cluster.with(member, (control) => control.get(keyAt(count - 1)));
    if (stored === undefined || Buffer.compare(stored, value) !== 0) throw new Error('a large value did not read back');
  }
}

/** Each lease has one key. Leases are granted and revoked first, so that compiled code and buffers do not count. */
async function leases({ cluster, calls, keys, note }: Trial): Promise<void> {
  const leader = await cluster.whole();
  const count = Math.ceil(keys / KEYS_PER_LEASE);
  const grant = async (at: number): Promise<void> => {
    await calls.call(leader, '/etcdserverpb.Lease/LeaseGrant', numberField(1, 3600), numberField(2, leaseIdAt(at)));
    await calls.call(leader, `${KV}/Put`, bytesField(1, keyAt(at)), numberField(3, leaseIdAt(at)));
  };
  const megabytes = async (): Promise<number> => {
    await sleep(SETTLE_MS);
    return median(cluster.members.map(({ child }) => anonymousMegabytes(child!.pid!)));
  };
  await calls.repeat(Math.ceil(count / 2), 100, async (at) => {
    await grant(at);
    await calls.call(leader, '/etcdserverpb.Lease/LeaseRevoke', numberField(1, leaseIdAt(at)));
  });
  const before = await megabytes();
  await calls.repeat(count, 100, grant);
  const after = await megabytes();
  expectStored(await cluster.with(leader, (control) => control.leases()), count, 'leases');
  await calls.expectCount(leader, count, 'count-only');
  note(`${whole(count)} leases with a key each: MB more`, after - before);
}
