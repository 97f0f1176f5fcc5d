import { expect, it } from 'vitest';
import { sampleNeighbours } from '../src/detect/sample-neighbours.js';

it('keeps the earliest, the nearest and a lone dependency among hundreds of failed neighbours', () => {
  const workers = Array.from({ length: 300 }, (_, since) => ({ subject: `w-${since}`, since, dependsOn: false }));
  const sample = sampleNeighbours([...workers, { subject: 'db-1', since: 50, dependsOn: true }], 200);
  expect(sample.map(({ subject }) => subject).sort()).toEqual(['db-1', 'w-0', 'w-199', 'w-200', 'w-201']);
  expect(sampleNeighbours(workers.slice(0, 10), 200)).toEqual(workers.slice(0, 10));
});
