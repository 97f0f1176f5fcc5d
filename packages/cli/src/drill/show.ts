// Prints a drill: one line per round while it runs, then the confusion matrix and the times.

import type { Report, RoundResult, TimeName } from '@reknit/drill';
import { formatCount, formatElapsed, plural } from '@reknit/operations/common';
import type { Diagnosed } from '@reknit/simulator';
import type { Paint } from '../output/sanitize.js';
import { pad, titledTable } from '../output/table.js';
import { showVerdict, type Terminal } from '../output/terminal.js';

const COLUMNS: readonly (readonly [title: string, width: number])[] = [
  ['round', 6],
  ['fault', 15],
  ['of', 13],
  ['diagnosed as', 19],
  ['MTTD', 7],
  ['MTTA', 7],
  ['MTTM', 7],
  ['MTTR', 7],
  ['first write', 11],
  ['lost', 4],
  ['stale', 5],
];

const row = (cells: readonly string[]): string =>
  `  ${cells.map((cell, at) => pad(cell, COLUMNS[at]?.[1] ?? 0)).join('  ')}`.trimEnd();

export const showHead = ({ line, paint }: Terminal): void => line(row(COLUMNS.map(([title]) => paint.dim(title))));

export function showRound({ line, paint }: Terminal, result: RoundResult, wanted: number): void {
  const { round, fault, victim, diagnosedAs, rightlyNamed, times, firstAcceptedWriteMs, lost, stale, passed, objections } =
    result;
  const colour = rightlyNamed ? paint.green : paint.red;
  line(
    row([
      `${round}/${wanted}`,
      fault,
      fault === 'nothing' ? '–' : `${victim.name}${victim.role === 'leader' ? ' (leads)' : ''}`,
      colour(diagnosedAs),
      formatElapsed(times.mttd),
      formatElapsed(times.mtta),
      formatElapsed(times.mttm),
      formatElapsed(times.mttr),
      formatElapsed(firstAcceptedWriteMs),
      count(paint, lost),
      count(paint, stale),
      passed ? paint.green('✔') : paint.red('✗'),
    ]),
  );
  for (const objection of objections) line(`          ${paint.red(objection)}`);
}

export function showReport(terminal: Terminal, report: Report): void {
  const { line, paint } = terminal;
  if (report.rounds > 0) {
    line();
    for (const text of [...confusionTable(paint, report), ...timesTable(paint, report)]) line(text);
  }
  line();
  const { acknowledged, lost, stale, falseActions } = report;
  line(
    `  ${plural(acknowledged, 'acknowledged write')}, ${count(paint, lost)} lost; ${count(paint, stale)} stale; ${count(paint, falseActions)} false actions`,
  );
  const success = `${plural(report.rounds, 'round')}, each diagnosed and handled correctly: nothing lost, nothing stale.`;
  showVerdict(terminal, report.objections, success, `${report.rightlyNamed} of ${report.rounds} diagnosed correctly. Problems:`);
  if (!report.passed) line(`  To repeat these faults:  --seed ${report.seed}`);
}

function confusionTable(paint: Paint, { confusion }: Report): readonly string[] {
  const injected = Object.entries(confusion);
  const diagnosed = [...new Set(injected.flatMap(([, row]) => Object.keys(row)))].sort() as Diagnosed[];
  const rows = injected.map(([fault, counts]) => [fault, ...diagnosed.map((verdict) => String(counts[verdict] ?? '·'))]);
  return titledTable(paint, ['injected ╲ diagnosed as', ...diagnosed], rows);
}

const TIME_TITLES: readonly (readonly [TimeName, string])[] = [
  ['mttd', 'detected (MTTD)'],
  ['mtta', 'first action (MTTA)'],
  ['mttm', 'serves again (MTTM)'],
  ['mttr', 'redundancy restored (MTTR)'],
  ['firstAcceptedWrite', 'first accepted write, faults of the leader'],
];

/** Rounds that needed no repair have no times. */
function timesTable(paint: Paint, { times }: Report): readonly string[] {
  const rows = TIME_TITLES.flatMap(([name, title]) => {
    const spread = times[name];
    return spread === undefined
      ? []
      : [[title, formatElapsed(spread.median), formatElapsed(spread.max), formatCount(spread.count)]];
  });
  return rows.length === 0 ? [] : ['', ...titledTable(paint, ['from the fault', 'median', 'max', 'rounds'], rows)];
}

const count = (paint: Paint, value: number): string => (value === 0 ? paint.green('0') : paint.red(formatCount(value)));
