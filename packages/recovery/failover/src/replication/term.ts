// Keeps the primary's lease, and fences the primary before anybody else may be promoted. With the lease T, counted from sending
// the last answered renewal or the last complete round of promises:
//
// - At 0.7 T the agent kills the process.
// - At 0.85 T the fencing watchdog does, if the agent cannot.
// - At T another instance may start an election.
//
// The only instance of a single machine has no deadline, because nothing can be promoted beside it.
import type { Millis } from '@reknit/base';
import { AGENT_KILLS_AT, nextAsk, promisedByAllAt, STORE_LOST_AT, WATCHDOG_KILLS_AT } from '@reknit/model';
import type { Command, Outcome, Results, Stored } from './contract.js';
import { positionAgeMsMax } from './lease.js';
import type { RoleRecord } from './record.js';
import { NEVER, type Resignation, type Term } from './state.js';
import type { Step } from './step.js';
import { isKeptInPlace, lostByChange } from './unreplicated.js';

const RENEW_EVERY = 0.1;
const RENEWAL_TIMEOUT = 0.15;
/** A primary that crashes again within this time is not waited for. */
const CRASH_LOOP_MS: Millis = 60_000;
/** A stopped database states its final position at once. */
const FINAL_LOOK_MS: Millis = 3000;
/** A process that was killed is usually gone much sooner. */
const CONFIRM_KILL_EVERY_MS: Millis = 1000;

const deadlineOf = ({ heldAt, armedAt = heldAt, record }: Term): Millis =>
  Math.min(heldAt, armedAt) + AGENT_KILLS_AT * record.leaseMs;

/** In a fleet, another host may have a declaration with more instances. */
const isDeclaredAlone = ({ view }: Step): boolean => view.isSingleMachine === true && view.settings.peers.length === 1;

const isAlone = (step: Step, { record, added }: Term): boolean =>
  isDeclaredAlone(step) && [...record.instances, ...added].every((name) => name === step.name);

export const isWithinDeadline = (step: Step, term: Term): boolean => step.now < deadlineOf(term) || isAlone(step, term);

export function serves(step: Step): boolean {
  const { term } = step.self;
  if (term?.isPromoted !== true) return false;
  return term.ending === undefined && term.handOver?.drained === undefined && isWithinDeadline(step, term);
}

type Beginning = Pick<Term, 'record' | 'revision' | 'lease' | 'heldAt' | 'process' | 'isAdopted' | 'resumes' | 'electedAt'>;

export function beginTerm(step: Step, beginning: Beginning): Term {
  const { record, revision, heldAt, isAdopted } = beginning;
  const term: Term = {
    ...beginning,
    id: `${record.epoch}/${revision}/${step.self.startedAt}`,
    since: step.now,
    renewedAt: isAdopted ? NEVER : heldAt,
    armedAt: undefined,
    hasLostStore: false,
    ask: undefined,
    added: new Set(),
    isInitialized: false,
    mayBePromoted: isAdopted,
    isPromoted: false,
    verifiedAt: NEVER,
    advancedAt: NEVER,
    verifyFailure: undefined,
    configured: undefined,
    joining: undefined,
    progress: new Map(),
    last: undefined,
    faultSince: undefined,
    requested: undefined,
    inspections: new Map(),
    departure: undefined,
    handOver: undefined,
    ending: undefined,
  };
  Object.assign(step.self, { term, unfenced: undefined, failure: undefined, resync: undefined, following: undefined });
  return term;
}

/** A term that has begun to end never serves again. A kill overtakes an orderly stop. */
export function endTerm(step: Step, term: Term, how: NonNullable<Term['ending']>['how'], resignation: Resignation): void {
  const overtakes = how === 'kill' && (term.ending?.how === 'stop' || resignation.cause === 'expiry');
  if (term.ending !== undefined && !overtakes) return;
  term.ending = { how, resignation, since: step.now };
  step.hurry();
}

/** Call it first in each step: an agent that has stood still must not count an answer that came after its deadline. */
export function mindDeadline(step: Step): void {
  const { term } = step.self;
  if (term === undefined || isWithinDeadline(step, term)) return;
  const cause =
    term.heldAt > (term.armedAt ?? term.heldAt)
      ? 'its fencing watchdog could not be renewed'
      : 'neither the store nor all other hosts confirmed its lease';
  endTerm(step, term, 'kill', {
    cause: 'restart',
    text: `${step.label(step.name)} was fenced, because ${cause}`,
    awaitsPrimary: true,
  });
}

/** Without a term nothing may take writes. A new agent takes up the term of the last one if the record still allows it. */
export function fenceOrAdopt(step: Step): void {
  const { self, view, record, current, now } = step;
  if (current?.role === 'primary') self.unfenced = view.process;
  const isUnmanaged = current?.role === 'unmanaged';
  if (
    record !== undefined &&
    step.isNamed &&
    self.ended?.epoch !== record.epoch &&
    (self.unfenced !== undefined || isUnmanaged)
  ) {
    // The watchdog of the last agent still has the true deadline.
    const adopted = {
      record,
      revision: self.known?.revision ?? 0,
      lease: undefined,
      heldAt: now,
      process: self.unfenced,
      isAdopted: true,
      resumes: false,
    };
    const term = beginTerm(step, adopted);
    if (isUnmanaged)
      endTerm(step, term, 'unmanaged', {
        cause: 'restart',
        text: `a server that Reknit did not start used the data or the port of ${step.label(step.name)}`,
        awaitsPrimary: true,
      });
    return;
  }
  if (current?.role === 'replica' && self.known !== undefined) self.unfenced = undefined;
  const mayWait = isDeclaredAlone(step) || now < self.startedAt + AGENT_KILLS_AT * view.settings.leaseMs;
  const mayAdopt = self.known === undefined && mayWait;
  if (current?.role === 'primary' && !mayAdopt)
    step.endProcess('now', 'it takes writes, and no record confirms that it is the primary');
  if (self.unfenced === undefined) disarm(step);
}

function disarm({ self, effects }: Step): void {
  if (self.isArmed) effects.push({ kind: 'disarm' });
  self.isArmed = false;
}

/** Ends the process of an ending term, and drops the term once nothing of it can take writes. */
export function finishTerm(step: Step, term: Term): void {
  const { view, current } = step;
  const isGone = term.process === undefined || term.process !== view.process || term.process === step.self.killed;
  if (term.process !== undefined && view.isStopping && !isGone)
    endTerm(step, term, 'stop', { cause: 'stop', text: `${step.label(step.name)} was stopped`, isPlanned: !view.isRepairing });
  if (term.process !== undefined && isGone && term.ending === undefined) noteCrash(step, term);
  const { ending } = term;
  if (ending === undefined) return;
  if (ending.how === 'unmanaged') {
    if (current !== undefined && current.role !== 'unmanaged') dropTerm(step, term, ending.resignation);
  } else if (!isGone) {
    if (ending.how === 'kill') step.endProcess('now', ending.resignation.text);
    else if (!view.isStopping) step.endProcess('in order', ending.resignation.text);
  } else if (ending.how === 'kill') dropTerm(step, term, ending.resignation);
  else dropStoppedTerm(step, term, ending);
}

/** A process that waits for a disk does not exit when it is killed, whether by its term or by its supervisor. */
export function confirmKill(step: Step, { process, ending }: Term): void {
  const isSilent = step.self.observeFailure !== undefined || step.current?.role === 'starting';
  const isSuspect = ending === undefined ? isSilent : step.now - ending.since >= CONFIRM_KILL_EVERY_MS;
  if (process !== undefined && isSuspect && step.sinceBegun('kernel') >= CONFIRM_KILL_EVERY_MS)
    step.send('kernel', { kind: 'confirm-kill', process });
}

function dropStoppedTerm(step: Step, term: Term, { resignation, since }: NonNullable<Term['ending']>): void {
  const { self, now, current } = step;
  if (self.lookedAt === NEVER && now - Math.max(since, self.begunAt.get('driver') ?? NEVER) <= FINAL_LOOK_MS) return;
  // Another directory may have taken the place of the one that it wrote to.
  const own = [term.left, current].find((each) => each?.role === 'stopped' && each.incarnation === term.record.incarnation);
  const position = (own?.extent?.position.offset ?? 0) >= (term.last?.position.offset ?? 0) ? own?.position : undefined;
  // An operator who stops only the primary wants a replica to take over.
  const isReplaced = step.view.isParked && step.promotable.some(({ name }) => step.freshObservation(name)?.role === 'replica');
  const returns = !isReplaced && mustStayPrimary(step, term, resignation);
  const awaited = returns && ({ cause: 'restart', awaitsPrimary: true, to: undefined, ...keptByReturn(step, term) } as const);
  dropTerm(step, term, position === undefined ? resignation : { ...resignation, ...awaited, last: { position }, isFinal: true });
}

/** Whether a primary that has stopped in order has something that only its own return keeps or brings about. */
function mustStayPrimary(step: Step, term: Term, { cause }: Resignation): boolean {
  const { canResume = false, restartsInPlace = false } = step.current ?? {};
  // Clients could create such data until the stop, after the inspection that allowed the switchover.
  if (cause === 'switchover') return term.handOver?.acceptsLoss === false && canResume && !restartsInPlace;
  return cause === 'stop' && (canResume || restartsInPlace || keptByReturn(step, term).unreplicated !== undefined);
}

/** The stopped files may show what was created after the last inspection. */
function keptByReturn({ self: { inspected }, current }: Step, term: Term): Pick<Resignation, 'unreplicated'> {
  const last = inspected?.target === `${term.process} primary` ? inspected.inspection : undefined;
  const successors = [...term.inspections.values()];
  if (isKeptInPlace(last, successors)) return { unreplicated: lostByChange(last, successors) };
  return current?.canResume === true && current.restartsInPlace !== true ? { unreplicated: ['what does not replicate'] } : {};
}

function noteCrash(step: Step, term: Term): void {
  const { self, now } = step;
  const fault = self.observed?.observation.fault;
  const awaitsPrimary = fault === undefined && now - self.lastCrashAt > CRASH_LOOP_MS;
  self.lastCrashAt = now;
  const text = `the process of ${step.label(step.name)} has exited${fault === undefined ? '' : ` (${fault})`}`;
  endTerm(step, term, 'kill', { cause: 'crash', text, awaitsPrimary });
}

/** Call it only with the proof that the term's process takes no more writes. */
export function dropTerm(step: Step, term: Term, resignation: Resignation): void {
  const { self, now } = step;
  const { at = NEVER, ...reference } = term.last ?? {};
  const last = resignation.last ?? ('position' in reference && now - at <= positionAgeMsMax(term.record) ? reference : undefined);
  const stoppedAt = resignation.cause === 'crash' ? (term.last?.at ?? now) : (term.ending?.since ?? now);
  // Taking the record has emptied the synchronous set, so only this position shows that another replica would lose nothing.
  const unchanged = !term.mayBePromoted && term.electedAt && { last: { position: term.electedAt }, isFinal: true };
  self.ended = { epoch: term.record.epoch, resignation: { ...resignation, last, ...unchanged }, at: stoppedAt };
  self.failedTerms = term.isPromoted ? 0 : self.failedTerms + 1;
  self.term = undefined;
  self.failover = undefined;
  if (self.busy.get('driver')?.command.kind === 'initialize') step.effects.push({ kind: 'abort' });
  step.hurry();
}

/** The lease is kept until the process is gone, so that a primary that cannot be killed is not replaced. */
export function keepLease(step: Step, term: Term): void {
  const { now } = step;
  const { leaseMs } = term.record;
  if (term.ending?.resignation.cause === 'expiry') return;
  if (term.lease === undefined) step.write(term.record, term.revision, 'take');
  else if (step.sinceBegun('lease') >= RENEW_EVERY * leaseMs)
    step.send('lease', { kind: 'renew', lease: term.lease, timeoutMs: RENEWAL_TIMEOUT * leaseMs });
  term.hasLostStore = now - term.renewedAt > STORE_LOST_AT * leaseMs;
  if (term.renewedAt === NEVER) return;
  if (term.hasLostStore) collectPromises(step, term);
  else term.ask = undefined;
  if (isAlone(step, term)) {
    term.armedAt = term.heldAt;
    return disarm(step);
  }
  const isDue = term.armedAt === undefined || term.heldAt > term.armedAt;
  if (isDue && term.ending?.how !== 'kill' && step.sinceBegun('watchdog') >= ARM_AGAIN_MS)
    step.send('watchdog', { kind: 'arm', heldAt: term.heldAt, until: term.heldAt + WATCHDOG_KILLS_AT * leaseMs });
}

const ARM_AGAIN_MS: Millis = 100;

function collectPromises(step: Step, term: Term): void {
  const { leaseMs, instances } = term.record;
  term.ask = nextAsk(term.ask, { term: term.id, at: step.now, forMs: leaseMs });
  const asked = [...instances, ...term.added].filter((name) => name !== step.name);
  const answers = asked.map((name) => step.heardFrom(name)?.report.promised);
  term.heldAt = Math.max(term.heldAt, promisedByAllAt(term.ask, answers));
}

type Sent<Kind> = Extract<Command, { readonly kind: Kind }> & { readonly sentAt: Millis };

export function renewed(term: Term, { lease, sentAt }: Sent<'renew'>, outcome: Outcome<Results['renew']>): void {
  if (term.lease !== lease || 'error' in outcome) return;
  if (outcome.result === 'expired') term.lease = undefined;
  else confirm(term, sentAt);
}

function confirm(term: Term, sentAt: Millis): void {
  term.renewedAt = Math.max(term.renewedAt, sentAt);
  term.heldAt = term.armedAt === undefined ? sentAt : Math.max(term.heldAt, sentAt);
}

/** A write with an unknown outcome may still arrive. Only a later one that commits rules that out. */
export function written(term: Term, { record, lease, sentAt }: Sent<'write'>, outcome: Outcome<Results['write']>): void {
  if ('error' in outcome || outcome.result === 'conflict') {
    term.lease = undefined;
    return;
  }
  term.record = record;
  term.revision = outcome.result.revision;
  term.added.clear();
  if (lease !== 'take') return;
  term.lease = outcome.result.lease;
  confirm(term, sentAt);
}

/** A record that is lost, restored or changed by a write of unknown outcome is written again. */
export function compareWithStore(step: Step, term: Term, { record, revision, isLeased }: Stored): void {
  if (record !== undefined && isLater(record, term.record)) return deposed(step, term);
  if (record === undefined || revision !== term.revision || !isLeased) term.lease = undefined;
  term.revision = revision;
  // This is the one change that another instance makes during a term.
  if (record?.restoring !== undefined)
    term.record = { ...term.record, restoring: record.restoring, superseded: record.superseded };
}

/** The term keeps its old revision, so none of its writes can succeed any more. */
export function deposed(step: Step, term: Term): void {
  const text = `${step.label(step.name)} was fenced, because the other hosts have given up its lease`;
  endTerm(step, term, 'kill', { cause: 'expiry', text });
}

const isLater = (stored: RoleRecord, own: RoleRecord): boolean =>
  stored.epoch > own.epoch || (stored.epoch === own.epoch && (stored.phase === 'electing' || stored.primary !== own.primary));

/** Changes the record of a term that is in step with the store. */
export function amendRecord(step: Step, term: Term, change: Partial<RoleRecord>): void {
  if (term.lease === undefined || !step.mayWrite) return;
  for (const name of change.instances ?? []) term.added.add(name);
  step.write({ ...term.record, ...change }, term.revision, 'keep');
}
