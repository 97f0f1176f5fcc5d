// These parts write much: the keys, new versions and their compaction, large values, and leases.
import { setTimeout as sleep } from 'node:timers/promises';
import { anonymousMegabytes } from '../../cluster/proc.js';
import { bytesField, numberField } from '../../cluster/protobuf.js';
import { keyAt, leaseIdAt } from '../../load/requests.js';
import { median } from '../../report/statistics.js';
import { costOf } from '../rounds.js';
import { settled } from '../settled.js';
import { expectStored, KV } from './calls.js';
import { catchUp, refill, refillUnderPuts } from './members.js';
import { expectValues, p99AtRest, type Trial } from './trial.js';

const LARGE_VALUE_BYTES = 100 * 1024;
const KEYS_PER_LARGE_VALUE = 100;
const KEYS_PER_LEASE = 20;
/** A member waits for up to 20 s before it defragments by itself. */
const SHRINK_WITHIN_MS = 25_000;

export async function load({ cluster, calls, keys, held, note }: Trial): Promise<void> {
  const leader = await cluster.whole();
  const { cpu } = await costOf(cluster, () => calls.putBatches(leader, 0, keys).then(() => settled(cluster)));
  held.keys = keys;
  await expectValues(cluster, keys);
  note('load in batches: CPU µs a key', (cpu * 1e6) / keys);
}

/** Gives every key a second version, compacts the first ones away, and then deletes everything. */
export async function compact(trial: Trial): Promise<void> {
  const { cluster, calls, keys, held, note } = trial;
  const leader = await cluster.whole();
  await calls.putBatches(leader, held.rewritten, keys);
  note('put p99 at rest: ms', await p99AtRest(trial, leader));
  const compaction = costOf(cluster, () => calls.compact(leader));
  note('put p99 while compacting: ms', await calls.p99Beside(leader, compaction));
  note('compact a version of each key: s', (await compaction).seconds);
  await calls.expectCount(leader, held.keys);
  await expectValues(cluster, held.keys);
  await shrink(trial);
}

async function shrink({ cluster, calls, held, note }: Trial): Promise<void> {
  const leader = await cluster.whole();
  const full = await calls.sizeBytes(leader);
  await calls.deleteAll(leader, held.keys);
  await calls.compact(leader);
  const deadline = performance.now() + SHRINK_WITHIN_MS;
  while ((await calls.sizeBytes(leader)) > full / 2 && performance.now() < deadline) await sleep(250);
  note('file after deleting and compacting: MB', (await calls.sizeBytes(leader)) / 2 ** 20);
}

export async function large(trial: Trial): Promise<void> {
  const { cluster, calls, keys, note } = trial;
  const leader = await cluster.whole();
  const count = Math.ceil(keys / KEYS_PER_LARGE_VALUE);
  const value = Uint8Array.from({ length: LARGE_VALUE_BYTES }, (_, at) => Math.imul(at, 0x9e37_79b1) >>> 24);
  const put = (at: number): Promise<unknown> => calls.call(leader, `${KV}/Put`, bytesField(1, keyAt(at)), bytesField(2, value));
  const { cpu } = await costOf(cluster, () => calls.repeat(count, 16, put).then(() => settled(cluster)));
  note('put values of 100 KiB: CPU s/GiB', (cpu * 2 ** 30) / (count * LARGE_VALUE_BYTES));
  trial.held.keys = count;
  await catchUp(trial, 'large');
  await refill(trial, 'large');
  await refillUnderPuts(trial);
  for (const member of cluster.members) {
    const stored = await cluster.with(member, (control) => control.get(keyAt(count - 1)));
    if (stored === undefined || Buffer.compare(stored, value) !== 0) throw new Error('a large value did not read back');
  }
}

/** Each lease has one key. Leases are granted and revoked first, so that compiled code and buffers do not count. */
export async function leases({ cluster, calls, keys, note }: Trial): Promise<void> {
  const leader = await cluster.whole();
  const count = Math.ceil(keys / KEYS_PER_LEASE);
  const grant = async (at: number): Promise<void> => {
    await calls.call(leader, '/etcdserverpb.Lease/LeaseGrant', numberField(1, 3600), numberField(2, leaseIdAt(at)));
    await calls.call(leader, `${KV}/Put`, bytesField(1, keyAt(at)), numberField(3, leaseIdAt(at)));
  };
  const megabytes = async (): Promise<number> => {
    await settled(cluster);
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
  await calls.expectCount(leader, count);
  note('leases with a key each: MB more', after - before);
}
