// Merges two copies of one incident, the journal's and the store's. The more advanced one wins as a whole, so merging is
// commutative and idempotent, and a late copy never takes a record back.
import { assert, parseJson } from '@reknit/base';
import { INCIDENT_FORMAT, type Incident, isFinal, isPhaseKind } from './incident.js';
import { withCodes } from './old-incidents.js';

/**
 * The result is positive if `left` is more advanced, and zero for the same change. If both are closed, the first closing
 * wins.
 */
export function compareProgress(left: Incident, right: Incident): number {
  assert(left.id === right.id, 'only copies of one incident are compared', () => [left.id, right.id]);
  if (isFinal(left) && isFinal(right)) return right.phase.at - left.phase.at || left.change - right.change;
  return Number(isFinal(left)) - Number(isFinal(right)) || left.attempt - right.attempt || left.change - right.change;
}

export const further = (left: Incident, right: Incident): Incident => (compareProgress(left, right) >= 0 ? left : right);

export const encodeIncident = (incident: Incident): string => JSON.stringify(incident);

/** Returns undefined unless the text is an incident of this format. It may come from a later version or from another program. */
export function decodeIncident(text: string): Incident | undefined {
  const value = parseJson(text);
  return isIncident(value) ? withCodes(value) : undefined;
}

const isPhase = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && 'kind' in value && isPhaseKind(value.kind);

export function isIncident(value: unknown): value is Incident {
  if (typeof value !== 'object' || value === null) return false;
  const record = value as Partial<Record<keyof Incident, unknown>>;
  return (
    record.format === INCIDENT_FORMAT &&
    typeof record.id === 'string' &&
    typeof record.subject === 'string' &&
    typeof record.change === 'number' &&
    isPhase(record.phase)
  );
}
