// Derives from the facts of one instance what links it to others: whom it calls, which of those calls fail, and since when.
import type { CallSigns, Outlook, Signs } from '@reknit/model';
import { isSlowerThanUsual } from './catalogue/network.js';
import { isIncidental, says } from './cause-entry.js';
import type { CauseFacts, DatabaseSession, LoggedError } from './facts.js';
import { CAUSES, type Candidate, findBest, wasTolerated } from './find-root-cause.js';
import { addressesIn, hostNameIn, portOf, socketsIn } from './log/mentions.js';
import { isOvertaken, withRelevantErrors } from './log/relevance.js';
import { isOfDatabase, ownProtocolOf, protocolIn } from './protocols.js';
import { blockersAmong, isBlocked } from './sessions.js';
import { isAwaited, isWaiting as waits } from './waiting.js';

/** These are found in the program, but often come from what it calls. */
const PASSED_ON: ReadonlySet<string> = new Set([
  'credentials-rejected',
  'schema-mismatch',
  'pool-exhausted',
  'overloaded',
  'clock-skew',
]);

/** Marks an address that means something on one machine only. */
export const onMachine = (address: string, machine: string): string =>
  /^(?:127\.|\*|\/)/.test(address) && !/@\w+$/.test(address) ? `${address}@${machine}` : address;

const mentionsOf = (error: LoggedError): readonly string[] => [...addressesIn(error), ...socketsIn(error)];

export function outlookOf(collected: CauseFacts): Outlook {
  const facts = withRelevantErrors(collected);
  const { at, traffic, changes, clockOffsetMs, settings, startedAt } = facts;
  const best = findBest(facts);
  const errors = facts.errors.filter((error) => !isIncidental(error, facts) && !wasTolerated(error, facts));
  const isWaiting = waits({ ...facts, errors }) || errors.some((error) => says(error, /\b504\b/));
  const state = stateOf(facts);
  const troubleAt = state === 'failing' ? facts.wellUntil : best?.error?.firstAt;
  const protocol = best?.error && protocolIn(best.error);
  const signs: Signs = {
    state,
    ownCause: facts.reported === undefined || facts.reported.location === 'dependency' ? best && ownCauseIn(best) : 'shows',
    clues: CAUSES.flatMap(({ name, clue }) => (clue && errors.some((error) => says(error, clue)) ? name : [])),
    serves: ownProtocolOf(facts),
    errorProtocol: isOfDatabase(protocol) ? protocol : undefined,
    isWaiting,
    isPartial: facts.isPartial,
    troubleMs: troubleAt && at - troubleAt,
    errorMs: best?.error?.began && at - best.error.began.to,
    causeSeenMs: facts.reported === undefined ? best && Math.max(0, at - (best.error?.lastAt ?? at)) : 0,
    isProxy: facts.isProxy && facts.probe?.outcome !== 'refused',
    listensAt: traffic?.listensNow,
    upMs: startedAt && at - startedAt,
    changedMs: changes[0] && at - changes[0].at,
    clockOffsetMs,
    isLoopbackOnly: traffic?.isLoopbackOnly,
    clients: facts.clients && facts.clients.connections + facts.clients.queued,
    sessions: sessionsOf(facts),
    settings,
  };
  // A database calls no program, whatever its errors or a shared env file name.
  if (facts.isDatabase) return { signs, calls: [], words: [], timeline: facts.timeline };
  // An error without an address still points at the server that was measured to be at fault.
  const proven = best?.finding.support === 'confirmed' && best.error !== undefined ? best.finding.blamed : undefined;
  const withProof = (call: Outlook['calls'][number]): Outlook['calls'][number] =>
    call.sign === undefined && proven?.kind === 'address' && proven.name === call.address ? { ...call, sign: 'named' } : call;
  const words = errors.flatMap(({ headline }) => headline.split(/[^\w-]+/));
  const away = collected.errors.filter((error) => error.countBefore === 0 && isOvertaken(error, collected)).flatMap(mentionsOf);
  return { signs, calls: callsOf(facts, errors, isWaiting, away).map(withProof), words, timeline: facts.timeline };
}

function stateOf({ state, caller, probe }: CauseFacts): Signs['state'] {
  const isAsked = state === 'well' || (state === 'failing' && caller !== undefined);
  if (!isAsked || (probe?.outcome ?? 'good') !== 'good') return 'failing';
  return isSlowerThanUsual(probe?.tookMs ?? 0, probe?.usualMs ?? 0) ? 'slow' : 'passing';
}

function ownCauseIn({ entry, finding: { support, location = entry.location } }: Candidate): Signs['ownCause'] {
  if (support === 'guessed' || location === 'dependency' || PASSED_ON.has(entry.name)) return undefined;
  return support === 'said' ? 'says' : 'shows';
}

function sessionsOf({ dependencies }: CauseFacts): Signs['sessions'] {
  const { sessions: all, slowCommand } = dependencies.find(({ relation }) => relation === 'self')?.database ?? {};
  if (slowCommand !== undefined) return { blocked: [], blocking: [portOf(slowCommand.client)], all: [] };
  if (all === undefined) return undefined;
  const ports = (some: readonly DatabaseSession[]): readonly number[] =>
    some.map(({ clientPort }) => clientPort).filter((port) => port > 0);
  return { blocked: ports(all.filter(isBlocked)), blocking: ports(blockersAmong(all)), all: ports(all) };
}

function callsOf(
  facts: CauseFacts,
  errors: readonly LoggedError[],
  isWaiting: boolean,
  away: readonly string[],
): Outlook['calls'] {
  const { machine = '', declared = [], resolved = {}, subjects = {}, seen = [] } = facts.traffic ?? {};
  // The name of a container that is down does not resolve, and such an error has no port.
  const calledIn = (error: LoggedError): readonly string[] => [
    ...mentionsOf(error),
    ...[hostNameIn(error) ?? ''].filter((name) => Object.hasOwn(subjects, name)),
  ];
  const [named, logged] = [errors.flatMap(calledIn), facts.errors.flatMap(calledIn)];
  const isCut = errors.some((error) => mentionsOf(error).length === 0 && says(error, /connect|time|unreachable/i));
  return [...new Set([...facts.peers.map(({ address }) => address), ...declared, ...logged, ...away])].map((address) => {
    const peer = facts.peers.find((each) => each.address === address);
    const { connections = 0, usualConnections = 0, ports = [], retransmitting = 0, reach, isDroppedHere } = peer ?? {};
    const isNamed = named.includes(address);
    const signs: readonly (readonly [CallSigns['sign'], boolean])[] = [
      ['tolerated', !isNamed && logged.includes(address)],
      ['lost', (isNamed || isCut || isWaiting) && (retransmitting > 0 || reach === 'silent')],
      ['refused', (isNamed || isCut) && reach === 'refused'],
      ['named', isNamed],
      ['waiting', isWaiting && isAwaited(address, facts)],
    ];
    const sign = signs.find(([, holds]) => holds)?.[0];
    const namedAt = errors.filter((error) => calledIn(error).includes(address)).map(({ lastAt }) => lastAt);
    const isKnown = peer !== undefined || declared.includes(address) || seen.includes(address);
    return {
      address: onMachine(resolved[address] ?? address, machine),
      ...(Object.hasOwn(subjects, address) && { subject: subjects[address] }),
      sign,
      isKnown,
      ...(isNamed && { namedMs: Math.max(0, facts.at - Math.max(...namedAt)) }),
      ...(away.includes(address) && { wasAway: true }),
      isDroppedHere,
      connections,
      usualConnections,
      ports,
    };
  });
}
