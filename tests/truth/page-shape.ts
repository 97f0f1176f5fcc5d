// Checks that the text of a page has the shape that docs/monitoring.md promises. It knows nothing of how the text was made. Pure.
import type { Violation } from './timeline.js';
import type { History } from './world.js';

const ROW =
  /^(?:since {4}|cause {4}|status {3}|chain {4}|log {6}|probe {4}|waiting {2}|system {3}|change {3}|Reknit {3}|plan {5}|at risk {2}|to fix {3}|choices {2}|more {5})\S/;
const INCIDENT_ID = /-[a-z\d]{8}-[a-f\d]{8}\b/;
const STOCK_PAGE = /nginx\/\d|The server encountered an internal error|No server is available|(\d{3} [A-Z][\w -]+) \1/;
/** A shorter clause, such as a state, may well be true of two things. */
const CLAUSE_MIN = 25;

/** Returns what is wrong with the text. */
export function flawsInShape(text: string): readonly string[] {
  const [headline = '', ...rows] = text.split('\n');
  const labelled = (label: string): readonly string[] => rows.filter((row) => row.startsWith(label));
  const clauses = [...headline.split(/: |; /), ...rows.flatMap((row) => row.slice(9).split('; '))];
  const checks: readonly (readonly [flaw: string, isThere: boolean])[] = [
    ['its first line is empty, or longer than 120 characters', headline === '' || headline.length > 120],
    ['it has more than eight rows', rows.length > 8],
    [
      'a row has no label, or is too long',
      rows.some((row) => !ROW.test(row) || row.length > (row.startsWith('to fix') ? 410 : 250)),
    ],
    ['it has not exactly one step, told whole', labelled('to fix').length !== 1 || labelled('to fix')[0]!.endsWith('…')],
    ['its last row names no command', !/^more {5}[a-z]+ \S/.test(rows.at(-1) ?? '')],
    [
      'it shows an id outside a command',
      [headline, ...rows].some((line) => !line.startsWith('to fix') && INCIDENT_ID.test(line)),
    ],
    ['it quotes a stock error page', STOCK_PAGE.test(text)],
    ['it says something twice', clauses.some((clause, at) => clause.length >= CLAUSE_MIN && clauses.indexOf(clause) < at)],
    ['a value is missing', /(?:^|: |is |on )undefined(?:$|[;:])|\[object |\{\w+\}/m.test(headline)],
  ];
  return checks.flatMap(([flaw, isThere]) => (isThere ? flaw : []));
}

/** A page without a severity comes from 0.7.0 or older, which sent one paragraph. */
export const judgeShapes = ({ pages }: History): Violation[] =>
  pages.flatMap(({ text, severity, receivedAt: at }) =>
    severity === undefined
      ? []
      : flawsInShape(text).map((flaw) => ({ kind: 'unreadable-page' as const, at, text: `${flaw}:\n${text}` })),
  );
