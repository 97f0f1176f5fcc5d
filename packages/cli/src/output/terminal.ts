// The only writer of a command's standard output for people. On a terminal it keeps one line at the bottom that is rewritten
// in place; elsewhere that line is left out, and progress comes as plain lines now and then.
import type { OnStep } from '@reknit/operations/common';
import { createPaint, type Paint, sanitize, withoutColours } from './sanitize.js';

export type { Paint };

export interface Terminal {
  readonly paint: Paint;
  readonly width: number;
  readonly interactive: boolean;
  line(text?: string): void;
  /** Replaces the bottom line on a terminal. Elsewhere it prints a line, at most every few seconds. */
  progress(text: string): void;
  /** Removes the bottom line. */
  endProgress(): void;
}

const PROGRESS_EVERY_MS = 250;
const PLAIN_PROGRESS_EVERY_MS = 5000;
const WIDTH_DEFAULT = 100;
const ERASE_LINE = '\r\u001b[2K';

/** Lines that go to a file or a pipe are read by tools, so they are never broken. */
export const widthOf = (stream: NodeJS.WriteStream): number =>
  stream.isTTY === true ? stream.columns || WIDTH_DEFAULT : Number.POSITIVE_INFINITY;

export function createTerminal(stream: NodeJS.WriteStream = process.stdout): Terminal {
  const interactive = stream.isTTY === true;
  let bottom = '';
  let lastPlain = Number.NEGATIVE_INFINITY;
  // A pipe keeps every line, so it gets each text of one wait once.
  const printed = new Set<string>();
  const width = (): number => widthOf(stream);
  return {
    paint: createPaint(interactive && process.env.NO_COLOR === undefined && process.env.TERM !== 'dumb'),
    get width() {
      return width();
    },
    interactive,
    line: (given = '') => {
      const text = sanitize(given);
      stream.write(bottom === '' ? `${text}\n` : `${ERASE_LINE}${text}\n${bottom}`);
    },
    progress: (text) => {
      if (interactive) {
        bottom = truncate(sanitize(text), width() - 1);
        stream.write(`${ERASE_LINE}${bottom}`);
        return;
      }
      const now = performance.now();
      if (now - lastPlain < PLAIN_PROGRESS_EVERY_MS || printed.has(text)) return;
      printed.add(text);
      lastPlain = now;
      stream.write(`${sanitize(text)}\n`);
    },
    endProgress: () => {
      if (bottom !== '') stream.write(ERASE_LINE);
      bottom = '';
      printed.clear();
      lastPlain = Number.NEGATIVE_INFINITY;
    },
  };
}

/** Prints a line of another host on the stream that it has come from. */
export const printLine = (stream: 'stdout' | 'stderr', text: string): void => createTerminal(process[stream]).line(text);

/** A terminal that prints nothing, for a command that writes JSON. */
const silentTerminal = (): Terminal => ({
  paint: createPaint(false),
  width: WIDTH_DEFAULT,
  interactive: false,
  line: () => undefined,
  progress: () => undefined,
  endProgress: () => undefined,
});

export const terminalFor = ({ json }: { readonly json?: boolean | undefined }): Terminal =>
  json === true ? silentTerminal() : createTerminal();

export const visibleLength = (text: string): number => withoutColours(text).length;

const truncate = (text: string, width: number): string =>
  visibleLength(text) <= width ? text : `${withoutColours(text).slice(0, width - 1)}…`;

export const succeed = ({ line, paint }: Terminal, text: string): void => line(`  ${paint.green('✔')} ${text}`);

export const stepPrinter =
  (terminal: Terminal): OnStep =>
  (kind, text) => {
    if (kind === 'waiting') return terminal.progress(`  … waiting: ${text}`);
    terminal.endProgress();
    if (kind === 'done') succeed(terminal, text);
    else terminal.line(kind === 'begun' ? `  ${terminal.paint.dim('…')} ${text}` : `  ${text}`);
  };

/** The last lines of a demo or a drill. */
export function showVerdict(
  terminal: Terminal,
  objections: readonly string[],
  success: string,
  failure: string = 'Problems:',
): void {
  const { line, paint } = terminal;
  line();
  if (objections.length === 0) return succeed(terminal, paint.bold(success));
  line(`  ${paint.red('✗')} ${paint.bold(failure)}`);
  for (const objection of objections) line(`    ${objection}`);
}

/** Rewrites the bottom line regularly. @returns a function that ends the display */
export function keepProgress(terminal: Terminal, text: () => string): () => void {
  const timer = setInterval(() => terminal.progress(text()), PROGRESS_EVERY_MS);
  return () => {
    clearInterval(timer);
    terminal.endProgress();
  };
}
