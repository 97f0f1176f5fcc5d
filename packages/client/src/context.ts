// The calls on which values, locks and elections are built. In a prefixed client, `kv` and `subscribe` add and remove the prefix.
import type { Caller } from './caller.js';
import { abortedError, isTransient, RETRY_PAUSE_MS } from './errors.js';
import type { KvClient } from './kv.js';
import type { Subscribe } from './watch/watcher.js';

export interface ClientContext {
  readonly caller: Caller;
  readonly kv: KvClient;
  readonly subscribe: Subscribe;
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
