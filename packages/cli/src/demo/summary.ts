// Prints the summary of a demo.
import type { ChainSummary, Summary } from '@reknit/drill';
import type { Incident } from '@reknit/model';
import { formatCount, formatElapsed } from '@reknit/operations/common';
import type { Paint } from '../output/sanitize.js';
import { renderTable } from '../output/table.js';
import { showVerdict, type Terminal } from '../output/terminal.js';

export type Detail = 'short' | 'full';

type Row = readonly [label: string, value: string, meaning: string, shownIn?: 'full'];

function showRows({ line }: Terminal, rows: readonly Row[], detail: Detail): void {
  const cells = rows
    .filter(([, , , shownIn = detail]) => shownIn === detail)
    .map(([label, value, meaning]) => [label, value, meaning]);
  line();
  for (const text of renderTable(['', '', ''], cells, '    ').slice(1)) line(text);
}

export function showSummary(terminal: Terminal, summary: Summary, incident: Incident | undefined, detail: Detail): void {
  const { paint } = terminal;
  showRows(terminal, [...timesRows(paint, summary, incident), ...countRows(paint, summary)], detail);
  showVerdict(terminal, summary.objections, 'Healed and verified: nothing lost, nothing stale, and the history is linearizable.');
}

export function showChainSummary(
  terminal: Terminal,
  { incident, rootCause, approvedBy, restarted, objections }: ChainSummary,
  detail: Detail,
): void {
  const { paint } = terminal;
  const rows: readonly Row[] = [
    ['root cause', rootCause?.name ?? 'unknown', paint.dim(rootCause?.confidence ?? '')],
    ['detected', paint.bold(formatElapsed(incident?.times.mttd)), paint.dim('MTTD'), 'full'],
    ['approved by', approvedBy ?? 'nobody', ''],
    ['restarted', restarted.join(', ') || 'nothing', ''],
    ['repaired', paint.bold(formatElapsed(incident?.times.mttr)), paint.dim('MTTR, with the wait for the approval')],
  ];
  showRows(terminal, rows, detail);
  showVerdict(terminal, objections, 'Three services failed, only the one at fault was restarted, and clients are served again.');
}

function timesRows(paint: Paint, { firstAcceptedWriteMs }: Summary, incident: Incident | undefined): readonly Row[] {
  const time = (ms: number | null | undefined): string => paint.bold(formatElapsed(ms));
  const firstWrite: Row = [
    'writes paused',
    time(firstAcceptedWriteMs),
    paint.dim("from the kill until a client's next write was accepted"),
  ];
  if (incident === undefined) return [firstWrite];
  const { mttd, mtta, mttm, mttr } = incident.times;
  return [
    ['detected', time(mttd), paint.dim(`MTTD, from the ${incident.moments.onsetSource ?? 'onset'}`), 'full'],
    ['first action', time(mtta), paint.dim('MTTA'), 'full'],
    firstWrite,
    ['clients served again', time(mttm), paint.dim("MTTM: the same pause, as the agent's own checks saw it"), 'full'],
    ['repaired', time(mttr), paint.dim('time to repair (MTTR): until the member had caught up; verifying it takes longer')],
  ];
}

function countRows(paint: Paint, summary: Summary): readonly Row[] {
  const { operations, acknowledged, reads, refused, unknown, lost, stale } = summary;
  const zero = (value: number): string => (value === 0 ? paint.green('0') : paint.red(formatCount(value)));
  const good = (value: boolean, text: string): string => (value ? paint.green(text) : paint.red(text));
  return [
    ['operations', formatCount(operations), paint.dim(`${formatCount(reads)} reads`), 'full'],
    ['acknowledged', formatCount(acknowledged), paint.dim('writes')],
    ['lost', zero(lost), paint.dim('acknowledged writes that the store no longer has')],
    ['stale', zero(stale), paint.dim('reads older than what was acknowledged before them')],
    ['unknown', formatCount(unknown), paint.dim(`unanswered while the leader was down; ${formatCount(refused)} refused`), 'full'],
    [
      'linearizable',
      good(summary.linearizable === 'yes', summary.linearizable),
      paint.dim('all answers fit one order of operations'),
    ],
  ];
}
