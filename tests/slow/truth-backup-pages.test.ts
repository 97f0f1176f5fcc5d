// A host that takes its turn at a failing backup holds its page back, because another host has sent one.
import { expect, test } from 'vitest';
import { expectVerdict } from '../truth/expect.js';
import { runVirtual } from '../truth/virtual/index.js';
import { fleetOn, type Plan } from '../truth/world.js';

test('a host that is stopped and started does not send the page that it has held back', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'break-place', how: 'remove' }, holdMs: 190_000 },
    { step: { kind: 'stop-host', host: 'b' }, holdMs: 20_000 },
    { step: { kind: 'start-hosts', hosts: ['b'] }, holdMs: 20_000 },
    { step: { kind: 'mend-place' }, holdMs: 20_000 },
  ];
  const finders: string[] = [];
  const onLog = (_at: number, host: string, text: string) => /^backup: .* no longer holds/.test(text) && finders.push(host);
  const { pages } = expectVerdict(await runVirtual({ seed: 1, ...fleetOn('members'), steps }, onLog));
  expect(finders, 'the hosts that have found the problem').toContain('b');
  expect(pages.filter(({ resolved }) => !resolved).map(({ host }) => host)).toEqual(['a']);
});
