// Decides which of the services that a program calls an error is about. One that is named wrongly costs more time than none.
import { type Message, say } from '@reknit/base/codes';
import { anyOf, type Finding, says } from './cause-entry.js';
import type { CauseFacts, DependencyFacts, LoggedError, PeerFacts } from './facts.js';
import { addressesIn, portOf } from './log/mentions.js';
import { isRelayed } from './log/relayed.js';

export interface Callee {
  /** Words such as "its dependency api". */
  readonly words: Message;
  readonly blamed?: Finding['blamed'];
  readonly peer?: PeerFacts | undefined;
  readonly dependency?: DependencyFacts | undefined;
}

interface Protocol {
  /** That of its usual server. */
  readonly name?: string;
  /** What its servers and client libraries say. */
  readonly words: RegExp;
  readonly ports: readonly number[];
  /** The setting by which the driver of a managed server knows its limit on connections. */
  readonly setting?: string;
}

const WEB: Protocol = { words: /http|fetch|url|status/i, ports: [80, 443] };
const PROTOCOLS: readonly Protocol[] = [
  {
    name: 'PostgreSQL',
    words: anyOf(
      /psycopg|postgres|\bpg[x_:]|\bpq:|too many clients|connection slots|(?:lock|statement) timeout|\b(?:55P03|40P01|28P01|53300)\b/,
      /deadlock detected|could not obtain lock on|read-only transaction|password authentication|role "/,
    ),
    ports: [5432, 6432],
    setting: 'max_connections',
  },
  {
    name: 'Redis',
    words:
      /redis|max number of clients|WRONGPASS|NOAUTH|command not allowed|MISCONF|READONLY You|against a read only|NOREPLICAS|good replicas/i,
    ports: [6379],
    setting: 'maxclients',
  },
  {
    name: 'MySQL',
    words: /mysql|mariadb|lock wait timeout|deadlock found when|access denied for user|read-only option/i,
    ports: [3306],
  },
  WEB,
];

export const blameComponent = ({ name, relation }: DependencyFacts): Finding['blamed'] =>
  relation === 'self' ? undefined : { kind: 'component', name };

export const componentCallee = (dependency: DependencyFacts): Callee => ({
  words: say(dependency.relation === 'called' ? 'term.undeclared-dependency' : 'term.dependency', { name: dependency.name }),
  blamed: blameComponent(dependency),
  dependency,
});

export const othersOf = ({ dependencies }: CauseFacts): readonly DependencyFacts[] =>
  dependencies.filter(({ relation }) => relation !== 'self');

export function calleeAt(address: string, facts: CauseFacts): Callee {
  const dependency = othersOf(facts).find(({ addresses }) => addresses.includes(address));
  const peer = facts.peers.find((each) => each.address === address);
  if (dependency !== undefined) return { ...componentCallee(dependency), peer };
  return { words: say('term.dependency-at', { address }), blamed: { kind: 'address', name: address }, peer };
}

/** Returns undefined unless all are the same service. */
export const theOneOf = (callees: readonly Callee[]): Callee | undefined =>
  new Set(callees.map(({ blamed }) => `${blamed?.kind} ${blamed?.name}`)).size === 1 ? callees.at(-1) : undefined;

function protocolOf({ dependency, blamed }: Callee): Protocol | undefined {
  const addresses = dependency?.addresses ?? [blamed?.name ?? ''];
  return (
    PROTOCOLS.find(({ setting }) => setting !== undefined && setting === dependency?.database?.connections.setting) ??
    PROTOCOLS.find(({ ports }) => addresses.some((address) => ports.includes(portOf(address))))
  );
}

/** The address of a dependency on another host is not known here. If it is the only one declared, it is no second service. */
function declaredAddressesIn(facts: CauseFacts): readonly string[] {
  const declared = facts.traffic?.declared ?? [];
  const isRemote = othersOf(facts).some(({ relation, addresses }) => relation === 'declared' && addresses.length === 0);
  return isRemote && declared.length === 1 && !declared[0]!.startsWith('127.') ? [] : declared;
}

/**
 * Finds the service that an error is about: the one whose address it has, the one that was measured to be at fault, the one that
 * can speak its protocol, or the only one that the operator has declared. That a service is the only one seen says nothing, because
 * a brief call is never seen.
 */
export function calleeOf(error: LoggedError, facts: CauseFacts, isSuspect: (callee: Callee) => boolean = () => false): Callee {
  const named = addressesIn(error).map((address) => calleeAt(address, facts));
  if (named.length > 0) return named.find(isSuspect) ?? named[0]!;
  const protocol = PROTOCOLS.find(({ words }) => says(error, words));
  // The proxy does not know whom the application calls.
  if (isRelayed(error) && protocol?.name !== undefined) return { words: say('term.dependency', { name: protocol.name }) };
  const addresses = [...declaredAddressesIn(facts), ...facts.peers.map(({ address }) => address)];
  const fitting = [...othersOf(facts).map(componentCallee), ...addresses.map((address) => calleeAt(address, facts))].filter(
    (callee) => protocol === undefined || (protocolOf(callee) ?? protocol) === protocol,
  );
  const isOfDatabase = protocol !== undefined && protocol !== WEB;
  const only = theOneOf(fitting);
  const isDeclared = only?.dependency?.relation === 'declared' && protocolOf(only) === undefined;
  return (
    theOneOf(fitting.filter(isSuspect)) ??
    theOneOf(fitting.filter((callee) => isOfDatabase && protocolOf(callee) === protocol)) ??
    (isOfDatabase || isDeclared ? only : undefined) ?? { words: say('term.some-dependency') }
  );
}
