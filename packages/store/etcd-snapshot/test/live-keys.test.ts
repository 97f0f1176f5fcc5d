import { utf8Encode } from '@reknit/base';
import { expect, test } from 'vitest';
import { LiveKeys } from '../src/live-keys.js';

test.each([
  [undefined, 1],
  [256, 20],
])('with at most %s slots the count is exact, in %i passes or more', (slotsMax, passesMin) => {
  const live = new LiveKeys(slotsMax);
  let passes = 0;
  do {
    passes++;
    for (let at = 0; at < 5000; at++) live.note(utf8Encode(`key/${at}`), 'live');
    for (let at = 0; at < 5000; at += 2) live.note(utf8Encode(`key/${at}`), 'deleted');
    for (let at = 0; at < 5000; at += 10) live.note(utf8Encode(`key/${at}`), 'live');
  } while (live.nextPass());
  expect(live.count).toBe(3000);
  expect(passes).toBeGreaterThanOrEqual(passesMin);
  expect(passes).toBeLessThanOrEqual(slotsMax === undefined ? 1 : 64);
});
