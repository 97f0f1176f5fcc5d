import { expect, test } from 'vitest';
import { isoTime } from '../src/iso-time.js';

test('a time is written as Date writes it, around leap days and across centuries', () => {
  const edges = [1972, 2000, 2027, 2100, 2370].flatMap((year) => [Date.UTC(year, 0), Date.UTC(year, 2)]);
  const times = [...edges, ...edges.map((time) => time - 1), ...Array.from({ length: 2000 }, (_, at) => at * 9_876_543_211)];
  expect(times.map(isoTime)).toEqual(times.map((time) => new Date(time).toISOString()));
});
