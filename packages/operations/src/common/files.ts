// Small reads of files. With `orElse`, a failure only means that there is nothing to tell.

import { readFileSync, readSync } from 'node:fs';
import { attempt } from '@reknit/base';

export const orElse = <Value, const Fallback>(read: () => Value, fallback: Fallback): Value | Fallback =>
  attempt(read) ?? fallback;

export const textOf = (path: string): string => orElse(() => readFileSync(path, 'utf8'), '');

export const lastLineOf = (path: string): string => textOf(path).trimEnd().split('\n').at(-1) ?? '';

const BLOCK_BYTES = 64 * 1024;

/** Journals and log segments are preallocated, so zeroes follow what was written. */
export function writtenSize(descriptor: number, size: number): number {
  const block = Buffer.alloc(BLOCK_BYTES);
  for (let end = size; end > 0;) {
    const begin = Math.max(0, end - block.length);
    const length = readSync(descriptor, block, 0, end - begin, begin);
    for (let at = length; at > 0; at--) if (block[at - 1] !== 0) return begin + at;
    end = begin;
  }
  return 0;
}
