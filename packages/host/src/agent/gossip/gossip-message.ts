// The messages between agents, one JSON text per frame. Every field is checked, because the sender has the cluster's
// secret but may run another version.
import { utf8Decode, utf8Encode } from '@reknit/base';
import type { Ballot, Peer, Rumor, SwimBody, SwimMessage } from '@reknit/failure-detector';
import { type Check, has, isCount, isList, isObject, isOneOf, isText, isTime } from './checks.js';

/** How other agents can probe a subject. They never run a command on its behalf. */
export type OutsideProbe = { readonly kind: 'http'; readonly url: string } | { readonly kind: 'tcp'; readonly address: string };

export interface Owned {
  readonly subject: string;
  readonly probe: OutsideProbe;
}

/** One agent's report on the subjects that it sees and on its clocks. */
export interface Views {
  readonly from: string;
  readonly host: string;
  /** The sender's monotonic clock at the time of sending. */
  readonly sentMs: number;
  /** The sender's wall clock at the time of sending. */
  readonly wall: number;
  /** The last `sentMs` that came from the receiver, and how long ago it came. The receiver computes the round trip from it. */
  readonly echo: { readonly sentMs: number; readonly heldMs: number } | undefined;
  /** The subjects that the sender supervises. */
  readonly owns: readonly Owned[];
  readonly reports: readonly { readonly subject: string; readonly vote: Ballot; readonly ageMs: number }[];
  /** Older versions neither write nor read it. `healthIn` checks it, so that a report of a later version does not end the session. */
  readonly health?: unknown;
}

export type GossipMessage =
  | { readonly kind: 'swim'; readonly message: SwimMessage }
  | { readonly kind: 'views'; readonly views: Views };

/** A message as it travels. `sender` is the address of an agent that takes receipts; older versions neither write nor read it. */
type SentMessage = GossipMessage & { readonly sender?: unknown };

/** A message takes about 200 bytes per agent, so this leaves room. */
const MESSAGE_BYTES_MAX = 1024 * 1024;
/** The most subjects that one agent may supervise. */
export const SUBJECTS_MAX = 256;

export const encodeMessage = (message: SentMessage): Uint8Array => utf8Encode(JSON.stringify(message));

/** Returns undefined unless the payload is a message of this version. */
export function decodeMessage(payload: Uint8Array): SentMessage | undefined {
  if (payload.length > MESSAGE_BYTES_MAX) return undefined;
  try {
    const value: unknown = JSON.parse(utf8Decode(payload));
    return isMessage(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** This is the largest size of a SWIM group. */
const RUMORS_MAX = 1024;

const PEER: Readonly<Record<keyof Peer, Check>> = { name: isText, address: isText, host: isText, incarnation: isCount };
const RUMOR: Readonly<Record<keyof Rumor, Check>> = {
  ...PEER,
  standing: isOneOf('alive', 'suspect', 'dead', 'left'),
  by: isText,
};
const BODIES: Readonly<Record<SwimBody['kind'], Readonly<Record<string, Check>>>> = {
  ping: { sequence: isCount, to: isText },
  'ping-req': { sequence: isCount, target: isText, nackAfterMs: isTime },
  ack: { sequence: isCount },
  nack: { sequence: isCount },
  sync: { answer: isOneOf('wanted', 'given') },
};
const isBody: Check = (value) =>
  isObject(value) &&
  typeof value.kind === 'string' &&
  Object.hasOwn(BODIES, value.kind) &&
  has(BODIES[value.kind as SwimBody['kind']])(value);
const isSwim = has({ from: has(PEER), body: isBody, rumors: isList(has(RUMOR), RUMORS_MAX) });

const isProbe: Check = (value) =>
  has({ kind: isOneOf('http'), url: isText })(value) || has({ kind: isOneOf('tcp'), address: isText })(value);
const VIEWS: Readonly<Record<keyof Views, Check>> = {
  health: () => true,
  from: isText,
  host: isText,
  sentMs: isTime,
  wall: isTime,
  echo: (value) => value === undefined || has({ sentMs: isTime, heldMs: isTime })(value),
  owns: isList(has({ subject: isText, probe: isProbe }), SUBJECTS_MAX),
  reports: isList(
    has({ subject: isText, vote: isOneOf('up', 'down'), ageMs: (value) => isTime(value) && (value as number) >= 0 }),
    SUBJECTS_MAX * 64,
  ),
};

const isMessage = (value: unknown): value is GossipMessage =>
  has({ kind: isOneOf('swim'), message: isSwim })(value) || has({ kind: isOneOf('views'), views: has(VIEWS) })(value);
