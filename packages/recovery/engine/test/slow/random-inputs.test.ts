// Arbitrary faults, orders, restraints and deaths of agents, in any order. No assertion fails, no two processes of a subject overlap,
// no change comes before its record or against a restraint, every order is answered once, and in the end all is well or paged.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { searchSize } from '../../../../../tests/support/search-size.js';
import { play } from '../support/scenario.js';
import { scenarios } from '../support/scenarios.js';

const numRuns = searchSize({ short: 10, long: 150 });
/** Enough to see what led to a violation. */
const LOG_LINES = 60;

describe('an engine under random inputs', { timeout: 600_000 }, () => {
  it.each(['programs', 'store', 'fleet'] as const)('keeps its invariants: %s', async (kind) => {
    const property = fc.property(scenarios(kind), async (scenario) => {
      const { violations, log } = await play(scenario);
      expect(violations, log.slice(-LOG_LINES).join('\n')).toEqual([]);
    });
    await fc.assert(property, { numRuns, unbiased: true });
  });

  it('pages for a finished job whose program is missing when a planned stop ends', async () => {
    const events = [
      { kind: 'fault', fault: 'missing', afterMs: 2000, subject: 'n1' },
      { kind: 'planned-stop', afterMs: 0, subject: 'n1' },
    ] as const;
    const { violations, log } = await play({ kind: 'programs', slowMs: 1, policies: [{ oneShot: true }, {}], events });
    expect(violations, log.join('\n')).toEqual([]);
    expect(log.filter((line) => line.includes('escalated to a human: it cannot be started'))).toHaveLength(1);
  });

  it('diagnoses the dependant of a program whose ordered restart has failed', async () => {
    const events = [
      { kind: 'restart', afterMs: 0, subject: 'n1' },
      { kind: 'fault', fault: 'ill', afterMs: 0, subject: 'n2' },
      { kind: 'fault', fault: 'exits', afterMs: 0, subject: 'n1' },
      { kind: 'pause', afterMs: 0, subject: 'n1' },
    ] as const;
    const policies = [{ restart: 'never' }, { dependsOn: ['n1'] }] as const;
    const { violations, log } = await play({ kind: 'programs', slowMs: 1, policies, events });
    expect(violations, log.join('\n')).toEqual([]);
    expect(log.join('\n')).toContain('it depends on n1, which failed before it');
  });

  it('records an order that supersedes a suspicion of the same millisecond', async () => {
    const events = [
      { kind: 'pause', afterMs: 500, subject: 'n1' },
      { kind: 'fault', fault: 'ill', afterMs: 100, subject: 'n1' },
      { kind: 'restart', afterMs: 400, subject: 'n1' },
    ] as const;
    const { violations, log } = await play({ kind: 'fleet', slowMs: 1, policies: [{ mode: 'passive' }], events });
    expect(violations, log.join('\n')).toEqual([]);
    const timeOf = (text: string) => Number.parseInt(log.find((line) => line.includes(text))!, 10);
    expect(timeOf('superseded by a restart') - timeOf('suspected')).toBe(0);
  });

  it('leaves no process of a program that is restarted while it is being removed', async () => {
    const events = (['remove-or-add', 'restart', 'kill'] as const).map((kind) => ({ kind, afterMs: 0, subject: 'n1' }));
    const { violations, log } = await play({ kind: 'programs', slowMs: 2000, policies: [{}, {}], events });
    expect(violations, log.join('\n')).toEqual([]);
  });
});
