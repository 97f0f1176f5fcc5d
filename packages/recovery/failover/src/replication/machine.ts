// The role machine of one database instance: inputs in, effects out. It has no clock, no driver and no callbacks. Each step notes its
// input, and then decides anew from all that it knows, so a new agent needs nothing but the record.
//
// The rules:
//  1. Only a term promotes, and only the process that it is bound to, with its fencing watchdog armed (primary.ts).
//  2. A term ends with its process, or with a confirmed demotion. Its deadline comes before anybody else's turn (term.ts).
//  3. An election needs a proof that the primary is fenced (election.ts).
//  4. A promotion that may lose more than the mode allows needs an approval, and positions outrank the record (eligibility.ts).
//  5. The record names a synchronous replica only while every commit waits for it (synchronous.ts).
//  6. Data are replaced only by those of the recorded primary, and only if all that they hold is accounted for (overwrite.ts).
//  7. A failed call kills no server (primary.ts), and no copy is ended for a cause that the others share (hung-disk.ts, last-copy.ts).
//  8. Data from before a restore are never promoted after it (restore.ts).

import { assert, backOffMs, type Millis } from '@reknit/base';
import type { Observation } from '@reknit/model';
import type {
  Command,
  Effect,
  Failover,
  Input,
  Outcome,
  ResultOf,
  RoleMemory,
  RoleReport,
  RoleView,
  Stored,
} from './contract.js';
import { elect, expire, hearPrimary, promise, release } from './election.js';
import { adoptOwnData, foundOrRecover, isGivenBack } from './founding.js';
import { checkDisk } from './hung-disk.js';
import { inspect, inspected, isFreshlyInspected } from './inspection.js';
import { obeyDiscard, voidEarlyDiscard } from './kept-copy.js';
import { isLastCopy } from './last-copy.js';
import { noteOwnCopy, noteRestart, restartDisplaced, scan, scanned, withScan } from './own-copy.js';
import { lead, observedAsPrimary, promoted } from './primary.js';
import { isSuperseded, type RoleRecord } from './record.js';
import { detach, follow, followed, replaced, resynced, setAside } from './replica.js';
import { expectedDataset, reportOf, whyHeld } from './report.js';
import { beginRestore, continueRestore, noteInstallation } from './restore.js';
import { asCandidate, startingRole } from './resume.js';
import { noteReplay } from './stalled-replay.js';
import { initialState, NEVER, type RoleState, type Term } from './state.js';
import { Step } from './step.js';
import { drained } from './switchover.js';
import { keyOf } from './synchronous.js';
import {
  beginTerm,
  compareWithStore,
  confirmKill,
  deposed,
  fenceOrAdopt,
  finishTerm,
  keepLease,
  mindDeadline,
  renewed,
  serves,
  written,
} from './term.js';
import { hearWatermark } from './watermark.js';
import { verified } from './write-check.js';

const OBSERVE_EVERY_MS = { urgent: 40, calm: 500 } as const;
const READ_EVERY_MS = { urgent: 200, calm: 1000 } as const;
const WAKE_EVERY_MS = { urgent: 20, calm: 250 } as const;
/** A renewal or a kill is late by at most one of these. */
const WAKES_PER_LEASE = 30;
/** Reports come every second. A primary that misses one may be lost, so the end of its lease is watched closely. */
const SUSPECT_AFTER_MS: Millis = 2500;
const RETRY_MS = { first: 100, max: 30_000 } as const;

export class RoleMachine {
  readonly #self: RoleState;

  constructor(view: RoleView, memory: RoleMemory) {
    this.#self = initialState(view.now, view.process, memory);
  }

  step(input: Input, view: RoleView): readonly Effect[] {
    const step = new Step(this.#self, view);
    mindDeadline(step);
    noteProcess(step);
    note(step, input);
    noteReports(step);
    decide(step);
    look(step);
    // The hold comes first, because an ended process is followed by a start at once.
    const reason = whyHeld(step);
    if (reason !== this.#self.hold) step.effects.unshift({ kind: 'hold', reason });
    this.#self.hold = reason;
    return step.effects;
  }

  report(view: RoleView): RoleReport {
    return reportOf(new Step(this.#self, view));
  }

  /** Returns the epoch in which it serves as the primary at this moment. */
  servingEpoch(view: RoleView): number | undefined {
    return serves(new Step(this.#self, view)) ? this.#self.term?.record.epoch : undefined;
  }

  expectedDataset(view: RoleView): string | undefined {
    return expectedDataset(new Step(this.#self, view));
  }

  /** Returns undefined while the start has to wait. */
  startingRole(view: RoleView, observation: Observation): 'primary' | 'replica' | undefined {
    return startingRole(new Step(this.#self, view), observation);
  }

  isLastCopy(view: RoleView): boolean {
    return isLastCopy(new Step(this.#self, view));
  }

  get isFreshlyInspected(): boolean {
    return isFreshlyInspected(this.#self);
  }

  get record(): RoleRecord | undefined {
    return this.#self.known?.record;
  }

  get memory(): RoleMemory {
    return this.#self.memory;
  }

  get failover(): Failover | undefined {
    return this.#self.failover;
  }

  isUrgent(now: Millis): boolean {
    return now < this.#self.urgentUntil;
  }

  /** The time after which it needs a `wake` at the latest. */
  wakeAfterMs(now: Millis): Millis {
    const { leaseMs = Number.POSITIVE_INFINITY } = this.#self.term?.record ?? {};
    return Math.min(WAKE_EVERY_MS[this.isUrgent(now) ? 'urgent' : 'calm'], leaseMs / WAKES_PER_LEASE);
  }
}

function noteProcess(step: Step): void {
  const { self, view } = step;
  if (self.process === view.process) return;
  noteRestart(step);
  voidEarlyDiscard(step);
  Object.assign(self, { process: view.process, unfenced: undefined, lookedAt: NEVER, observeFailure: undefined });
  if (self.observed !== undefined) self.observed.isCurrent = false;
  // A call that was meant for the last process must not reach the next one.
  const call = self.busy.get('driver')?.command.kind;
  if (call !== undefined && call !== 'initialize' && call !== 'resync') step.effects.push({ kind: 'abort' });
  step.hurry();
}

function noteReports(step: Step): void {
  const { self, record } = step;
  for (const { report } of step.view.reports) {
    if (report.revision > Math.max(self.heardRevision, self.known?.revision ?? 0)) self.isReadDue = true;
    self.heardRevision = Math.max(self.heardRevision, report.revision);
    rememberHighest(step, report);
  }
  hearWatermark(step);
  if (record === undefined) return;
  hearPrimary(step, record);
  if (step.freshReport(record.primary)?.term?.awaitsPosition === true) step.hurry();
  const dataset = step.current?.dataset;
  if (dataset !== undefined && dataset === record.dataset && dataset !== self.memory.dataset) step.remember({ dataset });
}

function rememberHighest(step: Step, { epoch, version }: Pick<RoleMemory, 'epoch' | 'version'>): void {
  const { memory } = step.self;
  if (epoch <= memory.epoch && version <= memory.version) return;
  step.remember({ epoch: Math.max(epoch, memory.epoch), version: Math.max(version, memory.version) });
}

function decide(step: Step): void {
  const { self } = step;
  promise(step);
  if (self.term === undefined) fenceOrAdopt(step);
  beginRestore(step);
  obeyDiscard(step);
  restartDisplaced(step);
  if (self.term !== undefined) finishTerm(step, self.term);
  if (self.term !== undefined) keepLease(step, self.term);
  if (self.term !== undefined && self.term.ending === undefined) lead(step, self.term);
  // A term that has just begun to end has its process ended in the same step.
  if (self.term?.ending !== undefined) finishTerm(step, self.term);
  if (self.term === undefined) stand(step);
  else self.whyNotPromoted = undefined;
  repairFiles(step);
}

/** It is tried once for each fault, so that it never delays a promotion. */
function repairFiles(step: Step): void {
  const { self, current } = step;
  if (current?.fault !== undefined) self.hadFault = true;
  else if (self.hadFault && (current?.role === 'replica' || current?.role === 'primary')) step.call({ kind: 'repair-files' });
  if (self.busy.get('driver')?.command.kind === 'repair-files') self.hadFault = false;
}

/** The decisions of an instance without a term. */
function stand(step: Step): void {
  const { self, record } = step;
  const { known, busy } = self;
  if (known === undefined || self.taking !== undefined) return;
  const call = busy.get('driver')?.command;
  const isElecting = record === undefined || record.phase === 'electing';
  const source = call?.kind === 'resync' ? call.from : call?.kind === 'follow' ? call.primary : undefined;
  const hasLostSource = source !== undefined && (isElecting || source.name !== record.primary);
  if (hasLostSource && !self.isAborting) step.effects.push({ kind: 'abort' });
  self.isAborting = hasLostSource;
  if (isElecting) standWithoutPrimary(step, record);
  else standBy(step, record, known.revision);
}

function standBy(step: Step, record: RoleRecord, revision: number): void {
  const { self, current } = step;
  self.failover = undefined;
  self.whyNotPromoted = undefined;
  if (step.isNamed) return self.unfenced === undefined ? release(step, record, revision) : undefined;
  expire(step, record, revision);
  // A record that is known to be outdated names nobody to follow.
  if (current === undefined || record.epoch !== self.memory.epoch) return;
  if (isSuperseded(record, current)) setAside(step, record, current);
  else follow(step, record, current);
}

function standWithoutPrimary(step: Step, record: RoleRecord | undefined): void {
  const { self, current } = step;
  self.resync = undefined;
  if (current === undefined || (record !== undefined && record.version < self.memory.version)) return;
  // Without a record a primary may still serve, and write it again. Replicas stay attached while it reports.
  if (record !== undefined || step.others.every(({ name }) => step.freshReport(name)?.term === undefined)) detach(step, current);
  self.failover = undefined;
  const candidate = asCandidate(step, current);
  if (step.view.isStopping) self.whyNotPromoted = 'it is being stopped';
  else if (record?.restoring !== undefined) self.whyNotPromoted = continueRestore(step, record, record.restoring, current);
  else if (step.view.whyUnfenceable !== undefined) self.whyNotPromoted = step.view.whyUnfenceable;
  else if (isGivenBack(step, candidate)) self.whyNotPromoted = adoptOwnData(step, candidate);
  else self.whyNotPromoted = record === undefined ? foundOrRecover(step, candidate) : elect(step, record, candidate);
}

function look(step: Step): void {
  const { self, view, record, now } = step;
  const isLost = record !== undefined && !step.isNamed && (step.heardFrom(record.primary)?.ageMs ?? 0) > SUSPECT_AFTER_MS;
  const readMs = READ_EVERY_MS[step.isUrgent || (isLost && record.phase !== 'electing') ? 'urgent' : 'calm'];
  const isReadDue = self.isReadDue && (self.storeFailure === undefined || step.sinceBegun('store') >= READ_EVERY_MS.urgent);
  if (step.isFree('store') && (isReadDue || step.sinceBegun('store') >= readMs)) {
    self.isReadDue = false;
    step.send('store', { kind: 'read', highest: self.memory });
  }
  scan(step);
  const wantsLeft = view.process === undefined && self.term?.ending?.resignation.to !== undefined;
  if (now - self.lookedAt >= OBSERVE_EVERY_MS[step.isUrgent ? 'urgent' : 'calm'])
    step.send('driver', { kind: 'observe', process: view.process, ...(wantsLeft && { wantsLeft }) });
  inspect(step);
  checkDisk(step);
  if (self.term !== undefined) confirmKill(step, self.term);
}

type Answered = {
  [Kind in Command['kind']]: Command & {
    readonly kind: Kind;
    readonly sentAt: Millis;
    readonly outcome: Outcome<ResultOf<Kind>>;
  };
}[Command['kind']];

function note(step: Step, input: Input): void {
  const { self } = step;
  if (input.kind === 'progress') self.progress = input.text;
  noteInstallation(step);
  if (input.kind === 'switchover') self.request = input.request;
  if (input.kind === 'inspect') self.inspectionAskedAt = step.now;
  if (input.kind === 'choice') self.choice = input.request;
  if (input.kind === 'restore') self.restore = input.request;
  if (input.kind !== 'answer') return;
  const sent = self.busy.get(input.lane);
  assert(sent !== undefined, 'an answer belongs to a command', () => input);
  self.busy.delete(input.lane);
  // The executor answers each kind of command with the result that `Results` names for it.
  const answer = { sentAt: sent.sentAt, ...sent.command, outcome: input.outcome } as Answered;
  if (input.lane === 'driver' && answer.kind !== 'observe' && answer.kind !== 'scan') noteCall(step, answer);
  answered(step, answer);
}

function noteCall(step: Step, { kind, outcome }: Answered): void {
  const { self, now } = step;
  const count = (self.failure?.count ?? 0) + 1;
  self.progress = undefined;
  self.lookedAt = NEVER;
  // A call that was aborted has not failed, and must not delay the next one.
  const { isAborting } = self;
  self.isAborting = false;
  if (isAborting) return;
  // One failure is usual while the primary changes.
  if ('error' in outcome && (count === 2 || (count > 2 && outcome.error !== self.failure?.text)))
    step.tell(`${kind} has failed: ${outcome.error}`);
  self.failure =
    'error' in outcome
      ? { text: outcome.error, code: outcome.code, count, retryAt: now + backOffMs(RETRY_MS, count) }
      : undefined;
}

function answered(step: Step, answer: Answered): void {
  const { self } = step;
  const { term } = self;
  switch (answer.kind) {
    case 'observe':
      return answer.process === step.view.process ? observed(step, answer.outcome, answer.sentAt) : undefined;
    case 'scan':
      return scanned(step, answer.outcome);
    case 'read':
      return read(step, answer.outcome, answer.highest);
    case 'write':
      return wrote(step, answer);
    case 'renew':
      return term && renewed(term, answer, answer.outcome);
    case 'verify-write':
      return term?.record.epoch === answer.epoch ? checkedWrite(step, term, answer) : undefined;
    case 'inspect':
      return inspected(step, answer, answer.outcome);
    case 'confirm-kill':
      return noteKill(step, answer);
    case 'drain':
      return term && drained(step, term, answer.outcome);
    case 'resync':
      return resynced(step, answer, answer.outcome);
    case 'set-replicas':
      // After a failure the server may have either set.
      if (term !== undefined)
        term.configured = 'error' in answer.outcome ? undefined : { key: keyOf(answer.replicas), at: step.now };
      if (term?.joining !== undefined) term.joining.from = undefined;
      return;
    default:
      return 'error' in answer.outcome ? undefined : succeeded(step, answer);
  }
}

function checkedWrite(step: Step, term: Term, answer: Extract<Answered, { readonly kind: 'verify-write' }>): void {
  if (answer.proves === 'service') verified(step, term, answer, answer.outcome);
  else if ('result' in answer.outcome && !term.isPromoted) {
    step.self.failure = undefined;
    promoted(step, term);
  }
}

function noteKill({ self, view }: Step, { process, outcome }: Extract<Answered, { readonly kind: 'confirm-kill' }>): void {
  if (process !== view.process || 'error' in outcome || !outcome.result) return;
  const observeFailure = 'its process was killed, and is stuck in the kernel: check its disk';
  Object.assign(self, { killed: process, observed: undefined, observeFailure });
}

function succeeded(step: Step, answer: Answered): void {
  const { self } = step;
  const { term } = self;
  if (answer.kind === 'follow' && 'result' in answer.outcome) followed(step, answer, answer.outcome.result);
  if (answer.kind === 'discard-old-data') self.mayHaveOldData = false;
  if (answer.kind === 'set-aside') replaced(step);
  if (answer.kind === 'arm') self.isArmed = true;
  if (answer.kind === 'check-disk') self.diskWorkedAt = answer.sentAt;
  if (term === undefined || answer.sentAt < term.since) return;
  if (answer.kind === 'arm') term.armedAt = answer.heldAt;
  if (answer.kind === 'initialize') term.isInitialized = true;
  if (answer.kind === 'promote') promoted(step, term);
  if (answer.kind === 'promote' || answer.kind === 'initialize') step.hurry();
}

function observed(step: Step, outcome: Outcome<ResultOf<'observe'>>, at: Millis): void {
  const { self, view } = step;
  self.lookedAt = step.now;
  if (view.process !== undefined && view.process === self.killed) return;
  self.observeFailure = 'error' in outcome ? { text: outcome.error, code: outcome.code } : undefined;
  if ('error' in outcome) {
    if (self.observed !== undefined) self.observed.isCurrent = false;
    return;
  }
  const { left, ...seen } = outcome.result;
  if (self.term !== undefined) self.term.left = left;
  const [before, observation] = [self.observed?.observation, withScan(step, seen)];
  noteOwnCopy(step, observation);
  noteReplay(step, observation);
  const outline = (each: Observation | undefined): string =>
    [each?.role, each?.upstream, each?.isStreaming, each?.replicas?.length].join();
  if (outline(before) !== outline(observation)) step.hurry();
  self.observed = { observation, at, process: view.process, isCurrent: true };
  if (self.term !== undefined && self.term.process === view.process) observedAsPrimary(step, self.term, observation, at);
}

/** @param highest a record below it was restored from a backup, and counts as lost */
function read(step: Step, outcome: Outcome<Stored>, highest: RoleMemory): void {
  const { self } = step;
  self.storeFailure = 'error' in outcome ? outcome.error : undefined;
  if ('error' in outcome) return;
  const { record } = outcome.result;
  const isCurrent = record !== undefined && record.epoch >= highest.epoch && record.version >= highest.version;
  const stored = { ...outcome.result, record: isCurrent ? record : undefined };
  know(step, stored);
  if (self.term === undefined) return;
  // Somebody has reported a later epoch, although the store has forgotten it.
  if (highest.epoch > self.term.record.epoch && stored.record === undefined) deposed(step, self.term);
  else compareWithStore(step, self.term, stored);
}

function know(step: Step, stored: Stored): void {
  const { self, now } = step;
  const { record, revision } = stored;
  const isNews = self.known?.revision !== revision;
  if (isNews) step.hurry();
  if (record?.epoch !== step.record?.epoch || record?.phase !== step.record?.phase) self.failure = undefined;
  if (record !== undefined && record.epoch > (step.record?.epoch ?? record.epoch)) self.witnessedEpoch = record.epoch;
  self.known = { ...stored, since: isNews ? now : (self.known?.since ?? now) };
  if (record !== undefined) rememberHighest(step, record);
}

function wrote(step: Step, answer: Extract<Answered, { readonly kind: 'write' }>): void {
  const { self } = step;
  const { term, taking } = self;
  const { record, lease, outcome, sentAt } = answer;
  self.taking = undefined;
  self.storeFailure = 'error' in outcome ? outcome.error : undefined;
  if (term !== undefined && record.epoch === term.record.epoch) written(term, answer, outcome);
  if ('error' in outcome || outcome.result === 'conflict') {
    self.isReadDue = true;
    return;
  }
  const { revision } = outcome.result;
  const isAmended = lease === 'expired' && step.record?.phase === 'electing';
  know(step, { record, revision, isLeased: lease === 'take' || lease === 'keep' });
  if (record.phase === 'electing' && !isAmended && step.others.length > 0)
    step.tell(`an election begins: ${record.election?.text}`);
  if (taking === undefined) return;
  if (self.memory.givenBack !== undefined) step.remember({ givenBack: undefined });
  const { failover, ...candidate } = taking;
  beginTerm(step, { ...candidate, record, revision, lease: outcome.result.lease, heldAt: sentAt, isAdopted: false });
  self.failover = failover;
  // The answer may have come after the deadline.
  mindDeadline(step);
}
