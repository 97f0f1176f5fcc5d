// Carries messages between agents over mutually authenticated sessions. As with datagrams, a message that cannot leave
// soon is dropped, because the next one has newer information. There is one session in each direction: an agent sends on
// those that it has dialled and listens on those that it has accepted. Only a sender's newest session is read, so its
// messages keep their order.
import { unreachable } from '@reknit/base';
import {
  type CloseReason,
  type Listener,
  MAX_FRAME_BYTES,
  type Runtime,
  type Session,
  type SessionHandlers,
  type Timer,
} from '@reknit/runtime';
import { opensCommand } from '../remote/channel.js';
import { decodeMessage, encodeMessage, type GossipMessage } from './gossip-message.js';
import { type OutgoingOptions, OutgoingSession } from './outgoing-session.js';
import { NONCE_BYTES, Sealer } from './seal.js';

export interface PeerSessionsOptions extends OutgoingOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'network' | 'log' | 'random'>;
  /** It is bound instead of the host of `address`. */
  readonly listenHost?: string | undefined;
  /** The `host:port` at which the others reach this agent. */
  readonly address: string;
  readonly onMessage: (message: GossipMessage) => void;
  /** Takes over a session that asks to run a command. Without handlers, such a session is ended. */
  readonly onCommand?: ((session: Session, opening: Uint8Array) => SessionHandlers | undefined) | undefined;
}

/** This allows for all agents of a cluster, and as many again that reconnect before their old session has ended. */
const SESSIONS_MAX = 256;
const AUTHENTICATE_WITHIN_MS = 3000;

export class PeerSessions {
  readonly #options: PeerSessionsOptions;
  readonly #dialled: Map<string, OutgoingSession> = new Map();
  readonly #accepted: Set<Accepted> = new Set();
  #listener: Listener | undefined;

  constructor(options: PeerSessionsOptions) {
    this.#options = options;
  }

  /** Rejects when the address cannot be bound. */
  listen(): Promise<void> {
    const { runtime, address, listenHost } = this.#options;
    return new Promise((resolve, reject) => {
      this.#listener = runtime.network.listen(
        listenHost === undefined ? address : listenHost + address.slice(address.lastIndexOf(':')),
        (session) => this.#accept(session),
        (error) => (error === undefined ? resolve() : reject(error)),
      );
    });
  }

  send(address: string, message: GossipMessage): void {
    if (!this.#dialled.has(address) && this.#dialled.size < SESSIONS_MAX)
      this.#dialled.set(address, new OutgoingSession(this.#options, address));
    this.#dialled.get(address)?.send(encodeMessage({ ...message, sender: this.#options.address }));
  }

  /** The agent is suspected, so its session may hang in a cut connection. */
  redial(address: string): void {
    this.#dialled.get(address)?.dial();
  }

  /** The agent was heard, so it is dialled again at once even if it refused a moment ago. */
  heard(address: string): void {
    this.#dialled.get(address)?.hasten();
  }

  close(): void {
    this.#listener?.close();
    for (const dialled of this.#dialled.values()) dialled.close();
    for (const accepted of this.#accepted) accepted.close();
  }

  #accept(session: Session): SessionHandlers {
    const accepted: Accepted = new Accepted(session, this.#options, {
      onIdentified: (sender) => this.#keepNewestOf(sender) === accepted,
      onClosed: () => void this.#accepted.delete(accepted),
    });
    if (this.#accepted.size >= SESSIONS_MAX) accepted.close();
    else this.#accepted.add(accepted);
    return accepted;
  }

  /** The end of a session that its sender gave up during a cut may never arrive here. */
  #keepNewestOf(sender: string): Accepted | undefined {
    const older = [...this.#accepted].filter((each) => each.sender === sender);
    const newest = older.pop();
    for (const each of older) each.close();
    return newest;
  }
}

interface AcceptedHandlers {
  /** @returns whether this is the sender's newest session; if not, it has been closed */
  onIdentified(sender: string): boolean;
  onClosed(): void;
}

type AcceptedState =
  | { readonly kind: 'waiting'; readonly timer: Timer }
  | { readonly kind: 'open'; readonly sealer: Sealer; timer: Timer | undefined }
  | { readonly kind: 'command'; readonly handlers: SessionHandlers }
  | { readonly kind: 'ended' };

class Accepted implements SessionHandlers {
  /** The sender's address, once a message has named it. */
  sender: string | undefined;
  readonly #session: Session;
  readonly #options: PeerSessionsOptions;
  readonly #handlers: AcceptedHandlers;
  #state: AcceptedState;

  constructor(session: Session, options: PeerSessionsOptions, handlers: AcceptedHandlers) {
    this.#session = session;
    this.#options = options;
    this.#handlers = handlers;
    this.#state = { kind: 'waiting', timer: options.runtime.clock.after(AUTHENTICATE_WITHIN_MS, () => this.close()) };
  }

  close(): void {
    this.#session.close();
  }

  onFrame(frame: Uint8Array): void {
    const state = this.#state;
    switch (state.kind) {
      case 'waiting':
        return this.#meet(state, frame);
      case 'open':
        return this.#hear(state, frame);
      case 'command':
        return state.handlers.onFrame(frame);
      case 'ended':
        return;
      default:
        return unreachable(state);
    }
  }

  onClose(reason: CloseReason): void {
    if (this.#state.kind === 'command') this.#state.handlers.onClose(reason);
    else if (this.#state.kind !== 'ended') this.#state.timer?.cancel();
    this.#state = { kind: 'ended' };
    this.#handlers.onClosed();
  }

  #meet({ timer }: Extract<AcceptedState, { kind: 'waiting' }>, frame: Uint8Array): void {
    const handlers = opensCommand(frame) ? this.#options.onCommand?.(this.#session, frame) : undefined;
    if (handlers !== undefined) {
      timer.cancel();
      this.#state = { kind: 'command', handlers };
      return;
    }
    if (frame.length !== NONCE_BYTES) return this.close();
    const nonce = this.#options.runtime.random.bytes(NONCE_BYTES);
    this.#session.send([nonce]);
    const sealer = new Sealer(this.#options.secret, { dialler: frame.slice(), listener: nonce }, 'dialler');
    this.#state = { kind: 'open', sealer, timer };
  }

  #hear(state: Extract<AcceptedState, { kind: 'open' }>, frame: Uint8Array): void {
    const payload = state.sealer.open(frame);
    const message = payload === undefined ? undefined : decodeMessage(payload);
    if (message === undefined) return this.#refuse(payload === undefined ? 'the cluster secret differs' : 'not understood');
    state.timer?.cancel();
    state.timer = undefined;
    this.#session.frameBytesMax = MAX_FRAME_BYTES;
    const { sender, ...content } = message;
    if (this.sender === undefined) {
      this.sender = sender;
      if (!this.#handlers.onIdentified(sender)) return;
    }
    this.#session.send([]);
    this.#options.onMessage(content);
  }

  #refuse(reason: string): void {
    this.#options.runtime.log.log('warn', 'gossip refused', { from: this.#session.remoteAddress, reason });
    this.close();
  }
}
