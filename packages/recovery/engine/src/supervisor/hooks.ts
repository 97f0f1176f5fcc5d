// The hooks whose outcome decides nothing. `before-start` belongs to a start, and `check` to the step or order that it guards.
import { reasonOf } from '@reknit/repair';
import type { Command } from './contract.js';
import type { Step } from './step.js';

/** An agent that only observes runs none. After a stop that somebody asked for, only the kill switch forbids it. */
export function runHook(step: Step, hook: 'after-stop' | 'on-incident'): void {
  if (!step.hasHook(hook)) return;
  const reasons = step.whyNot('run', {}, step.isPlannedDown ? 'operator' : step.asker);
  if (reasonOf(reasons, 'kill-switch', 'maintenance', 'observe') !== undefined) return;
  step.send({ kind: 'hook', hook, incident: step.open ?? step.handedOver }, []);
}

export const isAfterStop = (command: Command): boolean => command.kind === 'hook' && command.hook === 'after-stop';
