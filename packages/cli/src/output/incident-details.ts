// Prints one incident in full: the symptoms, the diagnosis and its alternatives, the repair, the verification, and the time of
// each.

import { accountOf, tellsOfFailure } from '@reknit/health';
import {
  type Diagnosis,
  describeRootCause,
  type Finding,
  type Incident,
  isFailover,
  type Mender,
  type PlanStep,
  verdictOf,
} from '@reknit/model';
import { clockTime, dateTime, formatElapsed } from '@reknit/operations/common';
import { labelledLines, rowsOfAccount } from './causes.js';
import { describeRelease } from './releases.js';
import type { Paint } from './sanitize.js';
import { pad, wrap } from './table.js';
import type { Terminal } from './terminal.js';

export function describeIncident(terminal: Terminal, incident: Incident): void {
  const { paint } = terminal;
  terminal.line(`  ${paint.bold(`Incident ${incident.id}`)}`);
  terminal.line(`  ${headline(paint, incident)}`);
  section(terminal, 'Root cause', rootCauseLines(paint, incident));
  section(terminal, 'Release', incident.release === undefined ? [] : [describeRelease(incident.release)]);
  section(terminal, 'Times', times(paint, incident));
  section(terminal, 'Evidence', evidence(incident));
  if (incident.diagnosis !== undefined) section(terminal, 'Diagnosis', diagnosis(paint, incident.diagnosis));
  const { kept = [] } = incident;
  if (isFailover(incident))
    section(
      terminal,
      'Election, the best candidate first',
      kept.map(({ text }) => text),
    );
  if (incident.plan !== undefined) section(terminal, 'Plan', [...plan(incident.plan), ...approvalLines(incident)]);
  section(
    terminal,
    'Steps',
    incident.runs.map((run) => step(paint, run)),
  );
  section(
    terminal,
    'Process state before it was killed',
    (isFailover(incident) ? [] : kept).map(({ source, text }) => `${pad(source, LABEL_WIDTH)}${text}`),
  );
  section(
    terminal,
    'Verification',
    incident.readings.map((reading) => verification(paint, reading)),
  );
  section(terminal, 'Timeline', [course(incident)]);
}

const LABEL_WIDTH = 14;
const WIDTH_MAX = 130;

function section(terminal: Terminal, title: string, lines: readonly string[]): void {
  if (lines.length === 0) return;
  terminal.line();
  terminal.line(`  ${terminal.paint.bold(title)}`);
  const width = Math.min(terminal.width, WIDTH_MAX) - 4;
  for (const line of lines) for (const part of wrap(line, width, '    ')) terminal.line(`    ${part}`);
}

function rootCauseLines(paint: Paint, incident: Incident): readonly string[] {
  const { examination } = incident;
  const account = accountOf(incident);
  const { rootCause } = account;
  const unchecked = (examination?.unavailable ?? []).map((text) => ['not checked', text] as const);
  if ((rootCause ?? examination) === undefined) return [];
  const rows = [...rowsOfAccount(account, Date.now(), Number.POSITIVE_INFINITY), ...unchecked];
  const headline = rootCause ? [describeRootCause(rootCause)] : tellsOfFailure(account.facts) ? [] : ['unknown'];
  return [...headline, ...labelledLines(paint, rows, '')];
}

function headline(paint: Paint, incident: Incident): string {
  const { subject, phase, request, moments } = incident;
  const verdict = verdictOf(incident);
  const asked = request === undefined ? '' : ` · ${request.action} asked for by ${request.by}`;
  const what = verdict === undefined ? asked : ` · ${verdict}`;
  const state =
    phase.kind === 'resolved'
      ? paint.green('resolved')
      : phase.kind === 'escalated'
        ? paint.red('escalated')
        : paint.yellow(phase.kind);
  return `${paint.bold(subject)}${what} · ${state} · ${dateTime(moments.onset)}${reasonOf(phase)}`;
}

const reasonOf = (phase: Incident['phase']): string =>
  'reason' in phase ? ` · ${phase.reason}` : phase.kind === 'resolved' ? MENDED[phase.by] : '';

const MENDED: Readonly<Record<Mender, string>> = {
  engine: '',
  operator: ' · repaired by an operator',
  itself: ' · it came back by itself',
};

function times(paint: Paint, { times: { mttd, mtta, mttm, mttr }, moments }: Incident): readonly string[] {
  const row = (name: string, value: number | undefined, what: string): string =>
    `${pad(name, 6)}${pad(formatElapsed(value), 10)}${paint.dim(what)}`;
  return [
    row('MTTD', mttd, `to detection, counted from the ${moments.onsetSource}`),
    row('MTTA', mtta, 'to the first action'),
    row('MTTM', mttm, 'until clients were served again'),
    row('MTTR', mttr, 'until redundancy was restored'),
  ];
}

function evidence({ cause, patient, observers }: Incident): readonly string[] {
  const led = cause.kind === 'root' ? cause.evidence : `follows incident ${cause.id}`;
  const process = !patient.process?.pid ? [] : [`${pad('process', LABEL_WIDTH)}pid ${patient.process.pid}`];
  const exit = patient.exit?.oomKilled ? 'SIGKILL (out of memory)' : (patient.exit?.signal ?? patient.exit?.code);
  const ended = exit === undefined ? [] : [`${pad('ended with', LABEL_WIDTH)}${exit}`];
  return [led, ...process, ...ended, ...observers.map(({ name, vote }) => `${pad('observer', LABEL_WIDTH)}${name}: ${vote}`)];
}

function diagnosis(paint: Paint, { verdict, confidence, hypotheses }: Diagnosis): readonly string[] {
  const lines = [`${paint.bold(verdict)} ${paint.dim(`confidence ${confidence}`)}`];
  for (const { fault, ruledOut, for: supports, against } of hypotheses) {
    const mark = fault === verdict ? paint.green('●') : ruledOut ? paint.red('✗') : paint.dim('○');
    lines.push(`${mark} ${fault}${ruledOut ? paint.dim(' ruled out') : ''}`);
    lines.push(...supports.map((found) => finding('for', found)), ...against.map((found) => finding('against', found)));
  }
  return lines;
}

const finding = (side: 'for' | 'against', { text, weight }: Finding): string =>
  `  ${pad(side, 9)}${text} (${weight === 'rules-out' ? 'rules it out' : `${weight > 0 ? '+' : ''}${weight}`})`;

const plan = ({ steps, blastRadius, expectedLoss, expectedDurationMs }: NonNullable<Incident['plan']>): readonly string[] => [
  ...steps.map(planStep),
  `${pad('touches', LABEL_WIDTH)}${blastRadius}`,
  `${pad('may lose', LABEL_WIDTH)}${expectedLoss}`,
  `${pad('takes about', LABEL_WIDTH)}${formatElapsed(expectedDurationMs)}`,
];

/** Describes the approval that is requested or given, and the acknowledgement. */
function approvalLines({ phase, approval, acknowledged }: Incident): readonly string[] {
  const asked =
    phase.kind === 'awaiting-approval'
      ? [
          `${pad('waits', LABEL_WIDTH)}for an approval of plan ${phase.fingerprint}, until ${clockTime(phase.expiresAt).slice(0, 8)}`,
        ]
      : [];
  const said =
    approval === undefined ? [] : [`${pad('approved', LABEL_WIDTH)}by ${approval.by}, ${clockTime(approval.at).slice(0, 8)}`];
  const seen = acknowledged === undefined ? [] : [`${pad('acknowledged', LABEL_WIDTH)}by ${acknowledged.by}`];
  return [...asked, ...said, ...seen];
}

const planStep = ({ text, rung = 0, skipped }: PlanStep, at: number, steps: readonly PlanStep[]): string => {
  const isNext = at > 0 && rung !== (steps[at - 1]?.rung ?? 0);
  return `${at + 1}. ${isNext ? 'if that fails: ' : ''}${text}${skipped === undefined ? '' : ` (skipped: ${skipped})`}`;
};

function step(paint: Paint, { action, attempt, startedAt, endedAt, outcome, detail }: Incident['runs'][number]): string {
  const mark = outcome === undefined ? paint.yellow('…') : outcome === 'succeeded' ? paint.green('✔') : paint.red('✗');
  const took = endedAt === undefined ? '' : ` in ${formatElapsed(endedAt - startedAt)}`;
  return `${paint.dim(clockTime(startedAt))} ${mark} ${action}, attempt ${attempt}${outcome === undefined ? '' : ` ${outcome}${took}`}${detail === undefined ? '' : `: ${detail}`}`;
}

const verification = (paint: Paint, { at, check, ok, detail }: Incident['readings'][number]): string =>
  `${paint.dim(clockTime(at))} ${ok ? paint.green('✔') : paint.yellow('…')} ${pad(check, 11)} ${detail}`;

const course = ({ history, moments }: Incident): string =>
  history.map(({ phase, at }) => `${phase} +${formatElapsed(Math.max(0, at - moments.onset))}`).join(' → ');
