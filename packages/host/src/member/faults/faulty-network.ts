// A network for drills whose outgoing sessions can be cut or slowed for a while. What is sent meanwhile waits, as in the send
// buffer of a TCP connection that loses its packets, and leaves in order when the cut or the delay ends. Neither side sees a
// closed connection. To cut a link in both directions, cut it on both members.
import type { Millis } from '@reknit/base';
import { type Clock, type Network, type Session, type SessionHandlers, withoutTls } from '@reknit/runtime';

export interface FaultyNetwork {
  readonly network: Network;
  /** Holds back what is sent to `addresses` for `forMs`. They are spelled as they are dialled; an empty list means all. */
  cut(addresses: readonly string[], forMs: Millis): void;
  /** Delays what is sent to `addresses` by `delayMs`, for `forMs`. */
  delay(addresses: readonly string[], delayMs: Millis, forMs: Millis): void;
}

export function createFaultyNetwork(network: Network, clock: Clock): FaultyNetwork {
  const sessions = new Set<FaultySession>();
  let cuts: readonly Cut[] = [];
  let delays: readonly Delay[] = [];
  const isCut = (address: string): boolean => cuts.some((cut) => appliesTo(cut, address));
  const delayOf = (address: string): Millis =>
    Math.max(0, ...delays.filter((each) => appliesTo(each, address)).map(({ delayMs }) => delayMs));
  const endCut = (cut: Cut): void => {
    cuts = cuts.filter((other) => other !== cut);
    for (const session of sessions) if (!isCut(session.address)) session.release();
  };
  return {
    network: {
      listen: (address, accept, ready) => network.listen(address, accept, ready),
      connect: (address, handlers) => {
        const session = new FaultySession(address, clock, { isCut: () => isCut(address), delay: () => delayOf(address) });
        sessions.add(session);
        return session.over(network, handlers, () => sessions.delete(session));
      },
    },
    cut: (addresses, forMs) => {
      const cut = { addresses };
      cuts = [...cuts, cut];
      clock.after(forMs, () => endCut(cut));
    },
    delay: (addresses, delayMs, forMs) => {
      const begun = { addresses, delayMs };
      delays = [...delays, begun];
      clock.after(forMs, () => {
        delays = delays.filter((other) => other !== begun);
      });
    },
  };
}

interface Cut {
  readonly addresses: readonly string[];
}

interface Delay extends Cut {
  readonly delayMs: Millis;
}

const appliesTo = ({ addresses }: Cut, address: string): boolean =>
  addresses.length === 0 || addresses.includes(withoutTls(address));

interface LinkFaults {
  readonly isCut: () => boolean;
  readonly delay: () => Millis;
}

class FaultySession implements Session {
  readonly address: string;
  readonly #clock: Clock;
  readonly #faults: LinkFaults;
  /** Delayed frames wait here in order, and later frames queue behind them. */
  readonly #delayed: { readonly leavesAt: Millis; readonly chunks: readonly Uint8Array[] }[] = [];
  #session!: Session;
  /** Held frames count towards `bufferedBytes`, so that senders limit them as they would limit a socket's buffer. */
  #held: (readonly Uint8Array[])[] = [];
  #heldBytes = 0;

  constructor(address: string, clock: Clock, faults: LinkFaults) {
    this.address = address;
    this.#clock = clock;
    this.#faults = faults;
  }

  over(network: Network, handlers: SessionHandlers, closed: () => void): this {
    this.#session = network.connect(this.address, {
      onHandshake: () => handlers.onHandshake?.(),
      ...(handlers.onOpen === undefined ? {} : { onOpen: () => handlers.onOpen?.() }),
      onFrame: (frame) => handlers.onFrame(frame),
      onClose: (reason) => {
        closed();
        handlers.onClose(reason);
      },
    });
    return this;
  }

  get remoteAddress(): string {
    return this.#session.remoteAddress;
  }

  get frameBytesMax(): number {
    return this.#session.frameBytesMax;
  }

  set frameBytesMax(bytes: number) {
    this.#session.frameBytesMax = bytes;
  }

  get bufferedBytes(): number {
    return this.#heldBytes + this.#session.bufferedBytes;
  }

  send(chunks: readonly Uint8Array[]): void {
    if (this.#faults.isCut()) return this.#hold(chunks);
    const delay = this.#faults.delay();
    if (delay === 0 && this.#delayed.length === 0) return this.#session.send(chunks);
    this.#delayed.push({ leavesAt: this.#clock.now() + delay, chunks });
    this.#clock.after(delay, () => this.#sendDue());
  }

  flush(): void {
    this.#session.flush();
  }

  close(): void {
    this.#session.close();
  }

  #sendDue(): void {
    const now = this.#clock.now();
    while (this.#delayed.length > 0 && this.#delayed[0]!.leavesAt <= now) this.#session.send(this.#delayed.shift()!.chunks);
  }

  #hold(chunks: readonly Uint8Array[]): void {
    this.#held.push(chunks);
    for (const chunk of chunks) this.#heldBytes += chunk.length;
  }

  /** Sends what was held back during a cut. */
  release(): void {
    const held = this.#held;
    this.#held = [];
    this.#heldBytes = 0;
    for (const chunks of held) this.send(chunks);
  }
}
