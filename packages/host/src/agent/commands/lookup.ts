// Finds what a command names on this host, or refuses the command.
import { type Message, say, withCode } from '@reknit/base/codes';
import type { Engine } from '@reknit/engine';
import { type Incident, scheduledJobOf } from '@reknit/model';
import { AgentError } from '../agent-error.js';

const refusal = (reason: string, cure: string): Error =>
  new AgentError('refused', withCode(`${reason}; ${cure}`, 'command.unknown-incident'));

/** @param id an id, or the beginning of exactly one @param refuse makes the error */
export function findIncident(all: readonly Incident[], id: string, refuse = refusal): Incident {
  const matching = all.filter((each) => each.id.startsWith(id));
  const found = matching.length === 1 ? matching[0] : matching.find((each) => each.id === id);
  if (found !== undefined) return found;
  if (matching.length === 0) throw refuse(`no incident begins with "${id}"`, 'list them with  reknit incidents');
  const newest = matching.slice(-5).map((each) => each.id);
  throw refuse(`${matching.length} incidents begin with "${id}"`, `use a longer prefix: ${newest.join(', ')}`);
}

/** @param takesJobs the command also applies to a scheduled job, as a pause does */
export function requireSubject(engine: Engine, subject: string | undefined, { takesJobs = false } = {}): void {
  const job = scheduledJobOf(subject ?? '');
  if (job !== undefined && engine.schedules?.has(job)) {
    if (takesJobs) return;
    throw new AgentError('refused', say('schedule.not-supervised', { job }));
  }
  const names = engine.status().subjects.map((each) => each.subject);
  if (subject === undefined || names.includes(subject)) return;
  throw new AgentError('refused', say('command.unknown-component', { name: subject, known: names.join(', ') }));
}

const WHY_ABSENT: Readonly<Record<'dashboard' | 'fleetRollouts' | 'moves' | 'roster' | 'schedules', Message>> = {
  dashboard: say('command.no-dashboard'),
  fleetRollouts: say('command.no-fleet'),
  moves: say('command.nowhere-to-move'),
  roster: say('command.no-remote-commands'),
  schedules: say('command.unknown'),
};

/** Returns a part that not every agent has. */
export function partOf<Parts, Name extends keyof Parts & keyof typeof WHY_ABSENT>(parts: Parts, name: Name) {
  if (parts[name] === undefined) throw new AgentError('refused', WHY_ABSENT[name]);
  return parts[name]!;
}
