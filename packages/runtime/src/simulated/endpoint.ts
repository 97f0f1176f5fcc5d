// One end of a simulated session. The kernel's view (frames on their way, the other end) and the process's (handlers)
// meet here: what arrives is dispatched to the process as its own events, so that a stopped process takes connections
// and frames only when it goes on.
import { assert, concatBytes, type Millis } from '@reknit/base';
import {
  type CloseReason,
  MAX_FRAME_BYTES,
  type Session,
  type SessionHandlers,
  UNAUTHENTICATED_FRAME_BYTES_MAX,
} from '../network.js';
import type { Link } from './links.js';
import type { SimulatedProcess } from './process.js';

/** The part of the network that a session's end uses. */
export interface EndpointNetwork {
  transmit(from: Endpoint, frame: Uint8Array): void;
  announceClose(from: Endpoint): void;
  unsentBytes(from: Endpoint): number;
  /** The endpoint is closed and holds nothing any more. */
  forget(endpoint: Endpoint): void;
}

export type EndpointState = 'connecting' | 'open' | 'closed';

export class Endpoint implements Session {
  readonly remoteAddress: string;
  frameBytesMax: number = UNAUTHENTICATED_FRAME_BYTES_MAX;
  lendsFrames = false;
  readonly process: SimulatedProcess;
  readonly carrier: EndpointNetwork;
  handlers: SessionHandlers | undefined;
  state: EndpointState;
  /** The other end. It is set on both ends when they connect. */
  peer: Endpoint | undefined;
  link: Link | undefined;
  /** In-order frames arrive no earlier than this. */
  arrivalFloor: Millis = 0;
  /** When the last byte that was sent has left. */
  busyUntil: Millis = 0;
  /** The other end has been told, or will be, that this one is closed. */
  announced: boolean = false;
  /** A cut has lost a frame, and the timer after which the connection counts as broken is running. */
  breaking: boolean = false;
  #early: Uint8Array[] = [];
  #earlyBytes: number = 0;

  constructor(process: SimulatedProcess, carrier: EndpointNetwork, remoteAddress: string, state: 'connecting' | 'open') {
    this.process = process;
    this.carrier = carrier;
    this.remoteAddress = remoteAddress;
    this.state = state;
  }

  get bufferedBytes(): number {
    return this.#earlyBytes + this.carrier.unsentBytes(this);
  }

  send(chunks: readonly Uint8Array[]): void {
    if (this.state === 'closed' || !this.process.alive) return;
    const frame = concatBytes(chunks);
    assert(frame.length <= MAX_FRAME_BYTES, 'a frame is not larger than MAX_FRAME_BYTES', () => frame.length);
    if (this.state === 'open') {
      this.carrier.transmit(this, frame);
      return;
    }
    this.#early.push(frame);
    this.#earlyBytes += frame.length;
  }

  /** Nothing waits for the end of a turn here. */
  flush(): void {}

  close(): void {
    if (this.state === 'closed' || !this.process.alive) return;
    this.process.after(0, 'close', () => this.handlers?.onClose('closed-here'));
    this.shut();
    this.carrier.announceClose(this);
  }

  /** It may only be called from an event of the process. */
  receive(frame: Uint8Array): void {
    if (this.state !== 'open') return;
    if (frame.length <= this.frameBytesMax) return this.#handOver(frame);
    this.closeFromAfar('malformed');
    this.carrier.announceClose(this);
  }

  /** A lent frame is wiped afterwards, so that a receiver which keeps it fails here too. */
  #handOver(frame: Uint8Array): void {
    const given = this.lendsFrames ? frame.slice() : frame;
    this.handlers?.onFrame(given);
    if (given !== frame) given.fill(0);
  }

  /** Opens the session and sends what was queued while it connected. */
  open(): void {
    if (this.state !== 'connecting') return;
    this.state = 'open';
    this.handlers?.onOpen?.();
    for (const frame of this.#early) this.carrier.transmit(this, frame);
    this.#early = [];
    this.#earlyBytes = 0;
  }

  /** It may only be called from an event of the process. */
  closeFromAfar(reason: CloseReason): void {
    if (this.state === 'closed') return;
    this.shut();
    this.handlers?.onClose(reason);
  }

  shut(): void {
    this.state = 'closed';
    this.carrier.forget(this);
    this.#early = [];
    this.#earlyBytes = 0;
  }
}
