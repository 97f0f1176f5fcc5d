// Counts the lines that match a pattern within a sliding window. The signal is alarming once the required count is
// reached, and stays so until a window has passed without that.
//
// A regular expression cannot be interrupted here. A caller with untrusted lines or patterns matches them elsewhere and
// calls `noteMatches`.
import type { Millis } from '@reknit/base';
import type { LogSignal } from '@reknit/model';

export interface LogPatternOptions {
  readonly name: string;
  readonly pattern: RegExp;
  /** The number of matches that raises the alarm, at least 1. */
  readonly count: number;
  readonly withinMs: Millis;
  /** Removes secrets from a line before it goes into an incident. By default nothing is removed. */
  readonly redact?: (line: string) => string;
}

/** This many matches are remembered beyond the required count, which is enough to show that there were many. */
const REMEMBERED_MIN = 100;
/** Only the beginning of a longer line is matched, because such a line is a dump and not a message. */
export const LINE_CHARACTERS_MAX = 4096;
/** A matching line is cut to this length for display. */
const SHOWN_CHARACTERS_MAX = 300;

export class LogPattern {
  readonly #options: LogPatternOptions;
  readonly #remembered: number;
  /** The times of the matches, oldest first. */
  #matches: number[] = [];
  /** The newest matching line, as it is shown. */
  #line = '';

  constructor(options: LogPatternOptions) {
    this.#options = options;
    this.#remembered = Math.max(REMEMBERED_MIN, options.count);
  }

  /** @returns how many of them matched */
  note(lines: readonly string[], at: number): number {
    const { pattern } = this.#options;
    let matched = 0;
    let last: string | undefined;
    for (const line of lines) {
      pattern.lastIndex = 0;
      const judged = line.length > LINE_CHARACTERS_MAX ? line.slice(0, LINE_CHARACTERS_MAX) : line;
      if (!pattern.test(judged)) continue;
      matched++;
      last = judged;
    }
    if (last !== undefined) this.noteMatches(matched, last, at);
    return matched;
  }

  /**
   * Records matches that were found elsewhere.
   * @param last the newest line that matched
   */
  noteMatches(matched: number, last: string, at: number): void {
    const { redact = asItIs } = this.#options;
    // The line is shortened after redaction, because half a secret would not be recognised.
    this.#line = redact(last).slice(0, SHOWN_CHARACTERS_MAX);
    const more = Array<number>(Math.min(matched, this.#remembered)).fill(at);
    this.#matches = [...this.#matches, ...more].slice(-this.#remembered);
  }

  /** Returns undefined while nothing has ever matched. */
  signal(now: number): LogSignal | undefined {
    const { name, count: wanted, withinMs } = this.#options;
    const newest = this.#matches.at(-1);
    if (newest === undefined) return undefined;
    const count = this.#matches.filter((at) => at > now - withinMs).length;
    return { kind: 'log', name, at: newest, line: this.#line, count, alarming: count >= wanted };
  }
}

const asItIs = (line: string): string => line;
