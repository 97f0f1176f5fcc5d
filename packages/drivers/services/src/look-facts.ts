// Gathers the judge's facts from one look at a unit or a container, for which no supervisor runs.
import type { SubjectFacts } from '@reknit/health';
import { type OwnerReport, sayExit } from '@reknit/model';
import type { ServiceState } from '@reknit/owners';
import type { OwnedFinding } from './examine-owned.js';

/** Describes a service as an agent would know it. One look has no incident, so it names a failure itself. */
export function factsOfLook(
  subject: string,
  state: ServiceState,
  finding: OwnedFinding | undefined,
  loop: string | undefined,
): SubjectFacts {
  const { phase, health } = state;
  const { report, symptom } = finding ?? {};
  const common = { subject, now: Date.now(), isProbed: health !== undefined };
  if (state.timed !== undefined && report?.failure !== undefined) return { ...common, phase: 'living', symptom: report.failure };
  if (symptom !== undefined && phase !== 'restarting') return { ...common, phase: 'living', symptom };
  if (report?.state === 'finished') return { ...common, phase: 'finished', detail: report.reason };
  if (report === undefined || report.state === 'running') {
    if (health?.status === 'starting')
      return { ...common, phase: 'starting', detail: { text: 'its health check has not passed yet' } };
    return { ...common, phase: 'living', symptom: health?.status === 'unhealthy' ? 'its health check fails' : undefined };
  }
  return { ...common, ...whileAbsent(state, report, loop) };
}

function whileAbsent(
  { phase, end, timed }: ServiceState,
  report: OwnerReport,
  loop: string | undefined,
): Pick<SubjectFacts, 'phase' | 'owner'> {
  const isStopped = report.state === 'stopped' || report.state === 'missing';
  // Without the journal, a start that has timed out looks like a stop that has.
  const ofStop =
    end?.reason === 'unknown' && end.detail !== undefined ? `its start or its stop has failed (${end.detail})` : undefined;
  const ofRestart = end?.reason === 'failure' ? `it keeps crashing: ${sayExit(end.exit).text}` : loop;
  const ofEnd = report.state === 'failed' ? report.reason : undefined;
  const failure = isStopped ? (report.failure ?? ofStop) : phase === 'restarting' && timed === undefined ? ofRestart : ofEnd;
  return { phase: isStopped ? 'parked' : 'held', owner: { ...report, failure } };
}
