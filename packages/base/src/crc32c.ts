// CRC-32C (Castagnoli, RFC 3720 appendix B.4), slicing by 8: eight table look-ups per eight bytes. An adapter may hand longer runs
// to the processor's own instruction, which gives the same numbers.

const POLYNOMIAL_REVERSED = 0x82f63b78;
const RESIDUE = 0x4867_4bc7;
/** In a polynomial the highest bit stands for x^0. */
const ONE = 1 << 31;
const TABLE = buildTable();
/** Entry n carries a checksum over 2^n zero bytes. */
const SHIFTS = buildShifts();
/** A call into native code costs as much as the tables take for about this many bytes. */
const NATIVE_BYTES_MIN = 256;

type Crc32c = (bytes: Uint8Array, seed: number) => number;
let native: Crc32c | undefined;
/** Records often have the length of the one before. */
let lastShift = { length: 0, factor: ONE };

/** Makes this thread compute the checksums of longer runs with `implementation`. Undefined goes back to the tables. */
export function useNativeCrc32c(implementation: Crc32c | undefined): void {
  native = implementation;
}

/** @param seed the checksum of what precedes, to continue it; 0 to begin */
export const crc32c = (bytes: Uint8Array, seed: number = 0): number => crc32cOf(bytes, 0, bytes.length, seed);

/** Computes the checksum of the bytes from `from` up to, not including, `to`, which spares hot paths a view. */
export function crc32cOf(bytes: Uint8Array, from: number, to: number, seed: number = 0): number {
  if (to - from < NATIVE_BYTES_MIN || native === undefined || to > bytes.length) return byTables(bytes, from, to, seed);
  return native(
    to - from === bytes.length ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset + from, to - from),
    seed >>> 0,
  );
}

/** Tells whether the last four bytes are the checksum of the others, little-endian. The checksum of all is then a constant. */
export const endsWithCrc32c = (bytes: Uint8Array, seed: number): boolean => bytes.length >= 4 && crc32c(bytes, seed) === RESIDUE;

/**
 * Returns the checksum that `length` bytes have with another seed, without reading them. A CRC is linear, so the difference of the
 * seeds only has to be carried over that many zeroes.
 */
export function reseededCrc32c(checksum: number, length: number, seed: number, otherSeed: number): number {
  if (length !== lastShift.length) lastShift = { length, factor: shiftOver(length) };
  return (checksum ^ multiply(seed ^ otherSeed, lastShift.factor)) >>> 0;
}

function shiftOver(length: number): number {
  let factor = ONE;
  for (let rest = length, bit = 0; rest > 0; rest >>>= 1, bit++) if ((rest & 1) === 1) factor = multiply(factor, SHIFTS[bit]!);
  return factor;
}

/** Multiplies two polynomials modulo that of the CRC. */
function multiply(left: number, right: number): number {
  let product = 0;
  let multiple = right;
  for (let rest = left; rest !== 0; rest <<= 1) {
    product ^= multiple & (rest >> 31);
    multiple = (multiple >>> 1) ^ (POLYNOMIAL_REVERSED & -(multiple & 1));
  }
  return product;
}

function buildShifts(): Int32Array {
  const shifts = new Int32Array(32);
  shifts[0] = ONE >>> 8;
  for (let bit = 1; bit < shifts.length; bit++) shifts[bit] = multiply(shifts[bit - 1]!, shifts[bit - 1]!);
  return shifts;
}

function byTables(bytes: Uint8Array, from: number, to: number, seed: number): number {
  let crc = ~seed;
  let at = from;
  const sliced = to - ((to - from) % 8);
  while (at < sliced) {
    const low = crc ^ (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24));
    crc =
      TABLE[1792 + (low & 255)]! ^
      TABLE[1536 + ((low >>> 8) & 255)]! ^
      TABLE[1280 + ((low >>> 16) & 255)]! ^
      TABLE[1024 + (low >>> 24)]! ^
      TABLE[768 + bytes[at + 4]!]! ^
      TABLE[512 + bytes[at + 5]!]! ^
      TABLE[256 + bytes[at + 6]!]! ^
      TABLE[bytes[at + 7]!]!;
    at += 8;
  }
  while (at < to) crc = (crc >>> 8) ^ TABLE[(crc ^ bytes[at++]!) & 255]!;
  return ~crc >>> 0;
}

function buildTable(): Int32Array {
  const table = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ POLYNOMIAL_REVERSED : crc >>> 1;
    table[byte] = crc;
  }
  for (let at = 256; at < table.length; at++) {
    const previous = table[at - 256]!;
    table[at] = (previous >>> 8) ^ table[previous & 255]!;
  }
  return table;
}
