// Decides which of the services that a program calls an error is about. One that is named wrongly costs more time than none.
import { type Message, say } from '@reknit/base/codes';
import type { Finding } from './cause-entry.js';
import type { CauseFacts, DependencyFacts, LoggedError, PeerFacts } from './facts.js';
import { addressesIn } from './log/mentions.js';
import { isOfDatabase, type Protocol, protocolIn, protocolOf } from './protocols.js';

export interface Callee {
  /** Words such as "its dependency api". */
  readonly words: Message;
  readonly blamed?: Finding['blamed'];
  readonly peer?: PeerFacts | undefined;
  readonly dependency?: DependencyFacts | undefined;
}

export const blameComponent = ({ name, relation, addresses }: DependencyFacts): Finding['blamed'] =>
  relation === 'self'
    ? undefined
    : relation === 'outside'
      ? { kind: 'address', name: addresses[0]! }
      : { kind: 'component', name };

export const componentCallee = (dependency: DependencyFacts): Callee => ({
  words: say(dependency.relation === 'called' ? 'term.undeclared-dependency' : 'term.dependency', { name: dependency.name }),
  blamed: blameComponent(dependency),
  dependency,
});

export const othersOf = ({ dependencies }: CauseFacts): readonly DependencyFacts[] =>
  dependencies.filter(({ relation }) => relation !== 'self' && relation !== 'outside');

export function calleeAt(address: string, facts: CauseFacts): Callee {
  const dependency = othersOf(facts).find(({ addresses }) => addresses.includes(address));
  const peer = facts.peers.find((each) => each.address === address);
  if (dependency !== undefined) return { ...componentCallee(dependency), peer };
  return { words: say('term.dependency-at', { address }), blamed: { kind: 'address', name: address }, peer };
}

/** Returns undefined unless all are the same service. */
export const theOneOf = (callees: readonly Callee[]): Callee | undefined =>
  new Set(callees.map(({ blamed }) => `${blamed?.kind} ${blamed?.name}`)).size === 1 ? callees.at(-1) : undefined;

const protocolOfCallee = ({ dependency, blamed }: Callee): Protocol | undefined =>
  protocolOf({
    programs: dependency?.programs,
    setting: dependency?.database?.connections?.setting,
    addresses: dependency?.addresses ?? [blamed?.name ?? ''],
  });

/**
 * Finds the service that an error is about: the one whose address it has, the one that was measured to be at fault, or the one
 * database that is known to speak its protocol. That a service is the only one seen or declared says nothing about it, because a
 * brief call is never seen, and need not be declared.
 */
export function calleeOf(error: LoggedError, facts: CauseFacts, isSuspect: (callee: Callee) => boolean = () => false): Callee {
  const named = addressesIn(error).map((address) => calleeAt(address, facts));
  if (named.length > 0) return named.find(isSuspect) ?? named[0]!;
  const protocol = protocolIn(error);
  const addresses = [...(facts.traffic?.declared ?? []), ...facts.peers.map(({ address }) => address)];
  const fitting = [...othersOf(facts).map(componentCallee), ...addresses.map((address) => calleeAt(address, facts))].filter(
    (callee) => protocol === undefined || (protocolOfCallee(callee) ?? protocol) === protocol,
  );
  const suspect = theOneOf(fitting.filter(isSuspect));
  if (suspect !== undefined || !isOfDatabase(protocol)) return suspect ?? { words: say('term.some-dependency') };
  const speaker = theOneOf(fitting.filter((callee) => protocolOfCallee(callee) === protocol));
  return speaker ?? { words: say('term.some-server', { protocol }) };
}
