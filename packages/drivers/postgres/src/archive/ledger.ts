// Which WAL the archive may still lack. PostgreSQL knows that only on the primary, so the primary notes it where it replicates: in
// the comment on Reknit's role, which no publication and no event trigger sees. An outdated ledger names too much, never too little.
import { readJson } from '@reknit/base';
import * as v from 'valibot';
import { REPLICATION_USER, sqlText } from '../names.js';
import { historyFile, type Lineage, segmentStart, tipOf } from '../timelines.js';
import { isArchivable, isSegment, segmentName, timelineOf } from './wal-files.js';

export interface Ledger {
  /** The incarnation of the primary that has written it, and its timeline. */
  readonly writer: string;
  readonly timeline: number;
  /** The start of the segment that was being written. All before it are archived, except those in the lists. */
  readonly next: number;
  /** These wait for the writer's archiver. */
  readonly queued: readonly string[];
  /** The writer lacks these, or holds them back because the archive refuses them. */
  readonly unqueued: readonly string[];
}

export const READ_LEDGER: string = `shobj_description(to_regrole('${REPLICATION_USER}'), 'pg_authid')`;

export const writingLedger = (text: string | null): string =>
  `comment on role ${REPLICATION_USER} is ${text === null ? 'null' : sqlText(text)}`;

/** That is 16 TB with segments of the usual size. */
const RUN_MAX = 1_000_000;

/** A name, and the number of consecutive segments that begin with it. */
type Run = [string, number];

const NATURAL = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const RUNS = v.array(v.tuple([v.pipe(v.string(), v.check(isArchivable)), v.pipe(NATURAL, v.maxValue(RUN_MAX))]));
const STORED = v.object({
  format: v.literal(1),
  writer: v.string(),
  timeline: NATURAL,
  next: NATURAL,
  queued: RUNS,
  unqueued: RUNS,
});

const nameAfter = (name: string, count: number, segmentBytes: number): string =>
  isSegment(name) ? segmentName(timelineOf(name), segmentStart(name, segmentBytes) + count * segmentBytes, segmentBytes) : name;

export function encodeLedger({ writer, timeline, next, queued, unqueued }: Ledger, segmentBytes: number): string {
  const runsOf = (names: readonly string[]): readonly Run[] => {
    const runs: Run[] = [];
    for (const name of [...new Set(names)].sort()) {
      const last = runs.at(-1);
      if (last !== undefined && last[1] < RUN_MAX && nameAfter(...last, segmentBytes) === name) last[1]++;
      else runs.push([name, 1]);
    }
    return runs;
  };
  return JSON.stringify({ format: 1, writer, timeline, next, queued: runsOf(queued), unqueued: runsOf(unqueued) });
}

/** Returns undefined for any other comment. */
export function decodeLedger(text: string | null, segmentBytes: number): Ledger | undefined {
  const stored = readJson(STORED, () => text ?? undefined);
  if (stored === undefined) return undefined;
  const namesOf = (runs: readonly Run[]): readonly string[] =>
    runs.flatMap(([name, length]) => Array.from({ length }, (_, at) => nameAfter(name, at, segmentBytes)));
  const { writer, timeline, next, queued, unqueued } = stored;
  return { writer, timeline, next, queued: namesOf(queued), unqueued: namesOf(unqueued) };
}

/** Returns the files that earlier primaries may have had in their queues. A segment belongs to the timeline in which it ends. */
export function inheritedFiles({ timeline, next, queued }: Ledger, lineage: Lineage, segmentBytes: number): readonly string[] {
  const tip = tipOf(lineage);
  if (timeline >= tip.number) return [];
  const names = lineage.filter(({ number }) => number > timeline && number < tip.number).map(({ number }) => historyFile(number));
  for (let end = next + segmentBytes; end <= tip.begin; end += segmentBytes)
    names.push(segmentName(lineage.findLast(({ begin }) => begin < end)!.number, end - segmentBytes, segmentBytes));
  return [...queued, ...names];
}

/** Returns those of the files that are archived, or lie on a timeline after its end. */
export function settledFiles(ledger: Ledger, names: readonly string[], segmentBytes: number): readonly string[] {
  const open = new Set([...ledger.queued, ...ledger.unqueued]);
  const current = segmentName(ledger.timeline, ledger.next, segmentBytes);
  return names.filter((name) => name < current && !open.has(name));
}
