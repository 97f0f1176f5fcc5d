import { expect, it } from 'vitest';
import { type CopyLimit, CopyPace, CopyRate } from '../src/group/copy-pace.js';

const MIB = 1024 * 1024;

/** Returns the MiB that each transfer copies in ten seconds. A piece takes 1 ms without any pause. */
function copied(limit: CopyLimit, transfers: number, tick: (now: number) => void = () => undefined): number[] {
  const all = Array.from({ length: transfers }, () => ({ dueAt: 0, mib: 0 }));
  for (let now = 0; now < 10_000; now++) {
    if (now % 50 === 0) tick(now);
    for (const transfer of all.filter(({ dueAt }) => dueAt <= now)) {
      transfer.mib += 0.25;
      transfer.dueAt = now + limit.spend(MIB / 4, now);
    }
  }
  return all.map(({ mib }) => mib);
}

function copiedWhenLate(late: number): number {
  const pace = new CopyPace();
  return copied(pace, 1, (now) => pace.onTick(late, now))[0]!;
}

it('transfers share a rate equally', () => {
  for (const mib of copied(new CopyRate(30 * MIB), 3)) expect(mib).toBeCloseTo(100, -0.5);
});

it('a rate allows no burst after a rest, and no pause that the receiver would take for a stall', () => {
  const rate = new CopyRate(MIB);
  rate.spend(1, 0);
  expect(rate.spend(MIB / 4, 60_000)).toBeGreaterThan(200);
  expect(rate.spend(60 * MIB, 60_000)).toBe(2000);
});

it('copies slow down as the event loop gets later, but never stop', () => {
  expect(copiedWhenLate(5)).toBe(2500);
  expect(copiedWhenLate(30)).toBeLessThan(copiedWhenLate(20));
  expect(copiedWhenLate(20)).toBeLessThan(1000);
  expect(copiedWhenLate(60_000)).toBeGreaterThanOrEqual(160);
});

it('copies are back at full speed soon after a stall of any length', () => {
  const pace = new CopyPace();
  pace.onTick(60_000, 0);
  expect([pace.spend(MIB, 0) > 0, pace.spend(100 * MIB, 500)]).toEqual([true, 0]);
});
