// Asks every entry of the catalogue, and chooses the finding with the best support.

import { printable } from '@reknit/base';
import { cleaned, codeAndValues, type Message, say, TEXTS } from '@reknit/base/codes';
import type { CauseEvidence, ReportedCause, RootCause } from '@reknit/model';
import { describeExit } from '@reknit/model';
import { databaseConnections, databaseLock, schemaMismatch, writesRefused } from './catalogue/databases.js';
import { badConfiguration, configFilesIn, isBug, missingVariable, newError, wrongRuntime } from './catalogue/deployment.js';
import { busyLoop, cpuStarved, deadlock, STARVED_SHARE_MAX, signalled, wasKilled } from './catalogue/execution.js';
import { busiestClientIn, overloaded } from './catalogue/host.js';
import { ANSWERS_BADLY, credentialsRejected, dependencyDown, dependencySlow, UNREACHABLE } from './catalogue/network.js';
import { descriptorsExhausted, poolExhausted } from './catalogue/resources.js';
import { diskFull, inodesExhausted, LACKS_PRIVILEGE, otherFullDisksIn } from './catalogue/storage.js';
import {
  type CauseEntry,
  CURRENT_MS,
  describeSpan,
  type Explanation,
  explanationOf,
  type Finding,
  isCurrent,
  isIncidental,
  isWarning,
  quote,
  says,
  system,
} from './cause-entry.js';
import { ENTRIES } from './entries.js';
import type { CauseFacts, LoggedError } from './facts.js';
import { SERVER_ERROR } from './log/lines.js';
import { addressesIn } from './log/mentions.js';
import { asSeenByWriter, isRelayed } from './log/relayed.js';
import { wasSurvived, withRelevantErrors } from './log/relevance.js';
import { serverAnswerIn } from './log/server-answers.js';
import { isOfDatabase, protocolOf } from './protocols.js';
import { ruledOutIn } from './ruled-out.js';

export const CAUSES: readonly (CauseEntry & { readonly nextStep: string })[] = ENTRIES.map((entry) => ({
  ...entry,
  nextStep: TEXTS[`fix.${entry.name}`],
}));

const RANKS: Readonly<Record<Finding['support'], number>> = { confirmed: 30, observed: 20, said: 10, guessed: 0 };
/** An error of a callee may come this long before the last good probe of its caller. */
const LEAD_MS = 3000;
/** An agent that keeps up reads a log more often than this. */
const READING_MS_MAX = 6000;
const TEXT_CHARACTERS_MAX = 300;

/** A server logs these about its clients. */
const REFUSALS: readonly CauseEntry[] = [credentialsRejected, schemaMismatch, databaseConnections, databaseLock, writesRefused];
/** PostgreSQL logs each statement that it rejects at this level. Unless the text tells of the server's trouble or limits, the client is wrong. */
const REJECTED_STATEMENT =
  /\bERROR: {2}(?!could not (?!create unique|determine|identify|serialize)|out of |nextval: |canceling |invalid (?:page|memory)|missing chunk|cache lookup|unexpected )\S/;
const OF_CLIENTS: readonly CauseEntry[] = [overloaded, databaseConnections, descriptorsExhausted, poolExhausted];
/** A server logs this when its caller gives up or is restarted, so it is an effect. */
const CLIENT_LEFT =
  /broken ?pipe|\bEPIPE\b|reset by peer|ClientAbort|(?:from|to|on) client\b|client (?:prematurely )?(?:closed|disconnected|unexpected)/i;

/** nginx says with these words that an error has happened between it and the server behind it. */
const AT_UPSTREAM = /\b(?:from|to) upstream\b/;

export interface Candidate {
  readonly entry: CauseEntry;
  readonly finding: Finding;
  readonly error?: LoggedError;
}

export function findBest(collected: CauseFacts): Candidate | undefined {
  const facts = withRelevantErrors(collected);
  const all = ENTRIES.flatMap((entry) => candidatesOf(entry, facts));
  return all
    .filter((each) => !yieldsToHeld(all, each, facts))
    .map((each) => inViewOf(all, each, facts))
    .map(withRelayedError)
    .filter((each) => !facts.isPartial || standsWithoutTheRest(each, facts))
    .sort((a, b) => rankOf(b, facts) - rankOf(a, facts))[0];
}

/** These say nothing about what the program does next. */
const NOT_HELD: readonly CauseEntry[] = [newError, signalled];

/** Only better evidence replaces a cause. The load of a host comes and goes, and may be an effect of the failure. */
function yieldsToHeld(all: readonly Candidate[], { entry, finding, error }: Candidate, facts: CauseFacts): boolean {
  const held = ENTRIES.find(({ name }) => name === facts.heldCause);
  if (held === undefined || held === entry || NOT_HELD.includes(held) || error !== undefined) return false;
  // A new process computes during its start, and has not met the fault yet.
  if (entry === cpuStarved || entry === busyLoop)
    return facts.state === 'starting' || (!facts.process?.isThrottled && (facts.process?.runningShare ?? 0) <= STARVED_SHARE_MAX);
  const isStillSeen = all.some((each) => each.entry === held && each.finding.support === 'observed');
  return entry.location === 'host' && held.location !== 'host' && finding.support === 'observed' && isStillSeen;
}

/** Whatever such an error tells, it has happened in the application. */
function withRelayedError(candidate: Candidate): Candidate {
  const { error, finding } = candidate;
  if (error === undefined || !isRelayed(error)) return candidate;
  const summary = say('cause.relayed', { cause: finding.summary });
  return { ...candidate, finding: { ...finding, summary, location: 'dependency' } };
}

/**
 * What a log says, or what is merely guessed, holds only while no fact refutes or outranks it. If facts are missing, only a
 * measurement names a cause, and the error is quoted otherwise.
 */
function standsWithoutTheRest({ entry, finding: { support }, error }: Candidate, facts: CauseFacts): boolean {
  const { isLogUnread, isProxy } = facts;
  if (entry === newError) return true;
  // Quoting such an error as new would blame the proxy, also for a restart of its upstream.
  if (isProxy && entry === dependencyDown && error !== undefined && says(error, AT_UPSTREAM)) return true;
  // The log may tell of a bug that has nothing to do with the dependency.
  if (isLogUnread && error === undefined && entry.location === 'dependency') return false;
  // A deadlock is inferred from the connections that were not seen.
  return support === 'confirmed' || (support === 'observed' && entry !== deadlock);
}

/** Returns undefined if the cause is unknown. */
export function findRootCause(facts: CauseFacts): RootCause | undefined {
  const best = findBest(facts);
  const { reported } = facts;
  if (reported !== undefined && (reported.confidence === 'confirmed' || best?.finding.support !== 'confirmed'))
    return fromDriver(reported);
  return best && describe(best, facts);
}

/** An examination that ran out of time refutes nothing, so its files and disks are taken to be as a recent one saw them. */
export function withEarlierFacts(facts: CauseFacts, earlier: Pick<CauseFacts, 'at' | 'disks' | 'paths'> | undefined): CauseFacts {
  if (!facts.isPartial || earlier === undefined || facts.at - earlier.at > CURRENT_MS || facts.disks.length > 0) return facts;
  return { ...facts, disks: earlier.disks, paths: facts.paths.length > 0 ? facts.paths : earlier.paths };
}

function candidatesOf(entry: CauseEntry, facts: CauseFacts): readonly Candidate[] {
  const { clue } = entry;
  const errors = clue === undefined || wasKilled(facts) ? [] : facts.errors.filter((error) => says(error, clue));
  // Of several plain errors the first gives the reason, and the others its consequences.
  const ordered =
    entry === newError ? [...errors.filter(({ severity }) => severity === 'trace'), ...[...errors].reverse()] : errors;
  const candidates = [
    ...ordered.map((error) => ({ entry, error, finding: entry.fromError?.(...asSeenByWriter(error, facts)) })),
    { entry, finding: entry.fromState?.(facts) },
  ].filter((each): each is Candidate => each.finding !== undefined);
  return candidates.filter((each) => isRelevant(each, facts));
}

/** A state that is merely nearby is no cause, and an instance that passes its probes gets the benefit of the doubt. */
function isRelevant({ entry, finding: { support }, error }: Candidate, facts: CauseFacts): boolean {
  const isAboutPeer = entry.location === 'dependency' && !REFUSALS.includes(entry);
  if (error !== undefined && isAboutPeer && isIncidental(error, facts)) return false;
  if (error !== undefined && support !== 'confirmed' && entry !== newError && wasSurvived(error, facts)) return false;
  if (error !== undefined && support !== 'confirmed' && isOfServer(entry, error)) return false;
  if (facts.state === 'well') return support === 'confirmed';
  if (facts.caller === undefined || support === 'confirmed' || (facts.probe?.outcome ?? 'good') !== 'good') return true;
  // The caller was still well when this error ceased.
  if (error !== undefined && error.lastAt < (facts.onset ?? 0) - LEAD_MS) return false;
  if (support !== 'guessed') return true;
  return error === undefined
    ? [dependencySlow, overloaded, diskFull, inodesExhausted].includes(entry)
    : !says(error, CLIENT_LEFT);
}

/** A database that lacks memory or a file says so to its client, which lacks neither. */
const isOfServer = (entry: CauseEntry, error: LoggedError): boolean =>
  entry.location !== 'dependency' &&
  ![...REFUSALS, newError].includes(entry) &&
  !says(error, LACKS_PRIVILEGE) &&
  serverAnswerIn(error) !== undefined;

/** The program handles this error and goes on, while it raises one for the bad answer of another service. */
function isOnlyWarnedOf(error: LoggedError, facts: CauseFacts): boolean {
  if (error.severity !== 'remark' || !isWarning(error) || !says(error, UNREACHABLE)) return false;
  const named = addressesIn(error);
  const isOfOther = (each: LoggedError): boolean => addressesIn(each).every((address) => !named.includes(address));
  return facts.errors.some(
    (each) => each.severity === 'trace' && isCurrent(each, facts) && says(each, ANSWERS_BADLY) && isOfOther(each),
  );
}

/** The probe passed in spite of this error, or the program handles it, so it probably fails for another reason. */
export function wasTolerated(error: LoggedError | undefined, facts: CauseFacts): boolean {
  const { probe, wellUntil = 0 } = facts;
  if (error !== undefined && isOnlyWarnedOf(error, facts)) return true;
  if (error === undefined || probe === undefined || probe.outcome === 'good') return false;
  return error.wasTolerated === true || (wellUntil > (error.began?.to ?? wellUntil) && hasRival(error, facts));
}

/** Its probes went on passing for a while after it had logged that this peer is away. */
const wasDoneWithout = ({ error }: Candidate, { wellUntil = 0, probe }: CauseFacts): boolean =>
  (probe?.outcome ?? 'good') !== 'good' && wellUntil - (error?.began?.to ?? wellUntil) > LEAD_MS;

/** A busy agent reads the log late, and then cannot tell whether the probe passed in spite of this error. */
function mayBeTolerated(error: LoggedError | undefined, facts: CauseFacts): boolean {
  return error?.began !== undefined && (facts.wellUntil ?? 0) - error.began.from > READING_MS_MAX && hasRival(error, facts);
}

/** This error is about a peer, and an exception that no entry knows has come with the failure. */
function hasRival(error: LoggedError, { errors, wellUntil = 0 }: CauseFacts): boolean {
  const suggested = (each: LoggedError): readonly CauseEntry[] =>
    ENTRIES.filter((entry) => entry !== newError && entry.clue !== undefined && says(each, entry.clue));
  return (
    suggested(error).some(({ location }) => location === 'dependency') &&
    errors.some((each) => each.severity === 'trace' && (each.began?.to ?? 0) > wellUntil && suggested(each).length === 0)
  );
}

/** The advice for a confirmed cause may remove or change something. */
const doubted = (finding: Finding, { name }: CauseEntry): Finding => ({
  ...finding,
  support: 'guessed',
  nextStep: say(`fix.${name}`),
});

/** That something outside is broken does not prove that the program fails because of it. */
function inViewOf(all: readonly Candidate[], candidate: Candidate, facts: CauseFacts): Candidate {
  const { entry, finding, error } = candidate;
  if (error !== undefined && (wasSurvived(error, facts) || isOnlyWarnedOf(error, facts)))
    return { ...candidate, finding: doubted(finding, entry) };
  if (finding.support !== 'confirmed' || (finding.location ?? entry.location) === 'process') return candidate;
  const hangs = all.some((each) => (each.entry === busyLoop || each.entry === deadlock) && each.finding.support === 'observed');
  // A dependency that merely fails at the same time proves nothing if the program gives another reason.
  const isCoincidence =
    error === undefined &&
    (entry === dependencyDown || entry === dependencySlow) &&
    all.some((each) => each.finding.support === 'said' && each.entry.location !== 'dependency' && each.entry !== poolExhausted);
  if (isCoincidence) return { ...candidate, finding: { ...finding, support: 'guessed' } };
  const hasBug = entry.location === 'dependency' && facts.errors.some((each) => each !== error && isBug(each));
  // A program that passes its probe without a peer may not need it.
  const isOptional =
    entry === dependencyDown &&
    ((facts.caller !== undefined && facts.probe?.outcome === 'good') || wasDoneWithout(candidate, facts));
  const isDoubtful = isOptional || hangs || hasBug || wasTolerated(error, facts) || mayBeTolerated(error, facts);
  return isDoubtful ? { ...candidate, finding: { ...finding, support: 'said' } } : candidate;
}

/** It has ceased, and another error keeps coming. A status in an access log is only the symptom. */
const hasGivenWay = ({ source, lastAt }: LoggedError, { errors }: CauseFacts): boolean =>
  source === 'log' &&
  errors.some(
    (other) =>
      other.severity !== 'remark' &&
      other.count >= 3 &&
      other.lastAt > lastAt + CURRENT_MS &&
      !other.headline.startsWith(SERVER_ERROR),
  );

/** An error counts for less if it is a warning, if it has ceased while others go on, or if the program ended with another one. */
function rankOf({ entry, finding, error }: Candidate, facts: CauseFacts): number {
  const { errors, state } = facts;
  const rank = RANKS[finding.support];
  if (error === undefined || finding.support === 'confirmed') return rank;
  if (wasTolerated(error, facts) || wasSurvived(error, facts)) return RANKS.guessed - (entry === newError ? 2 : 1);
  if (entry.location === 'dependency' && finding.support !== 'observed' && hasGivenWay(error, facts)) return RANKS.guessed - 1;
  const isOutlived = errors.some((other) =>
    state === 'exited'
      ? other.severity === 'trace' && other.linesAfter < error.linesAfter
      : other.source === 'log' && other.lastAt > error.lastAt + CURRENT_MS,
  );
  // Many programs complain once at every start, and go on.
  const isPassed = state === 'starting' && error.source === 'log' && error.count === 1 && errors.some(({ count }) => count >= 3);
  return rank - (isOutlived ? 2 : 0) - (isWarning(error) || (isPassed && finding.support === 'said') ? 1 : 0);
}

/** The operator of a proxy or a database has not written its code. An error that it relays is the application's. */
function generalStepOf({ name, serverStep }: CauseEntry, error: LoggedError | undefined, facts: CauseFacts): Message {
  const isServer = facts.isProxy || facts.isDatabase || isOfDatabase(protocolOf({ programs: facts.programs, addresses: [] }));
  return say((isServer && !(error && isRelayed(error)) ? serverStep : undefined) ?? `fix.${name}`);
}

function describe({ entry, finding, error }: Candidate, facts: CauseFacts): RootCause {
  const { blamed, location = entry.location, nextStep = generalStepOf(entry, error, facts) } = finding;
  const line = error && [error.headline, ...error.lines].find((each) => entry.clue?.test(each));
  const callsNobody = facts.peers.length === 0 || facts.dependencies.some(({ relation }) => relation === 'self');
  const isAboutClient = REFUSALS.includes(entry) || (error !== undefined && says(error, LACKS_PRIVILEGE));
  const isRejected = entry === newError && facts.probe?.outcome === 'good' && REJECTED_STATEMENT.test(error?.headline ?? '');
  const isRefusal = facts.caller !== undefined && callsNobody && (isRejected || (finding.support === 'said' && isAboutClient));
  const summary = isRefusal ? say('cause.refuses-callers', { cause: entry.name }) : finding.summary;
  const changes = [newError, badConfiguration, missingVariable, wrongRuntime].includes(entry) ? facts.changes.slice(0, 2) : [];
  const last = entry === badConfiguration && facts.state === 'exited' ? detailsOf(error, facts) : [];
  const evidence: readonly (CauseEvidence | undefined)[] = [
    error &&
      quote(error, line === undefined || error.source === 'system' || /^code: /.test(line) ? error.headline : line, facts.at),
    ...last.map((each) => quote(each, each.lines.join(' '), facts.at)),
    ...(finding.evidence ?? []),
    ...contextOf({ entry, finding }, facts),
    ...changes.map(
      ({ what, at }): CauseEvidence => ({
        source: 'history',
        ...say('evidence.changed', { what, age: describeSpan(facts.at - at) }),
      }),
    ),
    error === undefined ? symptomOf(facts) : undefined,
  ];
  return {
    name: entry.name,
    ...explanationOf({ summary, nextStep }),
    confidence: finding.support === 'confirmed' ? 'confirmed' : 'likely',
    location,
    ...(blamed && { blamed }),
    restartCures: location === 'process',
    evidence: evidence.filter((each) => each !== undefined),
  };
}

/**
 * A banner such as "FATAL CONFIG FILE ERROR" leaves the detail to a line nearby. One about another file is left out: nginx ends with
 * the name of its main file wherever the mistake is, and an edit of a quoted file would get the blame.
 */
function detailsOf(error: LoggedError | undefined, { errors }: CauseFacts): readonly LoggedError[] {
  const files = error === undefined ? [] : configFilesIn(error);
  const distanceOf = ({ linesAfter }: LoggedError): number => Math.abs(linesAfter - (error?.linesAfter ?? 0));
  const others = errors
    .filter((each) => each !== error && each.severity !== 'trace')
    .sort((a, b) => distanceOf(a) - distanceOf(b));
  const ofSameFile = others.filter((each) => configFilesIn(each).some((name) => files.includes(name)));
  const ofNoOther = others.filter((each) => files.length === 0 || configFilesIn(each).length === 0);
  return [...ofSameFile, ...ofNoOther].slice(0, 2);
}

function contextOf({ entry, finding }: Candidate, facts: CauseFacts): readonly (CauseEvidence | undefined)[] {
  if (OF_CLIENTS.includes(entry)) return [busiestClientIn(facts)];
  if (entry === diskFull && finding.support !== 'confirmed') return [otherFullDisksIn(facts)];
  if (entry !== newError) return [];
  const ruledOut = ruledOutIn(facts);
  return [otherFullDisksIn(facts), ruledOut && system(ruledOut)];
}

function symptomOf({ exit, probe }: CauseFacts): CauseEvidence | undefined {
  if (exit !== undefined) return system(describeExit(exit));
  return probe === undefined || probe.outcome === 'good' ? undefined : { source: 'probe', text: probe.detail };
}

function fromDriver({ confidence = 'likely', location = 'process', evidence = [], ...cause }: ReportedCause): RootCause {
  const restartCures = location === 'process';
  return { ...cause, confidence, location, restartCures, evidence: evidence.map((text) => ({ source: 'driver', text })) };
}

/** The text is shortened last, because half a secret would not be recognised. */
export function presentableLine(text: string, redact: (text: string) => string): string {
  const line = printable(redact(text).replace(/[\n\t]/g, ' '));
  return line.length > TEXT_CHARACTERS_MAX ? `${line.slice(0, TEXT_CHARACTERS_MAX - 1)}…` : line;
}

/** Makes the texts of a cause or notice fit to be shown. */
export function presentable<Told extends Explanation & Pick<RootCause, 'evidence' | 'blamed'>>(
  told: Told,
  redact: (text: string) => string,
): Told {
  const clean = (text: string): string => presentableLine(text, redact);
  const { evidence, blamed } = told;
  const { text: summary, values } = cleaned({ text: told.summary, ...codeAndValues(told) }, clean);
  const { text: nextStep, ...fix } = cleaned({ text: told.nextStep, ...told.coded?.nextStep }, clean);
  return {
    ...told,
    summary,
    ...(told.values && { values }),
    nextStep,
    ...(told.coded && { coded: { nextStep: fix } }),
    evidence: evidence.map((each) => cleaned(each, clean)),
    ...(blamed !== undefined && blamed.kind !== 'component' && { blamed: { ...blamed, name: clean(blamed.name) } }),
  };
}
