// Holds each series of a metric against a threshold by itself, as PromQL does: each has its own rate and its own time beyond the
// limit, and one that breaks the threshold is enough. Only the series of the last page are remembered.

import type { MetricSignal } from '@reknit/model';
import type { Sample } from './prometheus-text.js';
import type { Threshold } from './spec.js';
import { MetricJudge } from './threshold.js';

/** Labels come from the program, and go into incidents. */
const SERIES_CHARACTERS_MAX = 200;

export class SeriesJudge {
  readonly #name: string;
  readonly #threshold: Threshold;
  readonly #redact: (text: string) => string;
  /** There is one judge for each series, keyed by its labels. */
  #judges: Map<string, MetricJudge> = new Map();
  #last: MetricSignal | undefined;

  constructor(name: string, threshold: Threshold, redact: (text: string) => string) {
    this.#name = name;
    this.#threshold = threshold;
    this.#redact = redact;
  }

  /** Whether the last page had a series with the declared labels. */
  get hasSeries(): boolean {
    return this.#judges.size > 0;
  }

  /** Returns the signal of the worst series of one page, or undefined if nothing is known. */
  note(samples: readonly Sample[], at: number): MetricSignal | undefined {
    const before = this.#judges;
    this.#judges = new Map();
    const wanted = Object.entries(this.#threshold.labels);
    let worst: { readonly signal: MetricSignal; readonly series: string } | undefined;
    for (const { labels, value } of samples) {
      if (Number.isNaN(value) || !wanted.every(([label, text]) => (labels.get(label) ?? '') === text)) continue;
      const series = seriesOf(labels);
      if (this.#judges.has(series)) continue;
      const judge = before.get(series) ?? new MetricJudge(this.#name, this.#threshold);
      this.#judges.set(series, judge);
      const signal = judge.note(value, at);
      if (signal !== undefined && (worst === undefined || this.#isWorse(signal, worst.signal))) worst = { signal, series };
    }
    // A series that is gone breaks no threshold any more.
    if (worst === undefined) this.#last = this.#last?.breached ? { ...this.#last, at, breached: false, forMs: 0 } : undefined;
    else if (worst.series === '') this.#last = worst.signal;
    else this.#last = { ...worst.signal, series: `{${this.#redact(worst.series).slice(0, SERIES_CHARACTERS_MAX)}}` };
    return this.#last;
  }

  /** The page could not be read. */
  missed(): void {
    this.#judges.clear();
  }

  #isWorse(one: MetricSignal, other: MetricSignal): boolean {
    if (one.breached !== other.breached) return one.breached;
    if (one.forMs !== other.forMs) return one.forMs > other.forMs;
    return this.#threshold.comparison.startsWith('<') ? one.value < other.value : one.value > other.value;
  }
}

const seriesOf = (labels: Sample['labels']): string =>
  [...labels]
    .map(([label, text]) => `${label}=${JSON.stringify(text)}`)
    .sort()
    .join();
