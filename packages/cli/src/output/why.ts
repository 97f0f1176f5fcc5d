// Prints the short answer of `reknit why`: the account of each failure, and what is being done. What holds now comes before the past.

import { isUnchecked } from '@reknit/diagnosis';
import type { Why } from '@reknit/engine';
import {
  type Account,
  accountOf,
  conditionsNamed,
  describeState,
  problemsAmong,
  restsOnOldError,
  tellsOfFailure,
} from '@reknit/health';
import type { BaseFact } from '@reknit/model';
import { type Incident, isAboutCondition, isPlannedChange } from '@reknit/model';
import { dateTime } from '@reknit/operations/common';
import { accountLines, headlineOf, labelledLines, lossLines, noticeLines, rowsOfAccount } from './causes.js';
import { causeOf } from './incident-summary.js';
import type { Paint, Terminal } from './terminal.js';

/** Somebody who asks within this time after a failure probably asks about it. */
const RECENT_MS = 24 * 3_600_000;

/** With the answer and the next step, this makes six lines. */
const EVIDENCE_MAX = 4;
/** The links of a chain take lines of their own. */
const CHAIN_EVIDENCE_MAX = 3;

type Examined = NonNullable<Why['examinations']>[number];

export interface Trouble extends Account {
  readonly about: string;
}

export function showWhy(terminal: Terminal, answer: Why): void {
  const { paint } = terminal;
  const troubles = troublesIn(answer);
  const blocks = [
    ...lossBlocks(paint, answer),
    ...troubles.map((each) =>
      accountLines(paint, each.about, each, answer.at, each.rootCause?.chain === undefined ? EVIDENCE_MAX : CHAIN_EVIDENCE_MAX),
    ),
    ...(answer.notices ?? []).map((notice) => noticeLines(paint, notice)),
    [...(answer.brief ?? answer.now), ...unknownCauses(answer)].map((sentence) => `  ${sentence}`),
    ...(troubles.length === 0 ? earlierEvents(paint, answer) : []),
    lastFailureLines(paint, answer),
  ];
  for (const line of blocks.flatMap((block) => (block.length === 0 ? [] : ['', ...block])).slice(1)) terminal.line(line);
}

export const lossBlocks = (paint: Paint, { conditions = [] }: Why): readonly (readonly string[])[] =>
  problemsAmong(conditions)
    .filter(({ loss }) => loss !== undefined)
    .map((host) => [`  ${paint.bold(describeState(host))}`, ...lossLines(paint, host.loss)]);

/** A component's account is shown once, however many of its instances have it. */
export function troublesIn({ conditions = [], examinations = [] }: Why): readonly Trouble[] {
  const problems = problemsAmong(conditions);
  const ofProblems = problems.flatMap((condition) => {
    const { rootCause, facts } = condition;
    const isLink = problems.some(
      ({ rootCause: other }) =>
        other?.name === rootCause?.name &&
        other?.chain?.slice(1).some(({ component }) => component === condition.name) &&
        other.chain.length > (rootCause?.chain?.length ?? 0),
    );
    return (rootCause ?? facts) === undefined || isLink ? [] : { about: describeState(condition), ...accountOf(condition) };
  });
  const ofInstances = examinations.flatMap((examined) => {
    const { subject, rootCause, facts = [] } = examined;
    const own = conditionsNamed(problems, subject);
    const isTold = own.some((each) => each.rootCause && (each.rootCause.name === rootCause?.name || restsOnOldError(examined)));
    if (rootCause !== undefined) return isTold ? [] : { about: subject, ...accountOf(examined) };
    const sign = facts.find(({ kind, isCalm }) => !isCalm && (kind === 'error' || kind === 'probe'));
    if (sign === undefined || own.some((each) => each.facts !== undefined)) return [];
    return { about: `${subject} is running, but ${describeSign(sign)}`, facts };
  });
  return [...ofProblems, ...ofInstances];
}

function describeSign({ kind, code }: BaseFact): string {
  if (kind === 'error') return 'has logged new errors';
  if (code === 'fact.probe-finds') return 'its probe finds a problem';
  return code === 'fact.probe-slow' ? 'answers slowly' : 'has just failed a probe';
}

export const exclusionsOf = ({ ruledOut, facts }: Examined): readonly string[] =>
  ruledOut === undefined ? [] : [tellsOfFailure(facts) ? ruledOut : `the cause is unknown; ${ruledOut}`];

/** What was not checked matters only while a failure is unexplained. */
function unknownCauses({ examinations = [], conditions = [] }: Why): readonly string[] {
  const unexplained = problemsAmong(conditions).filter(({ rootCause, expected }) => rootCause === undefined && !expected);
  const notes = examinations
    .filter(({ subject, rootCause }) => rootCause === undefined && conditionsNamed(unexplained, subject).length > 0)
    .flatMap((each) => [
      ...exclusionsOf(each),
      // The account has a row for an examination that did not finish.
      ...(each.facts?.some(isUnchecked) ? [] : each.unavailable.map((text) => `not checked: ${text}`)),
    ]);
  return [...new Set(notes)];
}

/** What instances that are in order now have logged, and their changes. Those of one component mostly have the same changes. */
function earlierEvents(paint: Paint, { at, examinations = [] }: Why): readonly (readonly string[])[] {
  const isChanged = ({ facts = [] }: Examined): boolean => facts.some(({ kind }) => kind === 'change');
  return examinations.flatMap((examined) => {
    const { subject, newErrors = [], facts = [] } = examined;
    const hasLogged = newErrors.length > 0 || facts.some(({ kind }) => kind === 'output');
    if (!hasLogged && examined !== examinations.find(isChanged)) return [];
    const others = facts.filter(({ kind }) => kind !== 'error');
    const rows = [...newErrors.map((text) => ['log', text] as const), ...rowsOfAccount({ facts: others }, at, EVIDENCE_MAX)];
    const logged = `${subject} is running, but has logged new ${newErrors.length > 0 ? 'errors' : 'warnings'} lately`;
    const about = hasLogged ? logged : 'changed lately';
    return [[`  ${paint.bold(about)}`, ...labelledLines(paint, rows)]];
  });
}

/** Once all is well again, the question is why it was not. */
export function lastFailure({ at, incidents, conditions = [] }: Why): (Trouble & { readonly incident: Incident }) | undefined {
  const failures = incidents.filter((each) => !isPlannedChange(each) && (causeOf(each) ?? each.rootCause) !== undefined);
  const incident = failures.findLast((each) => !isAboutCondition(each)) ?? failures.at(-1);
  if (incident === undefined || at - incident.phase.at > RECENT_MS || problemsAmong(conditions).length > 0) return undefined;
  const account = accountOf(incident);
  const when = `${incident.subject} last failed at ${dateTime(incident.moments.onset)}`;
  return { incident, about: account.rootCause ? when : `${when}: ${causeOf(incident)}`, ...account };
}

function lastFailureLines(paint: Paint, answer: Why): readonly string[] {
  const last = lastFailure(answer);
  if (last === undefined) return [];
  const rows = rowsOfAccount(last, answer.at).filter(([label]) => label !== 'to fix');
  return [
    `  ${paint.bold(headlineOf(last.about, last))}`,
    ...labelledLines(paint, [...rows, ['details', `reknit incident ${last.incident.id}`]]),
  ];
}
