// The session on which a command runs on another host. It shares the agents' port, their TLS and their sealed frames.
//
//   caller → nonce and MARK    agent → nonce    agent → ready
//   caller → call …, commands of the table    agent → result or error for each, events once subscribed, the output of a task
//
// An agent that takes no commands ends the session at the first frame.
// A session that opens with NAMES_MARK is open without `fleet.remoteCommands` too. Its only result is the names of the instances.
// So is one with INQUIRY_MARK, which only has an instance examined (inquiries.ts).
// The caller sends nothing before `ready` has proved the secret.

import { type ClusterSecret, parseJson, utf8Encode } from '@reknit/base';
import { type Clock, MAX_FRAME_BYTES, type Session, type Timer } from '@reknit/runtime';
import * as v from 'valibot';
import { CODED } from '../commands/fields.js';
import { type End, NONCE_BYTES, type Nonces, Sealer } from '../gossip/seal.js';

export const MARK = 1;
export const NAMES_MARK = 2;
export const INQUIRY_MARK = 3;

export const opensCommand = (frame: Uint8Array): boolean =>
  frame.length === NONCE_BYTES + 1 && [MARK, NAMES_MARK, INQUIRY_MARK].includes(frame[NONCE_BYTES]!);

export type Message = v.InferOutput<typeof MESSAGE>;

const MESSAGE = v.variant('kind', [
  // A caller of 0.7.0 sends no call without `takesCalls`.
  v.object({ kind: v.literal('ready'), takesCalls: v.optional(v.boolean()), protocol: v.optional(v.number()) }),
  v.object({ kind: v.literal('alive') }),
  v.object({ kind: v.literal('call'), id: v.number(), command: v.unknown() }),
  v.object({ kind: v.literal('result'), id: v.number(), result: v.unknown() }),
  v.object({ kind: v.literal('error'), id: v.number(), text: v.string(), ...CODED }),
  v.object({ kind: v.literal('event'), event: v.any() }),
  v.object({ kind: v.literal('output'), stream: v.literal('stdout'), text: v.string() }),
]);

const ALIVE_EVERY_MS = 2000;
/** A cut connection ends after this many rounds without a frame. Counting rounds lets a stopped process go on when it is continued. */
const SILENT_ROUNDS_MAX = 10;

export class Channel {
  readonly #session: Session;
  readonly #clock: Clock;
  readonly #sending: Sealer;
  readonly #receiving: Sealer;
  #silentRounds = 0;
  #timer: Timer | undefined;

  constructor(
    session: Session,
    { clock, secret }: { readonly clock: Clock; readonly secret: ClusterSecret },
    nonces: Nonces,
    own: End,
  ) {
    this.#session = session;
    this.#clock = clock;
    this.#sending = new Sealer(secret, nonces, own);
    this.#receiving = new Sealer(secret, nonces, own === 'dialler' ? 'listener' : 'dialler');
  }

  send(message: v.InferInput<typeof MESSAGE>): void {
    this.#session.send(this.#sending.seal(utf8Encode(JSON.stringify(message))));
  }

  /** Returns undefined if the frame is not a message of somebody who knows the secret. The session must then be closed. */
  open(frame: Uint8Array): Message | undefined {
    const payload = this.#receiving.open(frame);
    const message = v.safeParse(MESSAGE, payload && parseJson(Buffer.from(payload).toString()));
    if (!message.success) return undefined;
    this.#session.frameBytesMax = MAX_FRAME_BYTES;
    this.#silentRounds = 0;
    this.#timer ??= this.#nextRound();
    return message.output;
  }

  /** Call it when the session has ended. */
  end(): void {
    this.#timer?.cancel();
  }

  #nextRound(): Timer {
    return this.#clock.after(ALIVE_EVERY_MS, () => {
      if (++this.#silentRounds > SILENT_ROUNDS_MAX) return this.#session.close();
      this.send({ kind: 'alive' });
      this.#timer = this.#nextRound();
    });
  }
}
