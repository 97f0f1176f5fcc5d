// Situations in which the truth checker has found a fault. Each test also asserts that its run reaches the situation.
import { expect, test } from 'vitest';
import { expectVerdict } from '../truth/expect.js';
import { runVirtual } from '../truth/virtual/index.js';
import { type Deployment, fleetOn, type History, type Plan, type Step } from '../truth/world.js';

const SHARDED: Deployment = { ...fleetOn('members'), workload: 'keyspaces' };

async function expectTruth(plan: Plan): Promise<History & { readonly log: string }> {
  const lines: string[] = [];
  const history = await runVirtual(plan, (_at, _host, text) => void lines.push(text));
  return { ...expectVerdict(history), log: lines.join('\n') };
}

const timeOf = ({ steps }: History, kind: Step['kind']): number => steps.find(({ step }) => step.kind === kind)!.to;

test('an outage is paged once, although the plans that have reported it change', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'mode', component: 'web', mode: 'passive' }, holdMs: 1000 },
    { step: { kind: 'break-program', component: 'web', hosts: ['a'], how: '503' }, holdMs: 32_000 },
  ];
  const { pages } = await expectTruth({ hosts: ['a'], store: 'members', workload: 'jobs', seed: 247, steps });
  for (const instance of ['web-1', 'web-2', 'web-3'])
    expect(
      pages.filter(({ subject, resolved }) => subject === instance && !resolved),
      'a plan and its change',
    ).toHaveLength(2);
});

test('a repaired member starts again after its host is lost during the verification', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'repair-member', host: 'c' }, holdMs: 1900, isInBackground: true },
    { step: { kind: 'lose-hosts', hosts: ['c'] }, holdMs: 3000, awaits: 'commands' },
  ];
  // The seed decides how much of the journal survives the loss of power.
  for (let seed = 5; seed < 25; seed++) {
    const { log } = await expectTruth({ ...SHARDED, seed, steps });
    if (/c: rebuild succeeded.*c: taking over incident \S+ left at "verifying"/s.test(log)) return;
  }
  expect.unreachable('no seed has kept the verification in the journal');
});

test('a full member is not called ok while its agent is away', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'fill' }, holdMs: 12_000 },
    { step: { kind: 'kill-agent', host: 'b' }, holdMs: 32_000 },
  ];
  const history = await expectTruth({ ...SHARDED, seed: 375, steps });
  const { status } = history.statuses.find(({ from }) => from > timeOf(history, 'kill-agent'))!;
  expect(JSON.stringify(status.conditions?.find(({ id }) => id === 'member/b'))).toContain('its alarm NOSPACE');
});

test('a rehearsal of a restore leaves the backup alone, also while a host is stopped', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'trial' }, holdMs: 35_000 },
    { step: { kind: 'stop-host', host: 'a' }, holdMs: 80_000 },
    { step: { kind: 'remove-trial' }, holdMs: 35_000 },
  ];
  const { restores } = await expectTruth({ ...fleetOn('members'), seed: 12, steps });
  expect(restores.at(-1)!.restored).toMatchObject({ ok: true, foreign: false });
});
