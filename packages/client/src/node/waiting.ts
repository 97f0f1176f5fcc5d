// Calls and streams that wait for their connection, or for room on it.
import type {
  CallOutcome,
  CallRequest,
  ConnectFailure,
  OpenStream,
  PendingCall,
  StreamHandlers,
  StreamRequest,
  Timer,
} from '../transport.js';
import { after } from './timer.js';

export const NOT_IN_TIME: ConnectFailure = { cause: 'no connection in time' };

interface Session {
  call(request: CallRequest, done: (outcome: CallOutcome) => void): PendingCall;
  stream(request: StreamRequest, handlers: StreamHandlers): OpenStream;
}

export interface Waiting {
  proceed(session: Session): void;
  fail(failure: ConnectFailure): void;
}

export class WaitingCall implements PendingCall, Waiting {
  readonly #send: (session: Session) => PendingCall;
  readonly #done: (outcome: CallOutcome) => void;
  readonly #queue: Set<Waiting>;
  readonly #timeout: Timer | undefined;
  #sent: PendingCall | undefined;

  constructor(
    send: (session: Session) => PendingCall,
    done: (outcome: CallOutcome) => void,
    queue: Set<Waiting>,
    timeoutMs: number | undefined,
  ) {
    this.#send = send;
    this.#done = done;
    this.#queue = queue;
    if (timeoutMs === undefined) return;
    this.#timeout = after(timeoutMs, () => {
      queue.delete(this);
      this.fail(NOT_IN_TIME);
    });
  }

  proceed(session: Session): void {
    this.#timeout?.cancel();
    this.#sent = this.#send(session);
  }

  fail(failure: ConnectFailure): void {
    this.#timeout?.cancel();
    this.#done({ kind: 'unsent', ...failure });
  }

  get answering(): boolean {
    return this.#sent?.answering === true;
  }

  cancel(reason: 'expired' | 'aborted'): 'unsent' | 'sent' {
    if (this.#sent !== undefined) return this.#sent.cancel(reason);
    this.#timeout?.cancel();
    this.#queue.delete(this);
    return 'unsent';
  }
}

type Phase =
  | { readonly kind: 'waiting'; readonly messages: Uint8Array[]; paused: boolean }
  | { readonly kind: 'open'; readonly stream: OpenStream };

export class WaitingStream implements OpenStream, Waiting {
  readonly #open: (session: Session) => OpenStream;
  readonly #handlers: StreamHandlers;
  readonly #queue: Set<Waiting>;
  #phase: Phase = { kind: 'waiting', messages: [], paused: false };

  constructor(open: (session: Session) => OpenStream, handlers: StreamHandlers, queue: Set<Waiting>) {
    this.#open = open;
    this.#handlers = handlers;
    this.#queue = queue;
  }

  proceed(session: Session): void {
    const phase = this.#phase;
    const stream = this.#open(session);
    this.#phase = { kind: 'open', stream };
    if (phase.kind === 'open') return;
    for (const message of phase.messages) stream.send(message);
    if (phase.paused) stream.pause();
  }

  fail(failure: ConnectFailure): void {
    this.#handlers.onEnd({ kind: 'unsent', ...failure });
  }

  send(message: Uint8Array): void {
    if (this.#phase.kind === 'open') this.#phase.stream.send(message);
    else this.#phase.messages.push(message);
  }

  pause(): void {
    if (this.#phase.kind === 'open') this.#phase.stream.pause();
    else this.#phase.paused = true;
  }

  resume(): void {
    if (this.#phase.kind === 'open') this.#phase.stream.resume();
    else this.#phase.paused = false;
  }

  cancel(): void {
    if (this.#phase.kind === 'open') this.#phase.stream.cancel();
    else this.#queue.delete(this);
  }
}
