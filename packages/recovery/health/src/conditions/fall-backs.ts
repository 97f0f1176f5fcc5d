// The condition of a program that has fallen back. It may serve well, but from settings that its operator has meant to leave.
import { say } from '@reknit/base/codes';
import { conditionOf, type HealthCondition } from './condition.js';
import { type HealthEvidence, isInMaintenance, isReporting, nameIfRemote } from './evidence.js';

export function fallBackConditions({ hosts, now }: HealthEvidence): readonly HealthCondition[] {
  const all = hosts.filter(isReporting).flatMap((host) => (host.report.fallBacks ?? []).map((each) => ({ host, ...each })));
  return [...new Set(all.map(({ component }) => component))].map((component) => {
    const own = all.filter((each) => each.component === component);
    const fields = [...new Set(own.flatMap((each) => each.fields))].join(', ');
    const names = own.map(({ host }) => host.name).join(', ');
    return conditionOf('revision', component, {
      state: 'degraded',
      reason:
        hosts.length > 1
          ? say('revision.fallen-back-on', { component, fields, hosts: names })
          : say('revision.fallen-back', { component, fields }),
      evidenceAt: now - Math.max(...own.map(({ host }) => host.ageMs)),
      next: 'reknit apply -f FILE',
      nextOn: nameIfRemote(own[0]!.host),
      expected: own.every(({ host }) => isInMaintenance(host.report, host)),
    });
  });
}
