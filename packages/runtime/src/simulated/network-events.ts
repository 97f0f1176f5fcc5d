// The events that travel over a link: frames, and the notice that the other end is closed.
import { type Millis, rememberCrc32c } from '@reknit/base';
import type { CloseReason } from '../network.js';
import type { Endpoint } from './endpoint.js';
import type { Link } from './links.js';
import { ProcessEvent, type SimulatedProcess } from './process.js';
import type { TraceKind } from './trace.js';

export interface Receiver {
  frameArrives(event: FrameEvent): void;
  closeArrives(event: CloseEvent): void;
}

export class FrameEvent extends ProcessEvent {
  override readonly kind: TraceKind = 'frame';
  override readonly detail: number;
  readonly target: Endpoint;
  readonly link: Link;
  readonly frame: Uint8Array;
  readonly sentAt: Millis;
  readonly #receiver: Receiver;

  constructor(receiver: Receiver, link: Link, target: Endpoint, frame: Uint8Array, sentAt: Millis) {
    super();
    this.sentAt = sentAt;
    this.#receiver = receiver;
    this.link = link;
    this.target = target;
    this.frame = frame;
    // As on Node, the receiver carries this checksum to what it writes of the frame.
    this.detail = rememberCrc32c(frame);
  }

  override get process(): SimulatedProcess {
    return this.target.process;
  }

  override fire(): void {
    this.#receiver.frameArrives(this);
  }

  override run(): void {
    this.target.receive(this.frame);
  }
}

export class CloseEvent extends ProcessEvent {
  override readonly kind: TraceKind = 'close';
  override readonly detail: number = 1;
  readonly target: Endpoint;
  readonly link: Link;
  readonly #receiver: Receiver;
  readonly #reason: CloseReason;
  attempts: number = 0;

  constructor(receiver: Receiver, link: Link, target: Endpoint, reason: CloseReason) {
    super();
    this.#receiver = receiver;
    this.link = link;
    this.target = target;
    this.#reason = reason;
  }

  override get process(): SimulatedProcess {
    return this.target.process;
  }

  override fire(): void {
    this.#receiver.closeArrives(this);
  }

  override run(): void {
    this.target.closeFromAfar(this.#reason);
  }
}
