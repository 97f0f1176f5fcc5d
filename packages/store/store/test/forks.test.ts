import { ByteReader, ByteWriter } from '@reknit/base';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { History, MARKS_MAX } from '../src/forks/history.js';
import { LastLeadership } from '../src/forks/last-leadership.js';
import { differenceOf, outlineFrom, outlineOf } from '../src/forks/outline.js';
import { readReport, writeReport } from '../src/forks/report.js';
import { standingOf } from '../src/forks/standing.js';

/** Each leader is its round, a number that its proposals carry, and how many no-ops and writes it appends. */
const logOf = (...leaders) =>
  leaders
    .flatMap(([round, origin, noops, writes]) => [
      ...Array.from({ length: noops }, () => ({ round, kind: 'noop', payload: new Uint8Array(0) })),
      ...Array.from({ length: writes }, (_, at) => ({ round, kind: 'normal', payload: Uint8Array.of(origin, at) })),
    ])
    .map((entry, at) => ({ index: at + 1, ...entry }));

/** The history goes through its stored form, and the log has only the unapplied tail. */
function outline(entries, { applied = entries.length, since = 0 } = {}) {
  const [before, history] = [new History(), new History()];
  before.load(undefined, since);
  for (const entry of entries.slice(since, applied)) before.add(entry, 1);
  history.load(JSON.parse(JSON.stringify(before.toStored())), applied);
  const at = (index) => (index > applied ? entries[index - 1] : undefined);
  return outlineOf(history, {
    epochAt: (index) => at(index) && 1,
    roundAt: (index) => at(index)?.round,
    read: (index) => [at(index)],
  });
}

const shapes = fc.array(fc.tuple(fc.nat(2), fc.integer({ min: 1, max: 5 })), { minLength: 1, maxLength: 5 });
const leadersOf = (list, firstRound, origin) => list.map((shape, at) => [firstRound + at, origin, ...shape]);
const SEEDED = { seed: 1, numRuns: 300 };

test('a replica that is behind, began to count later, or has an undecided tail is no fork', async () => {
  const property = fc.property(shapes, fc.nat(), fc.nat(), fc.nat(4), (list, cut, start, tail) => {
    const entries = logOf(...leadersOf(list, 1, 1));
    const applied = cut % (entries.length + 1);
    const undecided = logOf([99, 2, 0, tail]).map((entry) => ({ ...entry, index: entry.index + applied }));
    const behind = outline([...entries.slice(0, applied), ...undecided], { applied, since: start % (applied + 1) });
    expect(differenceOf(outline(entries), behind).forkAt).toBeUndefined();
    expect(differenceOf(behind, outlineFrom(outline(entries), applied)).forkAt).toBeUndefined();
  });
  await fc.assert(property, SEEDED);
});

test('two states without their logs show the exact entry at which they part, even if their leaders had the same rounds', async () => {
  const property = fc.property(shapes, shapes, shapes, fc.nat(3), (common, one, other, longer) => {
    const past = leadersOf(common, 1, 1);
    const left = logOf(...past, [common.length, 1, 0, longer], ...leadersOf(one, 10, 2));
    const right = logOf(...past, ...leadersOf(other, 10, 3));
    const { index } = left.find((entry, at) => JSON.stringify(entry) !== JSON.stringify(right[at]));
    expect(differenceOf(outline(left), outline(right))).toEqual({ first: index, forkAt: index });
    expect(differenceOf(outline(right), outline(left))).toEqual({ first: index, forkAt: index });
  });
  await fc.assert(property, SEEDED);
});

test('the running checksum shows a different entry between two marks', () => {
  const entries = logOf([1, 1, 1, 5], [2, 1, 1, 1]);
  const changed = entries.with(3, { ...entries[3], payload: Uint8Array.of(9, 9) });
  expect(differenceOf(outline(entries), outline(changed)).forkAt).toBe(7);
  expect(differenceOf(outline(entries.slice(0, 5)), outline(changed.slice(0, 5))).forkAt).toBe(5);
});

test('a tail with another value from the same round is a fork, because no protocol would replace it', () => {
  const tail = outline(logOf([1, 1, 1, 2], [2, 2, 1, 2]), { applied: 3 });
  expect(differenceOf(tail, outline(logOf([1, 1, 1, 2], [2, 3, 1, 2]))).forkAt).toBe(5);
});

test('a history keeps a bounded number of marks, and none that belong to another state', () => {
  const history = new History();
  for (let index = 1; index <= 2 * MARKS_MAX; index++)
    history.add({ index, round: index, kind: 'noop', payload: new Uint8Array(0) }, 1);
  expect(history.marks).toHaveLength(MARKS_MAX);
  history.load(history.toStored(), history.index + 1);
  expect(history.marks).toEqual([]);
});

test('a current leader that lacks decided entries is ignored, and an outdated one is left to the protocol', () => {
  const entries = logOf([2, 1, 1, 5]);
  const standing = (round, last) => {
    const flags = { isWhole: true, asks: false, ignores: false, isLeaving: false, leads: true, handsOver: [] };
    const writer = new ByteWriter();
    writeReport(writer, { outline: outline(entries.slice(0, last)), epoch: 1, round, commit: last, last, backed: 0, ...flags });
    const status = { epoch: 1, round: 3, commit: 6, role: 'follower' };
    return standingOf(outline(entries), status, readReport(new ByteReader(writer.view()))).kind;
  };
  expect([standing(4, 3), standing(2, 3), standing(4, 6)]).toEqual(['suspect', 'agrees', 'agrees']);
});

test('a round counts as led again only if another process leads it while the replica is still in it', () => {
  const leadership = new LastLeadership();
  const round = (number: number, epoch = 1) => ({ epoch, round: number });
  expect(leadership.isRepeatedBy('first', round(3), round(2))).toBe(false);
  expect(leadership.isRepeatedBy('first', round(3), round(3))).toBe(false);
  expect(leadership.isRepeatedBy('outdated', round(2), round(3))).toBe(false);
  expect(leadership.isRepeatedBy('restarted', round(3), round(3))).toBe(true);
  expect(leadership.isRepeatedBy('restarted', round(3), round(4))).toBe(false);
  expect(leadership.isRepeatedBy('restarted', round(3, 2), round(3, 2))).toBe(false);
});
