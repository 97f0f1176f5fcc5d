// Reads the access logs that a service holds open: what they gain, also across a rotation, and samples of their past.
import { basename, dirname } from 'node:path';
import type { TailPosition } from '@reknit/diagnosis';
import { AccessLineReader, type DatedRequest, isSuccess, type LoggedRequest } from '@reknit/diagnosis/causes';
import type { Mount } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { timeOfLine } from './line-time.js';
import { LogSource, type Piece } from './log-source.js';

/** A web server may have a log for each site. */
export const ACCESS_LOGS_MAX = 16;
/** Of a log that gains more between two readings, only its last lines are read. */
const PIECE_BYTES: number = 32 * 1024;
/** The past is the end of the log, and a small piece at each of these distances from it. A long outage fills the end alone. */
const PAST = { endBytes: 64 * 1024, pieceBytes: 8 * 1024, distances: [2 ** 18, 2 ** 20, 2 ** 22, 2 ** 24, 2 ** 26, 2 ** 30] };
/** With fewer successes than this, the log before the last rotation is read too. */
const PAST_SUCCESSES_MIN = 50;
const ROTATED_NAMES_MAX = 64;
const ROTATION_SUFFIX = /(?:\.\d{1,2}|-\d{8,10})$/;

export const isNamedAccessLog = (path: string): boolean => /access/i.test(basename(path));
export const beforeRotation = (path: string): string => path.replace(ROTATION_SUFFIX, '');
/** The directory of a container's log changes with its process. */
export const nameOfLog = (path: string): string => basename(beforeRotation(path));

export class AccessLog {
  readonly source: LogSource;
  readonly #mount: Mount;
  /** A service writes to the renamed file until it is told to open the new one, which some never are. */
  #renamed: LogSource | undefined;
  #searchedFor: number | undefined;

  constructor(path: string, mount: Mount) {
    this.source = new LogSource(path, mount);
    this.#mount = mount;
  }

  /** Returns what it has gained, the older piece first. */
  async read(): Promise<readonly Piece[]> {
    const before = this.source.position;
    const piece = await this.source.next(PIECE_BYTES, PIECE_BYTES);
    if (before !== undefined && before.file !== this.source.file && before.file !== this.#searchedFor) {
      this.#searchedFor = before.file;
      this.#renamed = await this.#findRenamed(before);
    }
    const rest = await this.#renamed?.next(PIECE_BYTES, PIECE_BYTES);
    if (piece !== undefined && rest === undefined) this.#renamed = undefined;
    return [rest, piece].filter((each) => each !== undefined);
  }

  async #findRenamed(position: TailPosition): Promise<LogSource | undefined> {
    for (const path of await rotationsOf(this.source.path, this.#mount)) {
      const stats = await this.#mount.lane.run(this.#mount.path, () => fs.promises.stat(path));
      if (stats?.ino === position.file) return new LogSource(path, this.#mount, position);
    }
    return undefined;
  }
}

/** Returns the uncompressed files that a rotation has left of this log, the newest first as far as their names tell. */
async function rotationsOf(path: string, mount: Mount): Promise<readonly string[]> {
  const [directory, name] = [dirname(path), basename(path)];
  const names = (await mount.lane.run(mount.path, () => fs.promises.readdir(directory))) ?? [];
  const own = names.filter((each) => each !== name && each.startsWith(name) && !/\.(?:gz|xz|zst|bz2)$/.test(each));
  const rankOf = (each: string): number => Number(each === `${name}.1`);
  return own
    .sort((a, b) => rankOf(b) - rankOf(a) || (a < b ? 1 : -1))
    .slice(0, ROTATED_NAMES_MAX)
    .map((each) => `${directory}/${each}`);
}

export function requestsIn<Line extends { readonly text: string }>(
  lines: readonly Line[],
): readonly (LoggedRequest & { line: Line })[] {
  const reader = new AccessLineReader();
  return lines.flatMap((line) => {
    const request = reader.read(line.text);
    return typeof request === 'object' ? { ...request, line } : [];
  });
}

/**
 * Returns samples of the requests in a log, the oldest first. The zone of its times may be unknown, so its last line is dated by
 * the file, and the others by their distance from that. A line without a time counts as old.
 * @param mount is undefined for a log in the agent's own directory, which is rotated by the agent
 */
export async function pastRequests(path: string, mount: Mount | undefined): Promise<readonly DatedRequest[]> {
  const own = await sample(new LogSource(path, mount), nameOfLog(path));
  if (own === undefined || mount === undefined || own.filter(isSuccess).length >= PAST_SUCCESSES_MIN) return own ?? [];
  const [rotated] = await rotationsOf(path, mount);
  return rotated === undefined ? own : [...((await sample(new LogSource(rotated, mount), nameOfLog(path))) ?? []), ...own];
}

/** Returns undefined for a log that has other lines, and no request. */
async function sample(source: LogSource, log: string): Promise<readonly DatedRequest[] | undefined> {
  const linesOf = (text: string): readonly { text: string }[] => text.split('\n').map((line) => ({ text: line }));
  let piece = await source.pieceBack(PAST.endBytes, PAST.endBytes);
  const end = linesOf(piece.text);
  let requests = requestsIn(end);
  if (requests.length === 0) return piece.text === '' ? [] : undefined;
  for (const distance of PAST.distances) {
    if (piece.isFirst) break;
    piece = await source.pieceBack(distance, PAST.pieceBytes);
    requests = [...requestsIn(linesOf(piece.text)), ...requests];
  }
  const last = timeOfLine(end.findLast(({ text }) => timeOfLine(text) !== undefined)?.text ?? '');
  return requests.map(({ line, ...request }) => {
    const time = timeOfLine(line.text);
    const at = time === undefined || last === undefined ? 0 : source.writtenAt - Math.max(0, last - time);
    return { ...request, at, log, weight: 1 };
  });
}
