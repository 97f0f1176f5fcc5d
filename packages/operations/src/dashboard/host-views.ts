// Lists each member and instance under the host that has it. It appears twice only if two processes of it serve.
import { codeAndValues } from '@reknit/base/codes';
import {
  type HostEvidence,
  isElsewhere,
  isReporting,
  isServing,
  type SubjectReport,
  type SubjectStatus,
  shownStateIn,
  stateOf,
} from '@reknit/health';
import type { HostView } from './api.js';

/** The time that is left of one pause differs by less within a report. */
const SAME_PAUSE_MS = 1000;

const serves = (host: HostEvidence, report: SubjectReport): boolean => isReporting(host) && isServing(report);

/** The lowest rank has the subject. The last report of a lost host still claims what has moved since. */
function rankOf(host: HostEvidence, report: SubjectReport): number {
  if (report.isUnplaced === true) return Number.MAX_SAFE_INTEGER;
  if (!isReporting(host)) return 3 + (host.ageMs ?? 0);
  if (serves(host, report)) return 0;
  return report.isFenced === true ? 2 : 1;
}

export function hostViews(
  hosts: readonly HostEvidence[],
  own: readonly SubjectStatus[],
  leader: string | undefined,
): readonly HostView[] {
  const owners = new Map<string, { readonly host: HostEvidence; readonly rank: number }>();
  for (const host of hosts)
    for (const report of host.report?.subjects ?? []) {
      const rank = rankOf(host, report);
      if (!isElsewhere(report) && rank < (owners.get(report.subject)?.rank ?? Number.POSITIVE_INFINITY))
        owners.set(report.subject, { host, rank });
    }
  return hosts.map((host) => {
    const { name, isLocal = false, ageMs = 0, report } = host;
    const here = (report?.subjects ?? []).filter((each) => owners.get(each.subject)?.host === host || serves(host, each));
    const hostPauseMs = report?.maintenanceMs ?? 0;
    return {
      name,
      isLocal,
      isReporting: isReporting(host),
      subjects: here.map((each) => {
        const { subject, component, problem, heldBy, maintenanceMs = 0, isFenced } = each;
        const status = isLocal ? own.find((one) => one.subject === subject) : undefined;
        return {
          subject,
          component,
          state: status === undefined ? shownStateIn(each) : stateOf(status),
          problem: problem?.text,
          heldBy: heldBy?.text,
          coded: problem && { problem: codeAndValues(problem), heldBy: codeAndValues(heldBy ?? {}) },
          next: problem?.next,
          isPaused: Math.max(maintenanceMs, hostPauseMs) > ageMs,
          hasOwnPause: maintenanceMs > Math.max(hostPauseMs + SAME_PAUSE_MS, ageMs),
          isFenced,
          isServingClients: each.isUnprobed && each.clients === 'serves',
          isLeader: component === undefined ? subject === leader : undefined,
          status,
        };
      }),
    };
  });
}
