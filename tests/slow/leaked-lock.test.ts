// A leaked lock is found only after minutes, so the production agent and member run in virtual time here. The release suite has the
// same on real processes.
import { utf8Decode } from '@reknit/base';
import type { Incident } from '@reknit/model';
import { askAgent } from '@reknit/operations/cluster';
import { expect, test } from 'vitest';
import { VirtualWorld } from '../truth/virtual/virtual-world.js';

async function inWorld(scenario: (world: VirtualWorld) => Promise<void>): Promise<void> {
  const world = new VirtualWorld({ seed: 1, hosts: ['a'], store: 'members', workload: 'keyspaces', steps: [] });
  try {
    await world.time.during(world.start().then(() => scenario(world)));
  } finally {
    await world.time.during(world.close());
  }
}

async function offeredPlan(world: VirtualWorld, eachSecond: (second: number) => Promise<void>): Promise<Incident> {
  for (let second = 0; second < 300; second++) {
    await eachSecond(second);
    const incidents = await world.runOn('a', () => askAgent(undefined, undefined, (agent) => agent.incidents()));
    const offered = incidents.find(({ phase }) => phase.kind === 'awaiting-approval');
    if (offered !== undefined) return offered;
    await world.wait(1000);
  }
  throw new Error('no plan is offered within five minutes');
}

test('a lock whose holder has died under a long lease goes to the next in line after an approval', () =>
  inWorld(async (world) => {
    const { kv, leases } = world.client;
    const compete = async () => {
      const { ID: lease } = await leases.grant({ ttl: 120 });
      const key = `jobs/nightly/${lease.toString(16)}`;
      await kv.put({ key, value: '', lease });
      return { lease, key };
    };
    const queue = async () => (await kv.range({ key: 'jobs/', prefix: true })).kvs.map(({ key }) => utf8Decode(key));
    const [holder, waiter] = [await compete(), await compete()];
    const offered = await offeredPlan(world, async (second) => {
      for (const { lease } of second < 35 ? [holder, waiter] : [waiter]) await leases.keepAliveOnce(lease);
    });
    expect(offered).toMatchObject({
      diagnosis: { verdict: 'leaked-lock' },
      plan: { blastRadius: `jobs/nightly goes from lease ${holder.lease.toString(16)} to the next of 1` },
    });
    expect(await queue()).toHaveLength(2);
    expect(await world.command('a', { name: 'approve', incident: offered.id })).toBe(true);
    expect(await queue()).toEqual([waiter.key]);
  }));
