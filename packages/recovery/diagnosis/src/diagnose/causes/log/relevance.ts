// Decides which lines of a log are evidence at all. A word counts only in a line that reports an error of this failure.
import type { Millis } from '@reknit/base';
import { anyOf, CURRENT_MS, pathsOf } from '../cause-entry.js';
import type { CauseFacts, LoggedError } from '../facts.js';
import { addressesIn, canonicalAddress, socketsIn } from './mentions.js';

/** The first of these words is the level of a line. PostgreSQL repeats a client's text under the last four. */
const LEVEL = /\b(?:(HINT|NOTICE|DETAIL|CONTEXT|STATEMENT|QUERY): {2}|ERROR|FATAL|PANIC|WARNING|LOG)/;
/** It warns of what might happen. */
const HYPOTHETICAL = /\b(?:may|might|can|could) (?:also )?(?:fail|cause|lead|result)\b|\b(?:possibly|potentially) corrupt/i;
/** It has helped itself, or it is in the midst of an orderly start or stop. */
const ROUTINE =
  /[,;] (?:using|assuming|ignoring|falling back|defaulting) |\bis (?:starting up|shutting down)|\b(?:code|status) 143\b|\bSIGTERM\b|signal:? 15\b/i;
/** Reknit gives each instance of a database its role, and points it at no upstream meanwhile. The roles have their own diagnosis. */
const OF_ROLES =
  /\b(?:master|primary|replica|replication|p?sync|walreceiver|WAL stream)\b|administrator command|system is (?:starting up|shutting down)/i;
const OF_CONNECTION = /connect|socket|reset by|hang up|closed|administrator command|system is /i;
/** A server removes its Unix socket when it stops, so its callers miss a file instead of being refused. */
export const NO_SOCKET: RegExp = /(?:\.sock|\.s\.PGSQL).{0,40}(?:no such file|ENOENT|\(2\))/;
/** A caller logs these while its callee is away. */
const REFUSED = anyOf(
  /ECONNRE(?:FUSED|SET)|connection ?(?:refused|reset)|socket hang up|closed (?:the )?connection|connect ENOENT|no live upstreams/,
  NO_SOCKET,
);
/** Two readings of a log may split the errors of one request. */
const CEASED_MS: Millis = 2000;

function isCommentary({ headline, severity, source }: LoggedError): boolean {
  if (source !== 'log' || severity === 'trace') return false;
  return LEVEL.exec(headline.slice(0, 120))?.[1] !== undefined || (severity === 'remark' && HYPOTHETICAL.test(headline));
}

/** Such a line matters only if it keeps coming, or if the program ends with it. */
const isRoutine = ({ headline, severity, source, count, linesAfter }: LoggedError, { state }: CauseFacts): boolean =>
  source === 'log' && severity !== 'trace' && count < 3 && !(state === 'exited' && linesAfter <= 1) && ROUTINE.test(headline);

/** PostgreSQL logs this for each session when it is stopped. The log is read a little after the next process has started. */
const isOfLastStop = ({ headline, source, lastAt }: LoggedError, { state, caller, startedAt = 0 }: CauseFacts): boolean =>
  source === 'log' &&
  state !== 'exited' &&
  caller !== undefined &&
  lastAt < startedAt + CURRENT_MS &&
  /FATAL: {2}terminating connection due to administrator command/.test(headline);

export const isOwnDoing = ({ headline }: LoggedError, { isDatabase = false }: CauseFacts): boolean =>
  isDatabase && OF_ROLES.test(headline) && OF_CONNECTION.test(headline);

/** A proxy that cannot reach its upstream answers 502 to 504. It logs nothing for the errors that it passes on. */
const passesAnswerOn = ({ isProxy, probe }: CauseFacts): boolean =>
  isProxy === true && probe?.outcome === 'bad' && /^(?!50[234])\d{3}\b/.test(probe.detail);

/** The server that this error is about runs, and listens elsewhere. */
export const isMisdirected = (error: LoggedError, { picture }: CauseFacts): boolean =>
  picture?.misdirections?.some(({ asked, taker }) => {
    const named = [...addressesIn(error), ...socketsIn(error)];
    return taker === undefined && (named.length === 0 || named.includes(canonicalAddress(asked)));
  }) === true;

/** The socket that this error names is still gone. */
const missesSocket = (error: LoggedError, facts: CauseFacts): boolean =>
  pathsOf(error, facts).some(({ named, exists }) => !exists && socketsIn(error).includes(named));

/** A callee was away for a moment, as for a deploy, and the program has been failing with another error since. */
export function isOvertaken(error: LoggedError, facts: CauseFacts): boolean {
  const { errors, peers, dependencies } = facts;
  const isRefusal = ({ lines }: LoggedError): boolean => lines.some((line) => REFUSED.test(line));
  if (error.source !== 'log' || !isRefusal(error) || isMisdirected(error, facts)) return false;
  if (peers.some(({ reach = 'accepted' }) => reach !== 'accepted') || missesSocket(error, facts)) return false;
  if (dependencies.some(({ state }) => state === 'down' || state === 'failing')) return false;
  if (passesAnswerOn(facts) && facts.at - error.lastAt > CEASED_MS) return true;
  return errors.some(
    (each) => each.source === 'log' && each.severity !== 'remark' && !isRefusal(each) && each.lastAt > error.lastAt + CEASED_MS,
  );
}

export const withRelevantErrors = (facts: CauseFacts): CauseFacts => ({
  ...facts,
  errors: facts.errors.filter(
    (error) => ![isCommentary, isRoutine, isOfLastStop, isOwnDoing, isOvertaken].some((holds) => holds(error, facts)),
  ),
});

/** The program passed its probes, or served its clients, after the last of these errors, and has not repeated it while it fails. */
export function wasSurvived({ source, lastAt }: LoggedError, { state, probe, unserved, wellUntil = 0 }: CauseFacts): boolean {
  if (source !== 'log' || state === 'exited') return false;
  if (probe !== undefined && probe.outcome !== 'good') return wellUntil > lastAt + CEASED_MS;
  // Clients show the beginning of a failure less exactly than a probe.
  return unserved !== undefined && wellUntil > lastAt + CURRENT_MS;
}

/** True if a person who reads the log would count it to this failure. */
export const isNews = (error: LoggedError, facts: CauseFacts): boolean =>
  ![isCommentary, isRoutine, isOfLastStop, isOwnDoing].some((holds) => holds(error, facts));

/** The program passed its probes after this error, so it did not exit with it. */
export const wasOutlived = ({ readAt, linesAfter }: LoggedError, { state, wellUntil = 0 }: CauseFacts): boolean =>
  state === 'exited' && readAt !== undefined && linesAfter > 0 && wellUntil > readAt + CEASED_MS;

/** It describes the past, as a refused connection does once the deploy of the callee is over. */
export function hasCeased(error: LoggedError, facts: CauseFacts): boolean {
  const { at, state, peers, dependencies } = facts;
  if (state === 'exited') return wasOutlived(error, facts);
  if (error.source !== 'log' || at - error.lastAt <= CEASED_MS) return false;
  const isAnswered =
    peers.length > 0 &&
    !missesSocket(error, facts) &&
    peers.every(({ reach = 'accepted' }) => reach === 'accepted') &&
    dependencies.every((each) => each.state !== 'down');
  if (isAnswered && !isMisdirected(error, facts) && error.lines.some((line) => REFUSED.test(line))) return true;
  return isOvertaken(error, facts) || wasSurvived(error, facts) || (state === 'well' && at - error.lastAt > CURRENT_MS);
}
