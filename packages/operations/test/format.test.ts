import { expect, test } from 'vitest';
import { formatElapsed } from '../src/common/format.js';

test('seconds that round to a whole minute count as that minute', () => {
  expect([1_799_900, 1_799_400, 3_599_900].map(formatElapsed)).toEqual(['30 min 0 s', '29 min 59 s', '1 h 0 min']);
});
