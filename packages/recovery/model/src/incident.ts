// One incident as plain, versioned data. The journal and `_system` hold it, and `reknit incident ID` shows it. It changes
// only through `enter` and `amend`, which return a new record with a higher `change`. So the newer of two copies is
// always known, and a record never goes backwards.
//
// `verifying → recovering` is progress, not a step back: a recurrence opens the next attempt.

import { assert } from '@reknit/base';
import { type Coded, codeAndValues, means, type Said, textOf, type Wording } from '@reknit/base/codes';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Action } from './actions.js';
import type { BaseFact } from './base-facts.js';
import type { Check } from './check.js';
import type { Diagnosis } from './diagnosis.js';
import type { ExitStatus } from './facts.js';
import type { HistorySample, RootCause } from './root-cause.js';

export const INCIDENT_FORMAT = 1;

/** The subject of the incidents about the backup. No instance has this name, because theirs end with a number. */
export const BACKUP_SUBJECT = 'backup';
/** The subject of the incidents about the lost replicas of sharded keyspaces. */
export const SHARDS_SUBJECT = 'shards';

/** One run of a component's process, from its start to its exit. */
export interface Boot {
  readonly process: ProcessIdentity;
  readonly bootId: string;
  /** The incarnation of its data directory, or the name of its unit or container. */
  readonly incarnation: string;
}

/** Times are wall-clock milliseconds. */
export type Phase =
  /** Something looks wrong, but the evidence is not yet sufficient. */
  | { readonly kind: 'suspected'; readonly at: number }
  | { readonly kind: 'detected'; readonly at: number }
  | { readonly kind: 'diagnosed'; readonly at: number }
  | { readonly kind: 'planned'; readonly at: number }
  /** Its plan is carried out once somebody approves it, if the facts are still those that it rests on. */
  | { readonly kind: 'awaiting-approval'; readonly at: number; readonly fingerprint: string; readonly expiresAt: number }
  | { readonly kind: 'recovering'; readonly at: number; readonly step: number; readonly attempt: number }
  | { readonly kind: 'verifying'; readonly at: number; readonly by: Mender; readonly boot: Boot }
  | { readonly kind: 'resolved'; readonly at: number; readonly by: Mender; readonly boot: Boot }
  /**
   * The engine has run out of options and has paged a human. A manual repair is still recognised and verified, and then
   * resolves it.
   */
  | ({ readonly kind: 'escalated'; readonly at: number; readonly reason: string } & Coded)
  /** Somebody has refused its plan. A manual repair is still recognised. */
  | { readonly kind: 'rejected'; readonly at: number; readonly by: string; readonly reason: string }
  /** It went away, or a planned stop overtook it, before anything was proven. */
  | ({ readonly kind: 'expired'; readonly at: number; readonly reason: string } & Coded);

export type PhaseKind = Phase['kind'];
/** Says who made the subject well again. `itself` means that it recovered before anything was done. */
export type Mender = 'engine' | 'operator' | 'itself';

export type OnsetSource = 'kernel exit notice' | 'exit journal' | 'last heartbeat' | 'found dead' | 'signal' | 'request';

export interface Observer {
  readonly name: string;
  readonly vote: 'up' | 'down' | 'stale';
  readonly at: number;
}

export interface PlanStep extends Coded {
  readonly action: Action;
  /** The rung, counted from 0. It is absent in records of version 0.1, which have one rung. */
  readonly rung?: number;
  readonly text: string;
  /** For a `run` step, this is its index among the `run` steps of the declared ladder. */
  readonly command?: number;
  /** Why it will not be tried. */
  readonly skipped?: string;
  readonly coded?: { readonly skipped?: Coded | undefined };
}

/** One thing that an operator can do for a database that has lost data. */
export interface Choice {
  readonly text: string;
  /** The wall-clock time up to which it keeps the writes, if that is known. */
  readonly until?: number | undefined;
  readonly command?: string | undefined;
}

export interface Plan {
  readonly steps: readonly PlanStep[];
  /** The number of attempts begun before this plan was made, if any. Their runs belong to an earlier plan. */
  readonly since?: number;
  /** The number of plans so far, including this one. It is absent for the first plan. */
  readonly number?: number;
  readonly blastRadius: string;
  readonly expectedLoss: string;
  readonly coded?: { readonly blastRadius?: Coded | undefined; readonly expectedLoss?: Coded | undefined };
  readonly expectedDurationMs: number;
  /** The state from which the driver has computed the loss, if it has. An approval is bound to it. */
  readonly grounds?: string;
  /** The plan among the other things that an operator can do. What loses least comes first. */
  readonly choices?: readonly Choice[];
}

export type StepOutcome = 'succeeded' | 'failed' | 'interrupted';

export interface StepRun extends Coded {
  readonly step: number;
  readonly action: Action;
  readonly attempt: number;
  readonly delayMs: number;
  readonly startedAt: number;
  /** The process that the step was meant for, as known when it began. */
  readonly process?: ProcessIdentity;
  /** The controller epoch, if the step needed a quorum. */
  readonly epoch?: number;
  readonly endedAt?: number;
  readonly outcome?: StepOutcome;
  readonly detail?: string;
}

export interface Reading extends Coded {
  readonly check: Check;
  readonly attempt: number;
  readonly at: number;
  readonly ok: boolean;
  readonly detail: string;
}

/** Evidence that was captured from a living process before it was ended, and that would be lost otherwise. */
export interface KeptEvidence {
  readonly at: number;
  /** The source that it was read from, e.g. `wchan`. */
  readonly source: string;
  readonly text: string;
}

/** Wall-clock milliseconds at which each was first true. What a boot has proven counts only until its verification fails. */
export interface Moments {
  readonly onset: number;
  readonly onsetSource: OnsetSource;
  /** When enough probes had failed, if the onset is the first of them. */
  readonly alarm?: number;
  readonly detected?: number;
  readonly firstAction?: number;
  readonly servedAgain?: number;
  readonly redundancyRestored?: number;
}

/** Each time is in milliseconds since the onset, and is absent while it is not yet known. */
export interface Times {
  readonly mttd?: number;
  readonly mtta?: number;
  readonly mttm?: number;
  readonly mttr?: number;
}

export interface Incident {
  readonly format: typeof INCIDENT_FORMAT;
  readonly id: string;
  readonly subject: string;
  /** It rises with every change of the record. */
  readonly change: number;
  /** The number of recovery attempts that were begun. */
  readonly attempt: number;
  readonly phase: Phase;
  readonly history: readonly { readonly phase: PhaseKind; readonly at: number; readonly attempt: number }[];
  /** The incident that led to this one, or the evidence at its root. */
  readonly cause:
    | { readonly kind: 'incident'; readonly id: string }
    /** `problem` is the kind of a lasting problem, such as `outage`. */
    | ({ readonly kind: 'root'; readonly evidence: string; readonly problem?: string } & Coded);
  /** The agent whose duty it is to finish it; absent in records of version 0.1. */
  readonly owner?: string;
  /** An action that an operator has asked for. Such an incident has no fault and no diagnosis. */
  readonly request?: { readonly action: 'restart' | 'reload' | 'replace' | 'repair' | 'switchover'; readonly by: string };
  /** The release that has failed, or that an order starts. */
  readonly release?: DeployedRelease;
  /** Somebody has approved the plan with this fingerprint. */
  readonly approval?: { readonly by: string; readonly at: number; readonly fingerprint: string };
  /** Somebody has seen it: nobody is paged for it any more. */
  readonly acknowledged?: { readonly by: string; readonly at: number };
  readonly observers: readonly Observer[];
  readonly patient: {
    readonly process?: ProcessIdentity;
    readonly boot?: Boot;
    readonly exit?: ExitStatus;
    /** The address at which other agents can check its identity. */
    readonly endpoint?: string;
  };
  readonly diagnosis?: Diagnosis;
  /** Why it fails, if that is known. It may arrive after the diagnosis. */
  readonly rootCause?: RootCause;
  /** The same failure, followed through other instances. It only explains: a repair reads the newest trace. */
  readonly tracedCause?: RootCause;
  /** The errors, changes, probes and waiting that were seen, whatever the cause. */
  readonly facts?: readonly BaseFact[];
  /** The measurements of the minutes before it, and the facts that could not be collected. */
  readonly examination?: { readonly samples: readonly HistorySample[]; readonly unavailable: readonly string[] };
  /** Its process exited with code 0, but after a stack trace or a fatal error. */
  readonly hidesCrash?: boolean;
  readonly plan?: Plan;
  readonly runs: readonly StepRun[];
  readonly readings: readonly Reading[];
  readonly kept?: readonly KeptEvidence[];
  readonly moments: Moments;
  readonly times: Times;
  /** Only in a journal: how far the wall clock was ahead of these times at the last change. See wall-time.ts. */
  readonly skewMs?: number;
}

export interface DeployedRelease {
  readonly name: string;
  readonly by: string;
  /** The wall-clock time of its deploy, in milliseconds. */
  readonly at: number;
  readonly revision: number;
}

/** A crash loop may go on for days: the record keeps how it began and how it went lately. */
const HISTORY_FIRST = 8;
const HISTORY_LAST = 32;
const RUNS_LAST = 20;
const READINGS_LAST = 40;
/** The capture of a process is a dozen lines, and an incident rarely has two fences. */
const KEPT_LAST = 40;

const NEXT: Readonly<Record<PhaseKind, readonly PhaseKind[]>> = {
  suspected: ['detected', 'expired'],
  detected: ['diagnosed', 'verifying', 'escalated', 'expired'],
  diagnosed: ['planned', 'verifying', 'escalated', 'expired'],
  planned: ['awaiting-approval', 'recovering', 'verifying', 'escalated', 'expired'],
  'awaiting-approval': ['awaiting-approval', 'planned', 'recovering', 'verifying', 'rejected', 'escalated', 'expired'],
  recovering: ['awaiting-approval', 'recovering', 'verifying', 'escalated', 'expired'],
  verifying: ['awaiting-approval', 'recovering', 'verifying', 'resolved', 'escalated', 'expired'],
  resolved: [],
  escalated: ['verifying', 'expired'],
  rejected: ['verifying', 'expired'],
  expired: [],
};

export const isPhaseKind = (value: unknown): value is PhaseKind => typeof value === 'string' && Object.hasOwn(NEXT, value);

/** Failures are ordered by this. Whose probe fails first is chance, but the alarm of a program waits for that of its dependency. */
export const alarmedAt = ({ alarm, onset }: Moments): number => alarm ?? onset;

/** A final incident never changes again. */
export const isFinal = (incident: Incident): boolean => NEXT[incident.phase.kind].length === 0;

/** True if the engine has done what it can: the incident is final, or in the hands of a human. */
export const isClosed = (incident: Incident): boolean =>
  isFinal(incident) || incident.phase.kind === 'escalated' || incident.phase.kind === 'rejected';

/** It records an order, such as the restart by a rollout, and nothing has gone wrong with it. */
export const isPlannedChange = ({ request, diagnosis, runs, history }: Incident): boolean =>
  request !== undefined &&
  diagnosis === undefined &&
  runs.every(({ outcome }) => outcome !== 'failed') &&
  history.every(({ phase }) => phase !== 'escalated');

/** Its subject is a database, whose primary it replaces. */
export const isFailover = ({ plan }: Pick<Incident, 'plan'>): boolean => plan?.steps[0]?.action === 'promote';

export const rootEvidenceOf = ({ cause }: Incident): Said | undefined =>
  cause.kind === 'root' ? { text: cause.evidence, ...codeAndValues(cause) } : undefined;

/** Its subject was killed because another host might have started it. */
export const isFence = (incident: Incident): boolean => means(rootEvidenceOf(incident), 'incident.fenced');

/** Names what went wrong. A failover and a fence need no diagnosis, and a switchover is no fault. */
export function verdictOf(incident: Incident): string | undefined {
  if (incident.diagnosis !== undefined || incident.request !== undefined) return incident.diagnosis?.verdict;
  if (isFailover(incident)) return 'failover';
  return isFence(incident) ? 'fenced' : undefined;
}

/** The subject of an incident about a condition is the condition's id, and its `problem` is one of these. */
export const CONDITION_KINDS = { outage: 'outage', other: 'condition' } as const;

const isOfKind = ({ subject, cause }: Incident, kind: string): boolean =>
  (subject === 'store' || subject.includes('/')) && cause.kind === 'root' && cause.problem === kind;

export const isAboutOutage = (incident: Incident): boolean => isOfKind(incident, CONDITION_KINDS.outage);

/** True if it reports a condition, such as a lost host, and no supervised process. */
export const isAboutCondition = (incident: Incident): boolean =>
  isAboutOutage(incident) || isOfKind(incident, CONDITION_KINDS.other);

/** Moves to the next phase. A move that is not in the table is a bug of the engine. */
export function enter(incident: Incident, phase: Phase): Incident {
  const from = incident.phase;
  assert(NEXT[from.kind].includes(phase.kind), 'an incident moves forward only', () => ({ id: incident.id, from, to: phase }));
  if (phase.kind === 'recovering') {
    const nextStep = from.kind === 'recovering' && phase.attempt === incident.attempt && phase.step > from.step;
    assert(nextStep || phase.attempt === incident.attempt + 1, 'each recovery is the next step or the next attempt', () => ({
      id: incident.id,
      phase,
    }));
  }
  if (phase.kind === 'resolved') {
    assert(from.kind === 'verifying' && sameBoot(from.boot, phase.boot), 'what is resolved is what was verified', () => ({
      from,
      phase,
    }));
  }
  const attempt = phase.kind === 'recovering' ? phase.attempt : incident.attempt;
  return {
    ...incident,
    ...(failsVerification(from, phase) && withoutProofs(incident)),
    change: incident.change + 1,
    attempt,
    phase,
    history: firstAndLast([...incident.history, { phase: phase.kind, at: phase.at, attempt }]),
  };
}

function failsVerification(from: Phase, to: Phase): boolean {
  if (from.kind !== 'verifying' || to.kind === 'resolved' || to.kind === 'expired') return false;
  return to.kind !== 'verifying' || !sameBoot(from.boot, to.boot);
}

/** A repair that has not held is no repair. Clients still count as served if that did not rest on the subject's own probe. */
function withoutProofs({ moments: before, readings }: Incident): Pick<Incident, 'moments' | 'times'> {
  const { redundancyRestored: _restored, servedAgain, ...rest } = before;
  const wasProbed = readings.some(({ check, ok, at }) => check === 'probe' && ok && at === servedAgain);
  const moments = { ...rest, ...optional('servedAgain', wasProbed ? undefined : servedAgain) };
  return { moments, times: timesOf(moments) };
}

/** The parts that may change without a change of phase; each keeps what earlier changes set. */
export type Amendment = Partial<
  Pick<
    Incident,
    | 'owner'
    | 'observers'
    | 'patient'
    | 'diagnosis'
    | 'rootCause'
    | 'tracedCause'
    | 'facts'
    | 'examination'
    | 'hidesCrash'
    | 'plan'
    | 'runs'
    | 'readings'
    | 'cause'
    | 'kept'
    | 'approval'
    | 'acknowledged'
    | 'release'
  >
> & {
  readonly moments?: Partial<Omit<Moments, 'onset' | 'onsetSource'>>;
};

export function amend(incident: Incident, amendment: Amendment): Incident {
  assert(!isFinal(incident), 'a closed incident is not amended', () => incident.id);
  const moments = { ...amendment.moments, ...incident.moments };
  const amended = { ...incident, ...amendment, change: incident.change + 1, moments, times: timesOf(moments) };
  const { runs, readings, kept } = amended;
  return {
    ...amended,
    runs: runs.slice(-RUNS_LAST),
    readings: readings.slice(-READINGS_LAST),
    ...(kept === undefined ? {} : { kept: kept.slice(-KEPT_LAST) }),
  };
}

export interface IncidentOpening {
  readonly subject: string;
  readonly phase: Extract<Phase, { readonly kind: 'suspected' | 'detected' | 'planned' }>;
  readonly owner?: string;
  readonly request?: Incident['request'];
  readonly onset: number;
  readonly onsetSource: OnsetSource;
  readonly alarm?: number;
  readonly evidence: Wording;
  readonly observers: readonly Observer[];
  readonly patient: Incident['patient'];
}

export function openIncident(opening: IncidentOpening, id: string): Incident {
  const { subject, phase, onset, onsetSource, observers, patient, owner, request } = opening;
  const moments: Moments = {
    onset,
    onsetSource,
    ...optional('alarm', opening.alarm),
    ...(phase.kind === 'detected' ? { detected: phase.at } : {}),
  };
  return {
    format: INCIDENT_FORMAT,
    id,
    subject,
    change: 1,
    attempt: 0,
    phase,
    history: [{ phase: phase.kind, at: phase.at, attempt: 0 }],
    cause: { kind: 'root', evidence: textOf(opening.evidence), ...codeAndValues(opening.evidence) },
    ...(owner === undefined ? {} : { owner }),
    ...(request === undefined ? {} : { request }),
    observers,
    patient,
    runs: [],
    readings: [],
    moments,
    times: timesOf(moments),
  };
}

export const sameProcess = (a: ProcessIdentity | undefined, b: ProcessIdentity | undefined): boolean =>
  a !== undefined && b !== undefined && a.pid === b.pid && a.startTime === b.startTime;

export const sameBoot = (a: Boot, b: Boot): boolean =>
  a.bootId === b.bootId && a.incarnation === b.incarnation && sameProcess(a.process, b.process);

function firstAndLast<Item>(items: readonly Item[]): readonly Item[] {
  if (items.length <= HISTORY_FIRST + HISTORY_LAST) return items;
  return [...items.slice(0, HISTORY_FIRST), ...items.slice(-HISTORY_LAST)];
}

function timesOf(moments: Moments): Times {
  const since = (moment: number | undefined): number | undefined =>
    moment === undefined ? undefined : Math.max(0, Math.round((moment - moments.onset) * 10) / 10);
  const { detected, firstAction, servedAgain, redundancyRestored } = moments;
  return {
    ...optional('mttd', since(detected)),
    ...optional('mtta', since(firstAction)),
    ...optional('mttm', since(servedAgain)),
    ...optional('mttr', since(redundancyRestored)),
  };
}

const optional = <Key extends string>(key: Key, value: number | undefined): Partial<Record<Key, number>> =>
  value === undefined ? {} : ({ [key]: value } as Record<Key, number>);
