// Prints the answer of `reknit why`: the causes and what is being done, and on request the decisions and incidents in their order.
import { dateTime } from '@reknit/operations/common';
import {
  conditionsNamed,
  type Decision,
  describeRootCause,
  describeState,
  type Incident,
  isAboutCondition,
  isPlannedChange,
  problemsAmong,
  type RootCause,
  type Why,
} from '@reknit/recovery';
import { causeLines, labelledLines, lossLines, noticeLines } from './causes.js';
import { causeOf } from './incident-summary.js';
import { renderTable } from './table.js';
import type { Paint, Terminal } from './terminal.js';

/** Somebody who asks within this time after a failure probably asks about it. */
const RECENT_MS = 24 * 3_600_000;

/** With the answer and the next step, this makes six lines. */
const EVIDENCE_MAX = 4;
/** The links of a chain take lines of their own. */
const CHAIN_EVIDENCE_MAX = 3;

export function showWhy(terminal: Terminal, answer: Why): void {
  const { paint } = terminal;
  const blocks = [
    ...findings(paint, answer, abridged),
    [...(answer.brief ?? answer.now), ...unknownCauses(answer)].map((sentence) => `  ${sentence}`),
    lastFailure(paint, answer),
  ];
  for (const line of blocks.flatMap((block) => (block.length === 0 ? [] : ['', ...block])).slice(1)) terminal.line(line);
}

/** Keeps the first line of each source before any second one. What was ruled out matters only while nothing is blamed. */
function abridged(cause: RootCause): RootCause {
  const all = cause.evidence.filter(({ code }) => code !== 'evidence.ruled-out' || cause.change === undefined);
  const firsts = all.filter(({ source }, at) => all.findIndex((each) => each.source === source) === at);
  const kept = [...new Set([...firsts, ...all])].slice(0, cause.chain === undefined ? EVIDENCE_MAX : CHAIN_EVIDENCE_MAX);
  return { ...cause, evidence: all.filter((each) => kept.includes(each)) };
}

/** What was not checked matters only while a failure is unexplained. */
function unknownCauses({ examinations = [], conditions = [] }: Why): readonly string[] {
  const unexplained = problemsAmong(conditions).filter(({ rootCause, expected }) => rootCause === undefined && !expected);
  const notes = examinations
    .filter(({ subject, rootCause }) => rootCause === undefined && conditionsNamed(unexplained, subject).length > 0)
    .flatMap(({ ruledOut, unavailable }) => [
      ...(ruledOut === undefined ? [] : [`the cause is unknown; ${ruledOut}`]),
      ...unavailable.map((text) => `not checked: ${text}`),
    ]);
  return [...new Set(notes)];
}

/** Once all is well again, the question is why it was not. */
function lastFailure(paint: Paint, { at, incidents, conditions = [] }: Why): readonly string[] {
  const failures = incidents.filter((each) => !isPlannedChange(each) && (causeOf(each) ?? each.rootCause) !== undefined);
  const last = failures.findLast((each) => !isAboutCondition(each)) ?? failures.at(-1);
  if (last === undefined || at - last.phase.at > RECENT_MS || problemsAmong(conditions).length > 0) return [];
  const { id, subject, moments, tracedCause: cause = last.rootCause } = last;
  const evidence = (cause?.evidence ?? []).map(({ source, text }) => [source, text] as const);
  return [
    `  ${paint.bold(`${subject} last failed at ${dateTime(moments.onset)}: ${cause ? describeRootCause(cause) : causeOf(last)}`)}`,
    ...labelledLines(paint, [...evidence, ['details', `reknit incident ${id}`]]),
  ];
}

/** Returns the blocks that come first. A component's cause is shown once, however many of its instances have it. */
function findings(
  paint: Paint,
  { conditions = [], examinations = [], notices = [] }: Why,
  shown: (cause: RootCause) => RootCause,
): readonly (readonly string[])[] {
  const problems = problemsAmong(conditions);
  const ofProblems = problems.flatMap((condition) => {
    const { rootCause, loss } = condition;
    if (loss !== undefined) return [[`  ${paint.bold(describeState(condition))}`, ...lossLines(paint, loss)]];
    const isLink = problems.some(
      ({ rootCause: other }) =>
        other?.name === rootCause?.name &&
        other?.chain?.slice(1).some(({ component }) => component === condition.name) &&
        other.chain.length > (rootCause?.chain?.length ?? 0),
    );
    return rootCause === undefined || isLink ? [] : [causeLines(paint, describeState(condition), shown(rootCause))];
  });
  const ofInstances = examinations.flatMap(({ subject, rootCause }) => {
    const isShown = conditionsNamed(problems, subject).some((each) => each.rootCause?.name === rootCause?.name);
    return rootCause === undefined || isShown ? [] : [causeLines(paint, subject, shown(rootCause))];
  });
  const ofLogs = examinations.flatMap(({ subject, newErrors }) => {
    if (newErrors === undefined || notices.some((each) => each.subject === subject && each.kind === 'error-surge')) return [];
    const rows = newErrors.map((text) => ['log', text] as const);
    return [[`  ${paint.bold(`${subject} is running, but has logged new errors`)}`, ...labelledLines(paint, rows)]];
  });
  return [...ofProblems, ...ofInstances, ...ofLogs, ...notices.map((notice) => noticeLines(paint, notice))];
}

function examinationNotes({ examinations = [] }: Why): readonly string[] {
  const clear = examinations.filter((each) => (each.rootCause ?? each.newErrors) === undefined).map(({ subject }) => subject);
  return [
    ...(clear.length === 0 ? [] : [`examined ${clear.join(', ')}: found no cause of a failure in the log or the system`]),
    ...examinations.flatMap(({ subject, rootCause, ruledOut }) =>
      ruledOut && !rootCause ? `${subject}: the cause is unknown; ${ruledOut}` : [],
    ),
    ...new Set(examinations.flatMap(({ unavailable }) => unavailable.map((text) => `not checked: ${text}`))),
  ];
}

export function showWhyInFull(terminal: Terminal, answer: Why): void {
  const { paint } = terminal;
  const { now, decisions, incidents } = answer;
  for (const block of findings(paint, answer, (cause) => cause)) for (const line of [...block, '']) terminal.line(line);
  for (const sentence of now) terminal.line(`  ${paint.bold(sentence)}`);
  for (const note of examinationNotes(answer)) terminal.line(`  ${paint.dim(note)}`);
  const rows = [...decisions.map(decisionRow), ...incidents.map(incidentRow)].sort((left, right) => left.at - right.at);
  if (rows.length > 0) terminal.line();
  const cells = rows.map(({ at, subject, text }) => [paint.dim(dateTime(at)), paint.bold(subject), text]);
  for (const line of renderTable(['', '', ''], cells, '  ').slice(1)) terminal.line(line);
}

interface Row {
  readonly at: number;
  readonly subject: string;
  readonly text: string;
}

const decisionRow = ({ at, subject, text }: Decision): Row => ({
  at,
  subject: subject ?? '',
  text: subject === undefined ? text : text.replace(`${subject}: `, ''),
});

function incidentRow(incident: Incident): Row {
  const { moments, subject, phase, id, tracedCause: rootCause = incident.rootCause } = incident;
  const text = `${isPlannedChange(incident) ? 'change' : 'incident'} ${id}: ${causeOf(incident) ?? rootCause?.name ?? 'not yet diagnosed'}, ${phase.kind}`;
  return { at: moments.onset, subject, text: rootCause === undefined ? text : `${text}; ${describeRootCause(rootCause)}` };
}
