// The first line of a page: the service, its state and the root. It must do on a lock screen, and as the subject of a mail. Pure.
import { type Coded, say } from '@reknit/base/codes';
import type { RootCause } from '@reknit/model';
import { type Clause, shortTextOf } from './clauses.js';
import { divided, HEADLINE_MAX } from './layout.js';

export interface HeadlineParts {
  /** Such as `shop is down`. */
  readonly state: string | undefined;
  /** Whose the root is, such as `db-1 on c: `. */
  readonly owner?: string | undefined;
  readonly root?: Pick<Clause, 'text' | 'code' | 'values'> | undefined;
  /** It takes the place of a root that is too long. */
  readonly summary?: string | undefined;
  /** It is told if there is room. */
  readonly aside?: string | undefined;
  /** It is never cut off. */
  readonly ending?: string | undefined;
}

interface Headline {
  readonly text: string;
  /** What the line had no room for. */
  readonly rest?: string;
}

/** Keeps the last parts of each path among the values. */
function withShortPaths({ code, values = {} }: Coded, parts: number): string | undefined {
  const shorten = (path: string): string =>
    path.split('/').length > parts + 1 ? `…/${path.split('/').slice(-parts).join('/')}` : path;
  const entries = Object.entries(values).map(([name, value]) => [
    name,
    typeof value === 'string' && value.startsWith('/') ? shorten(value) : value,
  ]);
  return shortTextOf({ code, values: Object.fromEntries(entries) });
}

export function headlineOf({ state, owner = '', root, summary, aside = '', ending = '' }: HeadlineParts): Headline {
  if (root === undefined) return { text: `${state}${ending}` };
  const line = (words: string): string => {
    const reason = `${owner}${words}${ending}`;
    return state === undefined ? reason : say('incident.condition', { state, reason, effects: '', rest: '' }).text;
  };
  const shorter = [3, 2, 1].flatMap((parts) => withShortPaths(root, parts) ?? []);
  const text = [`${root.text}${aside}`, root.text, ...shorter].map(line).find(({ length }) => length <= HEADLINE_MAX);
  if (text !== undefined) return { text };
  if (summary !== undefined) return { text: line(summary), rest: root.text };
  const [start, rest] = divided(root.text, HEADLINE_MAX - line('').length);
  return { text: line(`${start}…`), rest: `…${rest}` };
}

/** The row `change` has the details. */
export const nameOfChange = ({ kind, component }: NonNullable<RootCause['change']>): string =>
  kind === 'job' ? `the job ${component}` : kind === 'edit' ? `an edit for ${component}` : `a deploy of ${component}`;
