// Takes a term from its record to a verified primary: data, watchdog, replicas, promotion, record, and a client's write.
import type { Millis } from '@reknit/base';
import type { Outcome } from './contract.js';
import type { Observation } from './driver.js';
import type { Term } from './state.js';
import type { Step } from './step.js';
import { handOver } from './switchover.js';
import { configureReplicas, keepSynchronous, noteProgress } from './synchronous.js';
import { amendRecord, endTerm } from './term.js';

/** After so many failed calls in a row, the term is given up. */
const PROMOTION_ATTEMPTS_MAX = 6;
const VERIFY_SOON_MS: Millis = 50;
const VERIFY_LATER_MS: Millis = 2000;

export function lead(step: Step, term: Term): void {
  const { current, self } = step;
  if (!term.isPromoted && !term.isAdopted && (self.failure?.count ?? 0) >= PROMOTION_ATTEMPTS_MAX)
    return giveUp(step, term, `could not be promoted: ${self.failure?.text}`);
  if (term.isPromoted && term.record.phase === 'promoting') amendRecord(step, term, { phase: 'serving' });
  if (term.isPromoted && !term.isVerified && term.handOver === undefined) verify(step, term);
  if (current === undefined) return;
  if (term.process === undefined) return found(step, term, current);
  if (current.role === 'starting') return;
  if (current.role !== 'primary' && (term.isPromoted || term.isAdopted) && term.handOver === undefined)
    return giveUp(step, term, 'has stopped being a primary');
  if (term.record.incarnation === undefined) return amendRecord(step, term, { incarnation: current.incarnation });
  if (current.incarnation !== term.record.incarnation) return giveUp(step, term, 'has other data than the record names');
  if (!term.isPromoted) return promote(step, term);
  if (!handOver(step, term, current)) keepInstances(step, term);
  if (term.handOver === undefined && term.ending === undefined) keepSynchronous(step, term, current);
}

const giveUp = (step: Step, term: Term, why: string): void =>
  endTerm(step, term, 'kill', { cause: 'fault', text: `${step.label(step.name)} ${why}` });

/** The record gets the dataset before the first start, and the incarnation before the first write. */
function found(step: Step, term: Term, current: Observation): void {
  if (term.record.dataset !== undefined) {
    if (current.role === 'replica') term.process = step.view.process;
  } else if (!term.isInitialized) step.call({ kind: 'initialize' });
  else if (current.dataset !== undefined) amendRecord(step, term, { dataset: current.dataset });
}

function promote(step: Step, term: Term): void {
  if (term.armedAt === undefined) return;
  if (term.configured === undefined)
    configureReplicas(
      step,
      term,
      term.record.synchronous.map(({ name }) => name),
    );
  else step.call({ kind: 'promote' });
}

export function observedAsPrimary(step: Step, term: Term, observation: Observation, at: Millis): void {
  const { position, forkedFrom, incarnation, fault } = observation;
  noteProgress(step, term, observation);
  if (position !== undefined && incarnation === term.record.incarnation) term.last = { position, forkedFrom, at };
  term.faultSince = fault === undefined ? undefined : (term.faultSince ?? at);
}

export function promoted(step: Step, term: Term): void {
  const { self } = step;
  if (!term.isPromoted) step.tell(`${term.isAdopted ? 'remains' : 'is'} the primary, in epoch ${term.record.epoch}`);
  term.isPromoted = true;
  if (self.failover?.stage === 'promoting') self.failover = { ...self.failover, stage: 'verifying', detail: '' };
}

/** A new instance is recorded only while the lease rests on the store, because earlier rounds of promises did not ask it. */
function keepInstances(step: Step, term: Term): void {
  const instances = step.view.settings.peers.map(({ name }) => name);
  if (term.renewedAt >= term.heldAt && instances.join() !== term.record.instances.join()) amendRecord(step, term, { instances });
}

function verify(step: Step, term: Term): void {
  const { self, settings } = step.view;
  if (step.sinceBegun('client') < (step.isUrgent ? VERIFY_SOON_MS : VERIFY_LATER_MS)) return;
  const through = { address: self.address, port: settings.proxyPort ?? self.port };
  step.send('client', { kind: 'verify-write', epoch: term.record.epoch, through });
}

export function verified(step: Step, term: Term, outcome: Outcome): void {
  const { self } = step;
  const path = step.view.settings.proxyPort === undefined ? 'its port' : 'the proxy';
  term.isVerified = !('error' in outcome);
  term.verifyFailure = 'error' in outcome ? `a write through ${path} fails: ${outcome.error}` : undefined;
  if (self.failover?.stage !== 'verifying') return;
  self.failover =
    term.verifyFailure === undefined
      ? {
          ...self.failover,
          stage: 'verified',
          servedAt: step.now,
          detail: `a write through ${path} is acknowledged and read back`,
        }
      : { ...self.failover, detail: term.verifyFailure };
}
