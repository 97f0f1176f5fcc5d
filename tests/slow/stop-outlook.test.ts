// What a stop of one host is said to end is compared with what it ends, with production agents in virtual time.
import { askAgent } from '@reknit/operations/cluster';
import { outlookOfStop } from '@reknit/operations/moves';
import { expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { HOSTS, type Host } from '../truth/world.js';

/** Returns the components whose end was foretold, and those that are down a minute after the stop. */
async function stop({ world }: VirtualFleet, host: Host, witness: Host) {
  const downOn = async () =>
    (await world.status(witness)).conditions.filter(({ kind, outage }) => kind === 'component' && outage).map(({ name }) => name);
  const before = await downOn();
  const outages = await world.runOn(host, () => outlookOfStop(world.pathOf(host), { handsOver: true }));
  await world.apply({ kind: 'stop-host', host });
  await world.wait(60_000);
  return [outages.map(({ name }) => name), (await downOn()).filter((name) => !before.includes(name))];
}

const lose = async ({ world }: VirtualFleet, host: Host): Promise<void> => {
  await world.apply({ kind: 'lose-hosts', hosts: [host] });
  await world.wait(90_000);
};

const agentStatus = ({ world }: VirtualFleet) =>
  world.runOn('a', () => askAgent(undefined, undefined, (agent) => agent.status()));

const ONE = web('v1', { instances: 1, hosts: ['a', 'b'] });

test('a service that another host can take is not said to end', () =>
  inFleet(ONE, async (fleet) => expect(await stop(fleet, 'a', 'c')).toEqual([[], []])));

test('a service is said to end if its other host is down', () =>
  inFleet(ONE, async (fleet) => {
    await lose(fleet, 'b');
    expect(await stop(fleet, 'a', 'c')).toEqual([['web'], ['web']]);
  }));

test('a service is said to end if its other host is drained', () =>
  inFleet(ONE, async (fleet) => {
    await fleet.world.command('a', { name: 'drain', host: 'b' });
    await fleet.until(async () => (await agentStatus(fleet)).drainedHosts !== undefined);
    expect(await stop(fleet, 'a', 'c')).toEqual([['web'], ['web']]);
  }));

test('a database is not said to end while a replica can take over', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const { roles } = (await fleet.world.status('a')).conditions.find(({ name }) => name === 'db');
      const primary = roles.find(({ role }) => role === 'primary').host;
      expect(await stop(fleet, primary, HOSTS.find((each) => each !== primary)!)).toEqual([[], []]);
    },
    { workload: 'postgres' },
  ));
