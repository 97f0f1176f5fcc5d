// Copies a service's output, and the log files that it writes, into the ordinary log of its instance. `reknit logs`, the detectors
// and the examiner then read it like that of any program. The owner keeps the original, so each agent begins a new copy.
import { appendFileSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { attempt, type Millis } from '@reknit/base';
import type { TailPosition } from '@reknit/diagnosis';
import { isNamedAccessLog, LogSource, timeOfLine } from '@reknit/examine';
import { mountOf, readMounts, rooted } from '@reknit/linux';
import type { OutputLine } from '@reknit/owners';

const FILES_MAX = 3;
/** Of a log that grows faster, only a sample is copied. */
const PIECE_BYTES: number = 64 * 1024;
const MARKS_MAX = 256;
/** These say why systemd could not start the program. Its other lines would pass for the program's errors. */
const START_ERROR =
  /Failed (?:at step|to (?:execute|locate|load environment|run|spawn|create|set\b))|Refusing to start|Trigger limit hit/;
/** The name of the unit would pass for that of the file which is missing. */
const UNIT_PREFIX = /^[\w:.@\\-]+\.(?:service|socket|mount|automount|swap|path|timer): /;

/** A link in a container's file system must not lead out of it. */
export const belowRoot = (path: string): string =>
  path.replace(/^(\/proc\/\d+\/root)(\/.*)$/, (_, root, below) => rooted(root, below));

/** Returns the lines of a log's last `spanMs`. Their times are compared only with each other, because their zone may be unknown. */
function endOf(text: string, spanMs: Millis): string {
  if (spanMs < 0) return '';
  const lines = text.split('\n');
  const times = lines.map(timeOfLine);
  const last = times.findLast((time) => time !== undefined);
  return last === undefined
    ? text
    : lines.slice(times.findIndex((time) => time !== undefined && time >= last - spanMs)).join('\n');
}

export class OutputCopy {
  readonly #path: string;
  readonly #onLines: (text: string) => void;
  #files: readonly LogSource[] = [];
  #known: readonly string[] = [];
  /** Where the last lines begin, with their times. */
  #marks: readonly { readonly at: number; readonly position: TailPosition }[] = [];
  #reading: Promise<void> = Promise.resolve();

  constructor(path: string, onLines: (text: string) => void) {
    this.#onLines = onLines;
    this.#path = path;
    attempt(() => mkdirSync(dirname(path), { recursive: true, mode: 0o700 }));
    attempt(() => writeFileSync(path, '', { mode: 0o600 }));
  }

  get hasFiles(): boolean {
    return this.#files.length > 0;
  }

  /** Its access logs, and the files that were too many. */
  get uncopied(): readonly string[] {
    return this.#known.filter((path) => this.#files.every((each) => each.path !== path));
  }

  add(lines: readonly Omit<OutputLine, 'cursor'>[]): void {
    // The process that systemd has forked for the program writes such lines too, and counts as the program.
    const kept = lines
      .filter(({ isFromOwner, text }) => !isFromOwner || START_ERROR.test(text))
      .map(({ at, text }) => ({ at, text: text.replace(UNIT_PREFIX, '') }));
    if (kept.length === 0) return;
    let { file, offset } = this.#end();
    const marks = kept.map(({ at, text }) => {
      const position = { file, offset };
      offset += Buffer.byteLength(text) + 1;
      return { at, position };
    });
    this.#marks = [...this.#marks, ...marks].slice(-MARKS_MAX);
    const added = `${kept.map(({ text }) => text).join('\n')}\n`;
    attempt(() => appendFileSync(this.#path, added, { mode: 0o600 }));
    this.#onLines(added);
  }

  /** Returns where the output after this moment begins. */
  positionAfter(moment: number): TailPosition {
    return this.#marks.find(({ at }) => at > moment)?.position ?? this.#end();
  }

  /** Adds log files to those that are copied. @param backBytes how much of their present content is copied too */
  follow(paths: readonly string[], backBytes = 0): void {
    this.#known = paths.map(belowRoot);
    // Only a few are copied, so a log of errors goes first.
    const wanted = this.#known
      .filter((path) => !isNamedAccessLog(path))
      .sort((a, b) => Number(/err/.test(basename(b))) - Number(/err/.test(basename(a))))
      .slice(0, FILES_MAX);
    const fresh = wanted.filter((path) => this.uncopied.includes(path));
    if (fresh.length === 0) return;
    const mounts = readMounts();
    const sources = fresh.map((path) => new LogSource(path, mountOf(path, mounts)).startingBack(backBytes));
    const kept = this.#files.toSorted((a, b) => Number(wanted.includes(b.path)) - Number(wanted.includes(a.path)));
    this.#files = [...sources, ...kept].slice(0, FILES_MAX);
  }

  /**
   * Copies what the log files have gained.
   * @param at the time that these lines count as written
   * @param range.from what was written before this moment is left out
   */
  readFiles(at: number, { from }: { readonly from?: number | undefined } = {}): Promise<void> {
    this.#reading = this.#reading.then(async () => {
      for (const source of this.#files) {
        const gained = (await source.next(PIECE_BYTES, PIECE_BYTES))?.text.trimEnd();
        const text = gained && from !== undefined ? endOf(gained, source.writtenAt - from) : gained;
        if (text) this.add([{ at, text, isFromOwner: false }]);
      }
    });
    return this.#reading;
  }

  #end(): TailPosition {
    const stats = attempt(() => statSync(this.#path));
    return { file: stats?.ino ?? 0, offset: stats?.size ?? 0 };
  }
}
