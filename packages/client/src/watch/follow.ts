// Follows a range of keys: its present state first, then each change. After a compaction it reads the state again.
import type { KeyValue } from '@reknit/etcd-api';
import { type ClientContext, retryTransient } from '../context.js';
import { abortedError, CompactedError } from '../errors.js';
import type { KeyInput } from '../inputs.js';
import type { WatchEvent } from './events.js';
import { BufferedWatch } from './watch.js';

export type RangeUpdate =
  | { readonly kind: 'state'; readonly kvs: readonly KeyValue[] }
  | { readonly kind: 'change'; readonly events: readonly WatchEvent[] };

export async function* followRange(
  { caller, kv, subscribe }: ClientContext,
  range: KeyInput,
  signal: AbortSignal | undefined,
): AsyncGenerator<RangeUpdate, void> {
  for (;;) {
    if (signal?.aborted) throw abortedError('refused');
    const { header, kvs } = await retryTransient(caller, signal, () => kv.range(range, { signal }));
    await using watch = new BufferedWatch(subscribe, { ...range, startRevision: (header?.revision ?? 0) + 1 }, { signal });
    yield { kind: 'state', kvs };
    try {
      for await (const { events } of watch) yield { kind: 'change', events };
      return;
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error;
    }
  }
}
