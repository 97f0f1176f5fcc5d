// Decides whether a goal still waits for one subject, has reached it or has failed. The judge says whether the subject is well, and its
// supervisor whether anything is still at work on it.
import { type Millis, ownValue } from '@reknit/base';
import { isGivenUp, isReady, ownStateOf, type SubjectStatus, serves } from '@reknit/health';
import { componentOf, type Incident, isPlannedChange } from '@reknit/model';
import type { GoalComponent, GoalFacts, RunAim, Verdict } from './goal.js';

export interface SubjectVerdict extends Verdict {
  /** It is pending, but nothing on this host is at work on it. */
  readonly isIdle?: boolean;
  /** It waits only for what it depends on. */
  readonly awaitsDependency?: boolean;
  /** The goal tells of something larger than the subject in its place: a database without a primary, or a member whose store it awaits. */
  readonly standing?: 'down' | 'running';
}

export interface Judged {
  readonly own: SubjectStatus;
  readonly aim: RunAim;
  readonly facts: GoalFacts;
  /** This is undefined for a member. */
  readonly component: GoalComponent | undefined;
  readonly readyForMs: Millis;
  /** The engine has paged for it since the goal was set. */
  readonly isNewlyEscalated: boolean;
}

/** A program without a probe counts as running once it has a process. One that cannot load usually exits within this time. */
const UNPROBED_START_MS: Millis = 1000;
/** The engine's default, for an agent that does not name its limit. */
const START_WITHIN_MS: Millis = 120_000;
/** A migration may take long, and only a declared limit says how long. */
export const JOB_WITHIN_MS: Millis = 3_600_000;
/** Only a new copy of a large database takes longer. */
const REJOIN_WITHIN_MS: Millis = 600_000;
/** A new primary may refuse its first writes, until its proxy or a replica has found it. */
const REFUSAL_LASTS_MS: Millis = 10_000;
/** The engine's own account of a missed limit comes first, because it knows the cause. */
const GRACE_MS: Millis = 3000;

const REACHED: SubjectVerdict = { state: 'reached' };
const pending = (reason: string | undefined): SubjectVerdict => ({ state: 'pending', reason });
const idle = (reason: string | undefined): SubjectVerdict => ({ state: 'pending', reason, isIdle: true });
const failed = (reason: string | undefined, next?: string): SubjectVerdict => ({ state: 'failed', reason, next });

/** The time for which a subject may be starting, with all its retries. */
export function limitOf({ own, aim, component }: Pick<Judged, 'own' | 'aim' | 'component'>): Millis {
  if (aim.kind === 'rejoin') return REJOIN_WITHIN_MS;
  const { startWithinMs, soakMs = 0, oneShot } = component?.policy ?? {};
  const startMs = startWithinMs ?? (oneShot === true ? JOB_WITHIN_MS : (own.startLimitMs ?? START_WITHIN_MS));
  return startMs + soakMs + (component?.hooks?.['before-start']?.timeoutMs ?? 0) + GRACE_MS;
}

export function verdictOnSubject(judged: Judged): SubjectVerdict {
  const verdict = verdictByState(judged);
  // The cause is worth a few seconds.
  return verdict.state === 'failed' && judged.own.isBeingExamined === true ? pending(verdict.reason) : verdict;
}

function verdictByState(judged: Judged): SubjectVerdict {
  const { own, aim, facts, component } = judged;
  const { reason, joining } = own;
  const state = ownStateOf(own);
  const incident = facts.status.open.find(({ id }) => id === (own.incident ?? own.escalated));
  if (state === 'elsewhere' || state === 'removed') return { ...REACHED, reason };
  if (own.isOwned && aim.kind !== 'start') return verdictOnOwned(own);
  if (state === 'stopped') return aim.kind === 'up' ? { ...REACHED, reason } : failed(reason);
  if (state === 'finished') return own.escalated === undefined ? REACHED : failed(reasonIn(incident) ?? reason);
  // To observe a program that does not answer may be the very purpose.
  if (component?.observe !== undefined && (own.state === 'starting' || isReady(own))) return REACHED;
  if (isGivenUp(own)) return failed(reason);
  if (aim.kind === 'rejoin' && (joining?.isFailing || joining?.isKept)) return failed(joining.text);
  if (isReady(own)) return verdictOnReady(judged, incident);
  return failureOfStart(judged, incident) ?? verdictOnUnready(judged, incident);
}

/** Nothing waits for what an owner runs, once the owner has been heard. */
const verdictOnOwned = ({ state, reason }: SubjectStatus): SubjectVerdict =>
  state === 'new' || state === 'looking' ? pending(reason) : { ...REACHED, reason };

/** Returns undefined while nothing speaks against the start. */
function failureOfStart(judged: Judged, incident: Incident | undefined): SubjectVerdict | undefined {
  const { own, facts, component, isNewlyEscalated } = judged;
  if (incident?.phase.kind === 'awaiting-approval') return awaitingApproval(incident);
  const refusal = component === undefined && own.restarts > 0 ? facts.refusalOf(own.subject) : undefined;
  if (refusal !== undefined) return failed(refusal, `reknit logs ${own.subject}`);
  const { oneShot, startWithinMs } = component?.policy ?? {};
  if (oneShot === true && startWithinMs === undefined && own.state === 'starting') return undefined;
  if (isNewlyEscalated) return failed(reasonIn(incident) ?? own.reason);
  // It was overdue before, but the order may have corrected its probe.
  if (own.isOverdue === true) return idle(own.reason ?? reasonIn(incident));
  return hopelessStart(judged, incident);
}

/** Returns undefined unless it is plain before its limit that the start cannot succeed. */
function hopelessStart({ own, aim, component }: Judged, incident: Incident | undefined): SubjectVerdict | undefined {
  const obstacle = component && ownValue(aim.obstacles ?? {}, component.name);
  // The role of a database would only go on waiting for data.
  if (obstacle !== undefined && own.state === 'held' && component?.replication !== undefined)
    return failed(obstacle, 'reknit config check');
  const { confidence, location } = own.rootCause ?? {};
  const isIncurable = confidence === 'confirmed' && (location === 'deployment' || location === 'host');
  // The engine retries a refused start without an incident. That helps only if the cause passes, such as a lack of processes.
  const isRefused = own.coded?.reason?.code === 'incident.cannot-start';
  if (isRefused && (obstacle !== undefined || isIncurable)) return failed(own.reason);
  // A program that takes long to exit would otherwise use up its whole limit.
  return isIncurable && own.incident !== undefined && (incident?.attempt ?? 0) > 1 ? failed('it keeps exiting') : undefined;
}

function verdictOnUnready(judged: Judged, incident: Incident | undefined): SubjectVerdict {
  const { own, aim, facts, component } = judged;
  const { state, reason, coded } = own;
  if (state !== 'held' && state !== 'waiting') {
    // A job that is running is neither awaited nor started again.
    if (aim.kind === 'start' && component?.policy.oneShot === true) return REACHED;
    return component === undefined && facts.isInFleet ? idle(reason) : pending(reason);
  }
  if (aim.kind === 'start') return failed(reason);
  // The role of a database holds an instance while it prepares its data.
  const write = state === 'held' && incident === undefined ? verdictOnWrites(judged) : REACHED;
  if (write.state !== 'reached') return { ...write, reason: reason ?? write.reason };
  const codes = coded?.heldBy?.map(({ code }) => code ?? '') ?? [];
  const awaitsDependency = codes.length > 0 && codes.every((code) => DEPENDENCY_CODES.has(code));
  return { ...idle(reason ?? reasonIn(incident)), next: state === 'held' ? own.next : undefined, awaitsDependency };
}

const DEPENDENCY_CODES: ReadonlySet<string> = new Set([
  'restraint.dependency-down',
  'restraint.dependency-read-only',
  'restraint.dependency-unhealthy',
]);

function verdictOnReady(judged: Judged, incident: Incident | undefined): SubjectVerdict {
  const { own, aim, component, readyForMs } = judged;
  // A member answers no read without a majority, which the goal awaits for the store as a whole.
  if (component === undefined) return own.escalated === undefined ? { ...REACHED, standing: 'running' } : REACHED;
  if (aim.kind === 'start' && incident?.phase.kind !== 'verifying') return REACHED;
  if (incident?.phase.kind === 'awaiting-approval') return awaitingApproval(incident);
  if (own.escalated !== undefined) return failed(reasonIn(incident));
  // A program without a probe lives for a moment at each retry. It has started only once that start is verified.
  if (incident !== undefined)
    return incident.phase.kind === 'verifying' || isPlannedChange(incident) ? pending('it is being verified') : idle(own.summary);
  // Its probes fail, and its incident has yet to be opened.
  if (!serves(ownStateOf(own))) return pending(own.health?.reason?.text);
  if (aim.isNew === true && judged.facts.outdated.includes(own.subject)) return pending('it is restarted for the changed file');
  if (aim.isNew === true && isUnprobed(component) && readyForMs < UNPROBED_START_MS) return pending(undefined);
  return verdictOnWrites(judged);
}

/** A database answers while it is still a replica. In a fleet its first write depends on other hosts. */
function verdictOnWrites({ own, aim, facts, component, readyForMs }: Judged): SubjectVerdict {
  if (component?.replication === undefined || aim.kind === 'start') return REACHED;
  if (aim.kind === 'rejoin')
    return isReady(own) && own.joining === undefined && own.writes !== undefined
      ? REACHED
      : pending(own.joining?.text ?? 'it has not joined its database yet');
  const instances = facts.status.subjects.filter(({ subject }) => componentOf(subject) === component.name);
  if (facts.isInFleet || instances.some(({ writes }) => writes?.isVerified === true)) return REACHED;
  const failover = facts.status.open.find(({ subject }) => subject === component.name);
  if (failover?.phase.kind === 'awaiting-approval') return { ...awaitingApproval(failover), standing: 'down' };
  const { problem, isRefused } = own.writes ?? {};
  const why = problem === undefined ? '' : `: ${problem}`;
  if (isRefused === true && readyForMs >= REFUSAL_LASTS_MS && facts.mayRefuseWrites?.includes(component.name))
    return { ...REACHED, reason: `it runs, but its database still refuses writes${why}` };
  return pending(`it takes no writes yet${why}`);
}

export const awaitingApproval = ({ id }: Incident): SubjectVerdict =>
  failed('its repair waits for an approval', `reknit incident ${id}`);

const reasonIn = (incident: Incident | undefined): string | undefined =>
  incident !== undefined && 'reason' in incident.phase ? incident.phase.reason : undefined;

/** The driver of a database has its own probe. */
const isUnprobed = ({ detect = [], replication }: GoalComponent): boolean =>
  replication === undefined && detect.every(({ kind }) => kind !== 'probe');
