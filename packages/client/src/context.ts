// The calls on which values, locks and elections are built. In a prefixed client, `kv` and `subscribe` add and remove the prefix.
import type { Caller, CallOptions } from './caller.js';
import { abortedError, isTransient, RETRY_PAUSE_MS } from './errors.js';
import type { Bytes, KeyInput } from './inputs.js';
import { type KvClient, kvClient } from './kv.js';
import { StreamPool } from './watch/stream-pool.js';
import { type Subscribe, Watcher } from './watch/watcher.js';

export interface ClientContext {
  readonly caller: Caller;
  readonly kv: KvClient;
  readonly subscribe: Subscribe;
  /** Only a sharded keyspace has it. Returns a context for each shard of the range, which is valid until the keyspace is replaced. */
  readonly shardsOf?: ((range: KeyInput, options: CallOptions) => Promise<readonly ClientContext[]>) | undefined;
}

/** Returns the context in which the key's revisions and leases are valid. */
export const contextOfKey = async (context: ClientContext, key: Bytes, options: CallOptions): Promise<ClientContext> =>
  (await context.shardsOf?.({ key }, options))?.[0] ?? context;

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
