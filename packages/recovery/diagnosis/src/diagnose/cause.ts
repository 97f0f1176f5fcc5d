// Finds the cause of a fault: an earlier incident of another subject that is related as the fault class says, or else the
// root evidence. It compares onsets, not the times of detection, so causes never form a cycle.
import { unreachable } from '@reknit/base';
import type { Cause, Facts, Hypothesis, Neighbour } from '@reknit/model';
import type { FaultClass, Relation } from './faults/fault-class.js';

export function causeOf(fault: FaultClass, facts: Facts, hypothesis: Hypothesis | undefined): Cause {
  const [earliest] = facts.neighbours
    .filter((neighbour) => precedes(neighbour, facts) && fault.follows.some((relation) => stands(neighbour, relation)))
    .sort((a, b) => a.since - b.since);
  if (earliest?.incident !== undefined) return { kind: 'incident', id: earliest.incident };
  return { kind: 'root', evidence: rootOf(fault, hypothesis) };
}

/** A cause must be diagnosed and strictly earlier. Of two faults with the same onset, neither causes the other. */
const precedes = ({ incident, verdict, since }: Neighbour, { onset }: Facts): boolean =>
  incident !== undefined && verdict !== undefined && verdict !== 'planned-stop' && onset !== undefined && since < onset;

function stands(neighbour: Neighbour, relation: Relation): boolean {
  switch (relation) {
    case 'dependsOn':
      return neighbour.dependsOn;
    case 'sameGroup':
      return neighbour.sameGroup === true;
    case 'sameHost':
      return neighbour.sameHost === true && isOfTheHost(neighbour);
    default:
      return unreachable(relation);
  }
}

/** A fault of one subject concerns another on its machine only if the machine itself is sick. */
const isOfTheHost = ({ verdict }: Neighbour): boolean =>
  verdict === 'slow-disk' ||
  verdict === 'disk-full' ||
  verdict === 'disk-lost' ||
  verdict === 'clock-jump' ||
  verdict === 'overload';

const weightOf = (weight: number | 'rules-out'): number => (weight === 'rules-out' ? 0 : weight);

function rootOf({ title }: FaultClass, hypothesis: Hypothesis | undefined): string {
  const [strongest] = [...(hypothesis?.for ?? [])].sort((a, b) => weightOf(b.weight) - weightOf(a.weight));
  return strongest?.text ?? title;
}
