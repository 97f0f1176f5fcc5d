// Values that are large enough for their checksum to be carried, the damage that tests do to them, and a count of what is read.
import { CARRIED_BYTES_MIN, crc32c, rememberCrc32c, useNativeCrc32c } from '@reknit/base';
import * as fc from 'fast-check';

/** No byte is zero, so that a zeroed sector always differs. */
export function patternOf(length: number, seed: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0, state = seed; at < length; at++) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
    bytes[at] = state >>> 24 || 1;
  }
  return bytes;
}

/** A view of bytes that were checksummed with others around them, as a value in a frame is. */
export const carriedBytes: fc.Arbitrary<() => Uint8Array> = fc
  .record({ before: fc.nat(20_000), more: fc.nat(40_000), after: fc.nat(20_000), seed: fc.integer() })
  .map(({ before, more, after, seed }) => () => {
    const frame = patternOf(before + CARRIED_BYTES_MIN + more + after, seed);
    rememberCrc32c(frame);
    return frame.subarray(before, frame.length - after);
  });

export interface Flip {
  readonly at: number;
  readonly mask: number;
}

/** Take `at` modulo the length of what is damaged. */
export const flips: fc.Arbitrary<Flip> = fc.record({ at: fc.noBias(fc.nat()), mask: fc.integer({ min: 1, max: 255 }) });

export function flipIn(bytes: Uint8Array, { at, mask }: Flip): void {
  bytes[at % bytes.length]! ^= mask;
}

/** Returns the lengths of the runs that checksums read during the work, except those too short for native code. */
export function checksummedRuns(work: () => void): readonly number[] {
  const lengths: number[] = [];
  const counting = (bytes: Uint8Array, seed: number): number => {
    lengths.push(bytes.length);
    useNativeCrc32c(undefined);
    const checksum = crc32c(bytes, seed);
    useNativeCrc32c(counting);
    return checksum;
  };
  useNativeCrc32c(counting);
  try {
    work();
  } finally {
    useNativeCrc32c(undefined);
  }
  return lengths;
}

export const sumOf = (lengths: readonly number[]): number => lengths.reduce((sum, length) => sum + length, 0);
