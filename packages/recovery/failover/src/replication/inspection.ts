// Asks the driver what a person should know about a running instance. It has a lane of its own, so it never delays a failover.
import type { Millis } from '@reknit/base';
import type { Inspection } from '@reknit/model';
import type { Outcome } from './contract.js';
import type { RoleState } from './state.js';
import type { Step } from './step.js';

const INSPECT_EVERY_MS: Millis = 3000;
/** A busy server may miss an inspection. One that misses all for this long may hide a problem. */
const FAILING_AFTER_MS: Millis = 60_000;
/** A planned change waits this long for a fresh inspection, which is repeated if it fails. Writes go on meanwhile. */
export const FRESH_INSPECTION_MS: Millis = 10_000;
const REPEAT_AFTER_MS: Millis = 500;

export const isFreshlyInspected = (self: RoleState): boolean => self.freshlyInspectedAt >= self.inspectionAskedAt;

/** Findings belong to one process in one role. */
function targetOf({ self: { observed }, view }: Step): string | undefined {
  const role = observed?.process === view.process ? observed?.observation.role : undefined;
  return role === 'primary' || role === 'replica' ? `${view.process} ${role}` : undefined;
}

export function inspect(step: Step): void {
  const { self, now, record } = step;
  const target = targetOf(step);
  const isChangingRole = record?.phase === 'promoting' || self.term?.handOver !== undefined || step.view.isStopping;
  if (target === undefined || isChangingRole || step.isDiskStalled) return;
  const sinceMs = step.sinceBegun('inspection');
  const awaitedMs = now - self.inspectionAskedAt;
  if (!isFreshlyInspected(self) && awaitedMs < FRESH_INSPECTION_MS) {
    if (sinceMs > Math.min(awaitedMs, REPEAT_AFTER_MS)) step.send('inspection', { kind: 'inspect', target, isFresh: true });
  } else if (sinceMs >= INSPECT_EVERY_MS || self.inspected?.target !== target)
    step.send('inspection', { kind: 'inspect', target });
}

export function inspected(
  { self }: Step,
  { target, sentAt, isFresh }: { readonly target: string; readonly sentAt: Millis; readonly isFresh?: true },
  outcome: Outcome<Inspection | undefined>,
): void {
  if (isFresh && 'result' in outcome) self.freshlyInspectedAt = sentAt;
  const before = self.inspected?.target === target ? self.inspected : undefined;
  self.inspected =
    'result' in outcome
      ? { target, at: sentAt, inspection: outcome.result }
      : { target, at: before?.at ?? sentAt, inspection: before?.inspection, failure: outcome.error };
}

export function inspectionOf(step: Step): Inspection | undefined {
  const { inspected } = step.self;
  if (inspected === undefined || inspected.target !== targetOf(step)) return undefined;
  const { inspection, failure, at } = inspected;
  if (failure === undefined || step.now - at < FAILING_AFTER_MS) return inspection;
  return { unreplicated: [], settings: {}, ...inspection, problems: [`its settings cannot be checked: ${failure}`] };
}
