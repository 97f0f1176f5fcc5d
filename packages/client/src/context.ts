// The calls on which values, locks and elections are built. In a prefixed client, `kv` and `subscribe` add and remove the prefix.
import type { Caller } from './caller.js';
import { abortedError, isTransient, RETRY_PAUSE_MS } from './errors.js';
import { type KvClient, kvClient } from './kv.js';
import { StreamPool } from './watch/stream-pool.js';
import { type Subscribe, Watcher } from './watch/watcher.js';

export interface ClientContext {
  readonly caller: Caller;
  readonly kv: KvClient;
  readonly subscribe: Subscribe;
}

export function contextOf(caller: Caller): ClientContext {
  const streams = new StreamPool(caller);
  return { caller, kv: kvClient(caller), subscribe: (input, handlers) => new Watcher(caller, streams, input, handlers) };
}

/** Repeats a read while no member answers, until the signal is aborted or the client is closed. */
export async function retryTransient<T>(caller: Caller, signal: AbortSignal | undefined, attempt: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error)) throw error;
      if (signal?.aborted) throw abortedError('refused');
      await caller.sleep(RETRY_PAUSE_MS, signal);
    }
  }
}
