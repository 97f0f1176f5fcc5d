// A page does not wait for its cause. One that is found later, or that corrects the page, follows under the same incident. Pure.
import type { Millis } from '@reknit/base';
import { isSpecific } from '@reknit/diagnosis';
import type { HumanPage as Page, RootCause } from '@reknit/model';
import { type Incident, isAboutCondition, isFinal } from '@reknit/model';
import { type Account, accountAlong, accountOf, isRefuted } from '../account.js';
import type { HealthCondition } from '../conditions/condition.js';

/** Findings waver around a restart, and a caller needs a moment to notice that its callee is back. */
const STEADY_MS: Millis = 20_000;

export interface OpenPage {
  readonly page: Page;
  readonly incident: Incident;
  readonly lead: HealthCondition;
}

/** What the reviews since a page have seen. */
export interface Doubt {
  readonly wrongSince?: Millis;
  /** Its service has been back. Another cause is then a new failure, which must not wait. */
  readonly wasRelieved: boolean;
}

export interface FollowUp extends Account {
  /** Each turn is sent once, so causes that alternate do not page for ever. */
  readonly turn: string;
  readonly isCorrection?: true;
}

/** Returns the pages that may follow, of which the first that is new is sent. */
export function followUpsOf(
  { page, incident, lead }: OpenPage,
  before: Doubt | undefined,
  all: readonly HealthCondition[],
  now: Millis,
): { readonly doubt: Doubt; readonly followUps: readonly FollowUp[] } {
  const wasRelieved = before?.wasRelieved === true || lead.state === 'ok';
  // An outage has a page of its own if it lasts, and a milder page must not announce it.
  const isOutdated = page.outage ? !lead.outage : lead.outage || isFinal(incident);
  if (isOutdated || lead.expected) return { doubt: { wasRelieved }, followUps: [] };
  const present = accountAlong(lead, all);
  // The record keeps its best cause, which may be the very one that a correction has replaced.
  const isRecordCurrent = !isAboutCondition(incident) && !isFinal(incident) && !page.isCorrection;
  const { rootCause: found } = isRecordCurrent ? accountOf(incident, all) : present;
  const better =
    found !== undefined && isBetterCause(found, page.rootCause)
      ? [{ ...present, rootCause: found, turn: `${found.confidence}-${found.change === undefined ? 'cause' : 'change'}` }]
      : [];
  // While other instances serve, the condition's cause may be that of another instance than the paged one.
  if (!lead.outage || !hasBecomeWrong(page.rootCause, present.rootCause, all))
    return { doubt: { wasRelieved }, followUps: better };
  const { wrongSince = now } = before ?? {};
  const correction = { ...present, turn: `corrected-${present.rootCause?.name ?? 'unknown'}`, isCorrection: true } as const;
  const isDue = wasRelieved || now - wrongSince >= STEADY_MS;
  return { doubt: { wasRelieved, wrongSince }, followUps: isDue ? [...better, correction] : better };
}

/** A better cause is sent at once. */
export function isBetterCause(cause: RootCause, told: RootCause | undefined): boolean {
  if (told === undefined || (cause.change !== undefined && told.change === undefined)) return true;
  if (told.name === cause.name) return false;
  // The page stands for the whole chain, so it must name what is found there.
  if (cause.chain !== undefined && (cause.chain.at(-1)?.component !== told.chain?.at(-1)?.component || isSpecific(cause)))
    return true;
  return told.chain === undefined && told.confidence === 'likely' && cause.confidence === 'confirmed';
}

/** The callee that the page calls down serves, or the failure has another known cause by now. A mere error refutes nothing. */
const hasBecomeWrong = (told: RootCause | undefined, present: RootCause | undefined, all: readonly HealthCondition[]): boolean =>
  told !== undefined &&
  (isRefuted(told, all) || (present?.name !== told.name && (present?.confidence === 'confirmed' || isSpecific(present))));
