// Reads and writes single values through a codec, without the messages of the etcd API.
import { compareBytes, isThenable, nextBackOffMs } from '@reknit/base';
import type { KeyValue, PutResponse, TxnResponse } from '@reknit/etcd-api';
import type { CallOptions } from '../caller.js';
import { compare } from '../compare.js';
import type { ClientContext } from '../context.js';
import { Code, EtcdError } from '../errors.js';
import type { Bytes } from '../inputs.js';
import type { ReadOptions } from '../kv.js';
import { warnOfUnknown } from '../unknown-options.js';
import { followRange } from '../watch/follow.js';
import type { WatchOptions } from '../watch/watch.js';
import { bytesCodec, type Codec, type DecodeError, decodeValue, jsonCodec, keyText, textCodec } from './codecs.js';
import { type TxnBuilder, txnBuilder } from './txn-builder.js';
import { FollowingMap, type LiveView, type ViewOptions } from './view.js';
import { fencedTxn, PUT_OPTIONS, type PutOptions, WRITE_OPTIONS, type WriteOptions, withLease } from './writes.js';

/** The pause after a conflict doubles from 1 ms up to this. */
const CONFLICT_PAUSE_MS = { first: 1, max: 32 };

export interface Entry<Value> {
  /** The key as text, without the prefix of `prefixed`. */
  readonly key: string;
  /** The decoded value. */
  readonly value: Value;
  /** The revision of the last write, for `compare.modRevision`. */
  readonly modRevision: number;
}

/** A value that the codec cannot decode makes a call reject with a DecodeError. */
export interface Values<Value, Input = Value> {
  /** Resolves to undefined if the key is absent. */
  get(key: Bytes, options?: ReadOptions): Promise<Value | undefined>;
  /** Like `get`, with the revision of the value. */
  entry(key: Bytes, options?: ReadOptions): Promise<Entry<Value> | undefined>;
  /** Reads all keys that begin with the prefix, in their order. */
  list(prefix?: Bytes, options?: ReadOptions): Promise<readonly Entry<Value>[]>;
  /** Resolves to the revision of the write. */
  put(key: Bytes, value: Input, options?: PutOptions): Promise<number>;
  /** Resolves to whether the key existed. */
  delete(key: Bytes, options?: WriteOptions): Promise<boolean>;
  /**
   * Replaces a value atomically, and resolves to the new one. If somebody else writes in between, `change` is called again with
   * that value, until the call's time is up. `change` must not be asynchronous. The key keeps its lease unless another is given.
   */
  update(key: Bytes, change: (current: Value | undefined) => Value & Input, options?: PutOptions): Promise<Value>;
  /** Yields the present value and then each new one, or undefined while the key is absent. It outlasts failures and restores. */
  follow(key: Bytes, options?: FollowOptions): AsyncIterableIterator<Value | undefined, void>;
  /** Reads the keys that begin with the prefix into a map, and keeps that up to date until it is closed. */
  view(prefix?: Bytes, options?: ViewOptions): Promise<LiveView<Value>>;
  /** Begins a transaction. Nothing is sent before `commit`. */
  txn(): TxnBuilder<Value, Input>;
}

export interface FollowOptions extends WatchOptions {
  /** Is told of a value that the codec refuses, which is then skipped. Without it such a value ends the loop with the error. */
  readonly onDecodeError?: ((error: DecodeError) => void) | undefined;
}

/** The result of one read, which is text if it is awaited. */
export interface PendingValue extends Promise<string | undefined> {
  /** Parses the value as JSON. Resolves to undefined if the key does not exist. */
  json<Value = unknown>(): Promise<Value | undefined>;
  /** Resolves to the stored bytes, or to undefined if the key does not exist. */
  bytes(): Promise<Uint8Array | undefined>;
}

export interface TextValues extends Values<string, Bytes> {
  /**
   * Reads a value as text, JSON or bytes. Each is undefined if the key is absent.
   *
   * @example
   * ```ts
   * import { startCluster } from 'reknit';
   *
   * await using cluster = await startCluster({ nodes: 1 });
   * const client = cluster.client();
   * await client.putJson('limits', { max: 5 });
   * console.log(await client.get('limits'), await client.get('limits').json<{ max: number }>());
   * ```
   */
  get(key: Bytes, options?: ReadOptions): PendingValue;
  /** Resolves to the revision of the write. */
  putJson(key: Bytes, value: unknown, options?: PutOptions): Promise<number>;
}

export function valuesOf<Value, Input>(context: ClientContext, codec: Codec<Value, Input>): Values<Value, Input> {
  const { kv } = context;
  const decode = (found: KeyValue | undefined): Value | undefined => found && decodeValue(codec, found);
  const entryOf = (found: KeyValue): Entry<Value> => ({
    key: keyText(found),
    value: decodeValue(codec, found),
    modRevision: found.modRevision,
  });
  return {
    get: async (key, options) => decode((await kv.range({ key }, options)).kvs[0]),
    entry: async (key, options) => (await kv.range({ key }, options)).kvs.map(entryOf)[0],
    list: async (prefix = '', options = {}) => (await kv.range({ key: prefix, prefix: true }, options)).kvs.map(entryOf),
    async put(key, input, given = {}) {
      warnOfUnknown('put', given, PUT_OPTIONS);
      const value = codec.encode(input);
      const { header } = await withLease<PutResponse | TxnResponse>(context, key, given, (lease, options) => {
        const put = { key, value, lease: lease ?? 0n };
        return options.fence === undefined ? kv.put(put, options) : fencedTxn(kv, { success: [{ put }] }, options);
      });
      return header?.revision ?? 0;
    },
    async delete(key, options = {}) {
      warnOfUnknown('delete', options, WRITE_OPTIONS);
      if (options.fence === undefined) return (await kv.deleteRange({ key }, options)).deleted > 0;
      return (await fencedTxn(kv, { compare: [compare.exists(key)], success: [{ deleteRange: { key } }] }, options)).succeeded;
    },
    update(key, change, given = {}) {
      warnOfUnknown('update', given, PUT_OPTIONS);
      return withLease(context, key, given, (lease, options) => update(context, codec, key, change, { lease, ...options }));
    },
    view: (prefix = '', options = {}) => FollowingMap.open(context, codec, prefix, options),
    async *follow(key, { signal, onDecodeError, ...unknown } = {}) {
      warnOfUnknown('follow', unknown, ['signal', 'onDecodeError']);
      let last: { readonly found: KeyValue | undefined } | undefined;
      for await (const update of followRange(context, { key }, signal)) {
        const found = update.kind === 'state' ? update.kvs[0] : update.events.find(({ type }) => type === 'put')?.kv;
        // The state that is read again after a compaction may hold nothing new.
        if (last !== undefined && isSameWrite(last.found, found)) continue;
        last = { found };
        let value: Value | undefined;
        try {
          value = decode(found);
        } catch (error) {
          if (onDecodeError === undefined) throw error;
          onDecodeError(error as DecodeError);
          continue;
        }
        yield value;
      }
    },
    txn: () => txnBuilder(kv, codec),
  };
}

/** After a restore of etcd, one revision can stand for two writes. */
const isSameWrite = (left: KeyValue | undefined, right: KeyValue | undefined): boolean =>
  left && right ? left.modRevision === right.modRevision && compareBytes(left.value, right.value) === 0 : left === right;

export function textValuesOf(context: ClientContext): TextValues {
  return {
    ...valuesOf(context, textCodec),
    get: (key, options) => pendingValue(context.kv.range({ key }, options).then(({ kvs }) => kvs[0])),
    putJson: valuesOf(context, jsonCodec()).put,
  };
}

function pendingValue(read: Promise<KeyValue | undefined>): PendingValue {
  const decoded = <Value>(codec: Pick<Codec<Value>, 'decode'>): Promise<Value | undefined> =>
    read.then((found) => found && decodeValue(codec, found));
  const text = decoded(textCodec);
  const insteadOfText = <Value>(codec: Codec<Value>): Promise<Value | undefined> => {
    // Nobody awaits the text now, so its failure must not count as an unhandled rejection.
    text.catch(() => undefined);
    return decoded(codec);
  };
  return Object.assign(text, { json: <Value>() => insteadOfText(jsonCodec<Value>()), bytes: () => insteadOfText(bytesCodec) });
}

async function update<Value, Input>(
  { caller, kv }: ClientContext,
  codec: Codec<Value, Input>,
  key: Bytes,
  change: (current: Value | undefined) => Value & Input,
  { lease, fence, timeoutMs = caller.timeoutMs, ...options }: PutOptions,
): Promise<Value> {
  const deadline = caller.now() + timeoutMs;
  const remaining = (): CallOptions => ({ ...options, timeoutMs: deadline - caller.now() });
  for (let pauseMs = CONFLICT_PAUSE_MS.first; ; pauseMs = nextBackOffMs(CONFLICT_PAUSE_MS, pauseMs)) {
    const [found] = (await kv.range({ key }, remaining())).kvs;
    const value = change(found && decodeValue(codec, found));
    if (isThenable(value)) throw new TypeError('update: the function must return the new value, not a promise');
    const unchanged = compare.modRevision(key, '=', found?.modRevision ?? 0);
    const put = { key, value: codec.encode(value), lease: lease ?? found?.lease ?? 0n };
    if ((await fencedTxn(kv, { compare: [unchanged], success: [{ put }] }, { fence, ...remaining() })).succeeded) return value;
    if (caller.now() + pauseMs >= deadline) {
      throw new EtcdError(
        Code.aborted,
        'update: others kept changing the key; allow more time, or take a lock',
        'refused',
        'timeout',
      );
    }
    await caller.sleep(pauseMs, options.signal);
  }
}
