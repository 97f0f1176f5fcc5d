// The condition of the upstream files of a host: whether its proxies follow the instances.
import { say } from '@reknit/base/codes';
import { conditionOf, type HealthCondition } from './condition.js';
import { type HealthEvidence, type HostEvidence, isInMaintenance, isReporting, nameIfRemote } from './evidence.js';

/** The result is empty for a host without such files, or without a fresh report. */
export function proxyConditions(host: HostEvidence, { now }: HealthEvidence): readonly HealthCondition[] {
  const files = host.report?.upstreams?.files ?? [];
  if (!isReporting(host) || files.length === 0) return [];
  const failing = files.filter(({ failure }) => failure !== undefined);
  const [first] = failing;
  const names = [...new Set((first === undefined ? files : failing).map(({ component }) => component))].join(', ');
  return [
    conditionOf('proxy', host.name, {
      state: first === undefined ? 'ok' : 'degraded',
      reason:
        first === undefined
          ? say('proxy.ok', { components: names })
          : say('proxy.outdated', { components: names, error: first.failure }),
      evidenceAt: now - host.ageMs,
      next: first && 'reknit logs agent',
      nextOn: nameIfRemote(host),
      expected: host.report.isStopping === true || isInMaintenance(host.report, host),
    }),
  ];
}
