// The one function that turns evidence into conditions. It is pure. Each part may name an earlier one as its cause.

import { backupConditions } from './backup.js';
import { withHarmToClients } from './clients.js';
import { componentConditions } from './components.js';
import type { HealthCondition } from './condition.js';
import { databaseBackupConditions } from './database-backups.js';
import type { HealthEvidence } from './evidence.js';
import { fallBackConditions } from './fall-backs.js';
import { withHostLosses } from './host-loss.js';
import { agentConditions, certificateConditions, hostCondition } from './hosts.js';
import { keyspaceConditions } from './keyspaces.js';
import { withMachines } from './machine/machine.js';
import { proxyConditions } from './proxies.js';
import { revisionConditions } from './revisions.js';
import { withRootCauses } from './root-causes.js';
import { scheduleConditions } from './schedules.js';
import { storeConditions } from './store.js';
import { isElsewhere } from './subject-state.js';
import { knownSubjects } from './subjects.js';
import { withUnsteadiness } from './unsteady.js';

export function deriveConditions(evidence: HealthEvidence): readonly HealthCondition[] {
  const hosts = evidence.hosts.map((host) => hostCondition(host, evidence));
  const machines = [...hosts, ...evidence.hosts.flatMap((host) => certificateConditions(host, evidence))];
  const subjects = knownSubjects(evidence, hosts);
  const base = [...machines, ...storeConditions(evidence, subjects, machines)];
  const stored = [...base, ...keyspaceConditions(evidence, base)];
  const proxies = evidence.hosts.flatMap((host) => proxyConditions(host, evidence));
  const components = componentConditions(subjects, base, evidence);
  const backups = [...backupConditions(evidence, stored), ...databaseBackupConditions(evidence, components)];
  const conditions = [
    ...stored,
    ...evidence.hosts.flatMap((host) => agentConditions(host, evidence)),
    ...proxies,
    ...withHarmToClients(withRootCauses(components, subjects), evidence),
    ...scheduleConditions(evidence, base),
    ...backups,
    ...revisionConditions(evidence),
    ...fallBackConditions(evidence),
  ];
  return withHostLosses({ conditions: withMachines(withUnsteadiness(conditions, evidence), evidence), subjects, evidence });
}

/** Keeps what concerns the local host alone: its own subjects, the store with all members, and the backup if it runs there. */
export function localEvidence(evidence: HealthEvidence): HealthEvidence {
  const hosts = evidence.hosts
    .filter(({ isLocal }) => isLocal === true)
    .map(({ report, ...host }) => {
      if (report === undefined) return host;
      // An instance that the controller may not move from a lost host runs nowhere, which concerns every host that could run it.
      const here = report.subjects.filter((each) => !isElsewhere(each) || each.problem?.next !== undefined);
      // The primary of a fleet's database may be on another host, so its instance is judged like a program.
      const replicas = report.replicas?.filter(({ name, subject }) => name === subject);
      const isOfFleet = (one: string): boolean =>
        report.replicas?.some(({ name, subject }) => subject === one && name !== subject) === true;
      const subjects = here.map((each) => (isOfFleet(each.subject) ? { ...each, isDatabase: false } : each));
      const schedules = report.schedules?.filter(({ isOwnRecord }) => isOwnRecord);
      return {
        ...host,
        report: {
          ...report,
          subjects,
          replicas,
          schedules,
          backup: report.backup?.runsHere === true ? report.backup : undefined,
        },
      };
    });
  return { ...evidence, hosts };
}
