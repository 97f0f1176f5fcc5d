// Prints a root cause, a notice or the loss of a host in the same way for every command: a headline, and labelled lines below it.
import { type Account, accountRows, describeHostLoss, type HostLoss } from '@reknit/health';
import { describeRootCause, namesIn, type RootCause, type SubjectNotice } from '@reknit/model';
import type { Paint } from './terminal.js';

export type Row = readonly [label: string, text: string];

/** The chain, the base facts, the evidence and the advice. `rowsMax` shortens the evidence. */
export function rowsOfAccount(account: Account, now: number, rowsMax?: number): readonly Row[] {
  const { chain = [], nextStep } = account.rootCause ?? {};
  return [
    ...namesIn(chain).map((name, at): Row => [name, chain[at]!.text]),
    ...accountRows(account, now, rowsMax).map(({ source, text }): Row => [source, text]),
    ...(nextStep === undefined ? [] : [['to fix', nextStep] as const]),
  ];
}

export const headlineOf = (about: string, { rootCause }: Account): string =>
  rootCause === undefined ? about : `${about}: ${describeRootCause(rootCause)}`;

export const accountLines = (paint: Paint, about: string, account: Account, now: number, rowsMax?: number): readonly string[] => [
  `  ${paint.bold(headlineOf(about, account))}`,
  ...labelledLines(paint, rowsOfAccount(account, now, rowsMax)),
];

export function labelledLines(paint: Paint, rows: readonly Row[], indent = '    '): readonly string[] {
  const width = Math.max(...rows.map(([label]) => label.length));
  return rows.map(([label, text]) => `${indent}${paint.dim(label.padEnd(width))}  ${text}`);
}

export const causeLines = (paint: Paint, about: string, rootCause: RootCause): readonly string[] =>
  accountLines(paint, about, { rootCause }, 0);

export const lossLines = (paint: Paint, loss: HostLoss | undefined, indent?: string): readonly string[] =>
  loss === undefined ? [] : labelledLines(paint, describeHostLoss(loss), indent);

export const noticeLines = (paint: Paint, notice: SubjectNotice): readonly string[] => [
  `  ${paint.yellow('notice')}  ${paint.bold(notice.subject)}: ${notice.summary}`,
  ...labelledLines(
    paint,
    [...notice.evidence.map(({ source, text }): Row => [source, text]), ['to fix', notice.nextStep]],
    ' '.repeat('  notice  '.length),
  ),
];
