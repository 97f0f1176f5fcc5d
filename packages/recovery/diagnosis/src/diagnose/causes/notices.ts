// Derives the notices of a subject from its trends and its log.

import type { Millis } from '@reknit/base';
import { joined, type Said, say } from '@reknit/base/codes';
import type { SubjectNotice } from '@reknit/model';
import { formatBytes } from '@reknit/model';
import { nameOfError } from './catalogue/deployment.js';
import { CURRENT_MS, describeSpan, explanationOf, quote } from './cause-entry.js';
import type { LoggedError } from './facts.js';
import { SERVER_ERROR } from './log/lines.js';
import type { Rhythm } from './log/rhythms.js';
import type { Growth } from './trend.js';

export interface Gauge {
  readonly growths: readonly Growth[];
  readonly limit: number | undefined;
}

export interface NoticeFacts {
  readonly subject: string;
  readonly at: number;
  readonly memory: Gauge;
  readonly descriptors: Gauge;
  readonly surges: readonly LoggedError[];
  readonly stalled: Rhythm | undefined;
  /** Data or connections have reached it, and it does not take them. */
  readonly hasWaitingWork?: boolean;
}

type Notice = Pick<SubjectNotice, 'kind' | 'since' | 'evidence' | 'isWeak'> & Record<'summary' | 'nextStep', Said>;

/** A trend is extrapolated to this many times the span over which it was seen. */
const HORIZON = 20;
/** Far from any limit, growth counts if it is by a quarter and by this much. Runtimes grow by less while they warm up. */
const MEMORY_GROWTH_MIN: number = 64 * 2 ** 20;
const DESCRIPTOR_GROWTH_MIN = 100;
/** Heaps, caches and pools grow for up to this long and then level off, usually below half of their limit. */
const WARM_UP_MS: Millis = 3_600_000;

const weakUnless = (isStrong: boolean | undefined): Pick<Notice, 'isWeak'> => (isStrong ? {} : { isWeak: true });

const timeLeft = ({ spanMs, from, to }: Growth, limit: number): Millis => (Math.max(0, limit - to) / (to - from)) * spanMs;

const willReachLimit = ({ growths, limit = Number.POSITIVE_INFINITY }: Gauge): boolean =>
  growths.some((each) => timeLeft(each, limit) < HORIZON * each.spanMs && (each.to >= limit / 2 || each.spanMs >= WARM_UP_MS));

function describeGrowth(
  { growths, limit = Number.POSITIVE_INFINITY }: Gauge,
  growthMin: number,
  show: (value: number) => string,
): (Pick<Notice, 'since' | 'evidence'> & { readonly outlook: readonly Said[] }) | undefined {
  for (const growth of growths) {
    const { since, spanMs, from, to } = growth;
    const leftMs = timeLeft(growth, limit);
    const isNear = leftMs < HORIZON * spanMs;
    if (!isNear && to - from < Math.max(growthMin, from / 4)) continue;
    return {
      since,
      outlook: isNear ? [say('notice.outlook', { limit: show(limit), duration: describeSpan(leftMs) })] : [],
      evidence: [
        { source: 'history', ...say('evidence.growth', { from: show(from), to: show(to), span: describeSpan(spanMs) }) },
      ],
    };
  }
  return undefined;
}

function growthNotice(
  growth: ReturnType<typeof describeGrowth>,
  told: Pick<Notice, 'kind' | 'summary' | 'nextStep' | 'isWeak'>,
): Notice | undefined {
  return (
    growth && { ...told, since: growth.since, evidence: growth.evidence, summary: joined([told.summary, ...growth.outlook]) }
  );
}

/** The destinations that a proxy cannot connect to. */
export interface ProxyFacts {
  readonly closed: readonly {
    readonly address: string;
    readonly error: string;
    readonly since: number;
    /** The address is that of the route of this database. */
    readonly routeOf?: string | undefined;
    /** A path that flaps has closed this many times, and may be open now. */
    readonly count?: number | undefined;
  }[];
}

/** They are weak, because only the model of health knows whether the destination serves. */
export function noticesOfPaths(subject: string, { closed }: ProxyFacts): readonly SubjectNotice[] {
  return closed.map(({ address, error, since, routeOf, count }) => {
    const path = { address, error };
    const summary =
      routeOf !== undefined
        ? say('notice.route-unreachable', { ...path, routeOf })
        : count === undefined
          ? say('notice.unreachable', path)
          : say('notice.unreachable-often', { ...path, count });
    const explanation = explanationOf({ summary, nextStep: say('fix.notice.unreachable') });
    return { subject, kind: 'unreachable', isWeak: true, since, evidence: [], ...explanation };
  });
}

/** Returns at most one notice of each kind. */
export function noticesOf(facts: NoticeFacts): readonly SubjectNotice[] {
  const { subject, at, memory, descriptors, stalled, hasWaitingWork } = facts;
  // The history remembers a surge for longer, so that it is still new when it comes back.
  const surges = facts.surges.filter(({ lastAt }) => at - lastAt <= CURRENT_MS);
  const surge = surges.find(({ severity }) => severity === 'trace') ?? surges[0];
  const notices: readonly (Notice | undefined)[] = [
    growthNotice(describeGrowth(memory, MEMORY_GROWTH_MIN, formatBytes), {
      kind: 'memory-growth',
      ...weakUnless(willReachLimit(memory)),
      summary: say('notice.memory-growth'),
      nextStep: say('fix.notice.memory'),
    }),
    growthNotice(describeGrowth(descriptors, DESCRIPTOR_GROWTH_MIN, String), {
      kind: 'descriptor-growth',
      ...weakUnless(willReachLimit(descriptors)),
      summary: say('notice.descriptor-growth'),
      nextStep: say('fix.notice.descriptors'),
    }),
    surge && {
      kind: 'error-surge',
      // A request that fails is work that is left undone.
      ...weakUnless(hasWaitingWork || surges.some(({ headline }) => headline.startsWith(SERVER_ERROR))),
      since: surge.firstAt,
      summary: say('notice.error-surge', { error: nameOfError(surge) }),
      evidence: [quote(surge, surge.headline, at)],
      nextStep: say('fix.notice.errors', { subject }),
    },
    stalled && {
      kind: 'output-stalled',
      ...weakUnless(hasWaitingWork),
      since: stalled.lastAt,
      summary: say('notice.output-stalled', { age: describeSpan(at - stalled.lastAt) }),
      evidence: [{ source: 'log', ...say('evidence.last-line', { line: stalled.line, count: stalled.count }) }],
      nextStep: say('fix.notice.stalled', { subject }),
    },
  ];
  return notices.flatMap((notice) => (notice === undefined ? [] : [{ subject, ...notice, ...explanationOf(notice) }]));
}
