// The recovery engine over whole simulated machines. CI kills agents at some of their effects; `npm run soak -- healing` at all.
import {
  HEALING_FAULT_KINDS,
  type HealingFaultKind,
  type HealingOptions,
  type HealingReport,
  runHealing,
} from '@reknit/simulator/healing';
import { describe, expect, test } from 'vitest';
import { searchSize } from '../../../../../tests/support/search-size.js';

/** Coprime to nothing in particular: over the protocols and faults every part of a recovery is met. */
const STRIDE = searchSize({ short: 33, long: 11 });
/** Of recoveries with many effects. */
const LONG_STRIDE = searchSize({ short: 123, long: 41 });
const PROTOCOLS = ['raft', 'paxos', 'zab'] as const;

/** One life of the agent that mends ends before each of these effects; then it is back at once, or after its work was taken. */
async function killAtSome(options: HealingOptions, stride: number): Promise<void> {
  const whole = await runHealing({ ...options, doom: { atEffect: 1e6, againAfter: undefined } });
  expect(whole.violations).toEqual([]);
  for (let atEffect = 1; atEffect <= whole.effects; atEffect += stride) {
    const againAfter = atEffect % 2 === 0 ? 200 : 15_000;
    const { violations } = await runHealing({ ...options, doom: { atEffect, againAfter } });
    expect(violations, `killed at effect ${atEffect}, back after ${againAfter} ms`).toEqual([]);
  }
}

describe('each fault is rightly named, or rightly met with silence, and dealt with as it should be', () => {
  test.each(HEALING_FAULT_KINDS.map((kind, at) => ({ kind, protocol: PROTOCOLS[at % PROTOCOLS.length]! })))(
    '$kind, on $protocol',
    async ({ kind, protocol }) => {
      for (const whom of ['leader', 'follower'] as const) {
        const { violations } = await runHealing({ seed: 1, protocol, agents: 'one', faults: [{ kind, whom }] });
        expect(violations, `of a ${whom}`).toEqual([]);
      }
    },
  );
});

describe.each(PROTOCOLS)('healing of a cluster on %s', (protocol) => {
  test.each<HealingFaultKind>(['crash', 'hang', 'crash-all'])(
    '%s is mended once and verified, wherever the agent that mends it is killed',
    (kind) => killAtSome({ seed: 1, protocol, faults: [{ kind, whom: 'controller' }] }, STRIDE),
  );

  test('a machine that lost power comes back, and its agent starts the member', async () => {
    const { violations, actions } = await runHealing({ seed: 2, protocol, faults: [{ kind: 'power-loss', whom: 'other' }] });
    expect(violations).toEqual([]);
    expect(actions.map(({ kind }) => kind)).toEqual(['start', 'start', 'start', 'start']);
  });

  test.each(['each', 'one'] as const)('nothing is done to a cluster that is well (agents: %s)', async (agents) => {
    const { violations, actions, incidents } = await runHealing({ seed: 3, protocol, agents, faults: [], quietFor: 120_000 });
    expect(violations).toEqual([]);
    expect(actions.map(({ kind }) => kind)).toEqual(['start', 'start', 'start']);
    expect(incidents).toEqual([]);
  });
});

test.each<HealingFaultKind>(['rot', 'lost-disk', 'blocked-loop', 'full-disk', 'crash-loop'])(
  '%s is dealt with once, wherever the only agent is killed',
  (kind) => killAtSome({ seed: 1, agents: 'one', faults: [{ kind, whom: 'leader' }] }, LONG_STRIDE),
);

interface Death extends Omit<HealingOptions, 'seed' | 'doom'> {
  /** The agent is killed before its first effect after this event. */
  readonly afterEvent: RegExp;
  readonly againAfter: number;
  /** The events of all agents must match it, or else the run has missed what it is meant to test. */
  readonly reaches: RegExp;
}

async function expectHealed({ afterEvent, againAfter, reaches, ...options }: Death, atEffect = 1): Promise<HealingReport> {
  const events: string[] = [];
  const onEvent = (_at: number, _agent: string, text: string): void => void events.push(text);
  const report = await runHealing({ ...options, seed: 1, onEvent, doom: { afterEvent, atEffect, againAfter } });
  expect(events.join('\n')).toMatch(reaches);
  expect(report.violations).toEqual([]);
  return report;
}

/** Between the adoption of a process and its first answer the agent was killed: what it had known of that boot was forgotten. */
test('a member that hangs while a killed agent comes back is not taken for one that starts', async () => {
  const { diagnosed } = await expectHealed({
    faults: [{ kind: 'hang', whom: 'other' }],
    afterEvent: /adopting it/,
    againAfter: 200,
    reaches: /adopting it\n.*which does not answer: monitoring it/,
  });
  expect(diagnosed).toEqual(['hang']);
});

/** It was closed as a crash that is mended; the agent went on to rebuild the member under the closed record. */
test('an agent whose incident the controller closed meanwhile names what is still wrong anew', async () => {
  const { diagnosed } = await expectHealed({
    faults: [{ kind: 'rot', whom: 'controller' }],
    afterEvent: /clients are served again/,
    againAfter: 15_000,
    reaches: /is resolved by the controller.*diagnosed corruption/s,
  });
  expect(diagnosed).toEqual(['corruption']);
});

/** Its successor took the survivor for well, found it ill again, and had nothing that it could do about it. */
test('an agent that dies between its diagnosis and its plan leaves the next one to plan', async () => {
  await expectHealed({
    agents: 'one',
    faults: [{ kind: 'lost-majority', whom: 'leader' }],
    afterEvent: /diagnosed quorum-lost/,
    againAfter: 200,
    reaches: /left at "diagnosed"/,
  });
});

/** Its successor had the new name and the old plan, and asked a human about what a rebuild mends. */
test.each([1, 2, 3])('an agent that dies %i effects after a closer look leaves nothing half decided', async (atEffect) => {
  const death: Death = {
    agents: 'one',
    faults: [{ kind: 'rot', whom: 'leader' }],
    afterEvent: /diagnosed corruption/,
    againAfter: 15_000,
    reaches: /diagnosed corruption.*taking over incident.*rebuild, attempt/s,
  };
  await expectHealed(death, atEffect);
});

/** Who had its data anew once was told to join, which the cluster refused: only a human could help it a second time. */
test.each<readonly [HealingFaultKind, HealingFaultKind, 'leader' | 'follower']>([
  ['rot', 'lost-disk', 'follower'],
  ['lost-disk', 'lost-majority', 'leader'],
  // By then nobody is left whom it knew: all others have joined since.
  ['lost-majority', 'lost-disk', 'leader'],
])('%s, and later %s of a %s', async (first, second, whom) => {
  const faults = [
    { kind: first, whom: 'follower' },
    { kind: second, whom },
  ] as const;
  const { violations } = await runHealing({ seed: 3, agents: 'one', faults });
  expect(violations).toEqual([]);
});

/** A member that answers serves nobody without its majority: it was taken for service within a millisecond. */
test('clients are not said to be served while a majority is missing', async () => {
  const { incidents } = await runHealing({ seed: 1, agents: 'one', faults: [{ kind: 'lost-majority', whom: 'leader' }] });
  expect(incidents).toHaveLength(3);
  for (const { times } of incidents) expect(times.mttm).toBeGreaterThan(60_000);
});

test('the same seed gives the same run, promises and all', async () => {
  const run = () => runHealing({ seed: 5, faults: [{ kind: 'hang', whom: 'other' }], doom: { atEffect: 12, againAfter: 200 } });
  expect(await run()).toEqual(await run());
});
