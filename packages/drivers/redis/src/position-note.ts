// The file that tells how far the files of a Redis reach. Redis forgets its offset with its process, so the agent notes which offset
// went with which size of the append-only file. The position is then computed from the files as they are, and so shrinks with them.
import { basename } from 'node:path';
import { readJson } from '@reknit/base';
import { isWithin } from '@reknit/failover';
import type { Extent, FileScan, Position } from '@reknit/model';
import * as v from 'valibot';
import { bytesOf, type StoredFiles } from './stored-files.js';

/** The stream also carries a PING every ten seconds and a GETACK at a shutdown, which may have come after the last mark. */
const UNLOGGED_BYTES: number = 14 + 37;
const MARKS_MAX = { first: 12, last: 8 } as const;

/** A history, and those that it comes from. */
export interface Line {
  readonly history: string;
  readonly ancestors: readonly Position[];
  /** What is added to the server's own offset, which begins at 0 after a restart of all instances. */
  readonly shift: number;
}

export interface Mark extends Position {
  readonly at: number;
  readonly replicationId: string;
  /** It is absent for a primary that never had a replica, whose offset does not count its writes. */
  readonly shift?: number | undefined;
  /** It names the first part of the append-only file, and `bytes` is the size of the others. */
  readonly base?: string | undefined;
  readonly bytes?: number | undefined;
}

export interface Note {
  readonly dataset: string;
  /** The process, and its replication id and role, when it was last seen in this line. */
  readonly runId: string;
  readonly replicationId: string;
  readonly wasPrimary: boolean;
  readonly line: Line;
  /** The line that it enters next: that of its primary, or its own, which has no history before the promotion. */
  readonly next?: (Omit<Line, 'history'> & { readonly history?: string | undefined; readonly hasTail: boolean }) | undefined;
  readonly marks: readonly Mark[];
  /** The append-only file as Reknit's last server left it. It is absent while one writes, and if no agent saw that one exit. */
  readonly rest?: { readonly base: string; readonly bytes: number } | undefined;
}

const POSITION = { history: v.string(), offset: v.number() };
const LINE = { history: v.string(), ancestors: v.array(v.object(POSITION)), shift: v.number() };
const amount = v.optional(v.number());
const NOTE = v.object({
  ...{ dataset: v.string(), runId: v.string(), replicationId: v.string(), wasPrimary: v.boolean(), line: v.object(LINE) },
  next: v.optional(v.object({ ...LINE, history: v.optional(v.string()), hasTail: v.boolean() })),
  marks: v.array(
    v.object({
      ...POSITION,
      at: v.number(),
      replicationId: v.string(),
      shift: amount,
      base: v.optional(v.string()),
      bytes: amount,
    }),
  ),
  rest: v.optional(v.object({ base: v.string(), bytes: v.number() })),
});

/** A note that cannot be read counts as none, so the position is unknown. */
export const parseNote = (text = ''): Note | undefined => readJson(NOTE, () => text);

export const nameOfBase = ({ base, header }: StoredFiles): string => `${basename(base.path)} ${base.bytes} ${header.savedAt}`;

export const isOnLine = ({ history, ancestors }: Line, position: Position): boolean =>
  position.history === history || isWithin(position, ancestors);

const kindOf = ({ history, replicationId, shift, base }: Mark): string => [history, replicationId, shift, base].join();

/** Returns the same list if the mark follows from the last one. The first of each kind stays, for files that are cut short. */
export function withMark(marks: readonly Mark[], mark: Mark): readonly Mark[] {
  const last = marks.at(-1);
  const drift = ({ offset, bytes, shift }: Mark): number => (bytes === undefined || shift === undefined ? 0 : offset - bytes);
  if (last !== undefined && kindOf(last) === kindOf(mark) && drift(last) === drift(mark)) return marks;
  const all = [...marks, mark];
  const firsts = all.filter((each, at) => at === 0 || kindOf(each) !== kindOf(all[at - 1]!)).slice(-MARKS_MAX.first);
  return all.filter((each, at) => firsts.includes(each) || at >= all.length - MARKS_MAX.last);
}

interface Estimate extends Position {
  readonly atMost?: number;
}

const advanced = ({ history, offset, shift }: Mark, bytes: number): Position => ({
  history,
  offset: shift === undefined ? offset : offset + bytes,
});

function byLog({ marks }: Note, files: StoredFiles, size: number): Estimate | undefined {
  const own = marks.filter(({ base }) => base === nameOfBase(files));
  const mark = own.findLast(({ bytes = 0 }) => bytes <= size);
  if (mark === undefined) return undefined;
  const position = advanced(mark, size - (mark.bytes ?? 0));
  return mark === own.at(-1) && mark.shift !== undefined ? { ...position, atMost: position.offset + UNLOGGED_BYTES } : position;
}

function bySnapshot({ marks, next }: Note, { header, increments }: StoredFiles, size: number): Estimate | undefined {
  const { replicationId, offset = 0, savedAt = 0 } = header;
  const mark = marks.findLast((each) => each.replicationId === replicationId && each.shift !== undefined);
  const named = mark ?? (replicationId !== undefined && next?.history === replicationId ? next : undefined);
  if (named !== undefined) return { history: named.history!, offset: offset + named.shift! + size };
  // A snapshot has all writes from before its time, which it states in whole seconds. A full copy may have replaced a tail.
  const earlier = marks.findLast(({ at, shift }) =>
    shift === undefined ? at < savedAt + 1000 : at <= savedAt && increments.length > 0,
  );
  return replicationId !== undefined || next?.hasTail === true ? undefined : earlier && advanced(earlier, size);
}

export interface Reading extends Pick<FileScan, 'extent' | 'hasOutsideWrites'> {
  /** Without an extent, whether the note has an ordinary reason to lack one. */
  readonly isUnrecorded?: boolean;
  /** The extent rests on more than the size of a file that anybody may have written. */
  readonly isExact?: boolean;
}

/** Says what the files hold. Of an append-only file that somebody else has continued, the extent covers the part before that. */
export function readFiles(note: Note | undefined, files: StoredFiles | undefined): Reading {
  if (note === undefined || files === undefined) return { isUnrecorded: true };
  const size = bytesOf(files.increments);
  const rest = files.increments.length > 0 ? note.rest : undefined;
  const isSameLog = rest?.base === nameOfBase(files);
  if (isSameLog && size > rest.bytes) return { extent: extentOfFiles(note, files, rest.bytes), hasOutsideWrites: true };
  const extent = extentOfFiles(note, files, size);
  // A person may have removed the append-only file, so that the server's own last snapshot begins a new one.
  const isOwnSnapshot = extent !== undefined && size === 0 && files.header.replicationId !== undefined;
  if (rest !== undefined && !isSameLog && !isOwnSnapshot && isNewerThanMarks(note, files)) return { hasOutsideWrites: true };
  const isExact = files.increments.length > 0 ? isSameLog && size === rest.bytes : files.header.replicationId !== undefined;
  if (extent !== undefined) return { extent, isExact };
  // A full copy and a promotion change the files before the next mark describes them.
  return { isUnrecorded: note.next !== undefined || isOwnLog(note, files) || !isNewerThanMarks(note, files) };
}

/** Older files are those of an adoption or a restore, or have been put back. A snapshot states its time in whole seconds. */
function isNewerThanMarks({ marks }: Note, files: StoredFiles): boolean {
  const isKnown = marks.some(({ base }) => base === nameOfBase(files));
  return !isKnown && marks.length > 0 && (files.header.savedAt ?? files.base.writtenAt) + 1000 > marks.at(-1)!.at;
}

/** Reknit's own server has left this append-only file, or was last seen writing a new one. */
const isOwnLog = ({ marks, rest }: Note, { increments }: StoredFiles): boolean =>
  increments.length > 0 && (rest !== undefined || marks.at(-1)?.base === undefined);

/** Returns undefined for files that the note does not describe. */
function extentOfFiles(note: Note, files: StoredFiles, size: number): Extent | undefined {
  const estimate = byLog(note, files, size) ?? bySnapshot(note, files, size);
  if (estimate === undefined) return undefined;
  const { next } = note;
  const { offset, atMost } = estimate;
  const line = next?.history !== undefined && (!next.hasTail || next.history === estimate.history) ? next : note.line;
  const ends = [...line.ancestors, { history: line.history!, offset: Number.POSITIVE_INFINITY }];
  const from = ends.findIndex(({ history }) => history === estimate.history);
  if (from < 0) return undefined;
  // What was appended beyond the end of a history belongs to the next one.
  const at = ends.findIndex((end, index) => index >= from && offset <= end.offset);
  const { writtenAt } = files.increments.at(-1) ?? files.base;
  return { position: { history: ends[at]!.history, offset }, atMost, ancestors: ends.slice(0, at), writtenAt };
}
