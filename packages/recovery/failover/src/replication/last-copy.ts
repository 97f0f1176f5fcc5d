// Keeps repairs from ending the last process that holds a database in its memory. What made one instance hang, such as a client's
// slow command, reaches its successor too, and would otherwise have all copies killed in turn.
import type { Millis } from '@reknit/base';
import type { RoleReport } from './contract.js';
import type { Step } from './step.js';

/** An instance that answers is observed more often than this: at the first wake after 500 ms, which may be 250 ms later. */
const SILENT_AFTER_MS: Millis = 1000;

export function isLastCopy(step: Step): boolean {
  const { observation: own, at = step.now, process } = step.self.observed ?? {};
  if (process === undefined || process !== step.view.process || own?.isVolatile !== true || own.data !== 'present') return false;
  const silentMs = step.now - at - SILENT_AFTER_MS;
  return !step.view.reports.some(({ report, ageMs }) => {
    const other = step.freshObservation(report.name);
    const isCopy = other?.data === 'present' && other.dataset === own.dataset && other.position !== undefined;
    // Copies that fell silent together must not vouch for each other.
    return isCopy && (silentMs < 0 || ageMs + report.observedAgoMs <= silentMs);
  });
}

/** Returns why even an orderly stop would lose writes: this instance cannot save them, and neither can another that has them. */
export function whyUnsaved({ observation: own }: RoleReport, others: readonly RoleReport[]): string | undefined {
  const canSave = ({ observation: other }: RoleReport): boolean =>
    other !== undefined && other.fault === undefined && (other.role === 'primary' || other.isStreaming === true);
  return own?.isVolatile === true && !others.some(canSave) ? own.fault : undefined;
}
