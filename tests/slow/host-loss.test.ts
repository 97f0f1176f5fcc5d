// The loss of a host is told as one event, by the production agents in virtual time.
import type { HealthCondition } from '@reknit/health';
import { expect, it } from 'vitest';
import { inFleet, type VirtualFleet } from '../support/virtual-fleet.js';
import { HOSTS, type Host } from '../truth/world.js';

/** Loses the host, and returns every state of its condition until it has been paged. */
async function lose(fleet: VirtualFleet, host: Host): Promise<readonly HealthCondition[]> {
  const { world } = fleet;
  const seen: HealthCondition[] = [];
  await world.apply({ kind: 'lose-hosts', hosts: [host] });
  await fleet.until(async () => {
    const conditions = (await world.status(HOSTS.find((each) => each !== host)!)).conditions as readonly HealthCondition[];
    const lost = conditions.filter(({ loss }) => loss !== undefined);
    if (lost.length > 0) expect(conditions.filter(({ nextOn }) => nextOn === host)).toEqual([]);
    seen.push(...lost);
    return world.pages().some(({ subject }) => subject === `host/${host}`);
  }, 1000);
  return seen;
}

it('a move is under way and then done, and only the machine is left to a person', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const seen = await lose(fleet, 'a');
      expect(seen[0]?.loss?.underWay).toContain('orders-1 is moving to another host');
      expect(new Set(seen.flatMap(({ loss }) => loss?.left))).toEqual(
        new Set(['bring host a back, or see  reknit host replace --help']),
      );
      expect(fleet.world.pages().at(-1)?.text).toMatch(
        /^host a is down: .*\nReknit .*orders-1 has moved to [bc].*\nto fix +bring host a back/s,
      );
    },
    { workload: 'programs' },
  ));

it('the page names the failover of a database', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const { data, serving } = await fleet.world.look();
      await lose(fleet, serving[data!.primary!]!);
      const successor = (await fleet.world.look()).data?.primary;
      expect(fleet.world.pages().at(-1)?.text).toContain(`db has failed over from ${data?.primary} to ${successor} on `);
    },
    { workload: 'postgres', store: 'members' },
  ));
