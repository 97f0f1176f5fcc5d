// Asks overwrite.ts before this instance's data are replaced. A copy that is not cleared stays as it is, until an operator discards it
// or makes it the primary.
import { isoTime, type Millis } from '@reknit/base';
import type { Clearance, Extent, Observation, Position } from '@reknit/model';
import { formatBytes } from '@reknit/model';
import type { CopyChoice, KeptReport } from './contract.js';
import { describeExtent, mayHoldAnything } from './extent.js';
import { judgeOverwrite, type Kept, type OverwriteCase } from './overwrite.js';
import { missingMount } from './own-copy.js';
import type { RoleRecord } from './record.js';
import type { Term } from './state.js';
import type { Step } from './step.js';
import { endTerm } from './term.js';

/** A copy may be ahead of the primary's last report. It is kept only if the primary was observed this much later. */
const CONFIRM_MS: Millis = 1000;

/** Returns undefined if the data must stay. */
export function clearanceFor(
  step: Step,
  record: RoleRecord,
  copy: Observation,
  source: OverwriteCase['source'],
): Clearance | undefined {
  const { self } = step;
  const { memory, watermark } = self;
  const verdict = judgeOverwrite({
    copy,
    source,
    record,
    name: step.name,
    clearedIn: memory.clearedIn ?? 0,
    continuation: memory.continuation,
    witnessed: memory.witnessed,
    keptIn: memory.keptIn,
    isDiscarded: self.isDiscarded,
    watermark: watermark?.dataset === record.dataset ? watermark : undefined,
    isVolumeMissing: missingMount(memory, copy) !== undefined,
  });
  if ('kept' in verdict) return void keep(step, record, verdict, source);
  self.kept = undefined;
  if (copy.extent !== undefined && !self.isDiscarded && memory.clearedIn !== record.epoch)
    step.remember({ clearedIn: record.epoch });
  if (copy.extent !== undefined && !self.isDiscarded) noteContinuation(step);
  // A discarded copy stays marked until it is gone, in case this agent is killed first.
  if (isDiscardedEarly(step)) step.remember({ keptIn: record.epoch });
  if (memory.keptIn !== undefined && !self.isDiscarded) step.remember({ keptIn: undefined });
  return verdict;
}

function noteContinuation(step: Step): void {
  const { epoch = 0, at } = step.record?.promotions?.findLast((each) => each.at !== undefined) ?? {};
  if (at !== step.self.memory.continuation?.at) step.remember({ continuation: at === undefined ? undefined : { epoch, at } });
}

function keep(step: Step, record: RoleRecord, { kept, fork }: Kept, source: OverwriteCase['source']): void {
  const { self, now } = step;
  if (kept === 'foreign' || kept === 'missing-volume') return;
  const since = self.kept?.epoch === record.epoch ? self.kept.since : now;
  self.kept = { epoch: record.epoch, since, fork };
  const heard = step.heardFrom(record.primary);
  const isConfirmed = heard !== undefined && now - heard.ageMs - heard.report.observedAgoMs >= since + CONFIRM_MS;
  if (self.memory.keptIn !== undefined || typeof source === 'string' || !isConfirmed) return;
  step.remember({ keptIn: record.epoch });
  step.tell(describeKept(step)!);
}

/** Call it once its data are replaced, or have become those of the primary. */
export function forgetKept(step: Step): void {
  Object.assign(step.self, { kept: undefined, isDiscarded: false });
  noteContinuation(step);
  if (step.self.memory.keptIn !== undefined) step.remember({ keptIn: undefined });
}

export function keptReport({ self }: Step): KeptReport | undefined {
  const observation = self.observed?.observation;
  const mount = observation && missingMount(self.memory, observation);
  if (mount !== undefined) return { missingMount: mount };
  const isKept = self.memory.keptIn !== undefined && !self.isDiscarded && observation?.data === 'present';
  return isKept ? { fork: self.kept?.fork } : undefined;
}

export function describeKept(step: Step): string | undefined {
  const { self, view, record } = step;
  const kept = keptReport(step);
  if (kept === undefined) return undefined;
  const command = `reknit copies ${view.component}`;
  if (kept.missingMount !== undefined)
    return `its data lay on the volume at ${kept.missingMount}, which is not mounted: mount it or a new one, or go on without it by  ${command} --discard ${view.self.subject}`;
  const own = self.observed?.observation.extent;
  const theirs = step.heardFrom(record?.primary ?? '')?.report.observation?.extent;
  const places = `it is at ${describeExtent(own)}, and the primary at ${describeExtent(theirs)}`;
  const why =
    self.observed?.observation.hasOutsideWrites === true
      ? 'a server that Reknit did not start has written its copy'
      : 'its copy may hold acknowledged writes that the primary lacks';
  return `${why}, so it is kept untouched and detached (${places}): choose with  ${command}`;
}

/** Describes what only this copy holds. */
export function describeTail(extent: Extent | undefined, fork: Position | undefined): string {
  const bytes = extent === undefined || fork === undefined ? 0 : extent.position.offset - fork.offset;
  const until = extent?.writtenAt === undefined ? '' : `, written up to ${isoTime(extent.writtenAt)}`;
  return `${bytes > 0 ? formatBytes(bytes) : 'an unknown amount'} of changes${until}`;
}

/** Returns an operator's choice that this instance has not carried out yet. */
function pendingChoice(step: Step, action: CopyChoice['action']): CopyChoice | undefined {
  const { self } = step;
  const choices = [self.choice, ...step.others.map(({ name }) => step.freshReport(name)?.choice)];
  return choices.find((each) => each?.action === action && each.epoch === self.memory.epoch && !self.answered.has(each.id));
}

/** It runs on data that no position describes. Such a copy holds an election up before any primary could have it kept. */
export const runsInQuestion = (observation: Observation | undefined): boolean =>
  observation?.role === 'replica' &&
  observation.data === 'present' &&
  observation.isStreaming !== true &&
  mayHoldAnything(observation);

/** It was discarded while it was in question, and no primary has been there to replace it. */
export const isDiscardedEarly = ({ self }: Step): boolean => self.isDiscarded && self.memory.keptIn === undefined;

/** An election can last for days, and the operator has not given up what another process may find in the directory. */
export function voidEarlyDiscard(step: Step): void {
  if (!isDiscardedEarly(step)) return;
  step.self.isDiscarded = false;
  step.tell('its process has changed before its copy was replaced, so that copy no longer counts as discarded');
}

export function obeyDiscard(step: Step): void {
  const { self } = step;
  const kept = keptReport(step);
  const isElecting = self.known !== undefined && self.taking === undefined && (step.record?.phase ?? 'electing') === 'electing';
  const isInQuestion = isElecting && self.term === undefined && runsInQuestion(step.current);
  const choice = kept !== undefined || isInQuestion ? pendingChoice(step, 'discard') : undefined;
  if (choice?.name !== step.name) return;
  self.answered.add(choice.id);
  step.tell(`${choice.by} has discarded its copy`);
  if (kept?.missingMount === undefined) self.isDiscarded = true;
  else step.remember({ volume: undefined });
}

/** The primary stops, and the election then goes to the kept copy. */
export function obeyPromotion(step: Step, term: Term): void {
  const choice = pendingChoice(step, 'promote');
  if (choice === undefined) return;
  const { id, name: to, by } = choice;
  step.self.answered.add(id);
  endTerm(step, term, 'stop', {
    cause: 'switchover',
    text: `${by} chose the kept copy of ${step.label(to)}`,
    to,
    by,
    isChosen: true,
    isPlanned: true,
  });
}
