// Opens an election once the primary is fenced, and takes the role when this instance is the one to promote.
//
// There are two proofs of fencing. The primary's own agent knows that its process is gone. Another agent knows that the leased key is
// gone and that its own last promise has run out: the primary's deadline has then passed, and its term can never serve again.

import type { Millis } from '@reknit/base';
import { sameAsk } from '../promises.js';
import type { Failover, RoleRestraint } from './contract.js';
import type { Observation } from './driver.js';
import { rankCandidates, type Verdict } from './eligibility.js';
import { newestGeneration } from './generation.js';
import { positionAgeMsMax } from './lease.js';
import { type Election, type Reference, ROLE_RECORD_FORMAT, type RoleRecord, recentFailovers, superseding } from './record.js';
import { NEVER } from './state.js';
import { mayBePrimary, type Step } from './step.js';
import { spentBudget } from './switchover.js';

/** The others' final positions arrive within this time. */
const GATHER_MS: Millis = 500;
/** Each better candidate gets this time to take the role. */
const TURN_MS: Millis = 3000;
/** A chosen successor that still reports gets this time, because its host may be busy. */
const SUCCESSOR_MS: Millis = 10_000;
/** A primary that did not fail by itself gets at least this time to return. */
const RETURN_MS: Millis = 10_000;
/** An instance that is about to return makes an approval needless. */
const ASK_OPERATOR_AFTER_MS: Millis = 5000;
const FAILED_TERM_PAUSE_MS_MAX: Millis = 60_000;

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
export function hearPrimary(step: Step, { primary: name, incarnation }: RoleRecord): void {
  const { report, ageMs = 0 } = step.heardFrom(name) ?? {};
  const { position, forkedFrom } = report?.observation ?? {};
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
  if (!isBehind) step.self.heard = { name, incarnation, position, forkedFrom, at };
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
  step.write({ ...record, phase: 'electing', election }, revision, 'drop');
}

export function expire(step: Step, record: RoleRecord, revision: number): void {
  const { self, now } = step;
  const promisedForMs = Math.max(record.leaseMs, self.promised?.forMs ?? 0);
  if (self.known?.isLeased !== false || now - self.promisedAt < promisedForMs || !record.instances.includes(step.name)) return;
  const text = `the lease of ${step.label(record.primary)} has expired`;
  const election: Election = { cause: 'expiry', text, afterMs: record.leaseMs, last: heardBy(step, record, now) };
  step.write({ ...record, phase: 'electing', election }, revision, 'expired');
}

const seenBy = (step: Step, own: Observation): ReadonlyMap<string, Observation | undefined> =>
  new Map(step.view.settings.peers.map(({ name }) => [name, name === step.name ? own : step.freshObservation(name)]));

/** Returns why this instance is not promoted now. */
export function elect(step: Step, record: RoleRecord, current: Observation): string | undefined {
  const { self, view, now } = step;
  const since = self.known?.since ?? now;
  const { election = UNKNOWN_ELECTION } = record;
  const [recorded, heard] = [election.last, heardBy(step, record, since)];
  const isHeardLater =
    recorded === undefined ||
    (heard !== undefined && election.isFinal !== true && heard.position.offset > recorded.position.offset);
  const ranking = rankCandidates({
    ...view.settings,
    adopt: view.settings.adopt,
    record,
    dataset: record.dataset,
    reference: isHeardLater ? heard : recorded,
    seen: seenBy(step, current),
  });
  const own = ranking.find(({ name }) => name === step.name)!;
  if (own.fitness === 'unfit') return `it ${own.why}`;
  const isInPlace = own.name === record.primary && own.fitness !== 'risky';
  const restraint = isInPlace ? undefined : (restraintOn(step, record, election) ?? rejectionOf(step, record));
  if (restraint !== undefined && restraint.kind !== 'passive') return restraint.text;
  const objection = own.fitness === 'risky' ? `it ${own.why}` : restraint?.text;
  const failover = planOf(step, { epoch: record.epoch + 1, election, isInPlace, onset: since - election.afterMs }, own, ranking);
  const waitMs = delayOf(step, record, ranking, own);
  if (objection === undefined && now - since >= waitMs) return take(step, own, current, failover);
  if (objection === undefined) return 'it waits for a better candidate';
  // The last primary is never restrained, so the turn of a restrained candidate does not hold it back.
  if (ranking[0] !== own || now - since < Math.max(waitMs, ASK_OPERATOR_AFTER_MS)) return objection;
  return takeIfApproved(step, own, current, { ...failover, detail: objection });
}

const UNKNOWN_ELECTION: Election = { cause: 'restart', text: 'the store has lost the record of the primary', afterMs: 0 };

function delayOf(step: Step, record: RoleRecord, ranking: readonly Verdict[], own: Verdict): Millis {
  const { primary, election = UNKNOWN_ELECTION } = record;
  const { failedTerms, known, ended } = step.self;
  const since = known?.since ?? step.now;
  const turnMs = ranking.indexOf(own) * TURN_MS;
  const pauseMs =
    failedTerms === 0
      ? 0
      : Math.max(0, (ended?.at ?? since) - since) + Math.min(FAILED_TERM_PAUSE_MS_MAX, 500 * 2 ** failedTerms);
  const isHandingOver = election.to !== undefined || (election.cause === 'stop' && step.current?.canResume !== true);
  const yieldMs = timeOfSuccessor(step, election, ranking);
  if (own.name === primary) return Math.max(pauseMs, turnMs, yieldMs, isHandingOver ? TURN_MS : 0);
  const last = step.freshObservation(primary);
  const hasNoticed = step.freshReport(primary)?.revision === known?.revision;
  const mayReturn = election.awaitsPrimary === true && !(hasNoticed && (last?.role === 'replica' || last?.fault !== undefined));
  const returnMs = mayReturn ? Math.max(step.view.settings.restartForMs, election.cause === 'restart' ? RETURN_MS : 0) : 0;
  const isKnown = ({ name }: { readonly name: string }): boolean =>
    name === primary ||
    (step.freshReport(name)?.revision === known?.revision && step.freshObservation(name)?.upstream === undefined);
  const gatherMs = own.fitness === 'lossless' || step.others.every(isKnown) ? 0 : GATHER_MS;
  return Math.max(pauseMs, returnMs + turnMs, gatherMs, yieldMs);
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
      text: `for ${step.label(record.primary)}, ${theirs.text}`,
    };
  const count = recentFailovers(record, wall).length;
  return cause !== 'stop' && count >= settings.failoversMax ? { kind: 'passive', text: spentBudget(count) } : undefined;
}

/** A rejection binds all candidates until the election is over, whatever becomes of the mode or the budget that made them ask. */
function rejectionOf({ view }: Step, { epoch }: RoleRecord): RoleRestraint | undefined {
  const isRejected = [view, ...view.reports.map(({ report }) => report)].some(({ rejectedEpoch }) => rejectedEpoch === epoch + 1);
  return isRejected ? { kind: 'passive', text: 'a plan for this failover was rejected' } : undefined;
}

/**
 * There is no record. Nothing proves that an instance which does not report is fenced, or that it has no data.
 * @returns why this instance is not promoted now
 */
export function foundOrRecover(step: Step, current: Observation): string | undefined {
  const { self, view, now } = step;
  const { adopt } = view.settings;
  const seen = new Map([...seenBy(step, current)].filter(([name]) => !view.undeclared.includes(name)));
  const isUnfenced = (name: string): boolean =>
    step.freshReport(name)?.term !== undefined || ['primary', 'unmanaged'].includes(seen.get(name)?.role ?? '');
  const [silent] = [...seen.keys()].filter((name) => seen.get(name) === undefined);
  if (silent !== undefined)
    return `it waits for the report of ${step.label(silent)}${self.memory.epoch === 0 ? '' : '; if that host is lost for good, remove it from  hosts:'}`;
  const [unfenced] = [...seen.keys()].filter(isUnfenced);
  if (unfenced !== undefined)
    return `another server uses the data or the port of ${step.label(unfenced)} and may take writes: stop it`;
  const holders = [...seen].filter(([, each]) => each?.data === 'present' || each?.data === 'broken').map(([name]) => name);
  const first: Verdict = { name: step.name, fitness: 'lossless', why: '', loss: '', offset: 0, founds: true };
  // A restore needs a record, and its staged data stand in for those that `adopt` names.
  if (holders.length === 0 && self.restore !== undefined) return take(step, first, current, undefined);
  if (self.memory.epoch === 0 && adopt !== undefined) {
    if (holders.includes(adopt))
      return adopt === step.name ? take(step, first, current, undefined) : `${step.label(adopt)} goes first`;
    return `replication.adopt names ${step.label(adopt)}, which has no data: correct  data: , or remove  adopt: , or bring a backup back with  reknit restore --component ${view.component}`;
  }
  if (holders.length === 0) {
    const [founder = step.name] = [...seen.keys()].filter((name) => mayBePrimary(view.settings, name));
    return founder === step.name ? take(step, first, current, undefined) : `${step.label(founder)} goes first`;
  }
  if (self.memory.epoch === 0)
    return `${step.label(holders[0]!)} has data that Reknit did not create: declare  replication.adopt: ${holders[0]} , or use an empty directory`;
  const ranking = rankCandidates({
    ...view.settings,
    adopt,
    record: undefined,
    dataset: newestGeneration(
      self.memory.dataset,
      [...seen.values()].flatMap((each) => each?.dataset ?? []),
    ),
    reference: undefined,
    seen,
  });
  const own = ranking.find(({ name }) => name === step.name)!;
  const since = self.known?.since ?? now;
  if (own.fitness === 'unfit' || ranking[0] !== own || now - since < ASK_OPERATOR_AFTER_MS) return `it ${own.why}`;
  const failover = planOf(
    step,
    { epoch: self.memory.epoch + 1, election: UNKNOWN_ELECTION, isInPlace: false, onset: since },
    own,
    ranking,
  );
  return takeIfApproved(step, own, current, { ...failover, detail: `it ${own.why}` });
}

function planOf(
  step: Step,
  opening: Pick<Failover, 'epoch' | 'election' | 'isInPlace' | 'onset'>,
  own: Verdict,
  ranking: readonly Verdict[],
): Failover {
  const evidence = ranking.map(({ name, why }) => `${step.label(name)} ${why}`);
  const grounds = [opening.epoch, step.name, step.current?.incarnation, own.offset, own.loss].join('/');
  return { ...opening, stage: 'promoting', evidence, loss: own.loss, grounds, detail: `it ${own.why}` };
}

function takeIfApproved(step: Step, own: Verdict, current: Observation, failover: Failover): string | undefined {
  step.self.failover = { ...failover, stage: 'awaiting-approval' };
  if (step.view.approvedGrounds === failover.grounds) return take(step, own, current, failover);
  return `its promotion needs an approval, because ${failover.detail}`;
}

/** One transaction raises the epoch, takes the lease and empties the synchronous set. */
export function take(
  step: Step,
  { founds, fitness }: Pick<Verdict, 'founds' | 'fitness'>,
  current: Observation,
  failover: Failover | undefined,
): undefined {
  const { dataset, incarnation, position, role } = current;
  const { self, view, record } = step;
  const { peers, mode, leaseMs } = view.settings;
  const cause = failover?.election.cause;
  const isCounted = failover?.isInPlace === false && cause !== 'switchover' && cause !== 'stop';
  const next: Omit<RoleRecord, 'version'> = {
    format: ROLE_RECORD_FORMAT,
    epoch: self.memory.epoch + 1,
    phase: 'promoting',
    primary: step.name,
    ...(founds === true ? {} : { dataset, incarnation }),
    instances: peers.map(({ name }) => name),
    synchronous: [],
    mode,
    leaseMs,
    failovers: [...recentFailovers(record, view.wall), ...(isCounted ? [view.wall] : [])],
    superseded: superseding(record, record?.restoring && record.dataset),
    undo: (record?.restoring ?? record)?.undo,
  };
  if (!step.mayWrite) return;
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
