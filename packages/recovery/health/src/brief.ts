// The short form of `why`: what a person needs to know beside the root causes, without ids and the names of inner states.
import { codeAndValues, hasPart, said, textOf, type Wording } from '@reknit/base/codes';
import { type Incident, verdictOf } from '@reknit/model';
import { conditionsNamed, describeCondition, type HealthCondition, reasonIn } from './conditions/condition.js';
import type { SubjectStatus } from './status.js';

export interface Unwell extends SubjectStatus {
  readonly record: Incident | undefined;
}

/** Describes the problems that no root cause explains, and then what is done about each subject. Alike subjects share a line. */
export function describeBriefly(problems: readonly HealthCondition[], subjects: readonly Unwell[]): readonly string[] {
  const unexplained = problems.filter((each) => !isExplained(each, subjects));
  const names = new Map<string, readonly string[]>();
  for (const each of subjects) {
    const text = describeHandling(each, conditionsNamed(unexplained, each.subject));
    if (text !== '') names.set(text, [...(names.get(text) ?? []), each.subject]);
  }
  return [...unexplained.map(describeCondition), ...[...names].map(([text, alike]) => `${alike.join(', ')}: ${text}`)];
}

export const onlyLooks = (command: string): boolean => /^reknit (?:why|incident)\b/.test(command);

/** The condition may know more than its cause: a database's roles, a series of crashes, or a command for another host. */
const isExplained = (
  { rootCause, roles, keepsCrashing, failsClients, next }: HealthCondition,
  subjects: readonly Unwell[],
): boolean =>
  rootCause !== undefined &&
  (roles ?? keepsCrashing ?? failsClients) === undefined &&
  (next === null || onlyLooks(next) || subjects.some((each) => each.next === next));

/** Says only what the conditions have not said. */
function describeHandling(subject: Unwell, conditions: readonly HealthCondition[]): string {
  const { reason, heldBy = [], coded, slow, record, rootCause, next } = subject;
  const progress = record && (heldBy.length === 0 || 'reason' in record.phase) ? sayProgress(record) : undefined;
  const all = [
    reason === undefined ? undefined : { text: reason, ...coded?.reason },
    ...heldBy.map((text, at) => ({ text, ...coded?.heldBy?.[at] })),
    progress === undefined ? undefined : said(progress),
    slow === undefined ? undefined : { text: `slow: ${slow}` },
  ].filter((part) => part !== undefined);
  // Of two equal parts the first stays.
  const parts = all.filter(
    (part, at) => !all.some((other, index) => hasPart(other, part) && (index < at || !hasPart(part, other))),
  );
  const told = conditions.map(reasonIn);
  const news = parts.filter((part) => !told.some((each) => hasPart(each, part)));
  const verdict = rootCause === undefined && record !== undefined ? verdictOf(record) : undefined;
  const isNamed = (command: string): boolean =>
    conditions.some((each) => each.next === command) || [...told, ...news].some((each) => hasPart(each, { text: command }));
  const command = next === undefined || onlyLooks(next) || isNamed(next) ? [] : [`next:  ${next}`];
  return [...(verdict === undefined ? [] : [`diagnosed as ${verdict}`]), ...news.map(textOf), ...command].join('; ');
}

function sayProgress({ phase, runs, request, diagnosis }: Incident): Wording {
  if (phase.kind === 'rejected') return `its repair was rejected by ${phase.by}: ${phase.reason}`;
  if ('reason' in phase) return { text: phase.reason, ...codeAndValues(phase) };
  if (phase.kind === 'recovering' && request !== undefined)
    return `the ${request.action} that ${request.by} has ordered is under way`;
  if (phase.kind === 'recovering' && runs.at(-1)?.action === 'wait')
    return diagnosis?.verdict === 'dependency-down'
      ? 'Reknit leaves it running until its dependency is back'
      : 'Reknit waits for it to recover by itself';
  if (phase.kind === 'recovering') return `its repair is under way (${runs.at(-1)?.action}, attempt ${phase.attempt})`;
  if (phase.kind === 'verifying') return 'Reknit is checking whether it has recovered';
  return phase.kind === 'awaiting-approval' ? 'its repair waits for an approval' : 'it is being examined';
}
