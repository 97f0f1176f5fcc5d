// A restart empties a queue and frees what has leaked, so the program serves for a while even if the cause is still there. The page
// of such an outage stays open for longer, and a relapse continues it.
import type { Millis } from '@reknit/base';
import { isAlive, isSpecific } from '@reknit/diagnosis';
import type { HealthCondition } from '@reknit/health';
import { type Incident, isFinal } from '@reknit/model';
import { hasTriedRestart, isOutside } from '@reknit/repair';
import type { HostContext } from '../host-context.js';
import { conditionIdOf } from './own-alarms.js';

/** An overload or a leak needs time to build up again. */
const RECURRING_MS: Millis = 120_000;
const UNEXPLAINED_MS: Millis = 30_000;

/** Returns how long the program must serve before the page of this incident ends. It is 0 if no relapse is expected. */
export function probationMs(host: HostContext, incident: string, conditions: readonly HealthCondition[]): Millis {
  const { unresolvedPages, incidents } = host.journal.memory;
  const { outage, rootCause: cause, conditions: [id] = [] } = unresolvedPages.get(incident) ?? {};
  const lead = conditions.find((each) => each.id === id);
  if (!outage || !isProgram(lead)) return 0;
  if (cause !== undefined && (isOutside(cause) || cause.name === 'signalled')) return 0;
  if (isSpecific(cause) && cause.restartCures) return RECURRING_MS;
  const onset = incidents.get(incident)?.moments.onset ?? host.stamp();
  const isOfOutage = (each: Incident): boolean => !isFinal(each) || each.phase.at >= onset;
  return incidentsOf(host, lead).filter(isOfOutage).some(wasRestartedAlive) ? UNEXPLAINED_MS : 0;
}

/** Whether the program serves only through instances whose recovery is still being verified. */
export function isUnverified(host: HostContext, lead: HealthCondition | undefined): boolean {
  if (!isProgram(lead) || !incidentsOf(host, lead).some(({ phase }) => phase.kind === 'verifying')) return false;
  return !host.kin().some(({ subject, isWell }) => isWell && conditionIdOf(host, subject) === lead.id);
}

const isProgram = (condition: HealthCondition | undefined): condition is HealthCondition =>
  condition?.kind === 'component' && condition.roles === undefined;

const incidentsOf = (host: HostContext, { id }: HealthCondition): readonly Incident[] =>
  host.incidents().filter(({ subject }) => conditionIdOf(host, subject) === id);

/** Whoever has approved the restart is looking at the program already. */
const wasRestartedAlive = (incident: Incident): boolean =>
  incident.approval === undefined &&
  incident.diagnosis !== undefined &&
  isAlive(incident.diagnosis.facts) &&
  hasTriedRestart(incident);
