// The agent that carries out a switchover or a backup is killed, in virtual time. The command must claim no outcome that it lacks.
import { switchOver } from '@reknit/operations/cluster';
import { expect, test } from 'vitest';
import { inSite } from '../truth/virtual/backed-up-site.js';
import type { VirtualWorld } from '../truth/virtual/virtual-world.js';

async function replaceAgentOnce(world: VirtualWorld, isDue: () => boolean): Promise<void> {
  while (!isDue()) await world.wait(1);
  await world.apply({ kind: 'kill-agent', host: 'b' });
  await world.wait(500);
  await world.apply({ kind: 'start-hosts', hosts: ['b'] });
}

test('a switchover continues without the agent that has asked for it, and its command calls the outcome unknown', () =>
  inSite({}, async ({ world, primary }) => {
    const ended = world.runOn('b', () => switchOver('db', { to: 'c', by: 'operator' })).catch(String);
    await replaceAgentOnce(world, () => primary() !== 'a');
    expect(await ended).toContain('the outcome is unknown; see  reknit why db');
    await world.wait(15_000);
    expect(primary()).toBe('c');
  }));

test('the next agent reports a backup as interrupted, and takes another', () =>
  inSite({}, async ({ world, place, order }) => {
    place.hanging.add('backUp');
    const [ended, begunAt] = [order('b', 'now').catch(String), world.now()];
    await replaceAgentOnce(world, () => world.now() > begunAt + 7000);
    expect(await ended).toContain('the agent has exited during the backup job of db; check its effect');
    place.hanging.clear();
    await world.wait(5000);
    expect((await order('b', 'now')).backups.at(-1)!.time).toBeGreaterThan(begunAt);
  }));
