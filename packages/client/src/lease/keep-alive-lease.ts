// A lease that is kept alive, and that knows by its own clock until when it certainly holds. Time is counted from the moment
// a request was sent, not from its answer: the server renewed it no earlier. A part of the TTL is left as a margin, so that the
// loss is told before the server could have expired it. Once lost it stays lost, whatever an answer says that comes later.

import type { Caller, CallOptions } from '../caller.js';
import { EtcdError, isNotFound, isOutage, LeaseLostError } from '../errors.js';
import type { Timer } from '../transport.js';
import { CALL_OPTIONS, warnOfUnknown } from '../unknown-options.js';
import { grantLease, renewLease, revokeOwnLease } from './lease-calls.js';

/** This part of the TTL allows for clocks that run at different rates, and for late timers. */
const MARGIN = 0.1;
/** Two renewals may fail before the third one is the last. */
const RENEWALS_PER_TTL = 3;
/** A failed renewal is repeated soon, but not so often that it floods members which do not answer. */
const RETRIES_PER_TTL = 20;

const TOO_LATE = 'it could not be kept alive in time';
const LEASE_OPTIONS = ['ttl', ...CALL_OPTIONS];

export interface LeaseOptions extends CallOptions {
  /** How many seconds the lease outlives this client. The server may raise it. The default is 10. */
  readonly ttl?: number;
}

export interface Lease extends AsyncDisposable {
  /** Pass it as the `lease` of a put to attach the key. */
  readonly id: bigint;
  /** The TTL that the server granted, in seconds. */
  readonly ttl: number;
  /** How long the lease certainly holds, or 0. It reads the clocks, so it is right after a blocked event loop or a suspension too. */
  readonly remainingMs: number;
  /** It is aborted with a LeaseLostError when the lease is revoked or lost, before the server could expire it. */
  readonly signal: AbortSignal;
  /** Settles when the lease is lost; never if it is revoked here. */
  readonly lost: Promise<LeaseLostError>;
  /** Ends the lease and deletes its keys. Rejects if the server could not be told, and then goes on trying in the background for a TTL. */
  revoke(options?: CallOptions): Promise<void>;
}

type State =
  /** `next` is the timer of the next renewal, and undefined while one is under way. */
  | { readonly kind: 'kept'; loss: Timer; next: Timer | undefined }
  /** The lease was lost, or revoked by this client. */
  | { readonly kind: 'ended' };

export class KeepAliveLease implements Lease {
  readonly id: bigint;
  readonly ttl: number;
  readonly lost: Promise<LeaseLostError>;
  readonly #caller: Caller;
  readonly #controller: AbortController = new AbortController();
  readonly #forget: () => void;
  #reportLoss: (error: LeaseLostError) => void = () => undefined;
  #loss: LeaseLostError | undefined;
  #deadline = 0;
  #state: State = { kind: 'ended' };

  private constructor(caller: Caller, id: bigint, ttl: number) {
    this.#caller = caller;
    this.id = id;
    this.ttl = ttl;
    this.lost = new Promise((resolve) => {
      this.#reportLoss = resolve;
    });
    const forgetClose = caller.onClose(() => this.lose('the client was closed'));
    const forgetSuspensions = caller.suspensions.listen((suspendedMs) => this.#onSuspended(suspendedMs));
    this.#forget = () => {
      forgetClose();
      forgetSuspensions();
    };
  }

  static async grant(caller: Caller, { ttl = 10, ...options }: LeaseOptions): Promise<KeepAliveLease> {
    warnOfUnknown('lease', options, LEASE_OPTIONS);
    const suspendedBefore = caller.suspensions.check();
    const { response, sentAt } = await grantLease(caller, { ttl }, options);
    const suspendedMs = caller.suspensions.check() - suspendedBefore;
    const lease = new KeepAliveLease(caller, response.ID, response.TTL);
    lease.#renewed(sentAt - suspendedMs, response.TTL);
    if (caller.closed) lease.lose('the client was closed');
    return lease;
  }

  get signal(): AbortSignal {
    // After a blocked event loop the timer of the loss has not fired yet.
    if (this.remainingMs === 0) this.lose(TOO_LATE);
    return this.#controller.signal;
  }

  get remainingMs(): number {
    this.#caller.suspensions.check();
    return this.#state.kind === 'kept' ? Math.max(this.#deadline - this.#caller.now(), 0) : 0;
  }

  /** A lease that this client has revoked is not lost. */
  throwIfLost(): void {
    if (this.signal.aborted && this.#loss !== undefined) throw this.#loss;
  }

  /** The first half of `revoke`, which aborts the signal. */
  stopRenewing(): void {
    this.#end(new LeaseLostError(this.id, 'it was revoked by this client'));
  }

  async revoke(options: CallOptions = {}): Promise<void> {
    this.stopRenewing();
    await revokeOwnLease(this.#caller, this.id, options).catch((error: unknown) => {
      if (isOutage(error) && !this.#caller.closed) this.#revokeLater();
      if (!isNotFound(error)) throw error;
    });
  }

  #revokeLater(): void {
    const caller = this.#caller;
    caller.revocations.add(this, {
      until: caller.now() + this.ttl * 1000,
      attempt: () => revokeOwnLease(caller, this.id, { endpoint: caller.nextEndpoint().endpoint }),
    });
  }

  /** Revokes the lease. It waits no longer than any call does, and never rejects. */
  async [Symbol.asyncDispose](): Promise<void> {
    const timeoutMs = Math.min(this.remainingMs, this.#caller.timeoutMs);
    if (timeoutMs > 0) await this.revoke({ timeoutMs }).catch(() => undefined);
  }

  #renewed(sentAt: number, ttl: number): void {
    const ttlMs = ttl * 1000;
    const now = this.#caller.now();
    if (this.#state.kind === 'kept') this.#state.loss.cancel();
    this.#deadline = sentAt + ttlMs * (1 - MARGIN);
    this.#state = { kind: 'kept', loss: this.#loseAtDeadline(), next: undefined };
    this.#renewAfter(Math.max(sentAt + ttlMs / RENEWALS_PER_TTL - now, 0));
  }

  #loseAtDeadline(): Timer {
    const delayMs = Math.max(this.#deadline - this.#caller.now(), 0);
    return this.#caller.after(delayMs, () => this.lose(TOO_LATE));
  }

  /** The server went on counting while the monotonic clock stood still. */
  #onSuspended(suspendedMs: number): void {
    const state = this.#state;
    if (state.kind === 'ended') return;
    this.#deadline -= suspendedMs;
    if (this.#deadline <= this.#caller.now()) {
      return this.lose(`this machine was suspended, or its clock was set forward, for ${Math.round(suspendedMs)} ms`);
    }
    state.loss.cancel();
    state.loss = this.#loseAtDeadline();
    if (state.next === undefined) return;
    state.next.cancel();
    this.#renewAfter(0);
  }

  #renewAfter(delayMs: number): void {
    if (this.#state.kind === 'kept') this.#state.next = this.#caller.after(delayMs, () => this.#renew());
  }

  #renew(): void {
    if (this.#state.kind === 'kept') this.#state.next = undefined;
    const suspendedBefore = this.#caller.suspensions.check();
    const timeoutMs = Math.max(Math.min((this.ttl * 1000) / RENEWALS_PER_TTL, this.remainingMs), 1);
    renewLease(this.#caller, this.id, { timeoutMs, signal: this.signal }).then(
      ({ response, sentAt }) => {
        const suspendedMs = this.#caller.suspensions.check() - suspendedBefore;
        if (this.#state.kind === 'ended') return;
        if (response.TTL > 0) this.#renewed(sentAt - suspendedMs, response.TTL);
        else this.lose('the server no longer knows it');
      },
      (error: unknown) => this.#renewalFailed(error),
    );
  }

  #renewalFailed(error: unknown): void {
    if (isNotFound(error)) return this.lose(`the server no longer knows it (${error.message})`);
    if (this.#state.kind === 'kept' && error instanceof EtcdError) this.#caller.reportRetry('lease', error);
    this.#renewAfter((this.ttl * 1000) / RETRIES_PER_TTL);
  }

  /** Tells the holder to stop, and leaves the lease to expire. */
  lose(cause: string): void {
    if (this.#state.kind === 'ended') return;
    const error = new LeaseLostError(this.id, cause);
    this.#loss = error;
    this.#end(error);
    this.#reportLoss(error);
  }

  #end(reason: LeaseLostError): void {
    if (this.#state.kind === 'kept') {
      this.#state.loss.cancel();
      this.#state.next?.cancel();
    }
    this.#state = { kind: 'ended' };
    this.#forget();
    this.#controller.abort(reason);
  }
}
