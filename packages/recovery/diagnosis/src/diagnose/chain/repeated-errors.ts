// One error that a server logs and its caller repeats is the cause, although no entry of the catalogue knows it. Pure.
import { say } from '@reknit/base/codes';
import type { BaseFact, RootCause } from '@reknit/model';
import { explanationOf } from '../causes/cause-entry.js';
import { SERVER_ERROR } from '../causes/log/lines.js';
import { bareMessageIn } from '../causes/log/prefixes.js';
import { OF_CONNECTION } from '../causes/log/server-answers.js';
import { withoutExclusions } from '../causes/unfinished.js';
import { isSpecific, likely, type Witness } from './links.js';

/** A driver may shorten a message or change the names in it, so the caller need only have most of its words, in one piece. */
const SHARE_MIN = 0.6;
const WORDS_MIN = 3;

/** Names and numbers become `*`. */
const wordsIn = (line: string): readonly string[] =>
  (line.toLowerCase().match(/[^\s:,;()[\]]+/g) ?? []).map((word) => /^["']?([a-z-]+)[.!]?["']?$/.exec(word)?.[1] ?? '*');

function isRepeatedIn(line: string, message: string): boolean {
  const [own, theirs] = [wordsIn(message), wordsIn(line)];
  const least = Math.max(WORDS_MIN, SHARE_MIN * own.filter((word) => word !== '*').length);
  let runs: readonly number[] = [];
  return own.some((word) => {
    const fits = (other: string): boolean => other === word || other === '*' || word === '*';
    runs = theirs.map((other, at) => (fits(other) ? (runs[at - 1] ?? 0) + Number(other === word && word !== '*') : 0));
    return runs.some((length) => length >= least);
  });
}

const isGroundOf = ({ evidence }: RootCause, { quote = [] }: BaseFact): boolean =>
  evidence.some(({ source, text, values }) => source === 'log' && quote.includes(`${values?.line ?? text}`));

/** @param isStrict only the error on which its cause rests counts */
const linesOf = ({ facts = [], cause }: Witness, isStrict: boolean): readonly BaseFact[] =>
  facts.filter(
    (fact) => !fact.isCalm && !fact.isElsewhere && fact.quote !== undefined && (!isStrict || (cause && isGroundOf(cause, fact))),
  );

const holdsData = ({ place, signs }: Witness): boolean => place.holdsData === true || (signs.serves ?? 'HTTP') !== 'HTTP';

/** Returns the server's line that the caller repeats. */
export function repeatedLineOf(caller: Witness, server: Witness): string | undefined {
  const hasBug = caller.signs.ownCause !== undefined;
  // Two programs in one language word their own bugs alike, and a framework announces each error with the same line.
  if (isSpecific(caller.cause) || isSpecific(server.cause) || (hasBug && !holdsData(server))) return undefined;
  const repeated = linesOf(caller, hasBug).flatMap(({ quote = [] }) => quote);
  return linesOf(server, !holdsData(server))
    .flatMap(({ kind, quote = [] }) => (kind === 'probe' ? [] : quote.slice(0, 1)))
    .filter((line) => !line.startsWith(SERVER_ERROR) && !OF_CONNECTION.test(line))
    .find((line) => repeated.some((each) => isRepeatedIn(each, bareMessageIn(line))));
}

/** The cause as the server tells it. */
export const failedRequestsOf = (caller: Witness, line: string): RootCause => ({
  ...likely(
    'new-error',
    say('cause.new-error.repeated', { caller: caller.place.component, error: bareMessageIn(line) }),
    say('fix.new-error'),
  ),
  evidence: [{ source: 'log', text: line }],
});

/** The cause of a caller whose statements are wrong, with the name and the words of the server that rejects them. */
export const rejectedStatementsOf = (own: RootCause, server: Witness, line: string): RootCause => ({
  ...withoutExclusions(own),
  ...explanationOf({
    summary: say('cause.new-error.rejected', { service: server.place.component, error: bareMessageIn(line) }),
    nextStep: { text: own.nextStep, ...own.coded?.nextStep },
  }),
});
