// The state of what a subject depends on. A dependency is a component or one instance; it serves while any of its instances does.
// A service on another host counts as up and well. A job there is awaited before the first start.

import type { Millis } from '@reknit/base';
import { current, isAlive } from '@reknit/diagnosis';
import { type Incident, isFailingProbe, isFinal } from '@reknit/model';
import type { Kin } from '@reknit/repair';
import type { HostContext } from './host-context.js';
import { needs, type Stoppable } from './stop-order.js';

/** After a dependency has recovered, its dependants get so long to reconnect and to pass their probes again. */
const RECONNECT_MS: Millis = 15_000;
/**
 * An illness of a dependency that has lasted this long beside a healthy subject is not the cause of the subject's own. If
 * the dependency still passes its probes, as with a low disk, it holds nothing back for longer than this.
 */
const UNRELATED_AFTER_MS: Millis = 5 * 60_000;

/** Returns the dependencies of which no instance is up. */
export const missingDependencies = (host: HostContext, subject: string, kin: readonly Kin[]): readonly string[] => [
  ...dependenciesWhere(host, subject, (instance) => !kin.some((each) => each.subject === instance && each.isUp)),
  ...(host.remoteJobs?.awaitedBy(subject) ?? []),
];

/** Returns the dependencies that may cause the subject's illness: each of their instances is ill, or was until a moment ago. */
export const illDependencies = (host: HostContext, subject: string): readonly string[] =>
  dependenciesWhere(host, subject, (instance) => {
    const onset = incidentsOf(host, subject).findLast((incident) => !isFinal(incident))?.moments.onset ?? host.stamp();
    return incidentsOf(host, instance).some(
      (incident) =>
        !isOnlyAccused(host, incident) &&
        (stillServes(incident) ? host.stamp() : onset) - incident.moments.onset < UNRELATED_AFTER_MS &&
        isRecent(host, incident),
    );
  });

/** It passes its probes, and its incident only follows from the failure of a caller. */
export const isOnlyAccused = (host: HostContext, { subject, diagnosis }: Incident): boolean =>
  diagnosis?.facts.complaint !== undefined && !host.signals(subject).some(isFailingProbe);

/** Returns the dependencies of which no instance serves at this moment. */
export const failingDependencies = (host: HostContext, subject: string): readonly string[] =>
  dependenciesWhere(
    host,
    subject,
    (instance) => host.supervisors.get(instance)?.state.kind !== 'living' || host.signals(instance).some(isFailingProbe),
  );

/** Returns the subjects that are stopped before this one and whose stop is not over. */
export function runningDependants(host: HostContext, subject: string): readonly string[] {
  const stoppable = (name: string): Stoppable => {
    const { group, dependsOn } = host.policy(name);
    return { subject: name, group, dependsOn, isMember: host.role(name).stopsLast };
  };
  const own = stoppable(subject);
  return [...host.stopping].filter((name) => name !== subject && host.supervisors.has(name) && needs(stoppable(name), own));
}

function dependenciesWhere(host: HostContext, subject: string, fails: (instance: string) => boolean): readonly string[] {
  const isElsewhere = (name: string): boolean =>
    host.places.elsewhere(name) !== undefined || (host.role(name).servesStore && host.otherMembers.length > 0);
  // What runs now has had its job. A later run, whether it is under way or has failed, must not keep that down.
  const isDone = (name: string): boolean =>
    host.policy(name).oneShot === true && (host.recall(name).hasFinished || isPassedOver(host, name, subject));
  return host.policy(subject).dependsOn.filter((need) => {
    const instances = host.driver.subjects.filter((name) => name === need || host.policy(name).group === need);
    return instances.length > 0 && instances.every((name) => !isElsewhere(name) && !isDone(name) && fails(name));
  });
}

/** An earlier version of a job still runs after a reboot, to prepare its host. A failover does not wait for it, nor anything for its retries. */
function isPassedOver(host: HostContext, job: string, dependant: string): boolean {
  const incident = host.supervisors.get(dependant)?.incident;
  const isFailover = incident !== undefined && incident.id === host.places.movedFor(dependant);
  return (isFailover || host.recall(job).exits.length > 0) && host.jobs.spent(job) === 'superseded';
}

const incidentsOf = (host: HostContext, subject: string): readonly Incident[] =>
  host.incidents().filter((incident) => incident.subject === subject);

const isRecent = (host: HostContext, incident: Incident): boolean =>
  !isFinal(incident) || (incident.phase.kind === 'resolved' && Math.abs(host.stamp() - incident.phase.at) < RECONNECT_MS);

function stillServes({ diagnosis }: Incident): boolean {
  if (diagnosis === undefined) return false;
  const { facts } = diagnosis;
  return isAlive(facts) && facts.silence === undefined && !current(facts, 'probe').some(({ failing }) => failing);
}
