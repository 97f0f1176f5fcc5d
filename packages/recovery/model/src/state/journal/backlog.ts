import { type Incident, isFinal } from '../../incident.js';
import { closedAt } from './clock-shift.js';
import type { Memory } from './entries.js';
import { isPastRetention } from './retention.js';

/** The incidents that the store still lacks. One that is past its retention is left out, because the controller may have deleted it. */
export function unpublishedIncidents(memory: Memory, now: number): readonly Incident[] {
  return [...memory.incidents.values()]
    .filter(({ id, change }) => change > (memory.published.get(id) ?? 0))
    .filter((incident) => !(isFinal(incident) && isPastRetention(closedAt(memory, incident), now)));
}
