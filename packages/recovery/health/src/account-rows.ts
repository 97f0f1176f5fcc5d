// Words an account as labelled rows, in the same way for the terminal and the dashboard. The rows have codes, so that the
// dashboard can translate them. The base facts come first, and no limit removes them.
import type { Millis } from '@reknit/base';
import { codeAndValues, type Said, said, say, type Wording } from '@reknit/base/codes';
import { firstOfEach, rankOfDifference, restartedCalleeIn, templateOf, withoutTimestamp } from '@reknit/diagnosis';
import { describeSpan } from '@reknit/diagnosis/causes';
import type { BaseFact, CauseEvidence, RootCause } from '@reknit/model';
import type { Recorded } from './account.js';

/** A failing instance is examined every 5 s. What is older than this was not seen again, and is told with its age. */
const PRESENT_MS: Millis = 15_000;
/** The short form has this many frames and requests, and this many rows of the cause's own evidence in any case. */
const BRIEF_MAX = 2;
const FRAMES_MAX = 3;
const WAITING_MAX = 3;
const DIFFERENCES_MAX = 3;
const QUOTE_CHARACTERS_MAX = 360;

export interface AccountRow extends Said {
  /** Its label: the source of a piece of evidence, or the kind of a fact. */
  readonly source: string;
  /** The base fact that it tells, if it is not the cause's own evidence. */
  readonly fact?: BaseFact;
}

const isLogged = ({ kind }: BaseFact): boolean => kind === 'error' || kind === 'output';

/** Whatever a program says of its failure may tell the cause, so Reknit does not call that unknown above it. */
export const tellsOfFailure = (facts: readonly BaseFact[] = []): boolean =>
  facts.some(({ quote, isCalm }) => quote !== undefined && !isCalm);

/** @param rowsMax further evidence and further facts are left out above this number. By default only the latter are. */
export function accountRows(account: Recorded, now: number, rowsMax?: number): readonly AccountRow[] {
  const { rootCause, facts = [] } = account;
  const rowOf = (fact: BaseFact): AccountRow => {
    // The evidence knows when an edited file was read.
    const read = rootCause?.evidence.find((each) => each.code === 'evidence.change-read' && repeats(each, fact));
    return { source: labelOf(fact), ...(read ? said(read) : sayFact(fact, now, account)), fact };
  };
  const base = leadingFacts(facts);
  const evidence = (rootCause?.evidence ?? []).filter((each) => !base.some((fact) => repeats(each, fact)));
  const rest = facts
    .filter((fact) => fact.kind !== 'waiting' && !(fact.isCalm && (fact.kind === 'output' || fact.kind === 'difference')))
    .filter((fact) => !base.includes(fact) && !evidence.some((each) => repeats(each, fact)));
  if (rowsMax === undefined) return [...base.map(rowOf), ...evidence];
  // What was ruled out matters only while nothing is blamed.
  const useful = evidence.filter(
    ({ code }) => code !== 'evidence.ruled-out' || (rootCause?.change ?? rootCause?.chain) === undefined,
  );
  const firsts = firstOfEach(useful, ({ source }) => source);
  const kept = [...new Set([...firsts, ...useful])].slice(0, Math.max(rowsMax - base.length, BRIEF_MAX));
  const rows = [...base.map(rowOf), ...useful.filter((each) => kept.includes(each))];
  return [...rows, ...rest.slice(0, Math.max(0, rowsMax - rows.length)).map(rowOf)];
}

/** Returns the errors of both ends, the differences, the probe, the waiting and the changes. An error that has ceased comes last, if at all. */
function leadingFacts(facts: readonly BaseFact[]): readonly BaseFact[] {
  const current = facts.filter(({ isCalm }) => !isCalm);
  const ofKind = (kind: string): readonly BaseFact[] => current.filter((each) => each.kind === kind);
  const logged = [...ofKind('error'), ...ofKind('output')];
  // The newest error may be the consequence of the one before it.
  const firsts = firstOfEach(logged, ({ subject }) => subject).slice(0, BRIEF_MAX);
  const second = logged.find((each) => !firsts.includes(each) && each.subject === firsts.at(-1)?.subject);
  const changes = ofKind('change');
  const first = changes.find(({ isBlamed }) => isBlamed) ?? changes[0];
  const latest = changes.toSorted((a, b) => b.at - a.at)[0];
  const ceased = facts.find(({ kind, subject }) => kind === 'error' && ofKind('error').every((each) => each.subject !== subject));
  // Both ends of a call see the same holder.
  const waiting = firstOfEach(
    ofKind('waiting'),
    ({ code, values, subject }) => `${code} ${values?.session ?? values?.holder ?? subject}`,
  );
  const old = ceased ?? (logged.length + waiting.length > 0 ? undefined : facts.find(isLogged));
  const differences = ofKind('difference').toSorted((a, b) => rankOfDifference(a) - rankOfDifference(b));
  const leading = [
    ...firsts,
    second,
    ...differences.slice(0, DIFFERENCES_MAX),
    ofKind('probe')[0],
    ...waiting.slice(0, WAITING_MAX),
    first,
    latest,
    old,
    ofKind('unchecked')[0],
  ];
  return [...new Set(leading.filter((each) => each !== undefined))];
}

const ABOUT_SESSION: ReadonlySet<unknown> = new Set(['evidence.lock-holder', 'evidence.session', 'evidence.session.at-least']);

/** True if a piece of the cause's evidence is this fact again. */
export function repeats({ source, code, values, text }: CauseEvidence, fact: BaseFact): boolean {
  if (values?.change !== undefined) return JSON.stringify(values.change) === JSON.stringify(codeAndValues(fact));
  if (fact.kind === 'change') return code === 'evidence.changed' && values?.what === (fact.values?.file ?? 'its declaration');
  if (fact.kind === 'difference') return code === fact.code;
  if (fact.kind === 'waiting')
    return (code !== undefined && code === fact.code) || (ABOUT_SESSION.has(code) && values?.session === fact.values?.session);
  const line = `${values?.line ?? text}`;
  if (fact.kind === 'probe') return source === 'probe' && (code === undefined || line.startsWith(`${fact.values?.status}`));
  return (source === 'log' || source === 'system') && templateOf(fact.quote?.[0] ?? '') === templateOf(line);
}

const labelOf = (fact: BaseFact): string => (isLogged(fact) ? 'log' : fact.kind === 'difference' ? 'differs' : fact.kind);

/** Reknit's own words about a fact, with its age unless it holds now. */
export function sayAbout(fact: BaseFact, now: number, { rootCause, facts = [] }: Recorded): Said {
  const [own, age] = [said(fact), describeSpan(now - fact.at)];
  if (fact.kind !== 'change')
    return now - fact.at > PRESENT_MS || (fact.isCalm && isLogged(fact)) ? say('fact.seen', { fact: own, age }) : own;
  const isTroubled =
    (rootCause ?? fact.isBlamed) !== undefined ||
    facts.some(({ kind, isCalm }) => !['change', 'output', 'unchecked'].includes(kind) && !isCalm);
  const isLinked = fact.isBlamed || isBlamed(fact, rootCause) || isRestartAtOnset(fact, rootCause) || isInError(fact, facts);
  return say(isTroubled && !isLinked ? 'fact.unblamed' : 'evidence.change', { change: own, age });
}

/** True for the edit of a file that a lasting error names. A frame has only the last parts of its path. */
export function isInError({ kind, values }: BaseFact, facts: readonly BaseFact[]): boolean {
  const file = values?.file;
  if (kind !== 'change' || typeof file !== 'string') return false;
  return facts.some(
    ({ kind: other, isCalm, quote = [], frames = [] }) =>
      other === 'error' &&
      !isCalm &&
      (quote.some((line) => line.includes(file)) || frames.some((frame) => `/${file}`.endsWith(`/${frame.split(':')[0]}`))),
  );
}

const isRestartAtOnset = ({ code, values }: BaseFact, cause: RootCause | undefined): boolean =>
  code === 'term.change-restart' && values?.component === restartedCalleeIn(cause);

const isBlamed = ({ values }: BaseFact, cause: RootCause | undefined): boolean =>
  cause?.change === undefined
    ? (cause?.evidence.some(({ code }) => code === 'evidence.changed') ?? false)
    : [values?.component, values?.components].flat().includes(cause.change.component);

function sayFact(fact: BaseFact, now: number, account: Recorded): Said {
  const { quote, frames, requests, subject, isElsewhere, kind } = fact;
  const about = sayAbout(fact, now, account);
  let told: Wording = kind === 'error' ? say('fact.logged', { quote: say('fact.unquoted'), about }) : about;
  if (quote !== undefined) {
    const lines = quote.map(withoutTimestamp).join(' | ');
    told = lines.length > QUOTE_CHARACTERS_MAX ? `${lines.slice(0, QUOTE_CHARACTERS_MAX - 1)}…` : lines;
    if (requests !== undefined) told = say('fact.for-requests', { quote: told, requests: requests.slice(0, BRIEF_MAX) });
    if (frames !== undefined) told = say('fact.at-frames', { quote: told, frames: frames.slice(0, FRAMES_MAX).join(' ← ') });
    told = say(isLogged(fact) ? 'fact.logged' : 'fact.with-quote', { quote: told, about });
  }
  return isElsewhere && kind !== 'change' ? say('instance.named', { name: subject, reason: told }) : said(told);
}
