// The fingerprint sums up in eight characters what a plan rests on. An approval names the one that the operator has seen,
// and is refused if it has changed.
import { crc32c, utf8Encode } from '@reknit/base';
import type { Diagnosis, Incident, Plan } from '@reknit/model';

interface Basis {
  readonly diagnosis?: Diagnosis;
  readonly plan?: Plan;
}

export function fingerprintOf({ diagnosis, plan }: Basis): string {
  const steps = plan?.steps.map(({ action, skipped }) => [action, skipped === undefined]);
  const text = JSON.stringify([groundsOf(diagnosis), steps, ...(plan?.grounds === undefined ? [] : [plan.grounds])]);
  return crc32c(utf8Encode(text)).toString(16).padStart(8, '0');
}

/** Whether the plan in the record is the one that was approved. */
export const isApproved = (incident: Pick<Incident, 'approval' | 'diagnosis' | 'plan'>): boolean =>
  incident.approval?.fingerprint === fingerprintOf(incident);

/** Describes what has changed between two diagnoses. The result is empty if nothing relevant has. */
export function whatChanged(then: Diagnosis, now: Diagnosis): readonly string[] {
  const differs = (what: string, before: unknown, after: unknown): readonly string[] =>
    before === after ? [] : [`${what} was ${before}, and is ${after}`];
  return [
    ...differs('the diagnosis', verdictOf(then), verdictOf(now)),
    ...differs('its process', pidOf(then), pidOf(now)),
    ...differs('its state', then.facts.processState, now.facts.processState),
  ];
}

/** The exits of a loop grow old while its plan waits, which is no reason to refuse the approval. */
const verdictOf = ({ verdict }: Diagnosis): string => (verdict === 'crash-loop' ? 'crash' : verdict);

const pidOf = ({ facts: { process } }: Diagnosis): string =>
  process === undefined ? 'none' : `${process.pid} since ${process.startTime}`;

const groundsOf = (diagnosis: Diagnosis | undefined): unknown =>
  diagnosis === undefined ? [] : [verdictOf(diagnosis), pidOf(diagnosis), diagnosis.facts.processState];
