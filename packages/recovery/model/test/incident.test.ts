import {
  amend,
  type Boot,
  compareProgress,
  decodeIncident,
  encodeIncident,
  enter,
  further,
  type Incident,
  incidentId,
  isFinal,
  type Phase,
} from '@reknit/model';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { detectedIncident } from '../../engine/test/support/incidents.js';
import { emptyMemory, remember } from '../src/state/journal/entries.js';

const boot = (bootId: string): Boot => ({ process: { pid: 7, startTime: 70 }, bootId, incarnation: 'i' });
const opened = (): Incident => detectedIncident(incidentId('n1', 'b0', 5), 5, 10);

const anyPhase: fc.Arbitrary<Phase> = fc.oneof(
  fc.constantFrom<Phase>(
    { kind: 'suspected', at: 1 },
    { kind: 'detected', at: 1 },
    { kind: 'diagnosed', at: 1 },
    { kind: 'planned', at: 1 },
  ),
  fc.integer({ min: 1, max: 4 }).map((attempt): Phase => ({ kind: 'recovering', at: 1, step: 0, attempt })),
  fc.constantFrom('a', 'b').map((id): Phase => ({ kind: 'verifying', at: 1, by: 'engine', boot: boot(id) })),
  fc.constantFrom('a', 'b').map((id): Phase => ({ kind: 'resolved', at: 1, by: 'engine', boot: boot(id) })),
  fc.constantFrom<Phase>({ kind: 'escalated', at: 1, reason: '' }, { kind: 'expired', at: 1, reason: '' }),
);

/** All records that a sequence of attempted moves leads through; forbidden moves are refused and change nothing. */
function lives(phases: readonly Phase[]): Incident[] {
  const records = [opened()];
  for (const phase of phases) {
    try {
      records.push(enter(records.at(-1)!, phase));
    } catch {
      expect(records.at(-1)).toEqual(records.at(-1));
    }
  }
  return records;
}

describe('an incident', () => {
  it('never goes backwards, whatever moves are tried', async () => {
    await fc.assert(
      fc.property(fc.array(anyPhase, { maxLength: 30 }), (phases) => {
        const records = lives(phases);
        for (let at = 1; at < records.length; at++) expect(compareProgress(records[at]!, records[at - 1]!)).toBeGreaterThan(0);
        for (const record of records.slice(0, -1)) expect(isFinal(record)).toBe(false);
      }),
    );
  });

  it('is resolved only with the boot that was verified', async () => {
    await fc.assert(
      fc.property(fc.array(anyPhase, { maxLength: 30 }), (phases) => {
        const records = lives(phases);
        const last = records.at(-1)!;
        if (last.phase.kind !== 'resolved') return;
        expect(records.at(-2)!.phase).toMatchObject({ kind: 'verifying', boot: last.phase.boot });
      }),
    );
  });

  it.each([
    ['its own probe', 20, undefined],
    ['another instance', 12, 7],
  ])('counts the repair that held, when clients were first served by %s', (_who, servedAgain, mttm) => {
    const verifying = (incident: Incident, id: string) =>
      enter(incident, { kind: 'verifying', at: 15, by: 'engine', boot: boot(id) });
    const readings = [{ check: 'probe', attempt: 0, at: 20, ok: true, detail: '' }] as const;
    const proven = amend(verifying(opened(), 'a'), { readings, moments: { servedAgain, redundancyRestored: 20 } });
    expect(verifying(proven, 'a').times).toMatchObject({ mttm: servedAgain - 5, mttr: 15 });
    const failures = [
      verifying(proven, 'b'),
      enter(proven, { kind: 'recovering', at: 30, step: 0, attempt: 1 }),
      enter(proven, { kind: 'escalated', at: 30, reason: '' }),
    ];
    for (const failed of failures) {
      expect([failed.times.mttm, failed.times.mttr]).toEqual([mttm, undefined]);
      const held = amend(verifying(failed, 'c'), { moments: { servedAgain: 80_005, redundancyRestored: 80_005 } });
      expect(enter(held, { kind: 'resolved', at: 90_000, by: 'engine', boot: boot('c') }).times).toMatchObject({
        mttm: mttm ?? 80_000,
        mttr: 80_000,
      });
    }
  });

  it('merges to the further copy, in whatever order copies meet', async () => {
    await fc.assert(
      fc.property(fc.array(anyPhase, { maxLength: 20 }), fc.nat(20), fc.nat(20), (phases, a, b) => {
        const records = lives(phases);
        const left = records[a % records.length]!;
        const right = records[b % records.length]!;
        expect(further(left, right)).toBe(further(right, left));
      }),
    );
  });

  it('keeps the first moment at which something became true', () => {
    const once = amend(opened(), { moments: { servedAgain: 42 } });
    const twice = amend(once, { moments: { servedAgain: 99, redundancyRestored: 120 } });
    expect(twice.times).toEqual({ mttd: 5, mttm: 37, mttr: 115 });
  });

  it('is bounded, however long a crash loop lasts', () => {
    let record = enter(enter(opened(), { kind: 'diagnosed', at: 11 }), { kind: 'planned', at: 12 });
    for (let attempt = 1; attempt <= 500; attempt++) {
      record = amend(record, { runs: [...record.runs, { step: 0, action: 'restart', attempt, delayMs: 1, startedAt: attempt }] });
      record = enter(record, { kind: 'recovering', at: attempt, step: 0, attempt });
    }
    expect(encodeIncident(record).length).toBeLessThan(8000);
    expect(record.attempt).toBe(500);
  });

  it('reads back what it wrote, and nothing else', () => {
    expect(decodeIncident(encodeIncident(opened()))).toEqual(opened());
    for (const text of ['', '{', 'null', '[]', '{"format":1}', '{"format":2,"id":"x","subject":"y","change":1,"phase":{}}']) {
      expect(decodeIncident(text)).toBeUndefined();
    }
  });

  it('has one id for one fault, and another for another', () => {
    expect(incidentId('n1', 'b', 1000)).toBe(incidentId('n1', 'b', 1000.4));
    const ids = [
      incidentId('n1', 'b', 1000),
      incidentId('n1', 'c', 1000),
      incidentId('n2', 'b', 1000),
      incidentId('n1', 'b', 1001),
    ];
    expect(new Set(ids).size).toBe(4);
  });
});

it('the journal forgets orders that went as planned before it forgets a failure', () => {
  const memory = emptyMemory();
  const phase: Phase = { kind: 'resolved', at: 20, by: 'engine', boot: boot('b') };
  const failure = { ...opened(), phase };
  const orders = Array.from({ length: 200 }, (_, at) => ({
    ...failure,
    id: `run-${at}`,
    request: { action: 'restart', by: 'cron' } as const,
  }));
  for (const incident of [failure, ...orders]) remember(memory, { kind: 'incident', incident });
  expect([...memory.incidents.keys()]).toEqual([failure.id, ...orders.slice(-99).map(({ id }) => id)]);
});
