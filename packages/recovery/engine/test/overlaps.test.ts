// Moments at which two things overlap, each of which once broke an invariant of slow/engine/random-inputs.test.ts.

import type { Policy } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import type { Fault } from './support/faulty-host.js';
import {
  type Event,
  type Happening,
  type HostEvent,
  type Outcome,
  play,
  type Scenario,
  type SubjectEvent,
} from './support/scenario.js';

/** It happens so long after the event before. */
const after = (afterMs: number, what: Happening | SubjectEvent | HostEvent, subject = 'n1'): Event => ({
  ...(typeof what === 'string' ? { kind: what } : what),
  afterMs,
  subject,
});
const fault = (which: Fault): Happening => ({ kind: 'fault', fault: which });
const agentDies = (afterEffects: number): Happening => ({ kind: 'agent-dies', afterEffects });

async function played(scenario: Scenario): Promise<Outcome> {
  const outcome = await play(scenario);
  expect(outcome.violations, outcome.log.slice(-40).join('\n')).toEqual([]);
  return outcome;
}

/** A hook, an action and an orderly stop take two seconds each. */
const program = (policy: Partial<Policy>, ...events: Event[]): Promise<Outcome> =>
  played({ kind: 'programs', slowMs: 2000, policies: [policy, {}], events });
const store = (...events: Event[]): Promise<Outcome> => played({ kind: 'store', slowMs: 2000, policies: [{}, {}, {}], events });

describe('an order', () => {
  it('is carried out if the agent dies after its first record', async () => {
    const { changes } = await program({}, after(0, agentDies(1)), after(0, 'restart'));
    expect(changes.filter((change) => change === 'n1 start')).toHaveLength(2);
  });

  it('does not stop a process under the next agent while the kill switch is present', async () => {
    await program({}, after(0, agentDies(2)), after(0, 'restart'), after(1, 'kill-switch'));
  });

  it('is not replaced by the plan of a diagnosis that began before it', async () => {
    // The order comes at the moment of the second judgement, whose investigation takes a millisecond.
    const sick = [after(0, 'pause'), after(0, fault('ill'))];
    const { changes } = await program({}, ...sick, after(2000, 'reload'), after(10, fault('ill')));
    expect(changes.filter((change) => change.startsWith('n1'))).toEqual(['n1 start', 'n1 reload']);
  });

  it('ends although its process falls ill during the verification, and is waited for', async () => {
    const ladder = [['wait'], ['restart'], ['page']] as const;
    await program({ ladder }, after(0, 'restart'), after(2500, fault('ill')), after(3000, fault('ill')));
  });

  it('that is held back goes on for a process that stays silent', async () => {
    const { changes } = await store(after(0, 'observe'), after(0, 'sigstop'), after(6000, 'replace'), after(1, 'kill-switch'));
    expect(changes).toContain('n1 replace');
  });

  it('that is held back does not lose sight of a process that is starting', async () => {
    const starting = [after(0, 'planned-stop'), after(3000, fault('never-ready'))];
    await store(...starting, after(4000, 'repair'), after(0, 'kill-switch'), after(100, 'stop-all'));
  });
});

describe('a ladder', () => {
  it('verifies again if the process recovers while the next rung is held back', async () => {
    const ladder = [['run'], ['restart'], ['page']] as const;
    await program({ ladder }, after(0, 'sigstop'), after(3000, 'pause'), after(15_000, 'sigcont'));
  });

  it('goes on when a new plan begins at a later step than the old one had reached', async () => {
    const ladder = [['wait'], ['fence', 'restart'], ['page']] as const;
    const { changes } = await program({ ladder }, after(0, 'sigstop'), after(3000, 'kill'));
    expect(changes.filter((change) => change === 'n1 start')).toHaveLength(2);
  });

  it.each(['pause', 'kill-switch'] as const)(
    'touches no data if a %s comes while the process is being stopped',
    async (restraint) => {
      const { changes } = await program({ ladder: [['roll-back'], ['page']] }, after(0, fault('ill')), after(2000, restraint));
      expect(changes).toContain('n1 roll-back');
    },
  );
});

describe('the kill switch', () => {
  it('holds back an action if it comes during the last look for a process', async () => {
    await store(after(0, 'replace'), after(2002, 'kill-switch'));
  });
});

describe('an agent that finds the process silent for a moment', () => {
  const silentAtStart = [after(0, 'sigstop'), after(400, 'sigcont')];

  it('goes on with the verification', async () => {
    await program({}, after(0, 'kill'), after(500, agentDies(0)), ...silentAtStart);
  });

  it('closes an incident whose stop was never begun', async () => {
    await program({}, after(0, fault('ill')), after(0, agentDies(7)), after(1050, fault('ill')), ...silentAtStart);
  });
});

describe('the after-stop hook', () => {
  it.each(['restart', 'planned-stop'] as const)('runs if the process of a %s ends while no agent watches', async (order) => {
    const { changes } = await program({ hooks: ['after-stop'] }, after(0, order), after(1999, agentDies(0)));
    expect(changes.filter((change) => change.startsWith('n1'))).toEqual(['n1 start', 'n1 stop', 'n1 after-stop', 'n1 start']);
  });
});

describe('a stop of everything', () => {
  const stopAll = (...events: Event[]): Promise<Outcome> =>
    played({ kind: 'programs', slowMs: 2000, policies: [{}, { dependsOn: ['n1'] }], events: [after(0, 'stop-all'), ...events] });

  it('ends what an operator restarts while it waits for its turn', async () => {
    await stopAll(after(100, 'restart'));
  });

  it('ends what an operator restarts after its stop', async () => {
    await stopAll(after(2500, 'restart', 'n2'));
  });
});

describe('a singleton that a new agent adopts while its host is cut off', () => {
  const adopted = (...events: Event[]): Promise<Outcome> =>
    played({ kind: 'fleet', slowMs: 1, policies: [{}], events: [after(0, 'cut-off'), after(5000, agentDies(0)), ...events] });

  it('is ended by the fencing watchdog before the other host starts it', async () => {
    const { log } = await adopted(after(12_000, 'sigcont'));
    const changes = log.filter((line) => / (driver|watchdog): /.test(line)).map((line) => line.replace(/^\d+ /, ''));
    expect(changes).toEqual(['a driver: n1 start', 'a watchdog: n1 fence', 'b driver: n1 start']);
  });

  it('is escalated if it hangs in the kernel, and its successor is left alone', async () => {
    const { log } = await adopted(after(0, fault('unkillable')), after(9500, 'sigstop'));
    expect(log.filter((line) => line.includes('escalated to a human'))).toEqual([
      expect.stringMatching(/^\d+ a .*stuck in the kernel/),
    ]);
    expect(log.filter((line) => line.includes('b driver'))).toHaveLength(1);
  });
});
