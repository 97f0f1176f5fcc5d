// The messages between agents, one JSON text per frame. Every field is checked, because the sender has the cluster's
// secret but may run another version.

import { attempt, utf8Decode, utf8Encode } from '@reknit/base';
import type { Peer, Rumor, SwimMessage, WitnessVote } from '@reknit/failure-detector';
import * as v from 'valibot';
import { ROSTER, ROSTER_STAMP, type Roster, type RosterStamp } from '../roster/roster.js';
import { list, schemaOf, text, time } from './checks.js';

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
  readonly reports: readonly { readonly subject: string; readonly vote: WitnessVote; readonly ageMs: number }[];
  /** `healthIn` checks it, so that a report of a later version does not end the session. */
  readonly health?: unknown;
  /** It is absent if the sender takes no roster. */
  readonly roster?: RosterStamp | undefined;
}

export type GossipMessage =
  | { readonly kind: 'swim'; readonly message: SwimMessage }
  | { readonly kind: 'roster'; readonly roster: Roster }
  | { readonly kind: 'views'; readonly views: Views };

/** A message as it travels. `sender` is the address of its agent. */
type SentMessage = GossipMessage & { readonly sender: string };

/** A message takes about 200 bytes per agent, so this leaves room. */
const MESSAGE_BYTES_MAX = 1024 * 1024;
/** The most subjects that one agent may supervise. */
export const SUBJECTS_MAX = 256;

const SENT = v.object({ sender: v.string() });

export const encodeMessage = (message: SentMessage): Uint8Array => utf8Encode(JSON.stringify(message));

/** Returns undefined unless the payload is a message of this version. */
export function decodeMessage(payload: Uint8Array): SentMessage | undefined {
  if (payload.length > MESSAGE_BYTES_MAX) return undefined;
  const value: unknown = attempt(() => JSON.parse(utf8Decode(payload)));
  return v.is(MESSAGE, value) && v.is(SENT, value) ? value : undefined;
}

/** This is the largest size of a SWIM group. */
const RUMORS_MAX = 1024;

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const PEER = { name: text, address: text, host: text, incarnation: count };
const RUMOR = schemaOf<Rumor>()({ ...PEER, standing: v.picklist(['alive', 'suspect', 'dead', 'left']), by: text });
const BODY = v.variant('kind', [
  v.object({ kind: v.literal('ping'), sequence: count, to: text }),
  v.object({ kind: v.literal('ping-req'), sequence: count, target: text, nackAfterMs: time }),
  v.object({ kind: v.literal('ack'), sequence: count }),
  v.object({ kind: v.literal('nack'), sequence: count }),
  v.object({ kind: v.literal('sync'), answer: v.picklist(['wanted', 'given']) }),
]);
const SWIM = schemaOf<SwimMessage>()({ from: schemaOf<Peer>()(PEER), body: BODY, rumors: list(RUMOR, RUMORS_MAX) });

const PROBE = v.variant('kind', [
  v.object({ kind: v.literal('http'), url: text }),
  v.object({ kind: v.literal('tcp'), address: text }),
]);
const VIEWS = schemaOf<Views>()({
  health: v.optional(v.unknown()),
  roster: v.optional(ROSTER_STAMP),
  from: text,
  host: text,
  sentMs: time,
  wall: time,
  echo: v.optional(v.object({ sentMs: time, heldMs: time })),
  owns: list(v.object({ subject: text, probe: PROBE }), SUBJECTS_MAX),
  reports: list(
    v.object({ subject: text, vote: v.picklist(['up', 'down']), ageMs: v.pipe(time, v.minValue(0)) }),
    SUBJECTS_MAX * 64,
  ),
});

const MESSAGE = v.variant('kind', [
  v.object({ kind: v.literal('swim'), message: SWIM }),
  v.object({ kind: v.literal('views'), views: VIEWS }),
  v.object({ kind: v.literal('roster'), roster: ROSTER }),
]);
