import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checksummedRuns, patternOf, sumOf } from '../../../tests/support/large-bytes.js';
import { carriedCrc32c, crc32c, rememberCrc32c } from '../src/index.js';

const KIB = 1024;
const seed = fc.integer({ min: 0, max: 2 ** 32 - 1 });
/** Many of these lie on a step, or one byte beside it. */
const place = fc.oneof(
  fc.nat(160 * KIB),
  fc.tuple(fc.nat(20), fc.integer({ min: -1, max: 1 })).map(([steps, beside]) => Math.max(0, steps * 8 * KIB + beside)),
);
const stretch = fc.tuple(place, place).map((ends) => [Math.min(...ends), Math.max(...ends)] as const);

describe('a carried checksum', () => {
  it('equals the computed one for any view, inside, across or beside the remembered ones', async () => {
    const remembered = fc.array(fc.tuple(stretch, seed), { minLength: 1, maxLength: 3 });
    await fc.assert(
      fc.property(remembered, fc.array(stretch, { maxLength: 4 }), seed, (runs, others, given) => {
        const bytes = patternOf(160 * KIB, given);
        const views = others.map((ends) => bytes.subarray(...ends));
        for (const [ends, first] of runs) {
          const run = bytes.subarray(...ends);
          expect(rememberCrc32c(run, first)).toBe(crc32c(run, first));
          views.push(run, bytes.subarray(ends[0], ends[1] + 1), ...others.map((within) => run.subarray(...within)));
        }
        for (const view of views) expect(carriedCrc32c(view, given)).toBe(crc32c(view, given));
      }),
    );
  });

  it('reads only the ends of a part, in each remembered run of a buffer', () => {
    const bytes = patternOf(2048 * KIB, 1);
    const runs = [bytes.subarray(8, 1000 * KIB), bytes.subarray(1000 * KIB + 8)];
    for (const run of runs) rememberCrc32c(run);
    for (const run of runs) {
      expect(checksummedRuns(() => carriedCrc32c(run, 7))).toEqual([]);
      expect(sumOf(checksummedRuns(() => carriedCrc32c(run.subarray(30_000, -30_000), 7)))).toBeLessThan(16 * KIB);
    }
  });

  it('is not used by those that verify', () => {
    const bytes = patternOf(100 * KIB, 1);
    const before = rememberCrc32c(bytes);
    bytes[50 * KIB]! ^= 1;
    expect(carriedCrc32c(bytes, 0)).toBe(before);
    expect(crc32c(bytes)).not.toBe(before);
    expect(rememberCrc32c(bytes)).toBe(crc32c(bytes));
  });
});
