// This file applies one random damage to one real file.
import { readFileSync, writeFileSync } from 'node:fs';

const KINDS = ['flip', 'cut', 'zero', 'repeat', 'swap'];
/** A word, a sector and a page. A file gets those of which it holds two. */
const BLOCK_BYTES = [8, 512, 4096];

/** Always changes the file, which must not be empty. @returns {string} what was done */
export function damageFile(path, prng) {
  const before = readFileSync(path);
  for (;;) {
    const { bytes, what } = damaged(before, prng);
    if (bytes.equals(before)) continue;
    writeFileSync(path, bytes);
    return what;
  }
}

function damaged(before, prng) {
  const bytes = Buffer.from(before);
  // Logs and journals are preallocated: most damage should hit their content, not the zeroes behind it.
  const span = prng.chance(0.9) ? contentBytes(before) || before.length : before.length;
  const sizes = BLOCK_BYTES.filter((size) => 2 * size <= span);
  const size = sizes.length === 0 ? 1 : sizes[prng.below(sizes.length)];
  // Headers and the last write are small, and are handled by code of their own.
  const anyByte = () => {
    const edge = prng.below(Math.min(span, 512));
    return [edge, span - 1 - edge][prng.below(10)] ?? prng.below(span);
  };
  const at = anyByte();
  const [one, other] = [at, anyByte()].map((byte) => byte - (byte % size));
  const kind = KINDS[prng.below(KINDS.length)];
  if (kind === 'cut') {
    const end = prng.chance(0.5) ? at : one;
    return { bytes: bytes.subarray(0, end), what: `cut at ${end}` };
  }
  if (kind === 'flip') {
    bytes[at] ^= 1 << prng.below(8);
    return { bytes, what: `flip a bit at ${at}` };
  }
  if (kind === 'zero')
    return { bytes: bytes.fill(0, one, Math.min(one + size, bytes.length)), what: `zero ${size} bytes at ${one}` };
  before.copy(bytes, one, other, other + size);
  if (kind === 'swap') before.copy(bytes, other, one, one + size);
  return { bytes, what: `${kind} ${size} bytes of ${other} at ${one}` };
}

function contentBytes(bytes) {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}
