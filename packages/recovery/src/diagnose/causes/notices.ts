// Derives the notices of a subject from its trends and its log.

import { type Millis, shellWord } from '@reknit/base';
import { joined, type Said, say } from '@reknit/base/codes';
import { formatBytes } from '../../model/format.js';
import type { SubjectNotice } from '../../model/root-cause.js';
import { nameOfError } from './catalogue/deployment.js';
import { describeSpan, explanationOf, quote } from './cause-entry.js';
import type { LoggedError } from './facts.js';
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
  readonly disks: readonly (Gauge & {
    readonly mount: string;
    readonly unit: 'bytes' | 'inodes';
    readonly fullSince?: number | undefined;
  })[];
  readonly surges: readonly LoggedError[];
  readonly stalled: Rhythm | undefined;
}

type Notice = Pick<SubjectNotice, 'kind' | 'since' | 'evidence'> & Record<'summary' | 'nextStep', Said>;

/** A trend is extrapolated to this many times the span over which it was seen. */
const HORIZON = 20;
/** Far from any limit, growth counts if it is by a quarter and by this much. Runtimes grow by less while they warm up. */
const MEMORY_GROWTH_MIN: number = 64 * 2 ** 20;
const DESCRIPTOR_GROWTH_MIN = 100;

function describeGrowth(
  { growths, limit = Number.POSITIVE_INFINITY }: Gauge,
  growthMin: number,
  show: (value: number) => string,
): (Pick<Notice, 'since' | 'evidence'> & { readonly outlook: readonly Said[] }) | undefined {
  for (const { since, spanMs, from, to } of growths) {
    const leftMs: Millis = (Math.max(0, limit - to) / (to - from)) * spanMs;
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
  told: Pick<Notice, 'kind' | 'summary' | 'nextStep'>,
): Notice | undefined {
  return (
    growth && { ...told, since: growth.since, evidence: growth.evidence, summary: joined([told.summary, ...growth.outlook]) }
  );
}

function diskNotice(disk: NoticeFacts['disks'][number]): Notice | undefined {
  const { mount, unit, fullSince } = disk;
  const nextStep = say('fix.notice.disk', { flag: unit === 'bytes' ? '-h' : '--inodes', mount: shellWord(mount) });
  if (fullSince !== undefined)
    return {
      kind: 'disk-filling',
      since: fullSince,
      summary: say(unit === 'bytes' ? 'notice.few-bytes' : 'notice.few-inodes', { mount }),
      evidence: [],
      nextStep,
    };
  const growth = describeGrowth(disk, Number.POSITIVE_INFINITY, unit === 'bytes' ? formatBytes : (count) => `${count} inodes`);
  return growthNotice(growth, { kind: 'disk-filling', summary: say('notice.disk-filling', { mount }), nextStep });
}

/** Returns at most one notice of each kind. */
export function noticesOf({ subject, at, memory, descriptors, disks, surges, stalled }: NoticeFacts): readonly SubjectNotice[] {
  const surge = surges.find(({ severity }) => severity === 'trace') ?? surges[0];
  const notices: readonly (Notice | undefined)[] = [
    growthNotice(describeGrowth(memory, MEMORY_GROWTH_MIN, formatBytes), {
      kind: 'memory-growth',
      summary: say('notice.memory-growth'),
      nextStep: say('fix.notice.memory'),
    }),
    growthNotice(describeGrowth(descriptors, DESCRIPTOR_GROWTH_MIN, String), {
      kind: 'descriptor-growth',
      summary: say('notice.descriptor-growth'),
      nextStep: say('fix.notice.descriptors'),
    }),
    disks.flatMap((disk) => diskNotice(disk) ?? [])[0],
    surge && {
      kind: 'error-surge',
      since: surge.firstAt,
      summary: say('notice.error-surge', { error: nameOfError(surge) }),
      evidence: [quote(surge, surge.headline, at)],
      nextStep: say('fix.notice.errors', { subject }),
    },
    stalled && {
      kind: 'output-stalled',
      since: stalled.lastAt,
      summary: say('notice.output-stalled', { age: describeSpan(at - stalled.lastAt) }),
      evidence: [{ source: 'log', ...say('evidence.last-line', { line: stalled.line, count: stalled.count }) }],
      nextStep: say('fix.notice.stalled', { subject }),
    },
  ];
  return notices.flatMap((notice) => (notice === undefined ? [] : [{ subject, ...notice, ...explanationOf(notice) }]));
}
