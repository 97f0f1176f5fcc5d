// Follows the logs of one instance, and keeps the history of their errors. Of a fast writer it reads only a sample.
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import type { TailPosition } from '@reknit/diagnosis';
import {
  type ErrorBlock,
  ErrorHistory,
  errorBlocksIn,
  finalErrorsIn,
  mayHoldErrors,
  NewLines,
  presentableLine,
  Rhythms,
} from '@reknit/diagnosis/causes';
import { type Mount, mountOf, readMounts } from '@reknit/linux';
import type { LogEnd } from '@reknit/model';
import { SeenSecrets } from './finding-secrets.js';
import { LogSource, type Piece } from './log-source.js';
import { OutcomeWatch } from './outcome-watch.js';
import type { SubjectView } from './subject-view.js';

/** One piece is parsed in a few milliseconds. The regular reading takes one, and an examination goes on while its time lasts. */
const PIECE_BYTES: number = 32 * 1024;
const BACKLOG_BYTES_MAX: number = 8 * 2 ** 20;
const BACKLOG_MS_MAX: Millis = 300;
/** Go prints every goroutine after the reason for its exit. */
const FINAL_BYTES_MAX: number = 128 * 1024;
const OTHER_LOGS_MAX = 3;
/** More is kept than is shown, because a secret of several lines is recognised by its first. */
const END_CHARACTERS_MAX = 8192;
const END_LINES = 20;

export class LogWatch {
  readonly errors: ErrorHistory = new ErrorHistory();
  readonly secrets: SeenSecrets = new SeenSecrets();
  readonly newLines: NewLines = new NewLines();
  readonly outcomes: OutcomeWatch = new OutcomeWatch();
  rhythms: Rhythms = new Rhythms();
  /** The number of errors so far, estimated where output was skipped. */
  errorCount = 0;
  /** When output was last skipped. */
  skippedAt: number = Number.NEGATIVE_INFINITY;
  #output: LogSource | undefined;
  #others: readonly LogSource[] = [];
  #lastOfOthers: { readonly at: number; readonly file: string; readonly lines: readonly string[] } | undefined;
  readonly #ends: WeakMap<LogSource, string> = new WeakMap();
  #reading: Promise<unknown> = Promise.resolve();

  get otherPaths(): readonly string[] {
    return this.#others.map(({ path }) => path);
  }

  /** @param startedAt the wall time of the start of its process */
  follow(paths: readonly string[], mounts: readonly Mount[], startedAt: number): void {
    this.#others = paths
      .slice(0, OTHER_LOGS_MAX)
      .map(
        (path) => this.#others.find((each) => each.path === path) ?? new LogSource(path, mountOf(path, mounts), { startedAt }),
      );
  }

  read(view: SubjectView, stamp: () => number, depth: 'sample' | 'backlog'): Promise<void> {
    const reading = this.#reading.then(() => this.#read(view, stamp(), depth));
    this.#reading = reading.catch(() => undefined);
    return reading;
  }

  /** Returns the errors with which one process ended its output and its other logs. */
  async finalErrors(
    view: SubjectView,
    run: { readonly from?: TailPosition | undefined; readonly to?: TailPosition | undefined },
    since: number,
  ): Promise<readonly ErrorBlock[]> {
    const text = await this.#outputOf(view).endBetween(run.from, run.to, FINAL_BYTES_MAX);
    const other = this.#lastOfOthers !== undefined && this.#lastOfOthers.at >= since ? this.#lastOfOthers : undefined;
    this.secrets.search(text);
    return [...finalErrorsIn(text.split('\n')), ...inFile(other?.file, finalErrorsIn(other?.lines ?? []))];
  }

  /** Returns the last lines of each log, as far as it has been read. */
  ends(redact: (text: string) => string): readonly LogEnd[] {
    return [this.#output ?? [], this.#others].flat().flatMap((source) => {
      const lines = redact(this.#ends.get(source) ?? '')
        .split('\n')
        .filter((line) => line.trim() !== '')
        .slice(-END_LINES)
        .map((line) => presentableLine(line, String));
      return lines.length === 0 ? [] : { ...(source !== this.#output && { file: redact(source.path) }), lines };
    });
  }

  #keepEnd(source: LogSource, text: string): void {
    const all = (this.#ends.get(source) ?? '') + text;
    const from = all.length <= END_CHARACTERS_MAX ? 0 : all.indexOf('\n', all.length - END_CHARACTERS_MAX) + 1;
    this.#ends.set(source, all.slice(from));
  }

  #outputOf({ logFile, managed }: SubjectView): LogSource {
    if (this.#output?.path === logFile) return this.#output;
    const mount = logFile === managed.instance.log.file ? mountOf(logFile, readMounts()) : undefined;
    return (this.#output = new LogSource(logFile, mount, managed.outputFrom));
  }

  async #read(view: SubjectView, at: number, depth: 'sample' | 'backlog'): Promise<void> {
    const deadline = depth === 'sample' ? 0 : performance.now() + BACKLOG_MS_MAX;
    const blocks: ErrorBlock[] = [];
    let [read, skipped] = [0, 0];
    for (const source of [this.#outputOf(view), ...this.#others]) {
      await this.outcomes.learnPast(source);
      for await (const piece of piecesOf(source, deadline)) {
        this.secrets.search(piece.text);
        const lines = piece.text.split('\n');
        const file = source === this.#output ? undefined : source.path;
        if (mayHoldErrors(piece.text)) blocks.push(...inFile(file, errorBlocksIn(lines)));
        if (file !== undefined) this.#lastOfOthers = { at, file, lines };
        this.rhythms.add(lines, at, piece.skippedBytes > 0 ? 'part' : 'all');
        this.newLines.add(lines, at);
        this.outcomes.addPiece(source, piece);
        this.#keepEnd(source, piece.text);
        read += piece.text.length;
        skipped += piece.skippedBytes;
      }
    }
    if (skipped > 0) this.skippedAt = at;
    const weight = 1 + skipped / Math.max(read, PIECE_BYTES);
    this.errors.add(blocks, at, weight);
    this.errorCount += weight * blocks.filter(({ severity }) => severity !== 'remark').length;
    await this.outcomes.finishReading(at, blocks, weight);
  }
}

const inFile = (file: string | undefined, blocks: readonly ErrorBlock[]): readonly ErrorBlock[] =>
  file === undefined ? blocks : blocks.map((block) => ({ ...block, file }));

/** After the deadline it skips to the last piece. */
async function* piecesOf(source: LogSource, deadline: Millis): AsyncGenerator<Piece> {
  for (; ; await nextTurn()) {
    const piece = await source.next(PIECE_BYTES, performance.now() < deadline ? BACKLOG_BYTES_MAX : PIECE_BYTES);
    if (piece !== undefined) yield piece;
    if (!piece?.hasMore) return;
  }
}
