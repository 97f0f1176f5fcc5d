// Opens an election once the primary is fenced, and takes the role when this instance is the one to promote.
//
// There are two proofs of fencing. The primary's own agent knows that its process is gone. Another agent knows that the leased key is
// gone and that its own last promise has run out: the primary's deadline has then passed, and its term can never serve again.

import { backOffMs, type Millis } from '@reknit/base';
import { type Message, said, say, textOf, type Wording } from '@reknit/base/codes';
import type { Observation } from '@reknit/model';
import { sameAsk } from '@reknit/model';
import { adviceOnForeignData } from './adoption.js';
import type { Ballot } from './ballot.js';
import type { Failover, RoleRestraint } from './contract.js';
import type { Verdict } from './eligibility.js';
import { describeExtent, isAhead, reaches } from './extent.js';
import { isDiscardedEarly, keptReport } from './kept-copy.js';
import { positionAgeMsMax } from './lease.js';
import { afterOutage } from './outages.js';
import { withPromotion } from './promotions.js';
import { rankCandidates } from './ranking.js';
import { type Election, type Reference, ROLE_RECORD_FORMAT, type RoleRecord, recentFailovers, superseding } from './record.js';
import { NEVER } from './state.js';
import { mayBePrimary, type Step } from './step.js';
import { spentBudget } from './switchover.js';
import { findWitness, highestWatermark } from './watermark.js';

/** The others' final positions arrive within this time. */
const GATHER_MS: Millis = 500;
/** Each better candidate gets this time to take the role. */
const TURN_MS: Millis = 3000;
/** A chosen successor or a fuller copy that still reports gets this time, because its host may be busy. */
const SUCCESSOR_MS: Millis = 10_000;
/** A primary that did not fail by itself gets at least this time to return. */
const RETURN_MS: Millis = 10_000;
/** An instance that is about to return makes an approval needless. */
export const ASK_OPERATOR_AFTER_MS: Millis = 5000;
/** A copy that has restarted may have lost writes, so it waits this long for the others to load theirs. */
const LOADING_MS_MAX: Millis = 30_000;
/** An absent copy may have the last writes, so its host gets this time to boot. */
const LATE_HOST_MS: Millis = 30_000;
/** An agent has heard the others this long after its start, if they run. */
const FIRST_REPORTS_MS: Millis = 2500;
/** Reports come every second. */
const SILENT_MS: Millis = 1500;
const FAILED_TERM_PAUSE_MS = { first: 500, max: 60_000 };

export function promise(step: Step): void {
  const { self, record } = step;
  // A primary without the store would never learn of the restore.
  if (record?.restoring !== undefined) return;
  for (const { report } of step.view.reports) {
    const ask = report.term?.ask;
    if (ask === undefined || sameAsk(ask, self.promised)) continue;
    const epoch = Number.parseInt(ask.term, 10);
    if (epoch < self.memory.epoch || (record?.epoch === epoch && record.phase === 'electing')) continue;
    self.promised = ask;
    self.promisedAt = step.now;
  }
}

/** Notes how far the recorded primary has come. A restart of it may hide that later. */
export function hearPrimary(step: Step, { primary: name, incarnation, epoch, dataset, promotions }: RoleRecord): void {
  const { report, ageMs = 0 } = step.heardFrom(name) ?? {};
  const { position, forkedFrom, extent, role } = report?.observation ?? {};
  if (
    report === undefined ||
    position === undefined ||
    incarnation === undefined ||
    report.observation?.incarnation !== incarnation
  )
    return;
  const { heard } = step.self;
  const at = step.now - ageMs - report.observedAgoMs;
  const isBehind =
    heard?.incarnation === incarnation && heard.position.history === position.history && heard.position.offset > position.offset;
  const watermark = role === 'primary' ? undefined : highestWatermark(step, dataset);
  // The record knows what it held at its promotion, even if every watermark has gone back too.
  const held = role === 'primary' ? [] : [promotions?.at(-1)?.fork, watermark?.epoch === epoch ? watermark.position : undefined];
  const hasGoneBack = extent !== undefined && held.some((each) => each !== undefined && !reaches(extent, each));
  if (!isBehind && !hasGoneBack) step.self.heard = { name, incarnation, position, forkedFrom, at };
}

function heardBy(step: Step, record: RoleRecord, fencedAt: Millis): Reference | undefined {
  const { heard } = step.self;
  if (
    heard?.name !== record.primary ||
    heard.incarnation !== record.incarnation ||
    fencedAt - heard.at > positionAgeMsMax(record)
  )
    return undefined;
  return { position: heard.position, forkedFrom: heard.forkedFrom };
}

/** The record names this instance, and no process of it takes writes. */
export function release(step: Step, record: RoleRecord, revision: number): void {
  const { ended, lookedAt } = step.self;
  const isOwn = ended?.epoch === record.epoch;
  // A server that somebody else has started is found by a look.
  if (!isOwn && lookedAt === NEVER) return;
  const election: Election = isOwn
    ? { ...ended.resignation, afterMs: Math.round(step.now - ended.at) }
    : { cause: 'restart', text: `${step.label(step.name)} was found stopped`, afterMs: 0, awaitsPrimary: true };
  // An agent that finds its process gone cannot tell a failure from a stop that nobody could record.
  const hasFailed = isOwn && election.isPlanned !== true;
  step.write(hasFailed ? afterOutage(step, record, election) : { ...record, phase: 'electing', election }, revision, 'drop');
}

export function expire(step: Step, record: RoleRecord, revision: number): void {
  const { self, now } = step;
  const promisedForMs = Math.max(record.leaseMs, self.promised?.forMs ?? 0);
  if (self.known?.isLeased !== false || now - self.promisedAt < promisedForMs || !record.instances.includes(step.name)) return;
  const text = `the lease of ${step.label(record.primary)} has expired`;
  const election: Election = { cause: 'expiry', text, afterMs: record.leaseMs, last: heardBy(step, record, now) };
  // After a start of all hosts, a lease expires whose primary nobody has heard. Behind a bad link, only its promotion shows that it ran.
  const hasFailed = election.last !== undefined || self.witnessedEpoch === record.epoch;
  step.write(hasFailed ? afterOutage(step, record, election) : { ...record, phase: 'electing', election }, revision, 'expired');
}

export function ballotOf(step: Step, own: Observation, dataset: string | undefined): Ballot {
  const { record, view } = step;
  const { peers, maxLagBytes, adopt, neverPromote } = view.settings;
  const names = peers.map(({ name }) => name);
  const revision = step.self.known?.revision ?? 0;
  const watermark = highestWatermark(step, dataset);
  const discarded = names.filter((name) =>
    name === step.name ? isDiscardedEarly(step) : step.freshReport(name)?.isDiscarded === true,
  );
  const isKept = (name: string): boolean => (name === step.name ? keptReport(step) : step.freshReport(name)?.kept) !== undefined;
  return {
    record,
    dataset,
    maxLagBytes,
    adopt,
    neverPromote,
    unable: view.reports.flatMap(({ report, ageMs }) => (report.cannotTakeOver === true || ageMs > SILENT_MS ? report.name : [])),
    watermark: record === undefined || watermark?.epoch === record.epoch ? watermark : undefined,
    seen: new Map(names.map((name) => [name, name === step.name ? own : step.freshObservation(name)])),
    absent: names.filter((name) => name !== step.name && step.freshReport(name) === undefined),
    restarted: names.filter((name) =>
      name === step.name ? !step.self.hasJoined : step.freshReport(name)?.hasRestarted === true,
    ),
    kept: names.filter((name) => isKept(name) || discarded.includes(name)),
    discarded,
    isPrimaryOutdated: (step.freshReport(record?.primary ?? '')?.revision ?? revision) < revision,
  };
}

/** Returns an instance whose position is worth waiting for. */
export function loadingPeer(step: Step): string | undefined {
  const { self, now } = step;
  if (now - Math.max(self.known?.since ?? now, self.processChangedAt) >= LOADING_MS_MAX) return undefined;
  return step.others.find(({ name }) =>
    step.heardFrom(name) === undefined ? now - self.startedAt < FIRST_REPORTS_MS : step.freshReport(name)?.isLoading === true,
  )?.name;
}

function laterReference({ last: recorded, isFinal }: Election, heard: Reference | undefined): Reference | undefined {
  const isHeardLater =
    recorded === undefined || (heard !== undefined && isFinal !== true && heard.position.offset > recorded.position.offset);
  return isHeardLater ? heard : recorded;
}

/** Returns why this instance is not promoted now. */
export function elect(step: Step, record: RoleRecord, current: Observation): Wording | undefined {
  const { self, now } = step;
  const since = self.known?.since ?? now;
  const { election = UNKNOWN_ELECTION } = record;
  const heard = heardBy(step, record, since);
  const ballot = { reference: laterReference(election, heard), ...ballotOf(step, current, record.dataset) };
  const ranking = rankCandidates(ballot);
  const own = ranking.find(({ name }) => name === step.name)!;
  const advice = adviceOnForeignData(step, ballot, ranking);
  if (advice !== undefined) return advice;
  if (own.fitness === 'unfit') return `it ${own.why}`;
  const isInPlace = own.name === record.primary && own.fitness !== 'risky';
  if (isInPlace && leavesToRunningCopy(own, ranking)) return say('promotion.restarted');
  const restraint = isInPlace
    ? undefined
    : (restraintOn(step, record, election) ?? rejectionOf(step, record) ?? lossToLatePrimary(step, record, election));
  if (restraint !== undefined && restraint.kind !== 'passive') return said(restraint);
  const objection = own.fitness === 'risky' ? `it ${own.why}` : restraint && said(restraint);
  const failover = planOf(step, { epoch: record.epoch + 1, election, isInPlace, onset: since - election.afterMs }, own, ranking);
  const awaited = awaitedPeer(step, own, ranking[0]!);
  if (awaited !== undefined) return awaited;
  const waitMs = delayOf(step, record, ranking, own);
  if (objection === undefined && now - since >= waitMs && now >= yieldToFullerCopy(step, record, own, heard))
    return take(step, own, current, failover);
  if (objection === undefined) return describeDelay(step);
  // The last primary is never restrained, so the turn of a restrained candidate does not hold it back.
  if (ranking[0] !== own || now - since < Math.max(waitMs, ASK_OPERATOR_AFTER_MS)) return objection;
  return takeIfApproved(step, own, current, { ...failover, detail: textOf(objection) });
}

/** The pause after a failed promotion must not hide its cause. */
const describeDelay = ({ self: { failedTerms, ended } }: Step): Wording =>
  failedTerms > 0 && ended !== undefined
    ? say('promotion.retried', { reason: ended.resignation.text })
    : say('promotion.awaits-candidate');

/** A primary that has reloaded its files may have lost writes, so it must not get round a pause or an approval that holds a replica. */
const leavesToRunningCopy = (own: Verdict, [best]: readonly Verdict[]): boolean =>
  own.grounds === 'most-advanced' && best?.grounds === 'within-max-lag';

/**
 * A copy that is ahead and could take the role has let its turn pass. Overtaking it would lose writes and need a person, so it gets
 * more time. Returns when this copy may take the role.
 */
function yieldToFullerCopy(step: Step, record: RoleRecord, own: Verdict, heard: Reference | undefined): Millis {
  const { self, now } = step;
  if (own.isOutrun !== true) return now;
  const since = self.known?.since ?? now;
  if (heard !== undefined && own.fitness === 'declared') recordLastPosition(step, record, heard);
  if (self.yieldingSince < Math.max(since, self.firstTurn?.since ?? since)) self.yieldingSince = now;
  return self.yieldingSince + SUCCESSOR_MS;
}

/** An agent that has restarted lacks the primary's last position, by which it judges its copy. */
function recordLastPosition(step: Step, record: RoleRecord, last: Reference): void {
  const { election } = record;
  const { known } = step.self;
  if (known === undefined || election === undefined || election.last !== undefined) return;
  const afterMs = Math.round(election.afterMs + step.now - known.since);
  const informed = { ...election, afterMs, last, isFinal: undefined, awaitsPrimary: undefined };
  step.write({ ...record, election: informed }, known.revision, 'expired');
}

function latePeer({ self, now }: Step, { late = [] }: Verdict): string | undefined {
  return now - Math.max(self.known?.since ?? now, self.startedAt) < LATE_HOST_MS ? late[0] : undefined;
}

/** A better candidate gets its whole turn once it has appeared, has nobody to wait for, and the store answers. */
function awaitedPeer(step: Step, own: Verdict, best: Verdict): Message | undefined {
  const { self, now } = step;
  const isBest = own.fitness === 'lossless' || (own.fitness === 'declared' && own === best);
  const isCertain =
    own.grounds === 'chosen' || (own.extent === undefined && own.fitness !== 'risky') || (isBest && self.hasJoined);
  const awaited = isCertain ? undefined : (loadingPeer(step) ?? latePeer(step, best));
  // The time in which it needed an approval was no turn.
  const isSameTurn = self.firstTurn?.name === best.name && self.firstTurn.fitness === best.fitness;
  if (awaited !== undefined || self.storeFailure !== undefined || !isSameTurn)
    self.firstTurn = { name: best.name, fitness: best.fitness, since: now };
  if (awaited === undefined) return undefined;
  return say(best.late?.includes(awaited) ? 'promotion.awaits-host' : 'promotion.awaits-data', { name: step.label(awaited) });
}

export const UNKNOWN_ELECTION: Election = { cause: 'restart', text: 'the store has lost the record of the primary', afterMs: 0 };

function delayOf(step: Step, record: RoleRecord, ranking: readonly Verdict[], own: Verdict): Millis {
  const { primary, election = UNKNOWN_ELECTION } = record;
  const { failedTerms, known, ended } = step.self;
  const since = known?.since ?? step.now;
  const turnMs = timeOfBetterCopies(step, ranking, own);
  const pauseMs =
    failedTerms === 0 ? 0 : Math.max(0, (ended?.at ?? since) - since) + backOffMs(FAILED_TERM_PAUSE_MS, failedTerms);
  const isHandingOver = election.to !== undefined || (election.cause === 'stop' && step.current?.canResume !== true);
  const yieldMs = timeOfSuccessor(step, election, ranking);
  const hasNoEqual = ranking[0] === own && ranking.every((other) => other === own || isAhead(own.extent, other.extent));
  if (own.name === primary) return Math.max(pauseMs, turnMs, yieldMs, isHandingOver && !hasNoEqual ? TURN_MS : 0);
  const returnMs = mayReturn(step, primary, election)
    ? Math.max(step.view.settings.restartForMs, election.cause === 'restart' ? RETURN_MS : 0)
    : 0;
  const isKnown = ({ name }: { readonly name: string }): boolean =>
    name === primary ||
    (step.freshReport(name)?.revision === known?.revision && step.freshObservation(name)?.upstream === undefined);
  const gatherMs = own.fitness === 'lossless' || step.others.every(isKnown) ? 0 : GATHER_MS;
  return Math.max(pauseMs, returnMs + turnMs, gatherMs, yieldMs);
}

function mayReturn(step: Step, primary: string, { awaitsPrimary }: Election): boolean {
  const last = step.freshObservation(primary);
  const hasNoticed = step.freshReport(primary)?.revision === step.self.known?.revision;
  const isJudged = last?.role === 'replica' || last?.isDamaged === true || last?.fault !== undefined;
  return awaitsPrimary === true && !(hasNoticed && isJudged);
}

/**
 * After a stop of all instances, a primary that is late has not failed, and no time limit proves that it has. A replica that has run
 * all the time replaces it as usual.
 */
function lossToLatePrimary(step: Step, { primary }: RoleRecord, election: Election): RoleRestraint | undefined {
  const { unreplicated } = election;
  if (unreplicated === undefined || step.self.hasJoined || !mayReturn(step, primary, election)) return undefined;
  return {
    kind: 'passive',
    ...say('promotion.primary-is-late', { name: step.label(primary), lost: unreplicated.join(', and ') }),
  };
}

function timeOfBetterCopies(step: Step, ranking: readonly Verdict[], own: Verdict): Millis {
  const { hasJoined, firstTurn, known } = step.self;
  const turnsMs = ranking.indexOf(own) * TURN_MS;
  // What others have beyond a synchronous replica that never stopped was not acknowledged.
  if (own.fitness === 'lossless' && hasJoined) return turnsMs;
  if (turnsMs > 0) return turnsMs + Math.max(0, (firstTurn?.since ?? 0) - (known?.since ?? 0));
  // A copy that is ahead is no candidate until it has detached.
  const isDetaching = ({ name, extent }: Verdict): boolean =>
    isAhead(extent, own.extent) && step.freshObservation(name)?.upstream !== undefined && mayBePrimary(step.view.settings, name);
  return ranking.some(isDetaching) ? TURN_MS : 0;
}

/** The chosen successor ranks last until it has detached, and must not lose its turn by that. */
function timeOfSuccessor(step: Step, { to }: Election, ranking: readonly Verdict[]): Millis {
  if (to === undefined || to === step.name) return 0;
  const isOnItsWay = ranking[0]?.name === to || step.freshReport(to)?.observation?.upstream !== undefined;
  return isOnItsWay ? SUCCESSOR_MS : TURN_MS;
}

/** The restraints of the last primary's host count too. Nobody can lift them on a lost host, so an approval overrides them there. */
function restraintOn(step: Step, record: RoleRecord, { cause }: Election): RoleRestraint | undefined {
  const { restraint, wall, settings } = step.view;
  if (cause === 'switchover') return restraint?.kind === 'off' ? restraint : undefined;
  // An operator has ordered or approved a stop, so what follows from it needs no further approval.
  const binds = (each: RoleRestraint | undefined): each is RoleRestraint =>
    each !== undefined && (cause !== 'stop' || each.kind !== 'passive');
  if (binds(restraint)) return restraint;
  const { report, ageMs = 0 } = step.heardFrom(record.primary) ?? {};
  const theirs = report?.restraint;
  if (binds(theirs) && (theirs.leftMs ?? Number.POSITIVE_INFINITY) > ageMs)
    return {
      kind: step.freshReport(record.primary) === undefined ? 'passive' : theirs.kind,
      ...say('failover.for-instance', { name: step.label(record.primary), reason: theirs }),
    };
  const count = recentFailovers(record, wall).length;
  return cause !== 'stop' && count >= settings.failoversMax ? { kind: 'passive', ...spentBudget(count) } : undefined;
}

/** A rejection binds all candidates until the election is over, whatever becomes of the mode or the budget that made them ask. */
function rejectionOf({ view }: Step, { epoch }: RoleRecord): RoleRestraint | undefined {
  const isRejected = [view, ...view.reports.map(({ report }) => report)].some(({ rejectedEpoch }) => rejectedEpoch === epoch + 1);
  return isRejected ? { kind: 'passive', ...say('promotion.rejected') } : undefined;
}

export function planOf(
  step: Step,
  opening: Pick<Failover, 'epoch' | 'election' | 'isInPlace' | 'onset'>,
  own: Verdict,
  ranking: readonly Verdict[],
): Failover {
  const evidence = ranking.map(
    ({ name, why, extent }) =>
      `${step.label(name)} ${why}${own.fitness === 'risky' && extent ? ` (at ${describeExtent(extent)})` : ''}`,
  );
  const grounds = [opening.epoch, step.name, step.current?.incarnation, own.offset, own.loss].join('/');
  const { unreplicated = [] } = opening.isInPlace ? {} : opening.election;
  const loss =
    unreplicated.length === 0 ? own.loss : [...(own.fitness === 'lossless' ? [] : [own.loss]), ...unreplicated].join(', and ');
  return { ...opening, stage: 'promoting', evidence, loss, grounds, detail: `it ${own.why}` };
}

export function takeIfApproved(step: Step, own: Verdict, current: Observation, failover: Failover): Message | undefined {
  step.self.failover = { ...failover, stage: 'awaiting-approval' };
  if (step.view.approvedGrounds === failover.grounds) return take(step, own, current, failover);
  return say('promotion.needs-approval', { reason: failover.detail });
}

const ADOPTION: Pick<Verdict, 'grounds'> & Partial<Verdict> = { grounds: 'adopted', founds: true };

/**
 * A copy cannot be told from a move, and its original may still write to the backup. So the only instance adopts copied data, which
 * gives them a history of their own. Restored data have been given theirs.
 */
const mustAdoptCopy = ({ others }: Step, { isCopied }: Observation, grounds: Verdict['grounds']): boolean =>
  isCopied === true && others.length === 0 && grounds !== 'founded' && grounds !== 'adopted';

/** One transaction raises the epoch, takes the lease and empties the synchronous set. */
export function take(
  step: Step,
  verdict: Pick<Verdict, 'grounds'> & Partial<Verdict>,
  current: Observation,
  failover: Failover | undefined,
): undefined {
  const adoptsCopy = mustAdoptCopy(step, current, verdict.grounds);
  const { founds, fitness, grounds, waivedBytes = 0, shown = [] } = adoptsCopy ? ADOPTION : verdict;
  const { dataset, incarnation, position, role, extent } = current;
  const { self, view, record } = step;
  const { peers, mode, leaseMs } = view.settings;
  const cause = failover?.election.cause;
  const isCounted = failover?.isInPlace === false && cause !== 'switchover' && cause !== 'stop';
  const epoch = self.memory.epoch + 1;
  const { watermark, seen } = ballotOf(step, current, dataset);
  const promoting = {
    epoch,
    at: Math.round(view.wall),
    grounds,
    extent,
    waivedBytes,
    shown,
    unseen: [...seen].flatMap(([name, each]) => (each?.position === undefined ? name : [])),
    hasRestarted: (record?.synchronous ?? []).some(({ name }) =>
      name === step.name ? !self.hasJoined : step.heardFrom(name)?.report.hasRestarted === true,
    ),
    witness: findWitness(step, current),
    continues: role === 'stopped',
    lastHistory: watermark?.position.history,
  };
  const next: Omit<RoleRecord, 'version'> = {
    format: ROLE_RECORD_FORMAT,
    epoch,
    phase: 'promoting',
    primary: step.name,
    ...(founds === true ? {} : { dataset, incarnation }),
    instances: peers.map(({ name }) => name),
    synchronous: [],
    mode,
    leaseMs,
    failovers: [...recentFailovers(record, view.wall), ...(isCounted ? [view.wall] : [])],
    outages: record?.outages,
    lastOutage: record?.lastOutage,
    superseded: superseding(record, record?.restoring && record.dataset),
    undo: (record?.restoring ?? record)?.undo,
    promotions: withPromotion(record === undefined ? [] : record.promotions, promoting),
  };
  if (!step.mayWrite) return;
  if (adoptsCopy) step.tell('its data were copied from another directory, so they begin a new history in the backup');
  self.taking =
    founds === true
      ? { failover, process: undefined, resumes: false }
      : {
          failover,
          process: view.process,
          resumes: role === 'stopped',
          electedAt: fitness === 'lossless' ? position : undefined,
        };
  step.write(next, self.known?.revision ?? 0, 'take');
}
