// Replaces a primary whose disk hangs. Three things tell that from overload: no write passes, the position stands still, and one
// small sync does not end. The successor must prove that its own disk works, because the two may share their storage.
import type { Millis } from '@reknit/base';
import { FRESH_MS } from '@reknit/model';
import type { RoleReport } from './contract.js';
import { lagBehind } from './record.js';
import { NEVER, type Term } from './state.js';
import type { Step } from './step.js';
import { whyNoAutomaticFailover } from './switchover.js';
import { endTerm } from './term.js';
import { VERIFY_EVERY_MS } from './write-check.js';

/** Storage that changes its path stands still for some seconds, and then goes on. */
const HUNG_AFTER_MS: Millis = 15_000;
const CHECK_EVERY_MS: Millis = 2000;

export function diskState({ isDiskStalled, self, now }: Step): RoleReport['disk'] {
  if (isDiskStalled) return 'stalled';
  return now - self.diskWorkedAt <= FRESH_MS ? 'working' : undefined;
}

/** Each check starts a process, so the disk is checked only while something is wrong. */
export function checkDisk(step: Step): void {
  const { self, now, record } = step;
  const { term } = self;
  const isSuspect =
    term === undefined
      ? step.freshReport(record?.primary ?? '')?.disk === 'stalled'
      : term.isPromoted && term.ending?.how !== 'stop' && now - Math.max(term.verifiedAt, term.since) > 1.5 * VERIFY_EVERY_MS;
  if (isSuspect && step.sinceBegun('disk') >= CHECK_EVERY_MS) step.send('disk', { kind: 'check-disk' });
}

/** A primary that has never taken a write may suffer from what ended the last one, so it stays. */
export function leaveHungDisk(step: Step, term: Term): void {
  const stillMs = Math.min(step.busyForMs('disk'), step.now - Math.max(term.verifiedAt, term.advancedAt));
  if (stillMs < HUNG_AFTER_MS || term.verifiedAt === NEVER) return;
  if (term.hasLostStore || term.lease === undefined || whyNoAutomaticFailover(step, term) !== undefined) return;
  if (!step.promotable.some(({ name }) => canTakeOver(step, term, name))) return;
  endTerm(step, term, 'kill', { cause: 'fault', text: `the disk of ${step.label(step.name)} hangs` });
}

/** Whether the election would promote this replica without an approval. */
function canTakeOver(step: Step, { record, last }: Term, name: string): boolean {
  const { disk, restraint } = step.freshReport(name) ?? {};
  const seen = step.freshObservation(name);
  if (disk !== 'working' || restraint !== undefined || seen?.role !== 'replica' || seen.fault !== undefined) return false;
  if (record.mode !== 'async')
    return record.synchronous.some((copy) => copy.name === name && copy.incarnation === seen.incarnation);
  const lag = last !== undefined && step.now - last.at < record.leaseMs ? lagBehind(last, seen.position) : undefined;
  return lag !== undefined && lag <= step.view.settings.maxLagBytes;
}
