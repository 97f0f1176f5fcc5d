// Confines calls to the keys below a prefix. The prefix is added to the keys of requests and removed from those of responses.
import { concatBytes, EMPTY_BYTES, utf8Encode } from '@reknit/base';
import type { DeleteRangeResponse, KeyValue, PutResponse, RangeResponse, TxnResponse } from '@reknit/etcd-api';
import type { ClientContext } from './context.js';
import { type Bytes, checkOperation, type OperationInput, prefixEnd, type TxnInput, toBytes } from './inputs.js';

export function prefixedContext({ caller, kv, subscribe, shardsOf }: ClientContext, text: string): ClientContext {
  if (typeof text !== 'string') throw new TypeError(`a prefix is a string such as 'tenant/', not ${typeof text}`);
  const prefix = new KeyPrefix(utf8Encode(text));
  return {
    caller,
    shardsOf:
      shardsOf &&
      (async (range, options) =>
        (await shardsOf(prefix.addToRange(range), options)).map((shard) => prefixedContext(shard, text))),
    kv: {
      range: async (input, options) => prefix.stripRange(await kv.range(prefix.addToRange(input), options)),
      put: async (input, options) => prefix.stripPut(await kv.put(prefix.addToKey(input), options)),
      deleteRange: async (input, options) => prefix.stripDeleteRange(await kv.deleteRange(prefix.addToRange(input), options)),
      txn: async (input, options) => prefix.stripTxn(await kv.txn(prefix.addToTxn(input), options)),
      compact: kv.compact,
    },
    subscribe: (input, handlers) =>
      subscribe(prefix.addToRange(input), {
        onReady: (revision) => handlers.onReady(revision),
        onError: (error) => handlers.onError(error),
        onBatch: ({ revision, events }) =>
          handlers.onBatch({
            revision,
            events: events.map(({ type, kv, prevKv }) => ({
              type,
              kv: prefix.strip(kv),
              prevKv: prevKv && prefix.strip(prevKv),
            })),
          }),
      }),
  };
}

class KeyPrefix {
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  addToKey<Input extends { readonly key: Bytes }>(input: Input): Input {
    return { ...input, key: this.#add(input.key) };
  }

  addToRange<Input extends { readonly key: Bytes; readonly rangeEnd?: Bytes }>(input: Input): Input {
    const end = toBytes(input.rangeEnd ?? EMPTY_BYTES);
    if (end.length === 0) return this.addToKey(input);
    // A single zero byte means "to the last key", which here is the last key below the prefix.
    const rangeEnd = end.length === 1 && end[0] === 0 ? prefixEnd(this.#bytes) : this.#add(end);
    return { ...this.addToKey(input), rangeEnd };
  }

  addToTxn({ compare = [], success = [], failure = [] }: TxnInput): TxnInput {
    return {
      compare: compare.map((condition) => (condition.absolute === true ? condition : this.addToRange(condition))),
      success: success.map((operation) => this.#addToOperation(operation)),
      failure: failure.map((operation) => this.#addToOperation(operation)),
    };
  }

  strip(kv: KeyValue): KeyValue {
    return { ...kv, key: kv.key.subarray(this.#bytes.length) };
  }

  stripRange(response: RangeResponse): RangeResponse {
    return { ...response, kvs: response.kvs.map((kv) => this.strip(kv)) };
  }

  stripPut(response: PutResponse): PutResponse {
    return { ...response, prevKv: response.prevKv && this.strip(response.prevKv) };
  }

  stripDeleteRange(response: DeleteRangeResponse): DeleteRangeResponse {
    return { ...response, prevKvs: response.prevKvs.map((kv) => this.strip(kv)) };
  }

  stripTxn(response: TxnResponse): TxnResponse {
    const responses = response.responses.map(({ responseRange, responsePut, responseDeleteRange, responseTxn }) => ({
      responseRange: responseRange && this.stripRange(responseRange),
      responsePut: responsePut && this.stripPut(responsePut),
      responseDeleteRange: responseDeleteRange && this.stripDeleteRange(responseDeleteRange),
      responseTxn: responseTxn && this.stripTxn(responseTxn),
    }));
    return { ...response, responses };
  }

  #add(key: Bytes): Uint8Array {
    return concatBytes([this.#bytes, toBytes(key)]);
  }

  #addToOperation(operation: OperationInput): OperationInput {
    checkOperation(operation);
    if (operation.range !== undefined) return { range: this.addToRange(operation.range) };
    if (operation.put !== undefined) return { put: this.addToKey(operation.put) };
    if (operation.deleteRange !== undefined) return { deleteRange: this.addToRange(operation.deleteRange) };
    return { txn: this.addToTxn(operation.txn) };
  }
}
