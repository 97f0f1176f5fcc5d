// What an agent computes again and again must not grow with the square of a fleet's size.
import { expect, test } from 'vitest';
import { findPortConflict } from '../../rollout/src/plan-steps.js';
import { PLACE_FORMAT, type Place } from '../src/placement/place.js';
import { planMoves, strandedAmong } from '../src/placement/plan-moves.js';

const HOSTS = Array.from({ length: 50 }, (_, at) => `h${at}`);

test.each([
  ['moves', planMoves],
  ['stranded instances', strandedAmong],
])('the search for %s asks the hosts only about instances whose host is lost', (_, search) => {
  const places = HOSTS.map(
    (host): Place => ({
      format: PLACE_FORMAT,
      subject: `on-${host}`,
      hosts: HOSTS,
      moves: 'by itself',
      where: { kind: 'at', host, since: 0 },
    }),
  );
  const questionsWith = (held: ReadonlySet<string>): number => {
    let questions = 0;
    const get = (): undefined => void questions++;
    search({ places, held, open: held, epoch: 1, ageMs: () => 0, declarations: Object.assign(new Map(), { get }) });
    return questions;
  };
  expect(questionsWith(new Set(HOSTS))).toBe(0);
  const afterLoss = questionsWith(new Set(HOSTS.slice(1)));
  expect(afterLoss).toBeGreaterThan(0);
  expect(afterLoss).toBeLessThanOrEqual(2 * HOSTS.length);
});

test('the search for a port conflict looks at each instance a few times, however many ports change', () => {
  let looks = 0;
  const drift = Array.from({ length: 500 }, (_, at) => ({
    subject: `web-${at}`,
    presence: 'kept',
    nextPort: 2000 + at,
    get port(): number {
      looks++;
      return 1000 + at;
    },
  }));
  expect(findPortConflict(drift)).toBeUndefined();
  expect(looks).toBeLessThanOrEqual(3 * drift.length);
});
