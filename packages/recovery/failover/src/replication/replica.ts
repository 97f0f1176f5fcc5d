// Keeps an instance that is not the primary attached to the one that is. Its data give way only with a clearance.
import type { Millis } from '@reknit/base';
import type { Clearance, Observation, Peer } from '@reknit/model';
import type { DriverCommand, Outcome, Results, RoleView } from './contract.js';
import { clearanceFor, forgetKept } from './kept-copy.js';
import { isClearedBy } from './overwrite.js';
import type { RoleRecord } from './record.js';
import type { Step } from './step.js';

/** A replica without a stream is told again after this time, which also finds out whether it has diverged. */
const FOLLOW_AGAIN_MS: Millis = 2000;
/**
 * A server tells its position once it has loaded its data. One that takes longer may need the primary's log for that, so it may
 * stream after the first of these times. After the second it counts as damaged.
 */
const LOADING_MS = { follow: 10_000, resync: 40_000 } as const;

export const isForeign = ({ data, dataset }: Observation, expected: string | undefined): boolean =>
  data === 'present' && (dataset === undefined || dataset !== expected);

/** After a rewind or a clone, a server may answer no query until it has streamed. */
const isReadOnly = (role: Observation['role']): boolean => role === 'replica' || role === 'starting';

export function detach(step: Step, { role, upstream }: Observation): void {
  if (isReadOnly(role) && upstream !== undefined) step.call({ kind: 'detach' });
}

export function follow(step: Step, record: RoleRecord, current: Observation): void {
  const { self } = step;
  const { dataset, epoch } = record;
  const report = step.freshReport(record.primary);
  // The primary knows its own address even if this host's file does not.
  const primary =
    step.others.find(({ name }) => name === record.primary) ??
    (report && { name: report.name, subject: report.subject, address: report.address, port: report.port });
  dropResyncOfForeignData(step, current, dataset);
  const isServing = report?.term?.serves === true && report.epoch === epoch;
  if (dataset === undefined || primary === undefined || isForeign(current, dataset) || !(isServing || record.phase === 'serving'))
    return current.upstream === record.primary ? undefined : detach(step, current);
  const clearance = (self.clearance = clearanceOf(step, record, current));
  if (clearance === undefined) {
    self.resync = undefined;
    return current.upstream === record.primary && self.kept === undefined ? undefined : detach(step, current);
  }
  if (current.data === 'absent' || current.data === 'broken' || current.isDamaged || clearance.needsClone) self.resync = 'clone';
  if (self.resync === undefined) attach(step, { kind: 'follow', primary, dataset, clearance }, current);
  else if (isServing) resync(step, { kind: 'resync', from: primary, dataset, how: self.resync, clearance }, current);
}

/** The last report of the primary is enough, because what a primary holds only grows. */
function sourceOf(step: Step): Observation | undefined {
  const { record } = step;
  const { observation, epoch } = step.heardFrom(record?.primary ?? '')?.report ?? {};
  const isSource = epoch === record?.epoch && observation?.role === 'primary' && observation.incarnation === record?.incarnation;
  return isSource ? observation : undefined;
}

const isStillLoading = ({ self, now }: Step, { role, data }: Observation, forMs: Millis): boolean =>
  role === 'starting' && data === 'present' && !self.isNewCopy && now - self.processChangedAt < forMs;

/** Returns undefined for a copy that is kept, or cannot be judged yet. */
function clearanceOf(step: Step, record: RoleRecord, current: Observation): Clearance | undefined {
  const { clearance, resync, isDiscarded, isNewCopy } = step.self;
  if (current.isDisplaced === true) return undefined;
  const isStanding = clearance?.epoch === record.epoch && isClearedBy(clearance, current);
  // A server tells no position while it loads a full copy.
  const isCopying = current.role === 'starting' && current.upstream === record.primary && clearance?.copy.role === 'replica';
  if (isCopying ? clearance.epoch === record.epoch : resync !== undefined && isStanding && current.data === 'present')
    return clearance;
  const isSilent = current.data === 'present' && !isReadOnly(current.role) && current.isDamaged !== true;
  const source = sourceOf(step);
  if (source === undefined || (!isDiscarded && (isSilent || isStillLoading(step, current, LOADING_MS.follow)))) return undefined;
  // What a resync has just fetched is nobody's last copy.
  const copy: Observation = isNewCopy && current.role === 'starting' ? { ...current, extent: source.extent } : current;
  const next = clearanceFor(step, record, copy, source);
  if (!isStanding) step.self.resync = undefined;
  return next;
}

function attach(step: Step, command: Extract<DriverCommand, { kind: 'follow' }>, current: Observation): void {
  const { following } = step.self;
  if (!isReadOnly(current.role)) return;
  const isTold = following?.key === keyOf(step, command.primary);
  if (isTold && current.upstream === command.primary.name && current.isStreaming === true) streams(step, command.clearance);
  else if (!isTold || step.now - following.at >= FOLLOW_AGAIN_MS) step.call(command);
}

/** Data that a restore has replaced make way once the primary serves. The instance then gets a first copy. */
export function setAside(step: Step, record: RoleRecord, current: Observation): void {
  step.self.resync = undefined;
  const clearance = clearanceFor(step, record, current, 'restore');
  if (clearance === undefined || record.phase !== 'serving' || whyNoResync(step, current.data) !== undefined)
    return detach(step, current);
  step.endProcess('in order', 'a restore has replaced its data');
  if (current.role === 'stopped' && !step.view.isLaunching) step.call({ kind: 'set-aside', clearance });
}

/** Somebody may have put them in the place of the data that were to be replaced. */
function dropResyncOfForeignData({ self }: Step, current: Observation, dataset: string | undefined): void {
  if (self.resync !== undefined && isForeign(current, dataset)) Object.assign(self, { resync: undefined, failure: undefined });
}

/** Only a server that has finished starting can tell whether it has diverged, so it is told again then. */
function keyOf(step: Step, { address, port }: Peer): string {
  const { record, view, self } = step;
  return [
    record?.epoch,
    view.process,
    self.observed?.observation.role,
    address,
    port,
    sourceOf(step)?.extent?.position.history,
  ].join();
}

function streams(step: Step, clearance: Clearance): void {
  step.self.wasRewound = false;
  if (step.self.mayHaveOldData) step.call({ kind: 'discard-old-data', clearance });
  else step.self.failure = undefined;
}

/** A first copy overwrites nothing, so a pause does not hold it back. */
function resync(step: Step, command: Extract<DriverCommand, { kind: 'resync' }>, { data, role }: Observation): void {
  if (whyNoResync(step, data) !== undefined) return;
  if (step.view.process !== undefined)
    step.endProcess('in order', `it cannot catch up with ${step.label(command.from.name)} by streaming`);
  else if (role === 'stopped') step.call(command);
}

export function whyNoResync(
  { view: { restraint, isParked } }: { readonly view: Pick<RoleView, 'restraint' | 'isParked'> },
  data: Observation['data'],
): string | undefined {
  if (isParked) return 'an operator has stopped it';
  return restraint?.kind === 'off' || (restraint?.kind === 'held' && data !== 'absent') ? restraint.text : undefined;
}

export function followed(
  step: Step,
  { primary, clearance }: Extract<DriverCommand, { kind: 'follow' }>,
  result: Results['follow'],
): void {
  const { self, record } = step;
  const isCurrent = record?.epoch === clearance.epoch && record.phase !== 'electing';
  const key = isCurrent ? keyOf(step, primary) : '';
  if (self.following?.key !== key) step.hurry();
  self.following = { key, epoch: result === 'ok' ? clearance.epoch : undefined, at: step.now };
  if (result === 'diverged' && isCurrent && !isStillLoading(step, clearance.copy, LOADING_MS.resync))
    self.resync = self.wasRewound ? 'clone' : 'rewind';
}

export function resynced(
  step: Step,
  { how, from, clearance }: Extract<DriverCommand, { kind: 'resync' }>,
  outcome: Outcome<Results['resync']>,
): void {
  const { self } = step;
  if ('error' in outcome) return;
  if (outcome.result === 'keep') return keepForLackOfRoom(step, clearance);
  const isDone = outcome.result === 'done';
  if (isDone)
    step.tell(`its data are ${how === 'rewind' ? 'rewound to those' : 'a new copy of those'} of ${step.label(from.name)}`);
  if (isDone) replaced(step);
  self.resync = isDone ? undefined : 'clone';
  self.wasRewound = isDone && how === 'rewind';
  self.mayHaveOldData = true;
}

/** It runs again on its own data, where an operator can read, promote or discard them. */
function keepForLackOfRoom(step: Step, { epoch }: Clearance): void {
  Object.assign(step.self, { resync: undefined, clearance: undefined });
  step.remember({ keptIn: epoch });
  step.tell('its copy has commits that the primary lacks, and its disk has no room for a second one, so it is kept');
}

/** Forgets all that it knew of the data that are gone. */
export function replaced(step: Step): void {
  Object.assign(step.self, { isNewCopy: true, newIncarnation: undefined, failedLoads: 0, scan: undefined, watermark: undefined });
  step.remember({ watermark: undefined, clearedIn: step.self.clearance?.epoch });
  forgetKept(step);
}
