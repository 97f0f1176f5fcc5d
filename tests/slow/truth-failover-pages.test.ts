// The page about a missing primary ends only when a primary serves.
import { expect, test } from 'vitest';
import { expectVerdict } from '../truth/expect.js';
import { runVirtual } from '../truth/virtual/index.js';
import type { Plan } from '../truth/world.js';

test('the promotion of an instance that hangs does not end the page', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'mode', component: 'db', mode: 'passive' }, holdMs: 1000 },
    { step: { kind: 'kill-instance', instance: 'primary' }, holdMs: 12_000 },
    { step: { kind: 'apply', component: 'db', version: 'v2' }, holdMs: 1000, isInBackground: true },
    { step: { kind: 'acknowledge', component: 'db' }, holdMs: 1412, isInBackground: true },
    { step: { kind: 'break-program', component: 'db', hosts: ['a'], how: 'hang' }, holdMs: 32_000, awaits: 'commands' },
    { step: { kind: 'mend-program', component: 'db' }, holdMs: 0 },
    { step: { kind: 'mode', component: 'db', mode: 'declared' }, holdMs: 0 },
    { step: { kind: 'apply', component: 'db', version: 'v3' }, holdMs: 0 },
  ];
  const lines: string[] = [];
  const plan: Plan = { hosts: ['a'], store: 'members', workload: 'redis', seed: 920_109, steps };
  expectVerdict(await runVirtual(plan, (_at, _host, text) => void lines.push(text)));
  expect(lines.join('\n')).toMatch(/(db-\d): not enough evidence: hang possible.*promoting \1/s);
});
