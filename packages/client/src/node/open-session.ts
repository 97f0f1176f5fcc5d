// A session that the server has answered, with the calls and streams that are open on it.
import type { ClientHttp2Session } from 'node:http2';
import type { CallOutcome, CallRequest, OpenStream, PendingCall, StreamHandlers, StreamRequest } from '../transport.js';
import { MessageStream } from './message-stream.js';
import { PacedQueue } from './paced-queue.js';
import { SessionPings } from './session-pings.js';
import { type SilenceHandlers, SilenceMonitor } from './silence-monitor.js';
import { StreamCall } from './stream-call.js';
import { type Waiting, WaitingCall } from './waiting.js';

export class OpenSession {
  readonly #session: ClientHttp2Session;
  readonly #pings: SessionPings;
  readonly #monitor: SilenceMonitor | undefined;
  readonly #streams: Set<MessageStream> = new Set();
  readonly #requests: PacedQueue<Waiting> = new PacedQueue((call) => this.#proceed(call));
  readonly #resets: PacedQueue<StreamCall> = new PacedQueue((call) => this.#reset(call));
  #calls = 0;
  #retired = false;
  #isDraining = false;

  /** @param silence if it is undefined, the session is not monitored for silence */
  constructor(session: ClientHttp2Session, silence: Omit<SilenceHandlers, 'use'> | undefined) {
    this.#session = session;
    this.#pings = new SessionPings(session);
    this.#monitor = silence && new SilenceMonitor(session, { ...silence, use: () => this.#use() });
  }

  get state(): 'ready' | 'silent' | 'closed' {
    if (this.#session.closed || this.#session.destroyed) return 'closed';
    return this.#monitor?.silent === true ? 'silent' : 'ready';
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  call(request: CallRequest, done: (outcome: CallOutcome) => void): PendingCall {
    if (this.#requests.hasRoom) return this.#send(request, done);
    const call = new WaitingCall(() => this.#send(request, done), done, this.#requests.waiting, undefined);
    this.#requests.waiting.add(call);
    return call;
  }

  stream(request: StreamRequest, handlers: StreamHandlers): OpenStream {
    const stream: MessageStream = new MessageStream(this.#session, request, handlers, () => {
      this.#streams.delete(stream);
      this.#pings.streamClosed();
      this.#endIfUnused();
    });
    this.#streams.add(stream);
    this.#pings.streamOpened();
    this.#monitor?.start();
    return stream;
  }

  /** Another session has taken over. Streams end as lost, so that they resume there. Calls may still be answered, and keep their time. */
  retire(): void {
    this.#retired = true;
    for (const stream of this.#streams) stream.abandon();
    for (const call of this.#requests.waiting) {
      this.#requests.waiting.delete(call);
      call.fail({ cause: 'the connection fell silent' });
    }
    this.#endIfUnused();
  }

  /** Another session takes what is new. This one ends with its last call or stream. */
  drain(): void {
    this.#isDraining = true;
    this.#endIfUnused();
  }

  destroy(): void {
    this.#session.destroy();
  }

  #send(request: CallRequest, done: (outcome: CallOutcome) => void): PendingCall {
    const call = new StreamCall(this.#session, request, done, this.#callEvents);
    this.#requests.begun();
    this.#calls++;
    this.#monitor?.start();
    return call;
  }

  #proceed(call: Waiting): void {
    if (this.state === 'closed') call.fail({ cause: 'the connection was closed' });
    else call.proceed(this);
  }

  #reset(call: StreamCall): void {
    this.#resets.begun();
    call.reset();
  }

  readonly #callEvents = {
    onWritten: (): void => this.#requests.written(),
    onCancelled: (call: StreamCall, reason: 'expired' | 'aborted'): void => {
      if (this.#resets.hasRoom) this.#reset(call);
      else this.#resets.waiting.add(call);
      if (reason === 'expired') this.#pings.ping();
    },
    onClosed: (call: StreamCall): void => {
      if (call.isReset) this.#resets.written();
      else this.#resets.waiting.delete(call);
      this.#calls--;
      this.#endIfUnused();
    },
  };

  #endIfUnused(): void {
    if (this.#calls === 0 && (this.#retired || (this.#isDraining && this.#streams.size === 0))) this.destroy();
  }

  #use(): 'calls' | 'streams' | 'none' {
    if (this.#retired || this.#session.closed) return 'none';
    if (this.#calls > 0) return 'calls';
    return this.#streams.size > 0 ? 'streams' : 'none';
  }
}
