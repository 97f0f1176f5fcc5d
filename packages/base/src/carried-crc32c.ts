// Carries the checksum of large bytes from where they enter a member to the frames, log entries and records that hold them.
//
// The one pass over them keeps the running checksum at every step. A CRC is linear, so the checksum of any part follows from the
// running checksums at its two ends, whatever precedes it in its new place. The part may be any view of the same buffer: the layers
// in between need not know of this. The numbers are exactly those of `crc32c`.
//
// Only writers may carry a checksum. Whoever verifies bytes must read them.
import { crc32c, crc32cOf, reseededCrc32c } from './crc32c.js';

/** Less than this is read again at each end of a part. With shorter steps the calls into native code cost more than that saves. */
const STEP_BYTES = 8 * 1024;
/** For fewer bytes, reading them again costs about as much as keeping and finding their checksums. */
export const CARRIED_BYTES_MIN: number = 4 * STEP_BYTES;

interface Run {
  /** Where the run lies in its buffer. */
  readonly from: number;
  readonly to: number;
  /** Number n is the checksum of the first n steps, and the last is that of the whole run. */
  readonly checksums: readonly number[];
  readonly earlier: Run | undefined;
}

/** The latest run of each buffer. A buffer holds several if they arrived in one read. */
const runs = new WeakMap<ArrayBufferLike, Run>();

/**
 * Reads all the bytes, returns what `crc32c` does, and lets `carriedCrc32c` use that for as long as their buffer lives.
 * @param bytes they must never change again. If they do, what is written of them fails its checksum.
 */
export function rememberCrc32c(bytes: Uint8Array, seed: number = 0): number {
  if (bytes.length < CARRIED_BYTES_MIN) return crc32c(bytes, seed);
  const { buffer, byteOffset: from, length } = bytes;
  const checksums = [seed];
  let checksum = seed;
  for (let at = 0; at < length; at += STEP_BYTES) {
    checksum = crc32c(new Uint8Array(buffer, from + at, Math.min(STEP_BYTES, length - at)), checksum);
    checksums.push(checksum);
  }
  runs.set(buffer, { from, to: from + length, checksums, earlier: runs.get(buffer) });
  return checksum;
}

/** It is keyed by the view, because its buffer may be used again for other bytes. */
const noted = new WeakMap<Uint8Array, number>();

/** Lets `carriedCrc32c` use a checksum of this very view that another thread has computed. */
export function noteCrc32c(bytes: Uint8Array, checksum: number): void {
  noted.set(bytes, checksum);
}

/** Returns what `crc32c` does. Of large bytes that lie within remembered ones it reads only the ends. */
export function carriedCrc32c(bytes: Uint8Array, seed: number): number {
  if (bytes.length < CARRIED_BYTES_MIN) return crc32c(bytes, seed);
  const { buffer, byteOffset: from, length } = bytes;
  const known = noted.get(bytes);
  if (known !== undefined) return reseededCrc32c(known, length, 0, seed);
  let run = runs.get(buffer);
  while (run !== undefined && (from < run.from || from + length > run.to)) run = run.earlier;
  if (run === undefined) return crc32c(bytes, seed);
  const whole = new Uint8Array(buffer, run.from, run.to - run.from);
  const start = from - run.from;
  return reseededCrc32c(checksumBefore(start + length, whole, run), length, checksumBefore(start, whole, run), seed);
}

function checksumBefore(end: number, whole: Uint8Array, { checksums }: Run): number {
  if (end === whole.length) return checksums.at(-1)!;
  const steps = Math.floor(end / STEP_BYTES);
  return crc32cOf(whole, steps * STEP_BYTES, end, checksums[steps]!);
}
