// Campaigns again whenever the leadership is lost. The work of one leadership has returned before the next campaign begins.
import { deferred, nextBackOffMs } from '@reknit/base';
import { failedWithCode } from '@reknit/base/codes';
import { onAbort } from '../abort.js';
import type { Caller } from '../caller.js';
import { EtcdError, isOutage, RETRY_PAUSE_MS } from '../errors.js';
import type { QueueEntry } from './queue.js';

/** The pause between campaigns doubles up to this, and starts again after a leadership that has lasted as long. */
const PAUSE_MS = { first: RETRY_PAUSE_MS, max: 3200 };

export interface CandidacyOptions {
  /** How many seconds others wait after this client has died. The default is 10. */
  readonly ttl?: number;
  /** Aborting it closes the candidacy. */
  readonly signal?: AbortSignal | undefined;
}

export interface Candidacy extends AsyncDisposable {
  /** Whether this client leads now, under a lease that certainly holds. */
  readonly isLeader: boolean;
  /** Resolves once the candidacy or the client is closed. Rejects with an error of the work, or a refusal that no retry can cure. */
  readonly done: Promise<void>;
  /** Aborts the leadership's signal, waits for the work as long as the lease lasts, and resigns. */
  close(): Promise<void>;
}

interface Steps {
  campaign(signal: AbortSignal): Promise<QueueEntry>;
  work(entry: QueueEntry): unknown;
}

export class RepeatedCampaign implements Candidacy {
  readonly done: Promise<void>;
  readonly #caller: Caller;
  readonly #steps: Steps;
  readonly #closing: AbortController = new AbortController();
  #entry: QueueEntry | undefined;

  constructor(caller: Caller, steps: Steps, signal: AbortSignal | undefined) {
    this.#caller = caller;
    this.#steps = steps;
    const close = (): void => this.#closing.abort();
    const listeners = [onAbort(signal, close), caller.onClose(close)];
    if (signal?.aborted) close();
    this.done = this.#run().finally(() => {
      for (const remove of listeners) remove();
    });
  }

  get isLeader(): boolean {
    return (this.#entry?.lease.remainingMs ?? 0) > 0;
  }

  close(): Promise<void> {
    this.#closing.abort();
    return this.done.catch(() => undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    for (let pauseMs = PAUSE_MS.first; !signal.aborted; pauseMs = nextBackOffMs(PAUSE_MS, pauseMs)) {
      try {
        this.#entry = await this.#steps.campaign(signal);
        const since = this.#caller.now();
        await this.#lead(this.#entry);
        if (this.#caller.now() - since >= PAUSE_MS.max) pauseMs = PAUSE_MS.first;
      } catch (error) {
        if (!signal.aborted && !mayPass(error)) throw error;
        if (!signal.aborted && isOutage(error)) this.#caller.reportRetry('lead', error);
      }
      await this.#caller.sleep(pauseMs, signal);
    }
  }

  async #lead(entry: QueueEntry): Promise<void> {
    const { lease } = entry;
    const closing = this.#closing.signal;
    const over = new AbortController();
    const overdue = deferred();
    const forgetClosing = onAbort(closing, () => {
      void this.#caller.sleep(this.#caller.closed ? 0 : lease.remainingMs, over.signal).then(overdue.resolve);
      lease.stopRenewing();
    });
    try {
      if (!closing.aborted) await Promise.race([this.#workUntilLost(entry), overdue.promise]);
    } finally {
      forgetClosing();
      over.abort();
      // A lease that this client has lost may still head the queue.
      await lease.revoke().catch(() => undefined);
    }
  }

  async #workUntilLost(entry: QueueEntry): Promise<void> {
    const { signal } = entry.lease;
    try {
      await this.#steps.work(entry);
    } catch (error) {
      // Work that obeys the signal ends with whatever its libraries throw then.
      if (!signal.aborted) throw error;
    }
    if (!signal.aborted) await new Promise<void>((resolve) => onAbort(signal, resolve));
  }
}

/** A member tells a claim whose lease has just expired that it does not know the lease. A keyspace may be restored under it. */
const mayPass = (error: unknown): boolean =>
  (error instanceof EtcdError &&
    (error.reason === 'lease-lost' ||
      error.outcome === 'unknown' ||
      error.message.includes('requested lease not found') ||
      failedWithCode(error, 'error.keyspace-replaced'))) ||
  isOutage(error);
