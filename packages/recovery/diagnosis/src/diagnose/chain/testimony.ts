// What one agent tells another about an instance, and how an examination becomes that.
import type { Millis } from '@reknit/base';
import type { Said } from '@reknit/base/codes';
import type { BaseFact, CallSigns, Examination, Name, RootCause, Signs, Timeline } from '@reknit/model';

/** An instance of the fleet, as the reports of its host describe it. */
export interface Place {
  readonly subject: string;
  readonly component: string;
  readonly host: string;
  /** The deployment has no other host, so texts leave its name out. */
  readonly isOnlyHost?: boolean | undefined;
  readonly listens: readonly string[];
  /** The components that it depends on, or was seen to call. */
  readonly calls: readonly string[];
  readonly standsFor?: string | undefined;
  readonly isServing: boolean;
  /** It was stopped on request. */
  readonly isStopped?: boolean | undefined;
  readonly isReplica?: boolean | undefined;
  /** It is a database, managed or not, or a volatile program. */
  readonly holdsData?: boolean | undefined;
  /** A job is not meant to serve, so only one that has failed can be the root of a chain. */
  readonly job?: 'sound' | 'failed' | undefined;
}

/** It names no path and no address, so the agent that answers looks only at what it supervises anyway. */
export interface Question {
  readonly subject: string;
  /** How long ago the caller's failure began. */
  readonly agoMs: Millis;
  readonly caller: 'fails' | 'waits';
  /**
   * With this the subject is not examined. `users`: it may run anywhere, and the leads of the answer are the asked host's
   * instances that use it. `changes`: the answer has its timeline, and leads to what it declares.
   */
  readonly about?: 'users' | 'changes' | undefined;
}

/** An instance that the examined one calls. */
export interface Lead extends CallSigns {
  readonly subject: Name;
  /** The one of its addresses that is called. */
  readonly address?: Name | undefined;
}

export interface Testimony {
  readonly signs: Signs;
  readonly cause?: RootCause | undefined;
  readonly facts?: readonly BaseFact[] | undefined;
  readonly leads: readonly Lead[];
  readonly timeline?: Timeline | undefined;
  /** A service that Reknit does not supervise shows signs of failure. */
  readonly suspectsOutside?: boolean | undefined;
  /** It has connections to such a service, or its errors name one. */
  readonly callsOutside?: boolean | undefined;
  /** Its agent would take a complaint of this caller about its present process. */
  readonly takesTrial?: boolean | undefined;
  /** Why it was not examined: its host did not answer, or it has no process. */
  readonly absence?: Said | undefined;
}

/** The link to the agents of the other hosts. */
export interface Inquiries {
  /** Rejects if the agent cannot be reached. */
  ask(host: string, question: Question): Promise<Testimony>;
  clockOffsetMs(): number | undefined;
}

export const LEADS_MAX = 32;
const SIGN_ORDER: readonly Lead['sign'][] = ['lost', 'refused', 'named', 'waiting', 'tolerated', undefined];
const UNSEEN = { connections: 0, usualConnections: 0, ports: [] } as const;

export const isSuspicious = ({ sign }: CallSigns): boolean => sign !== undefined && sign !== 'tolerated';

export const isWhollyStopped = ({ component }: Place, places: readonly Place[]): boolean =>
  places.every((each) => each.component !== component || each.isStopped === true);

/** The clients of a database use its primary. */
function instancesOf(name: string, places: readonly Place[]): readonly Place[] {
  const all = places.filter(({ component, subject }) => component === name || subject === name);
  return all.every(({ isReplica }) => isReplica) ? all : all.filter(({ isReplica }) => !isReplica);
}

/** A listener on all interfaces also serves the loopback. */
export const listenersFor = (address: string): readonly string[] => [address, address.replace(/^127[\d.]+:/, '*:')];

/** Looks through a proxy of Reknit's that serves. Several hosts may have one address, as that of a bridge for containers. */
export function placesAt(address: string, from: string, places: readonly Place[]): readonly Place[] {
  const found = listenersFor(address).flatMap((wanted) => places.filter(({ listens }) => listens.includes(wanted)));
  const place = found.find(({ host }) => host === from) ?? found[0];
  if (place === undefined) return [];
  return place.standsFor !== undefined && place.isServing ? instancesOf(place.standsFor, places) : [place];
}

export function testimonyOf(
  { outlook, rootCause: cause, facts }: Pick<Examination, 'outlook' | 'facts'> & { readonly rootCause?: RootCause | undefined },
  own: Place,
  places: readonly Place[],
): Testimony | undefined {
  if (outlook === undefined) return undefined;
  const { signs, calls, words, timeline } = outlook;
  const found = calls.map(({ address, subject, ...call }) => {
    const here = places.filter((each) => each.subject === subject);
    return { call, address, callees: here.length > 0 ? here : placesAt(address, own.host, places) };
  });
  const byAddress = found.flatMap(({ call, address, callees }) =>
    callees.map(
      ({ subject, component, listens }): Lead => ({
        ...call,
        // The connections through a Unix socket are not among its peers, so it is enough that it calls the owner of the socket.
        isKnown: call.isKnown || (address.startsWith('/') && own.calls.includes(component)),
        subject,
        address: listenersFor(address).find((each) => listens.includes(each)),
      }),
    ),
  );
  const named = places.flatMap(({ component }) => (words.includes(component) ? component : []));
  const byName = [...new Set([...own.calls, ...named])].flatMap((name) => {
    const isReached = places.some((each) => each.component === name && byAddress.some(({ subject }) => subject === each.subject));
    const callees = isReached ? [] : instancesOf(name, places);
    return callees.map(({ subject }): Lead => ({ ...UNSEEN, subject, isKnown: own.calls.includes(name) }));
  });
  const leads = [...byAddress, ...byName]
    .filter(({ subject }) =>
      places.some((each) => each.subject === subject && each.component !== own.component && each.job !== 'sound'),
    )
    .sort((a, b) => SIGN_ORDER.indexOf(a.sign) - SIGN_ORDER.indexOf(b.sign) || b.connections - a.connections)
    .filter((lead, at, all) => all.findIndex(({ subject }) => subject === lead.subject) === at);
  const outside = found.flatMap(({ call, callees }) => (callees.length === 0 ? call : []));
  // An instance that has never listened has no known address, so the unknown address may be that of a dependency which fails there.
  const mayBeInside = places.some(
    ({ component, listens, isServing, job }) => !job && own.calls.includes(component) && listens.length === 0 && !isServing,
  );
  const suspectsOutside = !mayBeInside && outside.some((call) => call.isKnown && isSuspicious(call));
  const callsOutside = outside.some((call) => call.connections > 0 || isSuspicious(call));
  return { signs, cause, facts, timeline, leads: leads.slice(0, LEADS_MAX), suspectsOutside, callsOutside };
}
