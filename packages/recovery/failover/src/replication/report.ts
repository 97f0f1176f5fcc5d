// Describes an instance for the other instances and for people.

import type { Millis } from '@reknit/base';
import { codeAndValues, type Said, say, textOf, type Wording, withCode } from '@reknit/base/codes';
import type { Observation } from '@reknit/model';
import { formatBytes } from '@reknit/model';
import type { RoleReport, TermReport } from './contract.js';
import { isEarlierCopy } from './generation.js';
import { diskState } from './hung-disk.js';
import { inspectionOf } from './inspection.js';
import { describeKept, isDiscardedEarly, keptReport } from './kept-copy.js';
import { outagesReport } from './outages.js';
import { awaitsRebuild, DISPLACED, isLoading, missingMount } from './own-copy.js';
import { isSuperseded } from './record.js';
import { isForeign, whyNoResync } from './replica.js';
import { asCandidate } from './resume.js';
import { describeStall } from './stalled-replay.js';
import { NEVER, type Term } from './state.js';
import { mayBePrimary, type Step } from './step.js';
import { whyNoAutomaticFailover } from './switchover.js';
import { describeUnfit, successors } from './synchronous.js';
import { serves } from './term.js';
import { isVerified, whyWritesFail } from './write-check.js';

/** A store that starts with the agent needs some seconds to elect its leader, and one below the floor to raise its level. */
const STORE_STARTS_WITHIN_MS: Millis = 30_000;
/** Only the calls that create or copy data take longer than this. */
const CALL_HANGS_AFTER_MS: Millis = 30_000;
/** A store that can be reached has answered by then. */
const STORE_IS_LATE_MS: Millis = 1000;
const DISK_HANGS = 'its disk does not complete a write: check the storage';

/** Without a record, an agent that has lost its memory learns the dataset from the others. */
export function expectedDataset({ self, record, view }: Step): string | undefined {
  const served = record === undefined ? view.reports.find(({ report }) => report.watermark)?.report.watermark : undefined;
  const restored = record?.restoring?.dataset;
  return restored !== undefined && self.observed?.observation.dataset === restored
    ? restored
    : (record?.dataset ?? self.memory.dataset ?? served?.dataset);
}

const isReplacing = ({ self }: Step): boolean =>
  ['set-aside', 'install-restored'].includes(self.busy.get('driver')?.command.kind ?? '');

function whyHeldForRestore(step: Step, observation: Observation): string | undefined {
  const { record } = step;
  if (keptReport(step) !== undefined && isSuperseded(record, observation)) return 'it has a kept copy from before a restore';
  // Data are set aside only for a primary or for restored ones.
  if (!isReplacing(step) && isSuperseded(record, observation) && step.others.length === 0 && record?.restoring === undefined)
    return 'its data are from before the last restore';
  if (isReplacing(step) || isSuperseded(record, observation)) return 'a restore has replaced its data, which are set aside';
  return record?.restoring !== undefined && observation.dataset !== record.restoring.dataset
    ? 'a backup is being restored'
    : undefined;
}

/** Returns why no process may start. An instance with the right data starts without the store, because it starts read-only. */
export function whyHeld(step: Step): string | undefined {
  const { self } = step;
  const { observation } = self.observed ?? {};
  if (step.isDiskStalled) return DISK_HANGS;
  if (self.term?.ending?.how === 'stop')
    return step.others.length > 0 ? 'it is handing its role over' : 'its stop is being recorded';
  if (self.busy.get('driver')?.command.kind === 'initialize') return 'its data are being created';
  if (observation === undefined)
    return self.lookedAt === NEVER && self.observeFailure === undefined ? 'its data have not been inspected yet' : undefined;
  if (observation.role === 'unmanaged') return 'a server that Reknit did not start uses its data or its port: stop that server';
  if (missingMount(self.memory, observation) !== undefined) return describeKept(step);
  return whyHeldForRestore(step, observation) ?? whyHeldForData(step, observation);
}

function whyHeldForData(step: Step, observation: Observation): string | undefined {
  const { self, record } = step;
  const isResyncing = self.busy.get('driver')?.command.kind === 'resync';
  if (isResyncing || (self.resync !== undefined && whyNoResync(step, observation.data) === undefined))
    return `its data are being ${self.resync === 'rewind' ? 'rewound' : 'copied from the primary'}`;
  if (observation.data === 'absent' || observation.data === 'broken' || awaitsRebuild(step))
    return `it has ${observation.data === 'absent' ? 'no' : 'damaged'} data, and waits for a primary`;
  if (!isForeign(observation, expectedDataset(step))) return undefined;
  if (record?.dataset === undefined) return 'no record confirms that its data are those of this database';
  if (isEarlierCopy(observation.dataset, record.dataset))
    return 'its data are from before the database began its present history, and Reknit does not overwrite them: move them away';
  return 'its directory holds the data of another database, which Reknit does not overwrite: move them away, or correct  data:';
}

export function reportOf(step: Step): RoleReport {
  const { self, view, now } = step;
  const { name, subject, address, port } = view.self;
  const { observed, term } = self;
  const isWorking =
    ['resync', 'initialize'].includes(self.busy.get('driver')?.command.kind ?? '') ||
    (isReplacing(step) && self.progress !== undefined);
  const objection = self.known === undefined ? say('promotion.awaits-store') : self.whyNotPromoted;
  const notPromoted = objection === undefined ? undefined : withCode(objection, 'promotion.blocked');
  const problem = problemOf(step) ?? (isWorking ? undefined : hangingCall(step));
  const ofProblem = typeof problem === 'object' && problem.code !== undefined ? { problem: codeAndValues(problem) } : undefined;
  return {
    component: view.component,
    name,
    subject,
    address,
    port,
    declared: view.settings.peers.map((peer) => peer.subject),
    epoch: self.memory.epoch,
    version: self.memory.version,
    revision: self.known?.revision ?? 0,
    observation: observed?.process === view.process ? observed && asCandidate(step, observed.observation) : undefined,
    observedAgoMs: Math.round(now - (observed?.at ?? now)),
    inspection: inspectionOf(step),
    disk: diskState(step),
    term: term && termReport(step, term),
    watermark: self.watermark,
    outages: outagesReport(step),
    isLoading: isLoading(step),
    hasRestarted: !step.self.hasJoined,
    cannotTakeOver:
      (self.storeFailure ?? view.whyUnfenceable) !== undefined ||
      self.failedTerms > 0 ||
      step.busyForMs('store') > STORE_IS_LATE_MS ||
      undefined,
    kept: keptReport(step),
    choice: self.choice,
    isDiscarded: isDiscardedEarly(step) || undefined,
    problem: problem && textOf(problem),
    activity: isWorking ? [self.hold, self.progress].filter(Boolean).join(': ') : undefined,
    whyNotPromoted: notPromoted?.text,
    coded: notPromoted === undefined ? ofProblem : { whyNotPromoted: codeAndValues(notPromoted), ...ofProblem },
    restraint: view.restraint,
    rejectedEpoch: view.rejectedEpoch,
    promised: self.promised,
    request: self.request,
    refusal: self.refusal,
  };
}

function hangingCall(step: Step): string | undefined {
  const call = step.self.busy.get('driver')?.command.kind;
  const hangs = call !== 'discard-old-data' && step.busyForMs('driver') > CALL_HANGS_AFTER_MS;
  return hangs ? `the server has not completed the command "${call}": look at its log` : undefined;
}

function problemOfPrimary(step: Step, term: Term): Wording | undefined {
  if (!serves(step)) return undefined;
  const misplaced = `it is listed in replication.neverPromote: run  reknit switchover ${step.view.component}`;
  return whyWritesFail(step, term) ?? (mayBePrimary(step.view.settings, step.name) ? undefined : misplaced);
}

function failedCall({ self: { failure, term, observed }, view }: Step): Wording | undefined {
  const current = observed?.observation;
  const isPending = term?.mayBePromoted === true && current?.role === 'replica' && current.staysReadOnly !== true;
  if (failure === undefined || !isPending) return failure;
  const text = `${failure.text}; its promotion may still take effect, so no other instance is promoted before  reknit stop ${view.self.subject}`;
  return { text, code: failure.code };
}

function problemOfData(step: Step, observation: Observation): string | undefined {
  if (observation.isDisplaced === true) return `${DISPLACED}, so its next start would find other data: put that directory back`;
  if (!isSuperseded(step.record, observation))
    return step.record?.dataset !== undefined && isForeign(observation, expectedDataset(step)) ? step.self.hold : undefined;
  const restrained = whyNoResync(step, observation.data);
  return restrained && `its data must make way for the restored ones, but ${restrained}`;
}

function problemOf(step: Step): Wording | undefined {
  const { self, view } = step;
  const { term, observed, observeFailure, resync, known, storeFailure } = self;
  if (term?.ending?.how === 'unmanaged') return `it cannot be fenced, so no replica is promoted: ${self.hold}`;
  if (term?.ending?.how === 'kill')
    return `it is being fenced, and no replica is promoted before its process is gone: ${term.ending.resignation.text}`;
  if (step.isDiskStalled) return DISK_HANGS;
  const restrained = resync !== undefined && observed !== undefined ? whyNoResync(step, observed.observation.data) : undefined;
  const ofData = observed && problemOfData(step, observed.observation);
  const isStoreLate = known === undefined && step.now - self.startedAt > STORE_STARTS_WITHIN_MS;
  const ofStore = isStoreLate && storeFailure !== undefined ? `its role is unknown: ${storeFailure}` : undefined;
  const ofLook = view.process === undefined || self.lookedAt !== NEVER ? observeFailure : undefined;
  return (
    describeKept(step) ??
    ofLook ??
    failedCall(step) ??
    ofData ??
    observed?.observation.fault ??
    (term && problemOfPrimary(step, term)) ??
    (restrained && `its data must be rewound, but ${restrained}`) ??
    ofStore ??
    describeStall(step)
  );
}

function termReport(step: Step, term: Term): TermReport {
  const { record, joining, handOver, ask } = term;
  const noFailover = step.promotable.length === 0 ? undefined : whyNoFailover(step, term);
  return {
    serves: serves(step),
    isVerified: isVerified(step, term),
    verifiedAt: term.verifiedAt === NEVER ? undefined : term.verifiedAt,
    refusesWrites: whyWritesFail(step, term) === undefined ? undefined : true,
    mode: record.mode,
    synchronous: record.synchronous.map(({ name }) => name),
    whyNoFailover: noFailover?.text,
    coded: noFailover && { whyNoFailover: codeAndValues(noFailover) },
    awaitsPosition: joining !== undefined || handOver !== undefined ? true : undefined,
    ask,
  };
}

function whyNoFailover(step: Step, term: Term): Said | undefined {
  const { observation } = step.self.observed ?? {};
  const { mode, synchronous } = term.record;
  if (term.hasLostStore) return say('failover.no-store');
  const all = observation === undefined ? [] : successors(step, term, observation);
  if (all.length === 0)
    return withCode(
      describeUnfit(step, observation) ??
        say(step.promotable.length < step.others.length ? 'failover.no-promotable-replica' : 'failover.no-replica'),
      'failover.replica-unfit',
    );
  const fit = all.filter(({ name, lag }) =>
    mode === 'async' ? lag <= step.view.settings.maxLagBytes : synchronous.some((copy) => copy.name === name),
  );
  if (fit.length === 0)
    return mode === 'async'
      ? say('failover.lag', { lag: formatBytes(Math.min(...all.map(({ lag }) => lag))) })
      : say('failover.no-synchronous-replica');
  // The mode passive is a choice, and the failover then only waits for its approval.
  if (step.view.restraint?.kind === 'passive') return undefined;
  const held = fit
    .map(({ name }) => ({ name, restraint: step.freshReport(name)?.restraint }))
    .filter(({ restraint }) => restraint !== undefined && restraint.kind !== 'passive');
  return (
    whyNoAutomaticFailover(step, term) ??
    (held.length < fit.length
      ? undefined
      : say('failover.restrained', {
          reason: say('failover.for-instance', { name: step.label(held[0]!.name), reason: held[0]!.restraint }),
        }))
  );
}
