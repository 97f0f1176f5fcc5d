// Extracts the most useful parts of an incident, for pages and for `reknit incident`.

import { isoTime } from '@reknit/base';
import { means, type Said, said, say, type Wording } from '@reknit/base/codes';
import { describeAge } from './format.js';
import { BACKUP_SUBJECT, type Choice, type Incident, isAboutCondition, isFailover, SHARDS_SUBJECT } from './incident.js';
import type { ChainLink, RootCause } from './root-cause.js';

/** The command that takes the incident further, as far as its record tells; undefined once it is over. */
export function nextCommand(incident: Incident): string | undefined {
  const { id, subject, phase } = incident;
  if (phase.kind === 'resolved' || phase.kind === 'expired') return undefined;
  if (subject === SHARDS_SUBJECT) return phase.kind === 'verifying' ? 'reknit check' : 'reknit status';
  if (phase.kind === 'awaiting-approval')
    return incident.plan?.choices?.[0]?.command ?? `reknit approve ${id} --plan ${phase.fingerprint}`;
  if (phase.kind === 'escalated') return commandByHand(incident, { text: phase.reason, ...phase });
  return phase.kind === 'rejected' ? commandByHand(incident, '') : `reknit why ${subject}`;
}

export function describeChoice({ text, until, command }: Choice, wall: number): string {
  const age = until === undefined ? '' : ` (data of ${isoTime(until)}, ${describeAge(Math.max(0, wall - until))} old)`;
  return `${text}${age}${command === undefined ? '' : `:  ${command} `}`;
}

export const describeChoices = (choices: readonly Choice[], wall: number): string =>
  `what loses least comes first: ${choices.map((each) => describeChoice(each, wall)).join('; or ')}`;

export function sayRootCause({ summary, confidence, code, values }: RootCause): Said {
  const cause = said({ text: summary, code, values });
  if (code === 'cause.new-error.unknown' || code === 'cause.chain.unexamined') return cause;
  return say(confidence === 'confirmed' ? 'term.confirmed' : 'term.likely', { cause });
}

export const describeRootCause = (cause: RootCause): string => sayRootCause(cause).text;

/** Returns a sentence to append to a page, or nothing. */
export const describeChain = (cause: RootCause | undefined): string =>
  cause?.chain === undefined ? '' : `. Chain: ${namesIn(cause.chain).join(' → ')}`;

/** The hosts are named only if the chain crosses from one to another. */
export function namesIn(chain: readonly ChainLink[]): readonly string[] {
  const isOnOneHost = chain.every(({ host }) => host === chain[0]?.host);
  return chain.map(({ subject, host }) => (isOnOneHost ? subject : `${subject} on ${host}`));
}

/** The command for a subject that was given up. A restart of a job whose change was undone is refused, so its log comes first. */
const commandAfter = (reason: Wording, subject: string): string =>
  means(reason, 'restraint.job-not-retried') ? `reknit logs ${subject}` : `reknit restart ${subject}`;

/** Where the runbook says to look before acting, the command only looks. */
export function commandByHand(incident: Incident, reason: Wording): string {
  const { subject, diagnosis } = incident;
  if (isAboutCondition(incident) || isFailover(incident)) return 'reknit status';
  if (subject === BACKUP_SUBJECT) return 'reknit backup verify';
  if (diagnosis?.cause?.kind === 'incident') return `reknit incident ${diagnosis.cause.id}`;
  const verdict = diagnosis?.verdict;
  if (DAMAGED_DATA.has(verdict)) return 'reknit check';
  if (NOT_CURED_BY_RESTART.has(verdict)) return 'reknit status';
  const command = isRestartInVain(incident, reason) ? `reknit why ${subject}` : commandAfter(reason, subject);
  return commandInViewOf(incident.tracedCause ?? incident.rootCause, command, incident);
}

/**
 * A restart undoes no change, and cures nothing in another program. `why` gives the way back together with its warnings, which a
 * bare command would lack.
 */
export function commandInViewOf(cause: RootCause | undefined, command: string, incident: Incident): string {
  const { subject } = incident;
  if (cause === undefined || command !== `reknit restart ${subject}`) return command;
  const liesBehind = means({ ...cause, text: cause.summary }, 'cause.chain', 'cause.relayed');
  return cause.change !== undefined || (liesBehind && wasRunning(incident)) ? `reknit why ${subject}` : command;
}

/** A program that has exited may need a start once its callee is repaired. One that is merely not ready has no diagnosis. */
const wasRunning = ({ diagnosis, patient }: Incident): boolean =>
  diagnosis === undefined
    ? patient.process !== undefined && patient.exit === undefined
    : diagnosis.facts.processState === 'running';

/** The reasons for which a program in front of a failing one is left running. */
const BEHIND_IT = [
  'restraint.callee-fails',
  'restraint.callee-offered',
  'restraint.callee-stopped',
  'restraint.callee-suspected',
  'restraint.fault-behind',
] as const;

/** The program still runs, and a restart has not helped or would not. One that was given up after its exits does need a start. */
function isRestartInVain({ diagnosis, runs }: Incident, reason: Wording): boolean {
  if (means(reason, 'restraint.next-trial', 'restraint.trial', 'restraint.outside-cause', ...BEHIND_IT)) return true;
  return diagnosis?.verdict === 'unhealthy' && runs.some(({ action }) => action === 'restart');
}

/** The most telling line that the subject logged before it was last diagnosed. */
export const lastWordsOf = ({ diagnosis, kept = [] }: Incident): string | undefined =>
  diagnosis?.facts.lastWords ?? kept.findLast(({ source }) => source === 'log')?.text;

type Verdict = NonNullable<Incident['diagnosis']>['verdict'] | undefined;

const DAMAGED_DATA: ReadonlySet<Verdict> = new Set<Verdict>(['corruption', 'diverged', 'lost-write']);
const NOT_CURED_BY_RESTART: ReadonlySet<Verdict> = new Set<Verdict>([
  'clock-jump',
  'correlated',
  'disk-full',
  'full-partition',
  'leaked-lock',
  'observer-fault',
  'overload',
  'partial-partition',
  'quorum-lost',
  'slow-disk',
  'split-brain',
]);
