// Watches the data of this instance: whether their volume is there, whether its process still uses them, and whether they load.
import type { Millis } from '@reknit/base';
import type { FileScan, Observation } from '@reknit/model';
import type { Outcome, RoleMemory } from './contract.js';
import { reaches } from './extent.js';
import { NEVER } from './state.js';
import type { Step } from './step.js';

/** Data that nothing runs on may be exchanged by hand, so they are read again. */
const SCAN_EVERY_MS: Millis = 10_000;
/** After so many processes in a row that exited before they had loaded the data, those are examined. */
const FAILED_LOADS_MAX = 2;
/** A supervisor that starts an instance at all has begun to within this time. */
const STARTS_WITHIN_MS: Millis = 10_000;
/** After this time it is started again, in case somebody has repaired its files. */
const REBUILD_WITHIN_MS: Millis = 60_000;
/** On a busy host, a new process may miss its first observations. */
const FIRST_ANSWER_MS: Millis = 30_000;

const isBelow = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);

/** An empty directory is a new disk if something is mounted where the data were, and otherwise a mount that is missing. */
export function missingMount({ volume: known }: RoleMemory, { data, volume }: Observation): string | undefined {
  if (known === undefined || volume?.path !== known.path || data === 'present' || data === 'broken') return undefined;
  return known.mount === '/' || isBelow(volume.mount, known.mount) ? undefined : known.mount;
}

export function noteOwnCopy(step: Step, { dataset, incarnation, volume, role, isStreaming, isDisplaced }: Observation): void {
  const { self, record } = step;
  // A volume may be mounted over a new copy before that has loaded, and what lies on it must then be judged.
  self.newIncarnation ??= incarnation;
  if (isDisplaced === true || (incarnation ?? self.newIncarnation) !== self.newIncarnation) self.isNewCopy = false;
  if (role === 'replica' || role === 'primary') Object.assign(self, { failedLoads: 0, hasLoaded: true, isNewCopy: false });
  if (role !== 'primary' && isStreaming !== true) return;
  self.hasJoined = true;
  const known = self.memory.volume;
  const hasMoved = volume?.path !== known?.path || volume?.mount !== known?.mount;
  if (hasMoved && isDisplaced !== true && dataset === record?.dataset) step.remember({ volume });
}

/** Call it when a process has started or exited. */
export function noteRestart({ self, now }: Step): void {
  if (self.process !== undefined && !self.hasLoaded) self.failedLoads++;
  Object.assign(self, { hasLoaded: false, hasJoined: false, processChangedAt: now, scan: undefined, isScanned: false });
}

/** It is about to tell what it holds. */
export function isLoading({ self, view, now }: Step): boolean {
  const { observation } = self.observed ?? {};
  const hasFailed = self.failedLoads > FAILED_LOADS_MAX || (observation?.isScanned === true && self.failedLoads > 0);
  if (hasFailed || view.isParked || view.isStopping || self.hasLoaded) return false;
  if (observation !== undefined && (observation.data !== 'present' || observation.role === 'unmanaged')) return false;
  if (view.process !== undefined) return self.observeFailure === undefined || now - self.processChangedAt < FIRST_ANSWER_MS;
  // One that can resume stands for election instead of starting.
  return view.isLaunching ? observation?.canResume !== true : now - self.processChangedAt < STARTS_WITHIN_MS;
}

/** Reads stopped data that do not load, or that no record allows to start while another instance has data too. */
export function scan(step: Step): void {
  const { self, current, now } = step;
  // This does not wait for an observation, so that it comes before the next start.
  if (self.failedLoads >= FAILED_LOADS_MAX && step.view.process === undefined && !self.isScanned)
    return step.send('driver', { kind: 'scan' });
  if (current?.role !== 'stopped' || current.data !== 'present' || self.known === undefined) return;
  const { record } = step;
  const isForeignInElection =
    record?.phase === 'electing' && record.restoring === undefined && current.dataset !== record.dataset;
  const isContested =
    (record === undefined || isForeignInElection) &&
    self.hold !== undefined &&
    step.view.reports.some(({ report }) => report.observation?.data === 'present');
  const isDue = self.scan === undefined || now - self.scan.at >= SCAN_EVERY_MS;
  if (isDue && isContested) step.send('driver', { kind: 'scan' });
}

/** Files that cannot be read have an unknown position, and are not proven damaged. */
export function scanned({ self, now }: Step, outcome: Outcome<FileScan>): void {
  self.scan = { ...('result' in outcome && outcome.result), at: now };
  self.isScanned = true;
  self.lookedAt = NEVER;
}

/** More starts would only make a crash loop, and page a person, while another copy is about to be promoted. */
export function awaitsRebuild(step: Step): boolean {
  const { scan: found, failedLoads, memory } = step.self;
  const isDamaged = found?.isDamaged === true && failedLoads >= FAILED_LOADS_MAX && step.now - found.at < REBUILD_WITHIN_MS;
  return isDamaged && memory.keptIn === undefined && step.others.length > 0;
}

export function withScan({ self }: Step, observation: Observation): Observation {
  if (observation.role !== 'stopped' || observation.data !== 'present') self.scan = undefined;
  if (self.scan === undefined) return observation;
  const { extent, isDamaged } = self.scan;
  return { isDamaged, isScanned: true, ...observation, extent, ...(isDamaged === true && { canResume: false }) };
}

/** A process whose directory was exchanged under it is restarted on the new one, once another instance has what it holds. */
export function restartDisplaced(step: Step): void {
  const { self, current, record } = step;
  if (current?.isDisplaced !== true || step.view.restraint?.kind === 'off') return;
  const { role, position, extent, isStreaming } = current;
  const primary = step.freshObservation(record?.primary ?? '');
  const isCopied = isStreaming === true || (extent && primary?.extent && reaches(primary.extent, extent.position));
  const hasReplica = step.promotable.some(({ name }) => step.freshObservation(name)?.isStreaming === true);
  // A primary that can still be observed hands over first (switchover.ts).
  const mayEnd = self.term?.isPromoted === true ? role === 'starting' && hasReplica : position === undefined || isCopied;
  if (mayEnd) step.endProcess('in order', DISPLACED);
}

export const DISPLACED = 'its data directory was mounted, unmounted or replaced while it ran';
