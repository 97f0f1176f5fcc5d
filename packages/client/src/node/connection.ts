// The connection to one endpoint is made when it is first needed, and again after a loss. A call that waits for it is unsent;
// a call that was given a stream may have been seen, unless the server said that it refused the stream.
//
// Beside a session that has fallen silent the endpoint is dialled anew. New calls wait for whichever of the two answers first.
// A call that was sent stays on its session, so nothing is sent twice.
//
// The same happens when the member answers but does not serve. If no new session can be made then, the old one stays in use.
import type { ClientHttp2Session } from 'node:http2';
import { backOffMs } from '@reknit/base';
import type {
  CallOutcome,
  CallRequest,
  ConnectionEvent,
  OpenStream,
  PendingCall,
  StreamHandlers,
  StreamRequest,
  Timer,
} from '../transport.js';
import { type DialOutcome, dial } from './dial.js';
import { OpenSession } from './open-session.js';
import { NOT_IN_TIME, type Waiting, WaitingCall, WaitingStream } from './waiting.js';

export type WhenSilent = 'redial' | 'keep-sending';

type ConnectionChange = Omit<ConnectionEvent, 'endpoint'>;

/** While the whole store is down, each client replaces its session this often. */
const REDIAL_PAUSE_MS = { first: 100, max: 2000 };
/** After this time without a redial, the pauses start short again. */
const REDIALS_FORGOTTEN_MS = 10_000;

export class Connection {
  readonly #connect: () => ClientHttp2Session;
  readonly #connectTimeoutMs: number;
  readonly #whenSilent: WhenSilent;
  readonly #onChange: ((change: ConnectionChange) => void) | undefined;
  /** This includes retired sessions, whose calls go on. */
  readonly #sessions: Set<OpenSession> = new Set();
  #waiting: Set<Waiting> = new Set();
  #current: OpenSession | undefined;
  #dialling: Timer | undefined;
  #redialledAt = Number.NEGATIVE_INFINITY;
  #redials = 0;
  #reported: ConnectionChange['type'] | undefined;

  constructor(
    connect: () => ClientHttp2Session,
    connectTimeoutMs: number,
    whenSilent: WhenSilent = 'redial',
    onChange?: (change: ConnectionChange) => void,
  ) {
    this.#connect = connect;
    this.#connectTimeoutMs = connectTimeoutMs;
    this.#whenSilent = whenSilent;
    this.#onChange = onChange;
  }

  call(request: CallRequest, done: (outcome: CallOutcome) => void): PendingCall {
    if (this.#current?.state === 'ready' && !this.#isReplacing) return this.#current.call(request, done);
    this.#dial();
    const call = new WaitingCall((session) => session.call(request, done), done, this.#waiting, request.connectWithinMs);
    this.#waiting.add(call);
    return call;
  }

  /** A stream has no deadline, so it does not wait beside a silent session: on it, pings bound its wait. */
  stream(request: StreamRequest, handlers: StreamHandlers): OpenStream {
    if (this.#current !== undefined && this.#current.state !== 'closed' && !this.#isReplacing)
      return this.#current.stream(request, handlers);
    this.#dial();
    const stream = new WaitingStream((session) => session.stream(request, handlers), handlers, this.#waiting);
    this.#waiting.add(stream);
    return stream;
  }

  redial(sentAt: number): void {
    // What was sent before the last redial has failed on an earlier session.
    if (this.#whenSilent !== 'redial' || this.#current?.state !== 'ready' || sentAt < this.#redialledAt) return;
    const now = performance.now();
    if (now > this.#redialledAt + REDIALS_FORGOTTEN_MS) this.#redials = 0;
    if (this.#isReplacing || now < this.#redialledAt + backOffMs(REDIAL_PAUSE_MS, this.#redials)) return;
    this.#redialledAt = now;
    this.#redials++;
    this.#dial();
  }

  close(): void {
    const waiting = this.#endDialling();
    for (const session of this.#sessions) session.destroy();
    queueMicrotask(() => {
      for (const one of waiting) one.fail({ cause: 'the connection was closed' });
    });
  }

  get #isReplacing(): boolean {
    return this.#dialling !== undefined && this.#current?.state === 'ready';
  }

  #dial(): void {
    this.#dialling ??= dial(this.#connect, this.#connectTimeoutMs, (outcome) => this.#onDialled(outcome));
  }

  #onDialled(outcome: DialOutcome): void {
    this.#dialling = undefined;
    if (outcome.kind === 'connected') return this.#adopt(outcome.session);
    if (this.#current?.state === 'ready') return this.#proceedOn(this.#current);
    // The server may only be stalled: calls wait for it as long as they would have on the session.
    if (outcome.kind === 'timed-out' && this.#current?.state === 'silent' && this.#waiting.size > 0) return this.#dial();
    const failure = outcome.kind === 'failed' ? outcome.failure : NOT_IN_TIME;
    this.#report({ type: 'disconnected', cause: failure.cause });
    for (const one of this.#endDialling()) one.fail(failure);
  }

  #adopt(http2: ClientHttp2Session): void {
    const onSilent = (): void => {
      if (session.isDraining) return session.retire();
      this.#report({ type: 'disconnected', cause: 'the connection fell silent' });
      this.#dial();
    };
    const silence = { onSilent, onHeardAgain: () => this.#proceedOn(session) };
    const session: OpenSession = new OpenSession(http2, this.#whenSilent === 'redial' ? silence : undefined);
    this.#sessions.add(session);
    http2.once('close', () => {
      this.#sessions.delete(session);
      if (this.#current?.state !== 'ready') this.#report({ type: 'disconnected', cause: 'the connection was closed' });
    });
    http2.once('goaway', () => {
      if (this.#current === session) this.#current = undefined;
    });
    if (this.#current?.state === 'silent') this.#current.retire();
    else this.#current?.drain();
    this.#current = session;
    this.#proceedOn(session);
  }

  #proceedOn(session: OpenSession): void {
    if (session !== this.#current) return;
    if (session.state === 'ready') {
      this.#report({ type: 'connected' });
      for (const one of this.#endDialling()) one.proceed(session);
    } else if (this.#waiting.size > 0) this.#dial();
  }

  #report(change: ConnectionChange): void {
    if (change.type === this.#reported) return;
    this.#reported = change.type;
    this.#onChange?.(change);
  }

  /** Returns the calls and streams that have waited for the connection. */
  #endDialling(): ReadonlySet<Waiting> {
    const waiting = this.#waiting;
    this.#waiting = new Set();
    this.#dialling?.cancel();
    this.#dialling = undefined;
    return waiting;
  }
}
