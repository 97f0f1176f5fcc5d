// Counts a program's errors by template, to tell which are new. An error that was as frequent while the program was well is no evidence.
import type { Millis } from '@reknit/base';
import type { MeasuredError } from '@reknit/model';
import type { LoggedError } from '../facts.js';
import type { UsualError } from '../picture/look.js';
import type { ErrorBlock } from './error-blocks.js';
import { checksumOfTemplate, templateOf } from './lines.js';

/** The template that was seen longest ago gives way. */
const TEMPLATES_MAX = 100;
const REQUESTS_MAX = 8;
const REQUESTS_TOLD_MAX = 3;
const REMEMBERED_MS: Millis = 30 * 60_000;
/** For this long it is told that an error has come in a healthy time too. */
const KNOWN_MS: Millis = 14 * 24 * 3_600_000;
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
  readonly checksum: number;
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
  /** The errors of its healthy times. */
  #usual: ReadonlyMap<number, UsualError> = new Map();
  /** Those of the last agent's last half hour. They stand in until this one has watched for as long. */
  #earlier: ReadonlyMap<number, UsualError> = new Map();

  recall(usual: readonly UsualError[]): void {
    this.#usual = new Map(usual.map((each) => [each.key, each]));
    this.#earlier = new Map([...this.#usual].filter(([, { count }]) => count > 0));
  }

  /** It was healthy in this span. Returns all that is known to be usual. */
  learn(from: number, until: number): readonly UsualError[] {
    const start = Math.max(from, this.#periods[0]?.from ?? from);
    const isHealthy = (period: Period): boolean => period.wasWell && period.from >= start && period.to <= until;
    const wellMs = this.#periods.filter(isHealthy).reduce((sum, period) => sum + period.to - period.from, 0);
    // A failure takes back what was learnt shortly before it.
    const standing = [...this.#usual].filter(([key, { lastAt }]) => lastAt <= until || this.#earlier.has(key));
    const usual = new Map(standing.map(([key, each]) => [key, this.#earlier.get(key) ?? { ...each, count: 0 }]));
    for (const { checksum: key, counts, surgeSince } of this.#templates.values()) {
      // What the first reading finds may be the end of a failure that is long over.
      const healthy = counts.filter(({ period }) => isHealthy(period) && period.to > period.from);
      if (healthy.length > 0 && surgeSince === undefined)
        usual.set(key, { key, lastAt: healthy.at(-1)!.period.to, count: total(healthy), wellMs });
    }
    const kept = [...usual.values()].filter(({ lastAt }) => until - lastAt < KNOWN_MS).sort((a, b) => b.lastAt - a.lastAt);
    this.#usual = new Map(kept.slice(0, TEMPLATES_MAX).map((each) => [each.key, each]));
    return [...this.#usual.values()];
  }

  /** Adds the errors that were written since the last call. @param weight is above 1 if only a part of the output was read */
  add(blocks: readonly ErrorBlock[], at: number, weight = 1): void {
    const period = { from: this.#periods.at(-1)?.to ?? at, to: at, wasWell: false };
    this.#periods.push(period);
    if (this.#periods[0]!.to < at - REMEMBERED_MS && this.#earlier.size > 0) this.#earlier = new Map();
    while (this.#periods[0]!.to < at - REMEMBERED_MS) this.#periods.shift();
    for (const block of blocks) {
      const key = keyOf(block);
      const template = this.#templates.get(key) ?? { checksum: checksumOfTemplate(key), block, counts: [], requests: new Map() };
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
    const { checksum, block, counts, surgeSince } = template;
    const lastAt = counts.at(-1)!.period.to;
    if (lastAt <= since) return undefined;
    const start = surgeSince === undefined ? since : Math.min(since, surgeSince - 1);
    const isBefore = ({ to, wasWell }: Period): boolean => wasWell && to <= start;
    const recent = counts.filter(({ period }) => period.to > start);
    const earlier = this.#earlier.get(checksum) ?? { count: 0, wellMs: 0 };
    const [count, countBefore] = [total(recent), earlier.count + total(counts.filter(({ period }) => isBefore(period)))];
    const first = recent[0]!.period;
    if (countBefore > 0 && surgeSince === undefined) {
      const wellMs = this.#periods.filter(isBefore).reduce((sum, { from, to }) => sum + to - from, earlier.wellMs);
      const expected = (countBefore / Math.max(1, wellMs)) * (this.#periods.at(-1)!.to - first.from);
      // The first reading of an agent may reach far back, and so has no rate.
      const dated = earlier.count > 0 ? total(recent.filter(({ period }) => period.to > period.from)) : count;
      if (dated < Math.max(REPEATS_MIN, RATE_FACTOR * expected)) return undefined;
    }
    const seenWellAt = countBefore === 0 ? this.#usual.get(checksum)?.lastAt : undefined;
    const wasTolerated = recent.filter(({ period }) => period.wasWell).length > 1;
    const { from, to } = counts.findLast(
      ({ period }, at) => at === 0 || period.from - counts[at - 1]!.period.to > PAUSE_MS_MAX,
    )!.period;
    const counted = { wasTolerated, began: { from, to }, count, countBefore, firstAt: first.to, lastAt };
    return { ...block, source: 'log', ...counted, ...(seenWellAt && { seenWellAt }), ...requestsSince(template, start) };
  }
}
