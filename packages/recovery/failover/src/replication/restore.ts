// Puts restored data in the place of a database. The record carries each step, so any agent may be killed between two of them.
//
//  1. The instance that has staged the data writes `restoring`. The primary stops for it, and nobody is elected.
//  2. Once the primary is fenced, that instance installs the data and starts on them, read-only.
//  3. It takes the record with the new dataset. Until this one write the other copies are untouched, and can abandon the restore.
//  4. Each copy of a superseded dataset is set aside and cloned, whenever it returns (replica.ts).
import { isoTime, type Millis } from '@reknit/base';
import type { Observation } from '@reknit/model';
import { take } from './election.js';
import { clearanceFor, describeKept } from './kept-copy.js';
import { type Restoring, type RoleRecord, superseding } from './record.js';
import type { Step } from './step.js';
import { amendRecord, endTerm } from './term.js';

/** An agent restarts within this time. */
const SILENT_MS_MAX: Millis = 30_000;
/** This covers an orderly stop and several starts. Data that are still being copied or loaded get longer. */
const INSTALL_MS_MAX: Millis = 300_000;
const INSTALL_ATTEMPTS_MAX = 6;

const describe = ({ by, time }: Restoring): string => `${by} asked for a restore to ${isoTime(time)}`;

/** Records this instance's request, and ends a term whose record has one. */
export function beginRestore(step: Step): void {
  const { self, record } = step;
  const { term, restore: restoring, known } = self;
  const recorded = term?.record.restoring;
  if (term !== undefined && recorded !== undefined)
    endTerm(step, term, 'stop', { cause: 'stop', text: describe(recorded), by: recorded.by, isPlanned: true });
  if (restoring === undefined || record?.dataset === undefined || record.version < self.memory.version) return;
  const change = { restoring, superseded: superseding(record, record.restoring?.dataset) };
  if ([record.dataset, ...(change.superseded ?? [])].includes(restoring.dataset)) self.restore = undefined;
  else if (term === undefined) step.write({ ...record, ...change }, known?.revision ?? 0, 'keep');
  else if (term.ending === undefined) amendRecord(step, term, change);
}

/** It takes the place of the election. @returns why this instance is not promoted now */
export function continueRestore(step: Step, record: RoleRecord, restoring: Restoring, current: Observation): string | undefined {
  const { self, view } = step;
  const why = whyAbandoned(step, record, restoring, current);
  if (why !== undefined) {
    if (step.mayWrite) step.tell(`the restore is abandoned, because ${why}`);
    const superseded = superseding(record, restoring.dataset);
    step.write({ ...record, restoring: undefined, superseded }, self.known?.revision ?? 0, 'drop');
    return why;
  }
  if (restoring.on !== step.name) return `${step.label(restoring.on)} restores a backup`;
  if (current.dataset === restoring.dataset) return promoteRestored(step, record, restoring, current);
  const clearance = clearanceFor(step, record, current, 'restore');
  if (clearance === undefined) return describeKept(step) ?? 'it has the data of another database';
  step.endProcess('in order', describe(restoring));
  if (current.role === 'stopped' && !view.isLaunching && !view.isParked)
    step.call({ kind: 'install-restored', dataset: restoring.dataset, clearance });
  return 'it installs the restored data';
}

/** Notes each advance of a copy between the disks of the restoring instance. */
export function noteInstallation(step: Step): void {
  const { self, record, now } = step;
  const on = record?.restoring?.on;
  if (on === undefined) return;
  const text = on === step.name ? self.progress : step.heardFrom(on)?.report.activity;
  if (text !== undefined && text !== self.installing?.text) self.installing = { text, at: now };
}

/** A restore is given up only while a copy of the old data can take over. */
function whyAbandoned(step: Step, record: RoleRecord, { on }: Restoring, current: Observation): string | undefined {
  const { known, failure, installing } = step.self;
  const lastedMs = step.now - (known?.since ?? step.now);
  const copies = [current, ...step.others.map(({ name }) => step.freshObservation(name))];
  if (!copies.some((each) => each?.data === 'present' && each.dataset === record.dataset)) return undefined;
  if (on === step.name && describeKept(step) !== undefined) return describeKept(step);
  if (on === step.name && failure !== undefined && failure.count >= INSTALL_ATTEMPTS_MAX) return failure.text;
  if (on !== step.name && Math.min(lastedMs, step.heardFrom(on)?.ageMs ?? lastedMs) > SILENT_MS_MAX)
    return `${step.label(on)} does not report`;
  const isLoading = (on === step.name ? current : step.heardFrom(on)?.report.observation)?.role === 'starting';
  const stalledMs = Math.min(lastedMs, step.now - (installing?.at ?? Number.NEGATIVE_INFINITY));
  return stalledMs > INSTALL_MS_MAX && !isLoading ? `${step.label(on)} has not started on the restored data` : undefined;
}

function promoteRestored(step: Step, record: RoleRecord, restoring: Restoring, current: Observation): string | undefined {
  if (current.role !== 'replica' || current.upstream !== undefined) return 'it starts on the restored data';
  if (step.view.whyUnfenceable !== undefined) return step.view.whyUnfenceable;
  const epoch = record.epoch + 1;
  return take(step, { fitness: 'lossless', grounds: 'founded' }, current, {
    ...{ stage: 'promoting', epoch, isInPlace: false, onset: step.self.known?.since ?? step.now },
    election: { cause: 'stop', text: describe(restoring), by: restoring.by, afterMs: 0 },
    evidence: [`${step.label(step.name)} has the restored data`],
    loss: `every write after ${isoTime(restoring.time)}`,
    grounds: `${epoch}/${restoring.dataset}`,
    detail: '',
  });
}
