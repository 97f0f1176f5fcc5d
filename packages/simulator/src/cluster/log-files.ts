// These functions inspect the log files on a member's simulated disk.
import { type Machine, type Prng, SECTOR_BYTES } from '@reknit/runtime/simulated';

/** This does not match data that were set aside. */
const SEGMENT_PATH = /^\/data\/wal\/wal-([0-9a-f]{16})\.log$/;
const SEGMENT_HEADER_BYTES = 512;

/** Counts over all restarts. A missing segment was superseded, or no group needed it any more. */
export function countRemovedSegments({ disk }: Machine): number {
  const sequences = [...disk.tree.files('entries').keys()].flatMap((path) => {
    const match = SEGMENT_PATH.exec(path);
    return match === null ? [] : [Number.parseInt(match[1]!, 16)];
  });
  return Math.max(0, ...sequences) - sequences.length;
}

/** Picks a random byte of the log, if there is one. With 'not-last' it lies in a segment that another used segment follows. */
export function anyLogByte(
  { disk }: Machine,
  prng: Prng,
  which: 'any' | 'not-last',
): { readonly path: string; readonly offset: number } | undefined {
  const used = usedSegments(disk);
  const candidates = which === 'any' ? used : used.slice(0, -1);
  const chosen = candidates[prng.below(candidates.length)];
  if (chosen === undefined) return undefined;
  return { path: chosen.path, offset: SEGMENT_HEADER_BYTES + prng.below(chosen.end - SEGMENT_HEADER_BYTES) };
}

/** Returns the middle of the newest used segment. It was acknowledged long ago, and so were the records after it. */
export function middleOfLog({ disk }: Machine): { readonly path: string; readonly offset: number } {
  const { path, end } = usedSegments(disk).at(-1)!;
  return { path, offset: Math.floor((SEGMENT_HEADER_BYTES + end) / 2) };
}

/** Returns the offsets of the sectors in the later half of the newest used segment. They were all acknowledged. */
export function laterHalfOfLog({ disk }: Machine): { readonly path: string; readonly sectors: readonly number[] } {
  const { path, end } = usedSegments(disk).at(-1)!;
  const used = Math.ceil((end - SEGMENT_HEADER_BYTES) / SECTOR_BYTES);
  const last = SEGMENT_HEADER_BYTES + (used - 1) * SECTOR_BYTES;
  return { path, sectors: Array.from({ length: Math.ceil(used / 2) }, (_, at) => last - at * SECTOR_BYTES) };
}

const usedSegments = (disk: Machine['disk']): readonly { readonly path: string; readonly end: number }[] =>
  [...disk.tree.files('entries')]
    .filter(([path]) => SEGMENT_PATH.test(path))
    .map(([path, inode]) => ({ path, end: endOf(inode.read(0, inode.size)) }))
    .filter(({ end }) => end > SEGMENT_HEADER_BYTES);

/** Returns the offset after the last byte that is not zero, because a segment is preallocated. */
function endOf(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}
