// The summary of the demo's second act, and the rule for its verdict.
import type { Incident, RootCause } from '@reknit/model';
import type { ServiceAnswer } from './ask-service.js';

export const FAR_END = 'db-1';
export const CALLERS: readonly string[] = ['api-1', 'web-1'];

export interface ChainSummary {
  readonly incident: { readonly id: string; readonly phase: Incident['phase']['kind']; readonly times: Incident['times'] } | null;
  readonly rootCause: Pick<RootCause, 'name' | 'summary' | 'confidence'> | null;
  readonly approvedBy: string | null;
  /** The services that have another process than before the failure. */
  readonly restarted: readonly string[];
  readonly objections: readonly string[];
}

export interface ChainFindings {
  readonly incident: Incident | undefined;
  readonly restarted: readonly string[];
  /** What web has answered in the end. */
  readonly answer: ServiceAnswer;
}

export const namesTheLeak = (incident: Incident | undefined): boolean => incident?.rootCause?.name === 'descriptors-exhausted';

export function summarizeChain(findings: ChainFindings): ChainSummary {
  const { incident, restarted } = findings;
  const cause = incident?.rootCause;
  return {
    incident: incident === undefined ? null : { id: incident.id, phase: incident.phase.kind, times: incident.times },
    rootCause: cause === undefined ? null : { name: cause.name, summary: cause.summary, confidence: cause.confidence },
    approvedBy: incident?.approval?.by ?? null,
    restarted,
    objections: objectionsTo(findings),
  };
}

function objectionsTo({ incident, restarted, answer }: ChainFindings): readonly string[] {
  if (incident === undefined) return [`the agent opened no incident for ${FAR_END}`];
  const { phase, approval, runs } = incident;
  if (phase.kind === 'rejected') return [`${phase.by} has rejected the plan, so ${FAR_END} was not repaired`];
  return [
    ...(namesTheLeak(incident) ? [] : ['the agent has not named the leak as the root cause']),
    ...(approval === undefined && runs.length > 0 ? [`${FAR_END} was repaired without an approval`] : []),
    ...(phase.kind === 'resolved' ? [] : [`the incident of ${FAR_END} is not resolved but ${phase.kind}`]),
    ...restarted.filter((name) => name !== FAR_END).map((name) => `${name} was restarted, although it was not at fault`),
    ...(answer.ok ? [] : [`web still fails: ${answer.text}`]),
  ];
}
