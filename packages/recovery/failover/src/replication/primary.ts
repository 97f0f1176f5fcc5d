// Takes a term from its record to a verified primary: data, watchdog, replicas, promotion, record, and a client's write.
import type { Millis } from '@reknit/base';
import type { Observation } from '@reknit/model';
import { NO_LOSS } from './claims.js';
import { leaveHungDisk } from './hung-disk.js';
import { clearanceFor, forgetKept, obeyPromotion } from './kept-copy.js';
import { isForeign } from './replica.js';
import { awaitResumedProcess } from './resume.js';
import type { Term } from './state.js';
import type { Step } from './step.js';
import { handOver } from './switchover.js';
import { configureReplicas, keepSynchronous, noteProgress } from './synchronous.js';
import { amendRecord, dropTerm, endTerm } from './term.js';
import { raiseWatermark } from './watermark.js';
import { VERIFY_EVERY_MS, verifyWrite } from './write-check.js';

/** After so many failed calls in a row, another instance gets its turn. */
const PROMOTION_ATTEMPTS_MAX = 6;

export function lead(step: Step, term: Term): void {
  const { current } = step;
  if (term.resumes && term.process === undefined) return awaitResumedProcess(step, term);
  if (term.isPromoted && term.record.phase === 'promoting') amendRecord(step, term, { phase: 'serving' });
  if (term.isPromoted && !isEndingWrites(step, term)) verifyWrite(step, term, 'service');
  if (step.isDiskStalled) return leaveHungDisk(step, term);
  if (current === undefined) return;
  if (term.process === undefined) return found(step, term, current);
  if (current.role === 'starting') return;
  if (term.record.incarnation === undefined) return amendRecord(step, term, { incarnation: current.incarnation });
  if (current.incarnation !== term.record.incarnation)
    return giveUp(step, term, 'has data that do not match the record in the store');
  if (current.role !== 'primary' && term.handOver === undefined) return leadReadOnly(step, term, current);
  if (term.isPromoted) return serve(step, term, current);
  if (step.self.failure !== undefined && term.armedAt !== undefined) verifyWrite(step, term, 'promotion');
  promote(step, term);
}

/** A long drain, such as a checkpoint, lets clients write until its end. */
const isEndingWrites = (step: Step, { handOver }: Term): boolean =>
  handOver !== undefined && (handOver.drained !== undefined || step.busyForMs('driver') < VERIFY_EVERY_MS);

function serve(step: Step, term: Term, current: Observation): void {
  if (term.handOver === undefined) obeyPromotion(step, term);
  if (term.ending !== undefined) return;
  if (!handOver(step, term, current)) keepInstances(step, term);
  if (term.handOver === undefined && term.ending === undefined) keepSynchronous(step, term, current);
}

/** A failed call kills nothing. The lease is released if the server stays read-only, and kept while a promotion may be pending. */
function leadReadOnly(step: Step, term: Term, current: Observation): void {
  const wasPrimary = term.isPromoted || term.isAdopted;
  const why = wasPrimary ? 'has stopped being a primary' : whyNotPromotable(step);
  const isDetached = current.role === 'replica' && current.upstream === undefined;
  const staysReadOnly = !term.mayBePromoted || current.staysReadOnly === true;
  if (why !== undefined && isDetached && staysReadOnly) return stepDown(step, term, current, why);
  // Somebody has made it a replica of another server, whose data must not pass for those of the last primary.
  if (wasPrimary && !isDetached) return giveUp(step, term, 'has stopped being a primary');
  term.isPromoted = false;
  promote(step, term);
}

const whyNotPromotable = ({ self: { failure } }: Step): string | undefined =>
  failure !== undefined && failure.count >= PROMOTION_ATTEMPTS_MAX ? `could not be promoted: ${failure.text}` : undefined;

function stepDown(step: Step, term: Term, { position }: Observation, why: string): void {
  const isFinal = position !== undefined && (step.self.failover?.loss ?? NO_LOSS) === NO_LOSS;
  dropTerm(step, term, { cause: 'fault', text: `${step.label(step.name)} ${why}`, last: position && { position }, isFinal });
}

const giveUp = (step: Step, term: Term, why: string): void =>
  endTerm(step, term, 'kill', { cause: 'fault', text: `${step.label(step.name)} ${why}` });

/** No process starts on such data, so the term would wait for one, and keep its lease, for ever. */
function whyNoStart({ record: { dataset } }: Term, current: Observation): string | undefined {
  const isGone = current.data === 'absent' || current.data === 'broken' || isForeign(current, dataset);
  if (dataset === undefined || current.role !== 'stopped') return undefined;
  if (current.isDamaged === true) return 'has damaged data';
  return isGone ? 'no longer has the data that it began with' : undefined;
}

/** The record gets the dataset before the first start, and the incarnation before the first write. */
function found(step: Step, term: Term, current: Observation): void {
  const why = whyNotPromotable(step) ?? whyNoStart(term, current);
  if (why !== undefined) giveUp(step, term, why);
  else if (term.record.dataset !== undefined) {
    term.resumes = current.canResume === true && step.view.isLaunching;
    if (current.role === 'replica') term.process = step.view.process;
  } else if (!term.isInitialized) {
    const clearance = clearanceFor(step, term.record, current, 'founding');
    if (clearance === undefined) giveUp(step, term, 'lacks its volume');
    else step.call({ kind: 'initialize', clearance });
  } else if (current.dataset !== undefined) amendRecord(step, term, { dataset: current.dataset });
}

function promote(step: Step, term: Term): void {
  if (term.armedAt === undefined) return;
  if (term.configured === undefined)
    configureReplicas(
      step,
      term,
      term.record.synchronous.map(({ name }) => name),
    );
  else {
    term.mayBePromoted = true;
    step.call({ kind: 'promote' });
  }
}

export function observedAsPrimary(step: Step, term: Term, observation: Observation, at: Millis): void {
  const { position, forkedFrom, incarnation, fault, isDisplaced } = observation;
  raiseWatermark(step, term, observation);
  noteProgress(step, term, observation);
  if ((position?.offset ?? 0) > (term.last?.position.offset ?? 0)) term.advancedAt = at;
  if (position !== undefined && incarnation === term.record.incarnation) term.last = { position, forkedFrom, at };
  term.faultSince = fault === undefined && isDisplaced !== true ? undefined : (term.faultSince ?? at);
}

export function promoted(step: Step, term: Term): void {
  const { self } = step;
  if (!term.isPromoted) step.tell(`${term.isAdopted ? 'remains' : 'is'} the primary, in epoch ${term.record.epoch}`);
  forgetKept(step);
  term.isPromoted = true;
  term.mayBePromoted = true;
  if (self.failover?.stage === 'promoting') self.failover = { ...self.failover, stage: 'verifying', detail: '' };
}

/** A new instance is recorded only while the lease rests on the store, because earlier rounds of promises did not ask it. */
function keepInstances(step: Step, term: Term): void {
  const instances = step.view.settings.peers.map(({ name }) => name);
  if (term.renewedAt >= term.heldAt && instances.join() !== term.record.instances.join()) amendRecord(step, term, { instances });
}
