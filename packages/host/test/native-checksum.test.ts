import { crc32c, crc32cOf, useNativeCrc32c } from '@reknit/base';
import * as fc from 'fast-check';
import { afterEach, expect, test } from 'vitest';
import { useNativeChecksum } from '../src/native-checksum.js';

afterEach(() => useNativeCrc32c(undefined));

const BYTES = Uint8Array.from({ length: 200_000 }, (_, at) => Math.imul(at, 0x9e37_79b1) >>> 24);

test('zlib and the tables agree at every offset, length and seed', async () => {
  const lengths = fc.oneof(fc.nat(600), fc.nat(100_000));
  const runs = await fc.sample(fc.tuple(fc.nat(64), fc.nat(64), lengths, fc.integer({ min: -(2 ** 31), max: 2 ** 32 - 1 })), 300);
  const checksums = (): number[] =>
    runs.flatMap(([offset, from, length, seed]) => [
      crc32cOf(BYTES.subarray(offset), from, from + length, seed),
      crc32c(Buffer.from(BYTES.buffer, offset, length), seed),
    ]);
  const byTables = checksums();
  useNativeChecksum();
  expect(checksums()).toEqual(byTables);
});

test('only longer runs go to the native code', () => {
  const lengths: number[] = [];
  useNativeCrc32c((bytes) => lengths.push(bytes.length));
  crc32cOf(BYTES, 5, 45);
  crc32cOf(BYTES, 5, 517);
  expect(lengths).toEqual([512]);
});
