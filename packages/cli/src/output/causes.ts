// Prints a root cause, a notice or the loss of a host in the same way for every command: a headline, and labelled lines below it.
import {
  describeHostLoss,
  describeRootCause,
  type HostLoss,
  namesIn,
  type RootCause,
  type SubjectNotice,
} from '@reknit/recovery';
import type { Paint } from './terminal.js';

type Row = readonly [label: string, text: string];

export const evidenceRows = ({
  evidence,
  nextStep,
  chain = [],
}: Pick<RootCause, 'evidence' | 'nextStep' | 'chain'>): readonly Row[] => [
  ...namesIn(chain).map((name, at): Row => [name, chain[at]!.text]),
  ...evidence.map(({ source, text }): Row => [source, text]),
  ['to fix', nextStep],
];

export function labelledLines(paint: Paint, rows: readonly Row[], indent = '    '): readonly string[] {
  const width = Math.max(...rows.map(([label]) => label.length));
  return rows.map(([label, text]) => `${indent}${paint.dim(label.padEnd(width))}  ${text}`);
}

export const causeLines = (paint: Paint, about: string, rootCause: RootCause): readonly string[] => [
  `  ${paint.bold(`${about}: ${describeRootCause(rootCause)}`)}`,
  ...labelledLines(paint, evidenceRows(rootCause)),
];

export const lossLines = (paint: Paint, loss: HostLoss | undefined, indent?: string): readonly string[] =>
  loss === undefined ? [] : labelledLines(paint, describeHostLoss(loss), indent);

export const noticeLines = (paint: Paint, notice: SubjectNotice): readonly string[] => [
  `  ${paint.yellow('notice')}  ${paint.bold(notice.subject)}: ${notice.summary}`,
  ...labelledLines(paint, evidenceRows(notice), ' '.repeat('  notice  '.length)),
];
