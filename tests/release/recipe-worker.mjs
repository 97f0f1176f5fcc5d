// An application that uses all recipes at once, for recipes-under-faults.test.ts. It tells its parent what it believes.
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, EtcdError } from '../../packages/client/dist/index.js';

const [name, endpoints] = process.argv.slice(2);
const client = createClient({ endpoints, timeoutMs: 2000 });
const options = { ttl: 3 };
process.on('disconnect', () => process.exit());

/** It writes whatever the signal says, so that only the fence stops it. All processes share the monotonic clock. */
async function work(recipe, holder) {
  for (let step = 0; step < 2; step++) {
    const at = Number(process.hrtime.bigint());
    if (!holder.signal.aborted) process.send({ recipe, token: holder.token, at });
    await sleep(50);
    await client.put(`turns/${recipe}`, `${holder.token}`, { fence: holder.fence });
  }
}

async function repeat(pauseMs, attempt) {
  for (; ; await sleep(pauseMs * Math.random())) {
    await attempt().catch((error) => {
      if (!(error instanceof EtcdError)) throw error;
    });
  }
}

const registry = client.prefixed('registry/');
const view = await registry.view('', { timeoutMs: 120_000 });
void repeat(1000, () => registry.put(name, 'here', options));
void repeat(20, () => client.withLock('withLock', (lock) => work('withLock', lock), options));
void repeat(20, () => client.semaphore('semaphore', 2).withPermit((permit) => work('semaphore', permit), options));
void repeat(500, async () => {
  const lock = await client.tryLock('tryLock', options);
  if (lock) await work('tryLock', lock).finally(() => lock.release());
});
async function lead(leadership) {
  while (!leadership.signal.aborted) await work('lead', leadership);
}
client.election('lead').lead(name, lead, options);
for await (const registered of view.changes()) process.send({ sees: [...registered.keys()].sort() });
