// Counts a program's errors by template, to tell which are new. An error that was as frequent while the program was well is no evidence.
import type { Millis } from '@reknit/base';
import type { MeasuredError } from '@reknit/model';
import type { LoggedError } from '../facts.js';
import type { ErrorBlock } from './error-blocks.js';
import { templateOf } from './lines.js';

/** The template that was seen longest ago gives way. */
const TEMPLATES_MAX = 100;
const REQUESTS_MAX = 8;
const REQUESTS_TOLD_MAX = 3;
const REMEMBERED_MS: Millis = 30 * 60_000;
/** An error is new if it has become this many times as frequent. */
const RATE_FACTOR = 5;
const REPEATS_MIN = 3;
/** An error that comes back after a longer pause than a restart makes has begun anew. */
const PAUSE_MS_MAX: Millis = 6000;
const SURGE_COUNT_MIN = 10;
/** A surge ends after this long without its error, and counts as the usual state after a day. */
const SURGE_QUIET_MS: Millis = 60_000;
const SURGE_MS_MAX: Millis = 24 * 3_600_000;

/** The output between two reads of the log. */
interface Period {
  readonly from: number;
  readonly to: number;
  wasWell: boolean;
  /** Its clients failed, whatever its probes said. */
  wasFailing?: true;
}

interface Template {
  block: ErrorBlock;
  counts: { readonly period: Period; count: number }[];
  surgeSince?: number | undefined;
  /** The requests during which it has come, by their path without its query. */
  readonly requests: Map<string, { readonly url: string; readonly count: number; readonly lastAt: number }>;
}

interface ErrorSeries extends Pick<MeasuredError, 'readings'> {
  readonly template: string;
  readonly block: ErrorBlock;
}

/** A runtime may print its warnings, as of a deprecation, with a stack trace. */
const WARNING = /[a-z]Warning\b/;

const keyOf = ({ headline, place = '' }: ErrorBlock): string => `${templateOf(headline)} ${place}`;
const total = (counts: Template['counts']): number => Math.round(counts.reduce((sum, { count }) => sum + count, 0));

/** The rarest path gives way, so that a scanner does not push out the one that fails again and again. */
function noteRequest({ requests }: Template, url: string, at: number): void {
  const path = url.split('?')[0]!;
  if (!requests.has(path) && requests.size >= REQUESTS_MAX)
    requests.delete([...requests].reduce((rarest, each) => (each[1].count < rarest[1].count ? each : rarest))[0]);
  requests.set(path, { url, count: (requests.get(path)?.count ?? 0) + 1, lastAt: at });
}

function requestsSince({ requests }: Template, since: number): Pick<LoggedError, 'requests'> {
  const recent = [...requests.values()].filter(({ lastAt }) => lastAt > since).sort((a, b) => b.count - a.count);
  return recent.length === 0 ? {} : { requests: recent.slice(0, REQUESTS_TOLD_MAX).map(({ url }) => url) };
}

export class ErrorHistory {
  readonly #templates: Map<string, Template> = new Map();
  readonly #periods: Period[] = [];

  /** Adds the errors that were written since the last call. @param weight is above 1 if only a part of the output was read */
  add(blocks: readonly ErrorBlock[], at: number, weight = 1): void {
    const period = { from: this.#periods.at(-1)?.to ?? at, to: at, wasWell: false };
    this.#periods.push(period);
    while (this.#periods[0]!.to < at - REMEMBERED_MS) this.#periods.shift();
    for (const block of blocks) {
      const key = keyOf(block);
      const template = this.#templates.get(key) ?? { block, counts: [], requests: new Map() };
      const last = template.counts.at(-1);
      template.block = block;
      if (block.request !== undefined) noteRequest(template, block.request, at);
      if (last?.period === period) last.count += weight;
      else template.counts = [...template.counts.filter((each) => each.period.to >= at - REMEMBERED_MS), { period, count: 1 }];
      this.#templates.delete(key);
      this.#templates.set(key, template);
      if (this.#templates.size > TEMPLATES_MAX) this.#templates.delete(this.#templates.keys().next().value!);
    }
  }

  /** The program was well during all of this time. */
  noteWell(from: number, to: number): void {
    for (let at = this.#periods.length - 1; at >= 0; at--) {
      const period = this.#periods[at]!;
      if (period.wasWell || period.from < from) return;
      period.wasWell = period.to <= to && period.wasFailing !== true;
    }
  }

  /** The process has exited by itself. That it still ran after its last errors does not make them usual. */
  noteUnwell(since: number): void {
    for (const period of this.#periods) if (period.to > since) period.wasWell = false;
  }

  /** It has failed its clients during this time, so these errors must not pass for usual when they come back. */
  noteFailing(from: number, to: number): void {
    for (const period of this.#periods)
      if (period.to >= from && period.from < to) Object.assign(period, { wasWell: false, wasFailing: true });
  }

  /** Returns the errors that are new or much more frequent since then, the latest first. */
  newSince(since: number): readonly LoggedError[] {
    return [...this.#templates.values()].flatMap((template) => this.#ifNew(template, since) ?? []).reverse();
  }

  /** The log was last read then. */
  get readAt(): number {
    return this.#periods.at(-1)?.to ?? 0;
  }

  /** Returns for how long the program was well in this span. */
  wellMsBetween(from: number, until: number): Millis {
    // A period is marked only with the next sample.
    const wasWell = (at: number): boolean => this.#periods[at]!.wasWell || this.#periods[at - 1]?.wasWell === true;
    const periods = this.#periods.filter((each, at) => each.to > from && each.to <= until && wasWell(at));
    return periods.reduce((sum, each) => sum + each.to - each.from, 0);
  }

  /** Returns the errors that were read in this span, by their message alone, because the place moves with each release. */
  between(from: number, until: number): readonly ErrorSeries[] {
    const found = new Map<string, { readonly block: ErrorBlock; readonly counts: Map<Period, number> }>();
    for (const { block, counts: all } of this.#templates.values()) {
      if (block.severity === 'remark' || WARNING.test(block.headline)) continue;
      const own = all.filter(({ period }) => period.to > from && period.to <= until);
      if (own.length === 0) continue;
      const template = templateOf(block.headline);
      const counts = found.get(template)?.counts ?? new Map<Period, number>();
      for (const { period, count } of own) counts.set(period, count + (counts.get(period) ?? 0));
      found.set(template, { block, counts });
    }
    return [...found].map(([template, { block, counts }]) => {
      const readings = [...counts].map(([period, count]) => ({ from: period.from, at: period.to, count }));
      return { template, block, readings: readings.sort((a, b) => a.at - b.at) };
    });
  }

  headlinesSince(since: number): readonly string[] {
    return [...this.#templates.values()].flatMap(({ block, counts }) =>
      counts.at(-1)!.period.to > since ? [block.headline] : [],
    );
  }

  /** True if the program wrote this error only before then, or as often while it was well. */
  isUsual(block: ErrorBlock, since: number): boolean {
    const template = this.#templates.get(keyOf(block));
    return template !== undefined && this.#ifNew(template, since) === undefined;
  }

  /** Returns when this error was last read, if it ever was. */
  lastReadAt(block: ErrorBlock): number | undefined {
    return this.#templates.get(keyOf(block))?.counts.at(-1)?.period.to;
  }

  /** Returns the new errors that keep coming. They stay new for as long as they do. */
  trackSurges(since: number, now: number): readonly LoggedError[] {
    return [...this.#templates.values()].flatMap((template) => {
      const isOver = now - template.counts.at(-1)!.period.to > SURGE_QUIET_MS;
      if (isOver || now - (template.surgeSince ?? now) > SURGE_MS_MAX) template.surgeSince = undefined;
      const error = isOver || template.block.severity === 'remark' ? undefined : this.#ifNew(template, since);
      if (error === undefined) return [];
      if (error.count >= SURGE_COUNT_MIN && error.lastAt > error.firstAt) template.surgeSince ??= error.firstAt;
      return template.surgeSince === undefined ? [] : [{ ...error, firstAt: template.surgeSince }];
    });
  }

  #ifNew(template: Template, since: number): LoggedError | undefined {
    const { block, counts, surgeSince } = template;
    const lastAt = counts.at(-1)!.period.to;
    if (lastAt <= since) return undefined;
    const start = surgeSince === undefined ? since : Math.min(since, surgeSince - 1);
    const isBefore = ({ to, wasWell }: Period): boolean => wasWell && to <= start;
    const recent = counts.filter(({ period }) => period.to > start);
    const [count, countBefore] = [total(recent), total(counts.filter(({ period }) => isBefore(period)))];
    const first = recent[0]!.period;
    if (countBefore > 0 && surgeSince === undefined) {
      const wellMs = this.#periods.filter(isBefore).reduce((sum, { from, to }) => sum + to - from, 0);
      const expected = (countBefore / Math.max(1, wellMs)) * (this.#periods.at(-1)!.to - first.from);
      if (count < Math.max(REPEATS_MIN, RATE_FACTOR * expected)) return undefined;
    }
    const wasTolerated = recent.filter(({ period }) => period.wasWell).length > 1;
    const { from, to } = counts.findLast(
      ({ period }, at) => at === 0 || period.from - counts[at - 1]!.period.to > PAUSE_MS_MAX,
    )!.period;
    const counted = { wasTolerated, began: { from, to }, count, countBefore, firstAt: first.to, lastAt };
    return { ...block, source: 'log', ...counted, ...requestsSince(template, start) };
  }
}
