// Turns an incident into a tree of spans with their real times, for a trace or a drawing. The root lasts from the onset
// to the end of the engine's work. Its children are the time until detection and each phase, and the recovery phases
// contain their steps.
//
// Work may go on after an escalation, because a manual repair is verified. That is a separate chapter, so that the spans
// sent at the escalation are never sent again.
import { type Incident, type PhaseKind, type StepRun, verdictOf } from '@reknit/model';

export type Facet = string | number | boolean;

export interface Mark {
  readonly name: string;
  readonly at: number;
  readonly attributes: Readonly<Record<string, Facet>>;
}

/** Times are wall-clock milliseconds. */
export interface Span {
  readonly name: string;
  readonly startAt: number;
  readonly endAt: number;
  readonly attributes: Readonly<Record<string, Facet>>;
  /** Why it did not end well. */
  readonly failure?: string;
  readonly marks: readonly Mark[];
  readonly children: readonly Span[];
}

export interface Chapter extends Span {
  /** Chapter 0 begins at the onset. Later ones begin where the work was handed to a human. */
  readonly number: number;
}

type Entry = Incident['history'][number];

const HANDED_OVER: ReadonlySet<PhaseKind> = new Set<PhaseKind>(['escalated', 'rejected']);

/** Returns the last chapter, up to the record's current phase. */
export function chapterOf(incident: Incident): Chapter {
  const { history, moments, phase, subject } = incident;
  const earlier = history.slice(0, -1);
  const handedOver = earlier.findLastIndex((entry) => HANDED_OVER.has(entry.phase));
  const entries = history.slice(Math.max(0, handedOver));
  const first = entries[0]!;
  const startAt = handedOver < 0 ? Math.min(moments.onset, first.at) : first.at;
  const endAt = Math.max(startAt, phase.at);
  const name = incident.request?.action ?? verdictOf(incident) ?? 'incident';
  return {
    number: earlier.filter((entry) => HANDED_OVER.has(entry.phase)).length,
    name: handedOver < 0 ? `${name} ${subject}` : `${name} ${subject}: waiting for an operator`,
    startAt,
    endAt,
    attributes: attributesOf(incident),
    ...(phase.kind === 'resolved' ? {} : { failure: reasonOf(incident) }),
    marks: momentsOf(incident).filter(({ at }) => at >= startAt && at <= endAt),
    children: [...unnoticed(startAt, first.at), ...phasesOf(incident, entries)],
  };
}

const unnoticed = (startAt: number, endAt: number): readonly Span[] =>
  endAt > startAt ? [{ name: 'unnoticed', startAt, endAt, attributes: {}, marks: [], children: [] }] : [];

function attributesOf(incident: Incident): Span['attributes'] {
  const { id, subject, diagnosis, cause, phase, attempt, times, moments, owner, request } = incident;
  return present({
    incident: id,
    subject,
    owner,
    verdict: verdictOf(incident),
    confidence: diagnosis?.confidence,
    cause: cause.kind === 'incident' ? cause.id : cause.evidence,
    'cause.kind': cause.kind,
    outcome: phase.kind,
    'outcome.by': phase.kind === 'resolved' || phase.kind === 'rejected' ? phase.by : undefined,
    attempts: attempt,
    'onset.source': moments.onsetSource,
    'requested.by': request?.by,
    'mttd.ms': times.mttd,
    'mtta.ms': times.mtta,
    'mttm.ms': times.mttm,
    'mttr.ms': times.mttr,
  });
}

const reasonOf = ({ phase }: Incident): string => ('reason' in phase ? `${phase.kind}: ${phase.reason}` : phase.kind);

const MOMENTS = [
  ['detected', 'detected'],
  ['firstAction', 'first action'],
  ['servedAgain', 'clients served again'],
  ['redundancyRestored', 'redundancy restored'],
] as const;

const momentsOf = ({ moments }: Incident): readonly Mark[] =>
  MOMENTS.flatMap(([moment, name]) => {
    const at = moments[moment];
    return at === undefined ? [] : [{ name, at, attributes: {} }];
  });

/** Each phase lasts until the next begins. The current phase has no duration yet. */
function phasesOf(incident: Incident, entries: readonly Entry[]): readonly Span[] {
  return entries.slice(0, -1).map((entry, at) => {
    const endAt = Math.max(entry.at, entries[at + 1]!.at);
    const within = (moment: number): boolean => moment >= entry.at && moment <= endAt;
    const children = entry.phase === 'recovering' ? incident.runs.filter(({ startedAt }) => within(startedAt)).map(stepOf) : [];
    const readings = entry.phase === 'verifying' ? incident.readings.filter((reading) => within(reading.at)) : [];
    return {
      name: entry.phase,
      startAt: entry.at,
      endAt,
      attributes: entry.attempt === 0 ? {} : { attempt: entry.attempt },
      marks: readings.map(({ check, at: moment, ok, detail }) => ({ name: check, at: moment, attributes: { ok, detail } })),
      children,
    };
  });
}

function stepOf({ step, action, attempt, delayMs, startedAt, endedAt, outcome, detail }: StepRun): Span {
  return {
    name: action,
    startAt: startedAt,
    endAt: Math.max(startedAt, endedAt ?? startedAt),
    attributes: present({ step, attempt, 'delay.ms': delayMs, outcome: outcome ?? 'unknown', detail }),
    ...(outcome === 'succeeded' ? {} : { failure: detail ?? outcome ?? 'its end is not known' }),
    marks: [],
    children: [],
  };
}

const present = (attributes: Readonly<Record<string, Facet | undefined>>): Span['attributes'] =>
  Object.fromEntries(Object.entries(attributes).filter((entry): entry is [string, Facet] => entry[1] !== undefined));
