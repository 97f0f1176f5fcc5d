// Checks that the text of a page has the shape that docs/monitoring.md promises. It knows nothing of how the text was made. Pure.
import { CAUSES } from '@reknit/diagnosis/causes';
import { FAULT_NAMES } from '@reknit/model';
import type { Violation } from './timeline.js';
import type { History } from './world.js';

const ROW =
  /^(?:since {4}|ended {4}|cause {4}|status {3}|chain {4}|log {6}|differs {2}|probe {4}|waiting {2}|system {3}|change {3}|Reknit {3}|plan {5}|at risk {2}|to fix {3}|choices {2}|more {5})\S/;
const INCIDENT_ID = /-[a-z\d]{8}-[a-f\d]{8}\b/;
const STOCK_PAGE = /nginx\/\d|The server encountered an internal error|No server is available|(\d{3} [A-Z][\w -]+) \1/;
/** A shorter clause, such as a state, may well be true of two things. */
const CLAUSE_MIN = 25;
/** The end of a time stamp, and what nginx puts before a message. */
const LOG_NOISE = /^log {6}(?:\S+: )?(?:[^\s[]*\]|(?:GMT|UTC) )|^log .*(?:\] \d+#\d+: |FastCGI sent in stderr)/m;
const INNER_NAMES = [...CAUSES.map(({ name }) => name), ...FAULT_NAMES, 'awaiting-approval', 'recovering', 'verifying'];
const INNER_WORDS = new RegExp(`\\((?:${INNER_NAMES.join('|')})\\)|\\(phi |process \\d+ lives|a declared probe, metric`);
const LONG_PATH = /(?<=[\s"])\/[\w./-]{24,}\w/g;
const ONLY_READS =
  /^Reknit .*(?:a restart|healing) of (\S+) is (?:offered|paused)[\s\S]*^to fix {3}(?:for \S+ )?read [^;]*reknit logs \1$/m;

/** Returns what is wrong with the text. */
export function flawsInShape(text: string): readonly string[] {
  const [headline = '', ...rows] = text.split('\n');
  const labelled = (label: string): readonly string[] => rows.filter((row) => row.startsWith(label));
  const clauses = [...headline.split(/: |; /), ...rows.flatMap((row) => row.slice(9).split('; '))];
  const step = labelled('to fix').join();
  // A command needs its whole path, and the first line must do by itself.
  const pathsIn = (lines: readonly string[]): readonly string[] => lines.join(' ').match(LONG_PATH) ?? [];
  const paths = pathsIn(rows.filter((row) => !/^(?:plan|choices|to fix|more) /.test(row)));
  const edits =
    labelled('change')
      .join()
      .match(/(?<=the change of )\S+/g) ?? [];
  const checks: readonly (readonly [flaw: string, isThere: boolean])[] = [
    ['its first line is empty, or longer than 120 characters', headline === '' || headline.length > 120],
    ['its first line is cut off', /…(?!\/)/.test(headline.replace(/"[^"]*"/g, ''))],
    ['a row is the tail of a sentence', rows.some((row) => /^.{9}…(?!\/)/.test(row))],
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
    ['it repeats a long path', paths.some((path, at) => paths.indexOf(path) < at || pathsIn([headline, step]).includes(path))],
    ['it lists an edit twice', new Set(edits).size < edits.length],
    ['it quotes the prefix of a log line', LOG_NOISE.test(text)],
    ['it uses an internal word', INNER_WORDS.test(text)],
    ['it gives the time of its end as a beginning', headline.startsWith('resolved: ') && labelled('since').length > 0],
    ['its step only reads, although a command would let the repair begin', ONLY_READS.test(text)],
    [
      'its step is a restart, which has been tried',
      /^Reknit {3}has restarted (\S+) [\s\S]*^to fix {3}run {2}reknit restart \1$/m.test(text),
    ],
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
