// The level and fields of an event in the agent's log, for tools that filter by them.
import type { EngineEvent } from '@reknit/engine';
import { type PhaseKind, verdictOf } from '@reknit/model';
import type { LogLevel } from '@reknit/runtime';

/** An error should wake an operator, and a warning can wait until the morning. */
const LEVELS: Partial<Readonly<Record<PhaseKind, LogLevel>>> = { escalated: 'error', suspected: 'warn', detected: 'warn' };

export const levelOf = ({ about }: EngineEvent): LogLevel => (about.kind === 'phase' ? (LEVELS[about.phase] ?? 'info') : 'info');

export function fieldsOf({ sequence, subject, about }: EngineEvent): Readonly<Record<string, unknown>> {
  const common = { event: about.kind, sequence, ...(subject === undefined ? {} : { subject }) };
  if (about.kind === 'decision') return common;
  const { id, phase, attempt, diagnosis, cause } = about.incident;
  const verdict = verdictOf(about.incident);
  return {
    ...common,
    incident: id,
    phase: phase.kind,
    attempt,
    ...(verdict === undefined ? {} : { verdict }),
    ...(diagnosis === undefined ? {} : { confidence: diagnosis.confidence }),
    ...(cause.kind === 'incident' ? { cause: cause.id } : {}),
  };
}
