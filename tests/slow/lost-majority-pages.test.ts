// A lost majority of the store fences a healthy primary. That is one cause, so it gets one page, with production agents in virtual time.
import { expect, test } from 'vitest';
import { inFleet } from '../support/virtual-fleet.js';
import { HOSTS } from '../truth/world.js';

test.each(['stopped', 'lost'])('when a second host is %s, one page names the store and the database', (fate) =>
  inFleet(
    undefined,
    async ({ world }) => {
      const { roles } = (await world.status('a')).conditions.find(({ name }) => name === 'db');
      const primary = roles.find(({ role }) => role === 'primary').host;
      const [second, first] = HOSTS.filter((each) => each !== primary);
      await world.apply({ kind: 'lose-hosts', hosts: [first] });
      await world.wait(90_000);
      const before = world.pages().length;
      await world.apply(fate === 'lost' ? { kind: 'lose-hosts', hosts: [second] } : { kind: 'stop-host', host: second });
      await world.wait(400_000);
      const texts = world.pages().map(({ text }) => text);
      expect(texts.slice(before)).toEqual([expect.stringMatching(/^the store is down: .*\nsince .*\bdb\b.* down too/)]);
    },
    { workload: 'postgres', store: 'members' },
  ),
);
