// An examination that has run out of time or failed says so among its facts, and rules nothing out.
import { say, textOf, type Wording } from '@reknit/base/codes';
import type { BaseFact, Examination, RootCause } from '@reknit/model';

export const withoutExclusions = (cause: RootCause): RootCause => ({
  ...cause,
  evidence: cause.evidence.filter(({ code }) => code !== 'evidence.ruled-out'),
});

/** It is true of one examination only, so the next one ends it. */
export const isUnchecked = ({ kind }: BaseFact): boolean => kind === 'unchecked';

/** @param parts what it has not checked. Without them that is everything. */
export function asUnfinished(
  { ruledOut: _, ...examination }: Examination,
  subject: string,
  parts: readonly Wording[] = [],
): Examination {
  const { at, rootCause, facts = [], outlook } = examination;
  const distinct = [...new Map(parts.map((part) => [textOf(part), part])).values()];
  const told = parts.length === 0 ? say('fact.unexamined') : say('fact.unchecked', { parts: distinct });
  return {
    ...examination,
    isPartial: true,
    facts: facts.some(isUnchecked) ? facts : [...facts, { kind: 'unchecked', subject, at, ...told }],
    ...(rootCause && { rootCause: withoutExclusions(rootCause) }),
    ...(outlook && { outlook: { ...outlook, signs: { ...outlook.signs, isPartial: true } } }),
  };
}
