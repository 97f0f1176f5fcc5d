import { expect, test } from 'vitest';
import { isLastCopy } from '../src/replication/last-copy.js';

const COPY = { isVolatile: true, data: 'present', dataset: 'shop', position: { history: 'h', offset: 1 } };

/** An instance and one other copy, which were last observed this long ago. */
const stepWith = (ownAgoMs, otherAgoMs) => ({
  now: 60_000,
  self: { observed: { observation: COPY, at: 60_000 - ownAgoMs, process: 1 } },
  view: { process: 1, reports: [{ report: { name: 'b', observedAgoMs: otherAgoMs }, ageMs: 0 }] },
  freshObservation: () => COPY,
});

test('an instance that is about to be observed again is not the last copy while another answers', () => {
  expect(isLastCopy(stepWith(780, 700))).toBe(false);
});

test('only a copy that has answered since an instance fell silent vouches for it', () => {
  expect(isLastCopy(stepWith(3000, 500))).toBe(false);
  expect(isLastCopy(stepWith(3000, 2250))).toBe(true);
});
