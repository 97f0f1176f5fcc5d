// Where one instance runs, of those that may run on several hosts but on one at a time: a durable record in the store, moved
// by compare-and-set alone.
//
//   at a host ──given up by its agent, once the kernel has confirmed its end──► given up ──ordered by the controller──► ordered
//      ▲ └──────ordered by the controller, once the host's hold has run out────────────────────────────────────────────┘  │
//      └──────────────taken by the host it is ordered to, while the epoch is in force and the order has not expired──────────┘
//
// A host that is cut off is not asked. Its hold (a lease) runs out in the store only after its agent or its fencing
// watchdog has ended the instance.
import { type Millis, parseJson } from '@reknit/base';
import type { KeptFiles, RunRecord } from '@reknit/model';
import type { Decisions, Move } from './move-record.js';

export const PLACE_FORMAT = 1;
/** Placement records and hosts share this prefix, so that one listing shows what has changed. */
export const PLACEMENT_PREFIX = 'reknit/placement/';
export const placeKey = (subject: string): string => `${PLACEMENT_PREFIX}places/${subject}`;
/** This key exists while the host's agent holds its instances. After a graceful shutdown it stays without a lease. */
export const hostKey = (host: string): string => `${PLACEMENT_PREFIX}hosts/${host}`;
/** If the host's record names guarantors, this key carries the lease in its place. */
export const leaseKey = (host: string): string => `${PLACEMENT_PREFIX}leases/${host}`;
export const drainKey = (host: string): string => `${PLACEMENT_PREFIX}drains/${host}`;
export const availabilityKey = (host: string): string => `${PLACEMENT_PREFIX}availability/${host}`;

/** The step of an incident that a move belongs to. The same step moves an instance only once. */
export interface MoveOrder {
  readonly incident: string;
  readonly step: number;
  readonly attempt: number;
  /** An operator has ordered it, so a pause of the target does not forbid it. */
  readonly isRequested?: true;
}

export type Whereabouts =
  /** `expected` means that another host has written that it begins there, and the host has not confirmed it yet. */
  | {
      readonly kind: 'at';
      readonly host: string;
      readonly since: number;
      readonly expected?: true;
      /** Its host is lost, and this operator lets it move in spite of the restraints that were set, and without its files. */
      readonly resumedBy?: string;
    }
  /** Its end is proven. */
  | { readonly kind: 'given-up'; readonly from: string; readonly since: number }
  | {
      readonly kind: 'ordered';
      readonly to: string;
      readonly from: string;
      /** The controller epoch in which the order was given. */
      readonly epoch: number;
      /** The expiry in wall-clock milliseconds, for controllers of version 0.1. This one measures an order's age itself. */
      readonly expiresAt: number;
    };

export interface Place {
  readonly format: typeof PLACE_FORMAT;
  readonly subject: string;
  /** The hosts on which it may run. */
  readonly hosts: readonly string[];
  /** An instance of a component whose mode is not `active` is moved only when asked. */
  readonly moves: 'by itself' | 'when asked';
  /** How long its host must be gone. With the default of 0 it moves as soon as that is safe. */
  readonly moveAfterMs?: Millis;
  /** The address at which anybody can check its identity. An instance that answers there is not lost with its agent. */
  readonly endpoint?: string;
  /** The digest of its declaration, and the host for which it stands. Read it with `digestOf`. */
  readonly declared?: { readonly host: string; readonly digest: string };
  readonly where: Whereabouts;
  /** The incident that reports that its files keep it on a lost host, or that every other host declares it otherwise. */
  readonly stranded?: string;
  /** The order that it was last moved for. */
  readonly order?: MoveOrder | undefined;
  /** Hosts that could not take it for this order. */
  readonly refused?: readonly string[];
  /** Its latest planned move. Read it with `activeMove`. */
  readonly move?: Move;
  /** They are on their way with the instance, until its new host has adopted them. */
  readonly decisions?: Decisions | undefined;
  /** The files that keep it on its host. Read them with `filesKeeping`. */
  readonly files?: KeptFiles | undefined;
  /** Only a job has this. */
  readonly runs?: RunRecord | undefined;
}

export const ownerOf = ({ where }: Place): string | undefined => (where.kind === 'at' ? where.host : undefined);

/** Returns undefined once the move is over, or void. */
export function activeMove({ move, where }: Place): Move | undefined {
  if (move === undefined || move.phase === 'done' || move.phase === 'failed' || where.kind !== 'at') return undefined;
  const owner = move.phase === 'starting' || move.phase === 'ready' ? move.to : move.from;
  return where.host === owner && where.since === move.since ? move : undefined;
}

/** The declaration of an instance that may run on several hosts. */
export interface Movable {
  readonly subject: string;
  /** Among equally good hosts it gets the first. */
  readonly hosts: readonly string[];
  readonly moves: Place['moves'];
  readonly whenCutOff: 'stop' | 'run';
  readonly moveAfterMs?: Millis;
  /** Its files are declared as shared or disposable. */
  readonly needsNoFiles?: boolean;
  /** Its endpoint on this host, if other hosts can check its identity there. */
  readonly endpoint?: string;
  /** The digest of its declaration on this host. It moves only between hosts that state the same, or none. */
  readonly digest?: string | undefined;
  /** It also comes here from a host with one of these digests, because a revision of the fleet has replaced them. */
  readonly supersedes?: readonly string[] | undefined;
}

/** The movable instances of one host: for each its digest, or null. Each superseded digest is one more key. */
export type Declaration = Readonly<Record<string, string | null>>;

export const sameOrder = (a: MoveOrder | undefined, b: MoveOrder): boolean =>
  a !== undefined && a.incident === b.incident && a.step === b.step && a.attempt === b.attempt;

export const encodePlace = (place: Place): string => JSON.stringify(place);

/** Returns undefined unless the text is a record of this format. */
export function decodePlace(text: string): Place | undefined {
  // Only agents write this format, and they write it as a whole.
  const place: Place = Object(parseJson(text));
  const { format, subject, hosts, where } = place;
  return format === PLACE_FORMAT && typeof subject === 'string' && Array.isArray(hosts) && typeof where === 'object'
    ? place
    : undefined;
}

export interface HostRecord {
  readonly agentId: string;
  readonly observer: string;
  /** This is absent from the record of an agent of version 0.1. */
  readonly declares?: Declaration;
  /** The hosts that may remove this record once its lease is gone. Without them it goes with the lease. */
  readonly guarantors?: readonly string[];
  /** The session that has written it, if it names guarantors. */
  readonly session?: string;
  /** The instances that the agent left running when it shut down. */
  readonly left?: readonly string[];
}

export function decodeHost(text: string): HostRecord | undefined {
  const record: HostRecord = Object(parseJson(text));
  return typeof record.agentId === 'string' && typeof record.observer === 'string' ? record : undefined;
}

export const withHost = (hosts: readonly string[] | undefined, host: string): readonly string[] => [
  ...new Set([...(hosts ?? []), host]),
];
