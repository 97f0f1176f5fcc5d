// Keeps an instance that is not the primary attached to the one that is. Data of another dataset are never touched.
import type { Millis } from '@reknit/base';
import type { DriverCommand, Outcome, Results } from './contract.js';
import type { Observation, Peer } from './driver.js';
import type { RoleRecord } from './record.js';
import type { Step } from './step.js';

/** A replica without a stream is told again after this time, which also finds out whether it has diverged. */
const FOLLOW_AGAIN_MS: Millis = 2000;

export const isForeign = ({ data, dataset }: Observation, expected: string | undefined): boolean =>
  data === 'present' && (dataset === undefined || dataset !== expected);

/** After a rewind or a clone, a server may answer no query until it has streamed. */
const isReadOnly = (role: Observation['role']): boolean => role === 'replica' || role === 'starting';

export function detach(step: Step, { role, upstream }: Observation): void {
  if (isReadOnly(role) && upstream !== undefined) step.call({ kind: 'detach' });
}

export function follow(step: Step, record: RoleRecord, current: Observation): void {
  const { self, now } = step;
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
  if (current.data === 'absent' || current.data === 'broken') self.resync = 'clone';
  if (self.resync !== undefined)
    return isServing ? resync(step, { kind: 'resync', from: primary, dataset, how: self.resync }, current) : undefined;
  if (!isReadOnly(current.role)) return;
  const key = keyOf(step, primary);
  const isAttached = self.following?.key === key && current.upstream === primary.name;
  if (isAttached && current.isStreaming === true) return streams(step);
  if (self.following?.key !== key || now - self.following.at >= FOLLOW_AGAIN_MS) step.call({ kind: 'follow', primary, dataset });
}

/** Data that a restore has replaced make way once the primary serves. The instance then gets a first copy. */
export function setAside(step: Step, { phase }: RoleRecord, current: Observation): void {
  step.self.resync = undefined;
  if (phase !== 'serving' || whyNoResync(step, current.data) !== undefined) return detach(step, current);
  step.endProcess('in order', 'a restore has replaced its data');
  if (current.role === 'stopped' && !step.view.isLaunching) step.call({ kind: 'set-aside' });
}

/** Somebody may have put them in the place of the data that were to be replaced. */
function dropResyncOfForeignData({ self }: Step, current: Observation, dataset: string | undefined): void {
  if (self.resync !== undefined && isForeign(current, dataset)) Object.assign(self, { resync: undefined, failure: undefined });
}

/** Only a server that has finished starting can tell whether it has diverged, so it is told again then. */
const keyOf = ({ record, view, self }: Step, { address, port }: Peer): string =>
  [record?.epoch, view.process, self.observed?.observation.role, address, port].join();

function streams(step: Step): void {
  step.self.wasRewound = false;
  if (step.self.mayHaveOldData) step.call({ kind: 'discard-old-data' });
  else step.self.failure = undefined;
}

/** A first copy overwrites nothing, so a pause does not hold it back. */
function resync(step: Step, command: Extract<DriverCommand, { kind: 'resync' }>, { data, role }: Observation): void {
  if (whyNoResync(step, data) !== undefined) return;
  if (step.view.process !== undefined)
    step.endProcess('in order', `it cannot catch up with ${step.label(command.from.name)} by streaming`);
  else if (role === 'stopped') step.call(command);
}

export function whyNoResync({ view: { restraint, isParked } }: Step, data: Observation['data']): string | undefined {
  if (isParked) return 'an operator has stopped it';
  return restraint?.kind === 'off' || (restraint?.kind === 'held' && data !== 'absent') ? restraint.text : undefined;
}

export function followed(step: Step, primary: Peer, result: Results['follow']): void {
  const { self, record } = step;
  const isCurrent = record?.primary === primary.name && record.phase !== 'electing';
  const key = isCurrent ? keyOf(step, primary) : '';
  if (self.following?.key !== key) step.hurry();
  self.following = { key, at: step.now };
  if (result === 'diverged' && isCurrent) self.resync = self.wasRewound ? 'clone' : 'rewind';
}

export function resynced(
  step: Step,
  { how, from }: Extract<DriverCommand, { kind: 'resync' }>,
  outcome: Outcome<Results['resync']>,
): void {
  const { self } = step;
  if ('error' in outcome) return;
  const isDone = outcome.result === 'done';
  if (isDone)
    step.tell(`its data are ${how === 'rewind' ? 'rewound to those' : 'a new copy of those'} of ${step.label(from.name)}`);
  self.resync = isDone ? undefined : 'clone';
  self.wasRewound = isDone && how === 'rewind';
  self.mayHaveOldData = true;
}
