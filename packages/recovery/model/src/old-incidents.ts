// Gives a stored incident the codes and fields that versions up to 0.4.0 have expressed only in its texts.
import { withCodeOfOldText } from '@reknit/base/codes';
import { BACKUP_SUBJECT, type Incident, type Phase } from './incident.js';

/** The evidence of an incident about the backup or about a condition begins with the kind of its problem. */
const isAboutProblem = (subject: string): boolean => subject === BACKUP_SUBJECT || subject === 'store' || subject.includes('/');

function causeOf({ subject, cause }: Incident): Incident['cause'] {
  if (cause?.kind !== 'root' || typeof cause.evidence !== 'string') return cause;
  if (!isAboutProblem(subject)) return withCodeOfOldText(cause, cause.evidence);
  const problem = cause.problem ?? /^[a-z-]+(?=:)/.exec(cause.evidence)?.[0];
  return problem === undefined ? cause : { ...cause, problem };
}

const phaseOf = (phase: Phase): Phase =>
  phase.kind === 'escalated' || phase.kind === 'expired' ? withCodeOfOldText(phase, phase.reason) : phase;

/** Another program may have written the record, and only its id, subject and phase have been checked. */
export const withCodes = (stored: Incident): Incident => ({
  ...stored,
  cause: causeOf(stored),
  phase: phaseOf(stored.phase),
  ...(Array.isArray(stored.runs) && { runs: stored.runs.map((run) => run && withCodeOfOldText(run, run.detail)) }),
});
