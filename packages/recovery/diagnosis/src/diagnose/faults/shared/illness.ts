// Checks whether any source finds something wrong with the subject itself. Classes that blame something else ask this
// first, because a healthy subject is no victim.

import type { Facts } from '@reknit/model';
import type { EvidenceRule } from '../fault-class.js';
import { alarmingLogs, breached, failingProbes } from './current-signals.js';
import { LOOP_EXITS, repeatedExitCount } from './repeated-exits.js';

/** Describes the illness, or returns undefined if there is none. */
export function illnessOf(facts: Facts): string | undefined {
  const [probe] = failingProbes(facts);
  const [metric] = breached(facts);
  const [log] = alarmingLogs(facts);
  if (facts.silence !== undefined) return `silent for ${Math.round(facts.silence.ms)} ms`;
  if (probe !== undefined) return `${probe.name} fails: ${probe.detail}`;
  if (facts.health === 'bad') return 'its health probe fails';
  if (metric !== undefined) return `${metric.threshold} for ${metric.forMs} ms`;
  if (log !== undefined) return `its log says "${log.line}"`;
  return repeatedExitCount(facts) >= LOOP_EXITS ? `it exited ${repeatedExitCount(facts)} times in the same way` : undefined;
}

export const HEALTHY_ITSELF: EvidenceRule = {
  id: 'well-itself',
  from: 'detectors',
  means: 'nothing is wrong with it',
  weight: 'rules-out',
  finding: (f) => (illnessOf(f) === undefined ? 'it has no fault of its own' : undefined),
};
