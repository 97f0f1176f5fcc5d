// A database on a single machine is fenced only if it has another instance, with a production agent in virtual time.
import { rollBack } from '@reknit/operations/apply';
import { expect, test } from 'vitest';
import { inFleet, type VirtualFleet } from '../support/virtual-fleet.js';

/** With that hook, the check before a start asks for neither a user nor passwords. */
const database = (instances: number) => ({
  db: { driver: 'postgres', data: `data/\${subject}`, ports: 3111, hooks: { beforeStart: ['true'] }, instances },
});

/** Whether the primary still has its process after two leases without an agent, and after the start of the next one. */
async function outlivesAgent(fleet: VirtualFleet): Promise<boolean> {
  const { world } = fleet;
  const primary = world.databases!.all.find(({ isPrimary }) => isPrimary)!;
  const before = primary.process;
  await world.apply({ kind: 'kill-agent', host: 'a' });
  await world.wait(20_000);
  await world.apply({ kind: 'start-hosts', hosts: ['a'] });
  await world.wait(15_000);
  await fleet.settled();
  return primary.process === before;
}

test('an only instance outlives its agent, is fenced once it has a replica, and no longer after that is removed', () =>
  inFleet(
    database(1),
    async (fleet) => {
      expect(await outlivesAgent(fleet)).toBe(true);
      for (const instances of [2, 1]) {
        expect((await fleet.apply(database(instances))).rollout?.phase).toBe('applied');
        await fleet.settled();
        expect(await outlivesAgent(fleet)).toBe(instances === 1);
      }
      expect(fleet.world.databases!.look()).toMatchObject({ serves: 'writes', breaches: [] });
    },
    { hosts: ['a'], store: 'members', workload: 'postgres' },
  ));

test('a rollback removes a database only once that is confirmed', () => {
  const idle = { idle: { driver: 'process', command: ['sleep', '1'] } };
  return inFleet(
    idle,
    async (fleet) => {
      const back = (...confirm: string[]) => fleet.run((options) => rollBack(undefined, { ...options, confirm }));
      await fleet.apply({ ...idle, ...database(1) });
      await expect(back()).rejects.toThrow(/revision 1 lacks db, .*--confirm db/);
      expect((await back('db')).changes).toMatchObject([{ component: 'db', kind: 'removed' }]);
    },
    { hosts: ['a'], store: 'members', workload: 'postgres' },
  );
});

test('a database that is removed and comes back by a rollback has not crashed', () => {
  const idle = { idle: { driver: 'process', command: ['sleep', '1'] } };
  return inFleet(
    { ...idle, ...database(1) },
    async (fleet) => {
      const from = fleet.log.length;
      await fleet.apply(idle, 'a', ['db']);
      await fleet.world.wait(3000);
      expect((await fleet.run((options) => rollBack(undefined, options))).rollout?.phase).toBe('applied');
      await fleet.settled();
      expect(fleet.log.slice(from).filter((line) => /crash|is gone|has exited/.test(line))).toEqual([]);
    },
    { hosts: ['a'], store: 'members', workload: 'postgres' },
  );
});
