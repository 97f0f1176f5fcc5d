// Notices a replica that applies nothing although its primary goes on. That is only reported, because somebody may have paused it.
import type { Millis } from '@reknit/base';
import type { Observation } from '@reknit/model';
import { lagBehind } from './record.js';
import type { Step } from './step.js';

/** By default PostgreSQL lets a query block replay for 30 s. */
const STALLED_AFTER_MS: Millis = 60_000;

/** A replica without a stream is reported anyway, unless it has more to say. */
function hasWork(step: Step, { position, isStreaming, unappliedBytes = 0, replayBlockedBy }: Observation): boolean {
  const ofPrimary = step.heardFrom(step.record?.primary ?? '')?.report.observation?.position;
  const isBehind = ofPrimary !== undefined && (lagBehind({ position: ofPrimary }, position) ?? 0) > 0;
  return unappliedBytes > 0 || replayBlockedBy !== undefined || (isStreaming === true && isBehind);
}

export function noteReplay(step: Step, current: Observation): void {
  const { self, view, now } = step;
  const { role, position, unappliedBytes = 0 } = current;
  const key = `${view.process} ${position?.history}`;
  const applied = (position?.offset ?? 0) - unappliedBytes;
  if (role !== 'replica' || !hasWork(step, current)) self.replay = undefined;
  else if (self.replay?.key !== key || applied > self.replay.applied) self.replay = { key, applied, since: now };
}

/** Without a primary it matters more why none is promoted. */
export function describeStall(step: Step): string | undefined {
  const { self, view, record } = step;
  const { replay, observed } = self;
  if (replay === undefined || observed === undefined || observed.process !== view.process) return undefined;
  const hasPrimary = step.freshReport(record?.primary ?? '')?.term?.serves === true;
  if (!hasPrimary || observed.at - replay.since < STALLED_AFTER_MS) return undefined;
  const stall = `it has applied no write for more than ${STALLED_AFTER_MS / 1000} s`;
  const cause = observed.observation.replayBlockedBy;
  return cause === undefined
    ? `${stall}: look at its log, its disk and the network`
    : `${stall}, because its replay is blocked by ${cause}: end that, or run  reknit restart ${view.self.subject}`;
}
