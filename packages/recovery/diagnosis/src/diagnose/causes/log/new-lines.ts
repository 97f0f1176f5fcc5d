// Finds the lines that a program has not written before. It may explain a failure without any of the words that errors have.
import { mayHoldErrors } from './error-blocks.js';
import { checksumOfTemplate, requestIn, templateOf, unpack } from './lines.js';

/** The template that was seen longest ago gives way. */
const TEMPLATES_MAX = 200;
/** Of more lines than this in one reading only the last are looked at. */
const LINES_MAX = 50;
const TOLD_MAX = 2;
/** A person reads about this many lines, and passes over one that has come more often than this. */
const END_LINES = 20;
const RARE_COUNT_MAX = 3;

export interface NewLine {
  readonly line: string;
  readonly count: number;
  readonly firstAt: number;
  readonly lastAt: number;
}

export class NewLines {
  readonly #byTemplate: Map<string, NewLine> = new Map();

  /** The templates of its healthy time under earlier agents. */
  #earlier: ReadonlySet<number> = new Set();
  #usual: readonly number[] = [];

  recall(usual: readonly number[]): void {
    [this.#earlier, this.#usual] = [new Set(usual), usual];
  }

  /** It was healthy in this span. Returns all that is known to be usual. */
  learn(from: number, until: number): readonly number[] {
    const seen = [...this.#byTemplate].filter(([, { firstAt, lastAt }]) => firstAt <= until && lastAt > from);
    this.#usual = [...new Set([...seen.map(([template]) => checksumOfTemplate(template)), ...this.#usual])].slice(
      0,
      TEMPLATES_MAX,
    );
    return this.#usual;
  }

  add(output: readonly string[], at: number): void {
    const own = output.filter((line) => /^\S/.test(line) && requestIn(line) === undefined).slice(-LINES_MAX);
    for (const line of own.flatMap((each) => unpack(each).slice(0, 1))) {
      const key = templateOf(line);
      const { firstAt = at, count = 0 } = this.#byTemplate.get(key) ?? {};
      this.#byTemplate.delete(key);
      this.#byTemplate.set(key, { line, count: count + 1, firstAt, lastAt: at });
      if (this.#byTemplate.size > TEMPLATES_MAX) this.#byTemplate.delete(this.#byTemplate.keys().next().value!);
    }
  }

  /** Returns the last lines that were first written after that moment, the latest first. */
  since(moment: number): readonly NewLine[] {
    const fresh = [...this.#byTemplate].flatMap(([template, line]) =>
      line.firstAt > moment && !this.#earlier.has(checksumOfTemplate(template)) ? line : [],
    );
    return fresh.slice(-TOLD_MAX).reverse();
  }

  /** Returns the last rare complaint near the end of the log, or else its last line. */
  last(): NewLine | undefined {
    const end = [...this.#byTemplate.values()].slice(-END_LINES);
    return (
      end.findLast(({ line, count }) => count <= RARE_COUNT_MAX && (mayHoldErrors(line) || /warn/i.test(line))) ?? end.at(-1)
    );
  }
}
