// Chooses which of the base facts a page tells, and words them. `why` has the rest. Pure.
import type { Millis } from '@reknit/base';
import { type Coded, type Said, said } from '@reknit/base/codes';
import { firstOfEach, isStockPage, isUnchecked, messageIn, SERVER_ERROR } from '@reknit/diagnosis';
import type { BaseFact, CauseEvidence } from '@reknit/model';
import type { Recorded } from '../../account.js';
import { type AccountRow, accountRows, repeats, sayAbout } from '../../account-rows.js';
import { shortTextOf } from './clauses.js';
import { clipped, fitting, QUOTE_MAX, ROW_MAX } from './layout.js';
import { withoutToldPaths } from './paths.js';

/** Most programs retry within this time, so an error that is this much older than the newest one has ceased. */
export const CEASED_MS: Millis = 15_000;
/** Two errors of one request, or of one retry, are seen within this time. */
const TOGETHER_MS: Millis = 5000;
const ERRORS_MAX = 2;
const FRAMES_CHARACTERS_MAX = 70;
/** A longer row of an error tells its place in a shorter form. */
const ERROR_ROW_MAX = 190;
/** A caller repeats an error if it has this share of its words. */
const ECHO_SHARE = 0.8;
/** These say only where nothing was found, or repeat the cause. */
const NEEDLESS: ReadonlySet<unknown> = new Set([
  'evidence.ruled-out',
  'evidence.examined',
  'evidence.no-file',
  'evidence.no-variable',
  'evidence.read-only',
]);

const short = (wording: Said): string => shortTextOf(wording) ?? wording.text;
const isLogged = ({ kind }: BaseFact): boolean => kind === 'error' || kind === 'output';
const isFatal = ({ kind, code }: BaseFact): boolean =>
  kind === 'error' && (code === 'fact.before-exit' || code === 'fact.at-start');
const messageOf = ({ quote }: BaseFact): string => messageIn(quote?.[0] ?? '');
const lineOf = ({ values, text }: CauseEvidence): string => `${values?.line ?? text}`;

/** A warning, or a status in an access log, says less than any error. */
const isWeak = (fact: BaseFact): boolean => fact.kind === 'output' || messageOf(fact).startsWith(SERVER_ERROR);

/** True if it has ceased while another error lasts. An error with which a process has exited never counts as ceased. */
function isSuperseded(fact: BaseFact, all: readonly BaseFact[]): boolean {
  const lasting = all.filter((each) => each !== fact && each.kind === 'error' && !each.isCalm && !isWeak(each));
  if (isFatal(fact)) return false;
  return lasting.some(({ subject, at }) => fact.isCalm === true || (subject === fact.subject && at - fact.at > CEASED_MS));
}

function isEcho(fact: BaseFact, of: BaseFact): boolean {
  const wordsOf = (each: BaseFact): ReadonlySet<string> => new Set(messageOf(each).match(/[a-z]{3,}/gi));
  const [own, other] = [wordsOf(fact), wordsOf(of)];
  return own.size > 0 && own.intersection(other).size >= ECHO_SHARE * own.size;
}

/** Returns the lines of the logs on which the cause rests, which need not be the newest. */
function groundsOf({ rootCause, facts = [] }: Recorded, now: number): readonly BaseFact[] {
  const root = rootCause?.chain?.at(-1)?.subject;
  const own = facts.find(({ isElsewhere }) => !isElsewhere)?.subject;
  const subject = root ?? own ?? '';
  const at = Math.min(now, ...facts.flatMap((each) => (isLogged(each) && each.subject === subject ? each.at : [])));
  return (rootCause?.evidence ?? []).flatMap((each): BaseFact | readonly BaseFact[] => {
    const known = facts.find((fact) => isLogged(fact) && (repeats(each, fact) || fact.quote?.includes(lineOf(each))));
    if (known !== undefined || each.source !== 'log') return known ?? [];
    return { kind: 'error', subject, at, text: '', quote: [lineOf(each)], ...(root && root !== own && { isElsewhere: true }) };
  });
}

/** Returns the errors that a page quotes: one for each end of the failure, or two of one program. The most telling comes first. */
export function quotedErrors(account: Recorded, now: number = Number.POSITIVE_INFINITY): readonly BaseFact[] {
  const grounds = groundsOf(account, now);
  // What its callees log has no part in a program's rejection of its own settings.
  const isOwnExit =
    account.rootCause?.name === 'bad-configuration' && account.rootCause.chain === undefined && grounds.some(isFatal);
  const all = [
    ...new Set([
      ...grounds.slice(0, 1),
      ...(account.facts ?? []).filter((fact) => isLogged(fact) && !(isOwnExit && fact.isElsewhere)),
    ]),
  ];
  // The last line before a hang matters only while nothing else tells what the program does.
  const isExplained = account.rootCause?.confidence === 'confirmed' || account.facts?.some(({ kind }) => kind === 'waiting');
  const current = all.filter((fact) => !isSuperseded(fact, all) && !(isExplained && fact.code === 'fact.older-line'));
  const strong = current.filter((fact) => !isWeak(fact) || fact === all[0]);
  const ranked = (strong.every(isWeak) ? current.slice(0, 1) : strong).toSorted((a, b) => Number(isWeak(a)) - Number(isWeak(b)));
  // Of two that say the same, the longer one stays.
  const distinct = ranked.filter(
    (fact, at) => !ranked.some((other, index) => index !== at && isEcho(fact, other) && (index < at || !isEcho(other, fact))),
  );
  const [first] = distinct;
  if (first === undefined) return [];
  // A last line such as "the file contains errors" leaves the mistake to a line nearby.
  const isBanner =
    account.rootCause?.name === 'bad-configuration' && first === grounds[0] && first === account.facts?.find(isLogged);
  const details = isBanner ? grounds.filter((each) => !isEcho(each, first) && !isEcho(first, each)) : [];
  const fatal = isFatal(first) ? [] : distinct.filter(isFatal);
  const ends = firstOfEach(distinct, ({ subject }) => subject);
  // A line without frames beside a stack trace usually only announces that trace.
  const further = distinct
    .filter(({ frames }) => frames !== undefined || first.frames === undefined)
    .filter(({ at }) => first.at - at <= TOGETHER_MS);
  return [...new Set([first, ...details, ...fatal.slice(0, 1), ...ends, ...further])].slice(0, ERRORS_MAX);
}

/** True if the error on which the cause rests has ceased, and another one lasts. */
export function restsOnCeasedError(account: Recorded, now: number): boolean {
  const [ground] = groundsOf(account, now);
  return ground !== undefined && isSuperseded(ground, account.facts ?? []);
}

/** Returns ever shorter ways to tell the place of an error. A frame has its place, its function and its line of code. */
function placesOf({ frames = [] }: BaseFact): readonly string[] {
  // Only the innermost of the program's own frames has its line of code.
  const own = frames.filter((frame) => frame.includes(': '));
  return [frames.slice(0, 2), own]
    .flatMap((some) => [': ', ' '].map((end) => some.map((frame) => frame.split(end)[0]).join(' ← ')))
    .filter(({ length }) => length > 0 && length <= FRAMES_CHARACTERS_MAX)
    .map((place) => ` at ${place}`);
}

/** @param told the first line of the page, which may quote the message already, and its step */
export function describeError(fact: BaseFact, account: Recorded, now: number, told: string): string {
  const { quote, subject, isElsewhere } = fact;
  const about = fact.text === '' ? '' : ` (${short(sayAbout(fact, now, account))})`;
  const head = isElsewhere ? `${subject}: ` : '';
  const [first = '', ...others] = (quote ?? []).map((line) => withoutToldPaths(messageIn(line), told));
  const lines = [told.includes(messageOf(fact)) ? 'that error' : first, ...others];
  const places = placesOf(fact);
  const place = places.find((each) => `${head}${lines[0]}${each}${about}`.length <= ERROR_ROW_MAX) ?? places.at(-1) ?? '';
  const tail = `${place}${about}`;
  if (quote === undefined) return `${head}${fact.kind === 'error' ? 'a new error, whose text is left out' : 'a line'}${tail}`;
  const room = Math.max(QUOTE_MAX - head.length - tail.length, ROW_MAX / 2);
  const message = clipped(fitting(lines, room, ' | ') ?? '', room);
  return `${head}${message}${tail}`;
}

interface ProbeRow {
  readonly text: string;
  /** The program has said something of its own in its answer. */
  readonly hasBody: boolean;
}

export function describeProbe(account: Recorded, now: number): ProbeRow | undefined {
  const probe = account.facts?.find(({ kind, isCalm }) => kind === 'probe' && !isCalm);
  if (probe === undefined) return undefined;
  const own = (probe.quote ?? []).filter((line) => !isStockPage(line));
  const text = [...(probe.isElsewhere ? [probe.subject] : []), short(sayAbout(probe, now, account)), ...own].join(': ');
  return { text: clipped(text, ROW_MAX), hasBody: own.length > (probe.code === 'fact.probe-fails' ? 1 : 0) };
}

/** Each row has the most telling fact of its kind, and the others as far as they fit. */
export function describeOtherFacts(
  account: Recorded,
  now: number,
): Readonly<Record<'differs' | 'waiting' | 'system' | 'change', string | undefined>> {
  const rows = accountRows(account, now);
  const textOf = (some: readonly AccountRow[], max: number): string | undefined =>
    fitting([...new Set(some.map((row) => messageIn(short(said(row)))))], max);
  const changes = rows.filter(({ source, code }) => source === 'change' || code?.startsWith('evidence.change'));
  const dated = withEachEditOnce(
    changes.filter(({ code }) => code !== 'evidence.changed'),
    account,
  );
  // The server's own line about a refusal is often part of its caller's error.
  const isQuoted = ({ text }: AccountRow): boolean =>
    quotedErrors(account, now).some((error) => messageOf(error).includes(messageIn(text)));
  const waits = rows.filter(({ source }) => source === 'waiting').sort((a, b) => rankOfWait(a) - rankOfWait(b));
  const state = rows.filter(
    (row) =>
      row.fact === undefined && !['log', 'probe'].includes(row.source) && !changes.includes(row) && !NEEDLESS.has(row.code),
  );
  return {
    differs: textOf(
      rows.filter(({ source }) => source === 'differs'),
      QUOTE_MAX,
    ),
    waiting: textOf(waits, QUOTE_MAX),
    system: textOf(
      state.filter((row) => !isQuoted(row)),
      ROW_MAX,
    ),
    change: textOf(dated.length > 0 ? dated : changes, QUOTE_MAX),
  };
}

/** Each component that uses a file reports its edit. That of the blamed component stays, or else one that is linked. */
function withEachEditOnce(changes: readonly AccountRow[], { rootCause }: Recorded): readonly AccountRow[] {
  const valuesOf = ({ values }: AccountRow): NonNullable<Coded['values']> => (values?.change as Coded | undefined)?.values ?? {};
  const rankOf = (row: AccountRow): number =>
    row.code === 'fact.unblamed' ? 2 : Number(valuesOf(row).component !== rootCause?.change?.component);
  const kept = firstOfEach(
    changes.toSorted((a, b) => rankOf(a) - rankOf(b)),
    (row) => (typeof valuesOf(row).file === 'string' ? `${valuesOf(row).file}` : row.text),
  );
  return changes.filter((row) => kept.includes(row));
}

/** Who holds a lock says more than who waits, and that says more than who is connected. */
const rankOfWait = ({ fact }: AccountRow): number =>
  fact?.code?.startsWith('fact.') ? 0 : fact?.code === 'evidence.connection-holders' ? 2 : 1;

/** What the examination has missed matters only while the cause is in doubt. */
export function describeUnchecked({ rootCause, facts = [] }: Recorded): string | undefined {
  const fact = rootCause?.confidence === 'confirmed' ? undefined : facts.find(isUnchecked);
  return fact && `${short(said(fact))}${fact.isElsewhere ? ` (${fact.subject})` : ''}`;
}
