// Finds out whether the files of Redis hold anything, without a server. A file that is not understood counts as data.
import { open } from 'node:fs/promises';

/** The header of a snapshot and its auxiliary fields take about 200 bytes. */
const EMPTY_BYTES_MAX = 1024;
const HEADER_BYTES = 9;
const AUXILIARY_FIELD = 0xfa;
const END_OF_FILE = 0xff;
const CHECKSUM_BYTES = 8;

/** @param path a snapshot, or a part of the append-only file */
export async function holdsData(path: string): Promise<boolean> {
  const file = await open(path);
  const { buffer, bytesRead } = await file.read(Buffer.alloc(EMPTY_BYTES_MAX), 0, EMPTY_BYTES_MAX, 0).finally(() => file.close());
  return bytesRead > 0 && !isEmptySnapshot(buffer.subarray(0, bytesRead));
}

function isEmptySnapshot(bytes: Buffer): boolean {
  if (!/^(REDIS|VALKEY)/.test(bytes.toString('latin1', 0, HEADER_BYTES))) return false;
  let at = HEADER_BYTES;
  while (bytes[at] === AUXILIARY_FIELD) at = afterString(bytes, afterString(bytes, at + 1));
  return bytes[at] === END_OF_FILE && bytes.length === at + 1 + CHECKSUM_BYTES;
}

/** It knows short strings, integers of 1, 2 and 4 bytes, and short compressed strings. */
function afterString(bytes: Buffer, at: number): number {
  const [first = 0xff, compressedBytes = 0xff, plainBytes = 0xff] = bytes.subarray(at);
  if (first < 0x40) return at + 1 + first;
  if (first >= 0xc0 && first <= 0xc2) return at + 1 + 2 ** (first - 0xc0);
  return first === 0xc3 && compressedBytes < 0x40 && plainBytes < 0x40 ? at + 3 + compressedBytes : bytes.length;
}
