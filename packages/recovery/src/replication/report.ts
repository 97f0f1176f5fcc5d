// Describes an instance for the other instances and for people.
import type { Millis } from '@reknit/base';
import type { RoleReport, TermReport } from './contract.js';
import { isForeign, whyNoResync } from './replica.js';
import { NEVER, type Term } from './state.js';
import { formatBytes, type Step } from './step.js';
import { whyNotUnasked } from './switchover.js';
import { successors } from './synchronous.js';
import { serves } from './term.js';

/** A store that starts with the agent needs some seconds to elect its leader, and a new one to reach its level. */
const STORE_STARTS_WITHIN_MS: Millis = 30_000;

export const expectedDataset = ({ self, record }: Step): string | undefined => record?.dataset ?? self.memory.dataset;

/** Returns why no process may start. An instance with the right data starts without the store, because it starts read-only. */
export function whyHeld(step: Step): string | undefined {
  const { self, record } = step;
  const { observation } = self.observed ?? {};
  if (self.term?.ending?.how === 'stop') return 'it is handing its role over';
  if (self.busy.get('driver')?.command.kind === 'initialize') return 'its data are being created';
  if (observation === undefined)
    return self.lookedAt === NEVER && self.observeFailure === undefined ? 'its data have not been looked at yet' : undefined;
  if (observation.role === 'unmanaged') return 'a server that Reknit did not start uses its data or its port: stop that server';
  const isResyncing = self.busy.get('driver')?.command.kind === 'resync';
  if (isResyncing || (self.resync !== undefined && whyNoResync(step, observation.data) === undefined))
    return `its data are being ${self.resync === 'rewind' ? 'rewound' : 'copied from the primary'}`;
  if (observation.data === 'absent' || observation.data === 'broken')
    return `it has ${observation.data === 'absent' ? 'no' : 'damaged'} data, and waits for a primary`;
  if (!isForeign(observation, expectedDataset(step))) return undefined;
  if (record?.dataset === undefined) return 'no record confirms that its data are those of this database';
  return 'its directory holds the data of another database, which Reknit does not overwrite: move them away, or correct  data:';
}

export function reportOf(step: Step): RoleReport {
  const { self, view, now } = step;
  const { name, subject, address, port } = view.self;
  const { observed, term } = self;
  const problem = problemOf(step);
  const isWorking = ['resync', 'initialize'].includes(self.busy.get('driver')?.command.kind ?? '');
  return {
    ...{ component: view.component, name, subject, address, port },
    declared: view.settings.peers.map((peer) => peer.subject),
    epoch: self.memory.epoch,
    version: self.memory.version,
    revision: self.known?.revision ?? 0,
    observation: observed?.process === view.process ? observed?.observation : undefined,
    observedAgoMs: Math.round(now - (observed?.at ?? now)),
    term: term && termReport(step, term),
    problem,
    activity: isWorking ? [self.hold, self.progress].filter(Boolean).join(': ') : undefined,
    whyNotPromoted: self.known === undefined ? 'it waits for the store' : self.whyNotPromoted,
    restraint: view.restraint,
    rejectedEpoch: view.rejectedEpoch,
    promised: self.promised,
    request: self.request,
    refusal: self.refusal,
  };
}

function problemOf(step: Step): string | undefined {
  const { self, view } = step;
  const { term, observed, failure, observeFailure, resync, known, storeFailure } = self;
  if (term?.ending?.how === 'unmanaged') return `it cannot be fenced, so no replica is promoted: ${self.hold}`;
  if (term?.ending?.how === 'kill')
    return `it is being fenced, and no replica is promoted before its process is gone: ${term.ending.farewell.text}`;
  const restrained = resync !== undefined && observed !== undefined ? whyNoResync(step, observed.observation.data) : undefined;
  const ofData =
    observed !== undefined && step.record?.dataset !== undefined && isForeign(observed.observation, step.record.dataset)
      ? self.hold
      : undefined;
  const isStoreLate = known === undefined && step.now - self.startedAt > STORE_STARTS_WITHIN_MS;
  const ofStore = isStoreLate && storeFailure !== undefined ? `its role is unknown: ${storeFailure}` : undefined;
  const ofLook = view.process === undefined || self.lookedAt !== NEVER ? observeFailure : undefined;
  return (
    ofLook ??
    failure?.text ??
    ofData ??
    observed?.observation.fault ??
    term?.verifyFailure ??
    (restrained && `its data must be rewound, but ${restrained}`) ??
    ofStore
  );
}

function termReport(step: Step, term: Term): TermReport {
  const { record, isVerified, joining, handOver, ask } = term;
  return {
    serves: serves(step),
    isVerified,
    mode: record.mode,
    synchronous: record.synchronous.map(({ name }) => name),
    whyNoFailover: step.others.length === 0 ? undefined : whyNoFailover(step, term),
    awaitsPosition: joining !== undefined || handOver !== undefined ? true : undefined,
    ask,
  };
}

function whyNoFailover(step: Step, term: Term): string | undefined {
  const { observation } = step.self.observed ?? {};
  const { mode, synchronous } = term.record;
  if (term.hasLostStore) return 'the store does not answer';
  const all = observation === undefined ? [] : successors(step, term, observation);
  if (all.length === 0) return 'no replica streams from the primary';
  const fit = all.filter(({ name, lag }) =>
    mode === 'async' ? lag <= step.view.settings.maxLagBytes : synchronous.some((copy) => copy.name === name),
  );
  if (fit.length === 0)
    return mode === 'async'
      ? `the closest replica is ${formatBytes(all[0]!.lag)} behind, which is more than maxLag`
      : 'no replica is synchronous';
  // The mode passive is a choice, and the failover then only waits for its approval.
  if (step.view.restraint?.kind === 'passive') return undefined;
  const held = fit
    .map(({ name }) => ({ name, restraint: step.freshReport(name)?.restraint }))
    .filter(({ restraint }) => restraint !== undefined && restraint.kind !== 'passive');
  return (
    whyNotUnasked(step, term) ??
    (held.length < fit.length ? undefined : `for ${step.label(held[0]!.name)}, ${held[0]!.restraint?.text}`)
  );
}
