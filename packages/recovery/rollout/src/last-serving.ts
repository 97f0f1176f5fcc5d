// Decides which steps pass the guard in fleet/stop-guard.ts, and what a step does while that holds it back.
import type { Millis } from '@reknit/base';
import { componentOf } from '@reknit/model';
import type { ComponentRules, Declaration } from './components.js';
import type { Progress } from './contract.js';
import { currentStep, type Rollout, type Step } from './record.js';

/** The slowest move is that of a new instance whose first host is down, which waits a minute for that host. */
export const MOVED_WITHIN_MS: Millis = 75_000;

/** Returns the instances that stay, and could serve meanwhile. A database has its switchover, and its proxy serves only one host. */
export function standInsFor(
  { action, subject }: Pick<Step, 'action' | 'subject'>,
  { components }: Declaration,
  rules: ComponentRules,
): readonly string[] {
  const component = components.find(({ name }) => name === componentOf(subject));
  if (component === undefined || component.policy.oneShot || component.replication || component.numbers) return [];
  return action === 'restart' || action === 'remove' ? rules.subjectsOf(component).filter((each) => each !== subject) : [];
}

/** The change may be the cure of an instance that does not serve, so its restart goes first. Returns undefined if none is left. */
export function withAwaitedFirst(rollout: Rollout, awaited: readonly string[]): Rollout | undefined {
  const { steps = [] } = rollout;
  const held = currentStep(rollout);
  const first = steps.find(({ action, subject, outcome }) => action === 'restart' && !outcome && awaited.includes(subject));
  if (first === undefined || held?.action !== 'restart') return undefined;
  return { ...rollout, steps: steps.filter((step) => step !== first).toSpliced(steps.indexOf(held), 0, first) };
}

export type Hold = { readonly kind: 'finish'; readonly step: Step } | { readonly kind: 'wait'; readonly progress: Progress };

export const pause = (waitingFor: string, leftMs: Millis): Hold => ({
  kind: 'wait',
  progress: { waitingFor, leftMs, isPausing: true },
});

export function holdBack(rollout: Rollout, awaited: readonly string[], waitedMs: Millis): Hold {
  const step = currentStep(rollout)!;
  const cause = `it is the last instance of ${componentOf(step.subject)} that serves`;
  const isCancelled = rollout.phase === 'applying' && rollout.cancelledBy !== undefined;
  if (waitedMs < MOVED_WITHIN_MS && !isCancelled)
    return pause(`${awaited.join(' or ')} to serve, because ${cause}`, MOVED_WITHIN_MS - waitedMs);
  const detail = `it was left running, because ${cause}; see  reknit why ${awaited[0]} , or accept an outage by stopping the others first`;
  return { kind: 'finish', step: { ...step, outcome: isCancelled ? 'skipped' : 'failed', detail } };
}
