// Tells whether a primary lacks the file that a replica must ask for next. No archive helps then, because no replica reads one.
//
// The oldest segment does not tell: pg_wal has gaps where segments wait for the archive, and with an archive each promotion renames
// the last segment of the old timeline to NAME.partial, which no WAL sender opens. Pure.
import { segmentName } from './archive/wal-files.js';
import type { Source } from './remote.js';
import { historyFile, tipOf } from './timelines.js';

/** The end of a replica's WAL, which lies in the primary's lineage. */
export interface WalEnd {
  readonly timeline: number;
  readonly offset: number;
}

/**
 * A later gap is found once the replica has streamed up to it.
 * @param ownFiles the names in the replica's pg_wal
 */
export function missingWalFile(end: WalEnd, ownFiles: readonly string[], source: Source): string | undefined {
  // Before it streams, a WAL receiver fetches the history of every later timeline.
  const later = Array.from(
    { length: Math.max(0, tipOf(source.lineage).number - end.timeline) },
    (_, at) => end.timeline + 1 + at,
  );
  const histories = later.map(historyFile).filter((name) => !ownFiles.includes(name));
  return [...histories, ...nextSegment(end, source)].find((name) => !source.files.has(name));
}

/** A WAL sender reads the segment in which a timeline ends from the file of the following timeline. */
function nextSegment({ timeline, offset }: WalEnd, { lineage, segmentBytes, flushed }: Source): readonly string[] {
  const start = offset - (offset % segmentBytes);
  if (start >= flushed) return [];
  const at = lineage.findIndex(({ number, end }) => number >= timeline && (end === undefined || end > offset));
  const end = lineage[at]?.end;
  const file = lineage[end !== undefined && end < start + segmentBytes ? at + 1 : at];
  return file === undefined ? [] : [segmentName(file.number, start, segmentBytes)];
}
