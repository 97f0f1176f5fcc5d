// A real Redis primary with one replica, set up with the epochs and clearances that the engine gives.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { call, PATIENCE, type RedisInstance, redisInstances } from './redis-instances.js';

const inEpoch = (epoch: number) => ({ ...call(), epoch });
export const extentOf = async (instance: RedisInstance) => (await instance.observe()).extent!;
export const logOf = ({ data }: RedisInstance) =>
  join(data, 'appendonlydir', readdirSync(join(data, 'appendonlydir')).findLast((name) => name.includes('incr'))!);

export async function promote(instance: RedisInstance, epoch: number): Promise<void> {
  await instance.driver.setReplicas({ all: [], synchronous: [], isStrict: false }, inEpoch(epoch));
  await instance.driver.promote(inEpoch(epoch));
}

/** Resolves once the note describes the files that the server writes to. */
export const noted = (instance: RedisInstance) =>
  expect
    .poll(
      async () => [await extentOf(instance), (await instance.driver.scan!(call())).extent].map((each) => each?.position),
      PATIENCE,
    )
    .toSatisfy(([live, stored]) => live.history === stored?.history && live.offset === stored.offset);

export async function follow(replica: RedisInstance, primary: RedisInstance, epoch: number, more = {}): Promise<void> {
  const [copy, source] = [await replica.observe(), await primary.observe()];
  await replica.driver.follow(primary.peer, source.dataset!, { ...inEpoch(epoch), clearance: { epoch, copy, source, ...more } });
  await replica.catchUpWith(primary);
}

export async function pair(settings = {}) {
  const [a, b] = await redisInstances({ 'repl-ping-replica-period': 3600, ...settings });
  await Promise.all([a.start(), b.start()]);
  await a.driver.initialize(call());
  await promote(a, 1);
  await follow(b, a, 1);
  await a.send('SET', 'first', '1');
  await b.catchUpWith(a);
  if (!('appendonly' in settings)) await Promise.all([a, b].map(noted));
  return { a, b };
}
