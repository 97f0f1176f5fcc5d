// The first line of a page: the service, its state and the root. It must do on a lock screen, and as the subject of a mail.
// A root that is too long is told in a shorter form, and only a quotation is ever cut off. Pure.
import { say } from '@reknit/base/codes';
import type { RootCause } from '@reknit/model';
import { briefTextOf, type Clause } from './clauses.js';
import { clipped, HEADLINE_MAX } from './layout.js';
import { withShortPaths } from './paths.js';

export interface HeadlineParts {
  /** Such as `shop is down`. */
  readonly state: string | undefined;
  /** Whose the root is, such as `db-1 on c: `. */
  readonly owner?: string | undefined;
  readonly root?: Pick<Clause, 'text' | 'code' | 'values'> | undefined;
  /** The beginning of these words of the program is quoted in place of a root that is too long. */
  readonly excerpt?: { readonly lead?: string | undefined; readonly words: string } | undefined;
  /** It takes the place of a root that is too long, if there is no room for an excerpt either. */
  readonly summary?: string | undefined;
  /** It takes the place of the owner and the root, if that has no shorter form either. */
  readonly lastResort?: string | undefined;
  /** It is told if there is room. */
  readonly aside?: string | undefined;
  /** It is always told. */
  readonly ending?: string | undefined;
}

interface Headline {
  readonly text: string;
  /** The whole root, if the line tells only a summary or its first clause. */
  readonly whole?: string;
}

/** Fewer characters of a message tell nothing. */
const EXCERPT_MIN = 30;

/** A sentence is complete before each of these. */
const CLAUSE_END = /[:;.] | \(|, (?:so|because|but|which|although|and (?:it|is|has)) /g;

const isClosed = (text: string): boolean => text.split('"').length % 2 === 1 && text.split('(').length === text.split(')').length;

/** Returns the shortest beginning of a text that says something by itself. A name before a colon does not. */
const firstClauseOf = (text: string): string | undefined =>
  text
    .matchAll(CLAUSE_END)
    .map(({ index }) => text.slice(0, index))
    .find((start) => isClosed(start) && /(?:^|: )[^:,]+ [^:]+$/.test(start));

export function headlineOf(parts: HeadlineParts): Headline {
  const { state, owner = '', root, excerpt, summary, lastResort, aside = '', ending = '' } = parts;
  if (root === undefined) return { text: `${state}${ending}` };
  const line = (reason: string): string =>
    state === undefined ? reason : say('incident.condition', { state, reason, effects: '', rest: '' }).text;
  const firstFitting = (forms: readonly (string | undefined)[], before: string): string | undefined =>
    forms.flatMap((words) => (words ? line(`${before}${words}${ending}`) : [])).find(({ length }) => length <= HEADLINE_MAX);
  const shorter = (text: string | undefined): readonly string[] =>
    text === undefined ? [] : [text, ...[3, 2, 1].map((count) => withShortPaths(text, count))];
  const text = firstFitting([`${root.text}${aside}`, ...shorter(root.text), ...shorter(briefTextOf(root))], owner);
  if (text !== undefined) return { text };
  const quoted = [excerpt?.lead, excerpt && 'it logs'].map((lead) => {
    const room = HEADLINE_MAX - line(`${owner}${lead} ""${aside}${ending}`).length;
    return lead && room >= EXCERPT_MIN ? `${lead} "${clipped(excerpt!.words.replaceAll('"', "'"), room)}"${aside}` : undefined;
  });
  const summaries = [...quoted, summary && `${summary}${aside}`, summary, ...shorter(firstClauseOf(root.text))];
  const short =
    firstFitting(summaries, owner) ?? firstFitting([lastResort, ...summaries], '') ?? `${state ?? 'a notice'}${ending}`;
  return { text: short, whole: short.includes(owner) ? root.text : `${owner}${root.text}` };
}

/** The row `change` has the details. */
export const nameOfChange = ({ kind, component }: NonNullable<RootCause['change']>): string =>
  kind === 'job' ? `the job ${component}` : kind === 'edit' ? `an edit for ${component}` : `a deploy of ${component}`;
