// Takes the base facts from what an examination has collected. It does not know the verdict, so no verdict can hide one.
import { cleaned, type Message, type Said, say } from '@reknit/base/codes';
import type { BaseFact } from '@reknit/model';
import { type RecentChange, SUSPECTED_MS } from '@reknit/model';
import { isSlowerThanUsual } from './catalogue/network.js';
import { CURRENT_MS, describeProcess, describeSpan, isSilent } from './cause-entry.js';
import type { CauseFacts, DependencyFacts, LoggedError } from './facts.js';
import { presentableLine } from './find-root-cause.js';
import { errorBlocksIn, mostTellingOf } from './log/error-blocks.js';
import { SERVER_ERROR } from './log/lines.js';
import type { NewLine } from './log/new-lines.js';
import { hasCeased, isNews, wasOutlived } from './log/relevance.js';
import { differencesIn } from './picture/differences.js';
import { blockersAmong, isBlocked } from './sessions.js';
import { waitingIn } from './waiting.js';

type Found = Omit<BaseFact, 'subject'>;

const ERRORS_MAX = 3;
const OUTPUT_MAX = 2;
const QUOTED_LINES_MAX = 6;
const CHANGES_MAX = 3;
const WAITING_MAX = 3;
const DIFFERENCES_MAX = 3;
/** A change is told for longer than it is suspected, because a person may know of a link that Reknit does not. */
const CHANGE_TOLD_MS: number = 4 * SUSPECTED_MS;

/** The message of most errors repeats these properties, and the frames say the rest. */
const REDUNDANT = /^(?:code|errno|path|address|port|host|hostname): |^(?:Stack trace:|Require stack:|thrown in )/;

/** The texts are not redacted yet. */
export function baseFactsOf(facts: CauseFacts): readonly BaseFact[] {
  const found = [...errorsIn(facts), ...probeIn(facts), ...differencesOf(facts), ...waitsIn(facts), ...changesIn(facts)];
  return found.map((each) => ({ subject: facts.subject, ...each }));
}

/** Makes a fact fit to be shown. A path is shortened after its redaction, because half a secret would not be recognised. */
export function presentableFact(fact: BaseFact, redact: (text: string) => string): BaseFact {
  const clean = (text: string): string => presentableLine(text, redact);
  const { quote, frames, requests } = fact;
  return {
    ...cleaned(fact, clean),
    ...(quote && { quote: quote.map(clean) }),
    ...(frames && { frames: frames.map((frame) => clean(frame).replace(/^[^\s:]*\/(?=[^/\s]+\/[^/\s]+:\d)/, '')) }),
    ...(requests && { requests: requests.map(clean) }),
  };
}

/** A status in an access log says less than any message. */
const weightOf = ({ severity, headline }: LoggedError): number =>
  headline.startsWith(SERVER_ERROR) ? 2 : ['trace', 'error'].indexOf(severity);

const repeatsProbe = ({ source, headline, requests = [] }: LoggedError, { probe }: CauseFacts): boolean =>
  source === 'probe' || (headline.startsWith(SERVER_ERROR) && requests.every((path) => path === probe?.path));

/** The reason for a failed start counts as an error, whatever level the program has given it. */
function withMostTellingFirst(errors: readonly LoggedError[], { state, failedAtStart }: CauseFacts): readonly LoggedError[] {
  const telling = state === 'exited' && failedAtStart ? mostTellingOf(errors) : undefined;
  return telling === undefined ? errors : [{ ...telling, severity: 'error' }, ...errors.filter((each) => each !== telling)];
}

function errorsIn(facts: CauseFacts): readonly Found[] {
  const news = withMostTellingFirst(
    facts.errors.filter((error) => !repeatsProbe(error, facts) && isNews(error, facts)),
    facts,
  );
  const rankOf = (error: LoggedError): number => 3 * Number(hasCeased(error, facts)) + weightOf(error);
  const errors = news
    .filter(({ severity }) => severity !== 'remark')
    .sort((a, b) => rankOf(a) - rankOf(b) || Number(a.seenWellAt !== undefined) - Number(b.seenWellAt !== undefined));
  const remarks = news.filter(({ severity }) => severity === 'remark');
  const isExplained = errors.some((error) => rankOf(error) < 2);
  const lines = (isExplained ? [] : (facts.newLines ?? []))
    .filter(({ line }) => !isInOrder(facts) || /warn/i.test(line))
    .filter(({ line }) => !facts.errors.some(({ lines: known }) => known.includes(line.trim())))
    .map(({ line, count, lastAt }): Found => {
      return { kind: 'output', at: lastAt, ...say('fact.new-line', { count }), quote: [line] };
    });
  if (news.length + lines.length === 0) return lastLineIn(facts);
  return [
    ...errors.slice(0, ERRORS_MAX).map((error) => ofError(error, facts)),
    ...[...remarks.map((error) => ofError(error, facts)), ...lines].slice(0, OUTPUT_MAX),
  ];
}

/** A program that hangs writes nothing new, but its last line tells what it was doing. */
function lastLineIn(facts: CauseFacts): readonly Found[] {
  if (facts.lastLine === undefined || isInOrder(facts) || isOfEarlierFailure(facts.lastLine, facts)) return [];
  return [{ kind: 'output', at: facts.lastLine.lastAt, ...say('fact.older-line'), quote: [facts.lastLine.line], isCalm: true }];
}

/** The program has served well since this error, and still answers. A warning may be about a setting, which lasts. */
const isOfEarlierFailure = ({ line, lastAt }: NewLine, facts: CauseFacts): boolean =>
  !isSilent(facts) &&
  (facts.wellUntil ?? 0) > lastAt + CURRENT_MS &&
  errorBlocksIn([line]).some(({ severity }) => severity !== 'remark');

function ofError(error: LoggedError, facts: CauseFacts): Found {
  const { severity, headline, lines, details = [], frames, request, requests = request === undefined ? [] : [request] } = error;
  const others = [...lines, ...details].filter((line) => !REDUNDANT.test(line));
  return {
    kind: severity === 'remark' ? 'output' : 'error',
    at: (wasOutlived(error, facts) ? error.readAt : undefined) ?? error.lastAt,
    ...frequencyOf(error, facts),
    quote: [...new Set([headline, ...others])].slice(0, QUOTED_LINES_MAX),
    ...(frames && { frames }),
    ...(requests.length > 0 && { requests }),
    ...(hasCeased(error, facts) && { isCalm: true }),
  };
}

function frequencyOf(error: LoggedError, facts: CauseFacts): Message {
  const { source, count, countBefore, firstAt, lastAt, seenWellAt } = error;
  if (source === 'system') return say('fact.at-start');
  if (facts.state === 'exited' && !wasOutlived(error, facts)) return say('fact.before-exit');
  if (seenWellAt !== undefined) return say('fact.known', { count, age: describeSpan(facts.at - seenWellAt) });
  if (count <= 1) return say('fact.once');
  return say(countBefore === 0 ? 'fact.new' : 'fact.rare', { count, span: describeSpan(Math.max(1000, lastAt - firstAt)) });
}

const isSlow = ({ probe }: CauseFacts): boolean => isSlowerThanUsual(probe?.tookMs ?? 0, probe?.usualMs ?? 0);
const isInOrder = (facts: CauseFacts): boolean => facts.state === 'well' && !isSlow(facts);

function probeIn(facts: CauseFacts): readonly Found[] {
  if (facts.probe === undefined) return [];
  const { outcome, detail, body, path, tookMs = 0, usualMs = 0 } = facts.probe;
  const [probe, took] = [{ kind: 'probe', at: facts.at }, describeSpan(tookMs)] as const;
  if (facts.probe.isImpaired) return [{ ...probe, ...say('fact.probe-finds', { took }), quote: [detail] }];
  if (outcome === 'good')
    return isSlow(facts)
      ? [{ ...probe, ...say('fact.probe-slow', { took, usual: describeSpan(usualMs) }) }]
      : [{ ...probe, ...say('fact.probe-passes', { took }), isCalm: true }];
  if (outcome === 'silent') return [{ ...probe, ...say('fact.probe-silent', { took }) }];
  const status = path === undefined ? undefined : /^[3-5]\d\d\b/.exec(detail)?.[0];
  const quote = [...(status === undefined ? [detail] : []), ...(body && body.trim() !== detail ? [body] : [])];
  const told =
    status === undefined ? say('fact.probe-fails', { took }) : say('fact.probe-status', { status: Number(status), took });
  return [{ ...probe, ...told, ...(quote.length > 0 && { quote }) }];
}

const differencesOf = (facts: CauseFacts): readonly Found[] =>
  differencesIn(facts)
    .slice(0, DIFFERENCES_MAX)
    .map(({ isWeak, ...told }) => ({ kind: 'difference', at: facts.at, ...told, ...(isWeak && { isCalm: true }) }));

function waitsIn(facts: CauseFacts): readonly Found[] {
  const { at, process, dependencies } = facts;
  const lock = process?.awaitedLock;
  const told: readonly (Said & Pick<Found, 'quote'>)[] = [
    ...dependencies.flatMap(blockersIn),
    ...(lock ? [say('fact.awaits-lock', { path: lock.path, holder: describeProcess(lock.holder) })] : []),
    ...waitingIn(facts).map(({ source: _, ...line }) => line),
  ];
  return told.slice(0, WAITING_MAX).map((each) => ({ kind: 'waiting', at, ...each }));
}

/** Returns the session that others wait for, and that waits for nobody itself. */
function blockersIn({ name: database, database: activity }: DependencyFacts): readonly (Message & Pick<Found, 'quote'>)[] {
  const blocked = activity?.sessions.filter(isBlocked) ?? [];
  const [holder] = blockersAmong(activity?.sessions ?? []);
  if (holder === undefined) return [];
  const { id: session, client, state, stateMs, statement } = holder;
  const values = { database, session, client, state, duration: describeSpan(stateMs), count: blocked.length };
  return [
    {
      ...say(activity?.isFromTitles ? 'fact.blocking-session.likely' : 'fact.blocking-session', values),
      ...(statement !== '' && { quote: [statement] }),
    },
  ];
}

function changesIn({ subject, at, onset = at, timeline, changes: files }: CauseFacts): readonly Found[] {
  const component = subject.replace(/-\d+$/, '');
  // The search of the catalogue also covers data that cannot be parsed, and a declaration that no rollout has brought.
  const edits = files.map(({ what, at: from }): RecentChange => ({ kind: 'edit', what: [what], from }));
  const told = (timeline?.changes.length ? timeline.changes : edits)
    .filter(({ from }) => from >= onset - CHANGE_TOLD_MS)
    .toSorted((a, b) => b.from - a.from)
    .map((change): Found => ({ kind: 'change', at: change.writtenAt ?? change.from, ...sayChange(change, component) }));
  // An edit is listed for each time that it was read.
  const isFirst = ({ at: time, values }: Found, index: number): boolean =>
    told.findIndex((each) => each.at === time && each.values?.file === values?.file) === index;
  return told.filter(isFirst).slice(0, CHANGES_MAX);
}

function sayChange({ kind, what, revision }: RecentChange, component: string): Message {
  if (kind === 'job') return say('term.change-job', { component });
  if (kind === 'restart') return say('term.change-restart', { component });
  if (kind === 'container') return say('term.change-container', { component, what });
  if (kind === 'deploy') return say('term.change-deploy', { component, revision, what });
  return say('term.change-edit', { component, file: what[0] ?? say('term.some-file') });
}
