// Channels choose their pages by severity and by component. Production agents run in virtual time.
import { applyFile } from '@reknit/operations/apply';
import { expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { fleetOn, HOSTS } from '../truth/world.js';

const FILTERS = [{}, { severities: ['critical'] }, { severities: ['warning'] }, { components: ['web'] }];

async function declare(fleet: VirtualFleet, components: object): Promise<void> {
  const file = fleet.write(
    'next.yaml',
    { ...components },
    {},
    { pages: FILTERS.map((each) => ({ command: ['true'], ...each })) },
  );
  await fleet.run((options) => applyFile(file, options));
  await fleet.settled();
}

/** Returns what each channel has got since the last call. */
function inboxesOf({ world }: VirtualFleet) {
  let read = 0;
  return () => {
    const pages = world.pages().slice(read);
    read += pages.length;
    const told = (filter: string | undefined) =>
      pages
        .filter((page) => page.filter === filter)
        .map(({ resolved, severity, conditions }) => `${resolved ? 'resolved' : severity} ${conditions?.[0]}`);
    return { all: told(undefined), critical: told('critical'), warning: told('warning'), web: told('web') };
  };
}

test('a lost host and a broken backup are warnings, and an outage is critical until another host ends it', () =>
  inFleet(
    web('v1'),
    async (fleet) => {
      const { world } = fleet;
      await declare(fleet, web('v1'));
      const inboxes = inboxesOf(fleet);
      await world.apply({ kind: 'lose-hosts', hosts: ['c'] });
      await world.wait(90_000);
      expect(inboxes()).toEqual({ all: ['warning host/c'], warning: ['warning host/c'], critical: [], web: [] });
      await world.apply({ kind: 'start-hosts', hosts: ['c'] });
      await world.wait(60_000);
      expect(inboxes()).toEqual({ all: ['resolved host/c'], warning: ['resolved host/c'], critical: [], web: [] });

      await world.apply({ kind: 'break-place', how: 'remove' });
      await world.wait(190_000);
      expect(inboxes()).toEqual({ all: ['warning backup'], warning: ['warning backup'], critical: [], web: [] });

      await world.apply({ kind: 'break-program', component: 'web', hosts: HOSTS, how: 'crash' });
      await world.wait(40_000);
      const outage = ['critical component/web'];
      expect(inboxes()).toEqual({ all: outage, critical: outage, web: outage, warning: [] });

      await world.apply({ kind: 'lose-hosts', hosts: [world.pages().at(-1)!.host] });
      await world.apply({ kind: 'mend-program', component: 'web' });
      await fleet.until(() => world.pages().some(({ resolved, subject }) => resolved && subject.includes('web')), 1000);
      const told = Object.entries(inboxes()).filter(([, pages]) => pages.includes('resolved component/web'));
      expect(told.map(([channel]) => channel)).toEqual(['all', 'critical', 'web']);
    },
    { ...fleetOn('members') },
  ));

test('a channel hears of an open page once that covers its component', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const { world } = fleet;
      await declare(fleet, { ...fleet.usual, ...web('v1', { recover: { dependsOn: ['db'] } }) });
      const inboxes = inboxesOf(fleet);
      await world.apply({ kind: 'break-program', component: 'db', hosts: HOSTS, how: 'crash' });
      await world.wait(60_000);
      expect(inboxes()).toMatchObject({ critical: expect.arrayContaining(['critical component/db']), web: [] });
      await world.apply({ kind: 'break-program', component: 'web', hosts: HOSTS, how: 'crash' });
      await world.wait(60_000);
      const others = world.pages().flatMap(({ key, filter }) => (filter === 'web' ? [] : key));
      const forWeb = world.pages().filter(({ key }) => !others.includes(key));
      expect(forWeb).toMatchObject([{ components: ['db', 'web'], text: expect.stringContaining('web is down') }]);
    },
    { workload: 'redis' },
  ));
