// Every host has a proxy for its own clients, so an orderly stop loses nothing with it.
import { expect, test } from 'vitest';
import { inFleet } from '../support/virtual-fleet.js';

test('the proxies of a host that was stopped in order are expected to be away, so nobody is paged', () =>
  inFleet(
    undefined,
    async ({ world }) => {
      await world.apply({ kind: 'stop-host', host: 'c' });
      await world.wait(10_000);
      const { conditions } = await world.status('a');
      expect(conditions.find(({ name }) => name === 'web-proxy')).toMatchObject({ state: 'degraded', expected: true });
    },
    { workload: 'programs', hasClients: true },
  ));
