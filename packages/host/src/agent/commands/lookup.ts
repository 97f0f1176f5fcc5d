// Finds what a command names on this host, or refuses the command.
import type { Engine, Incident } from '@reknit/recovery';
import { AgentError } from '../agent-error.js';

/** @param id an id, or the beginning of exactly one */
export function findIncident(incidents: readonly Incident[], id: string): Incident {
  const exact = incidents.find((incident) => incident.id === id);
  if (exact !== undefined) return exact;
  const matching = incidents.filter((incident) => incident.id.startsWith(id));
  const [only, second] = matching;
  if (only === undefined) throw new AgentError('refused', `no incident ${id} is known here; list them with  reknit incidents`);
  if (second !== undefined)
    throw new AgentError(
      'refused',
      `${matching.length} incidents begin with ${id}: ${matching.map((each) => each.id).join(', ')}`,
    );
  return only;
}

export function requireSubject(engine: Engine, subject: string | undefined): void {
  const names = engine.status().subjects.map((each) => each.subject);
  if (subject === undefined || names.includes(subject)) return;
  throw new AgentError('refused', `no component "${subject}" is known here; there are ${names.join(', ')}`);
}

const WHY_ABSENT = {
  dashboard: 'this agent serves no dashboard',
  fleetRollouts: 'this host is in no fleet',
  moves: 'this host is in no fleet, so its instances have nowhere to move',
  roster: 'this agent was started without  fleet.remoteCommands: true',
};

/** Returns a part that not every agent has. */
export function partOf<Parts, Name extends keyof Parts & keyof typeof WHY_ABSENT>(parts: Parts, name: Name) {
  if (parts[name] === undefined) throw new AgentError('refused', WHY_ABSENT[name]);
  return parts[name]!;
}
