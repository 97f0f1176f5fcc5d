// Turns the callers' inputs into the API's messages. An input may use strings for bytes and leave fields out.
import { EMPTY_BYTES, utf8Encode } from '@reknit/base';
import {
  type Compare,
  createCompare,
  createDeleteRangeRequest,
  createPutRequest,
  createRangeRequest,
  createRequestOp,
  createTxnRequest,
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from '@reknit/etcd-api';

/** A string stands for its UTF-8 bytes. */
export type Bytes = Uint8Array | string;

export interface KeyInput {
  /** A single key, a prefix, or the first key of a range. */
  readonly key: Bytes;
  /** The range ends before this key. */
  readonly rangeEnd?: Bytes;
  /** Selects all keys that begin with `key`, and replaces `rangeEnd`. */
  readonly prefix?: boolean;
}

export type RangeInput = KeyInput & Partial<Omit<RangeRequest, 'key' | 'rangeEnd'>>;
export type PutInput = { readonly key: Bytes; readonly value?: Bytes } & Partial<Omit<PutRequest, 'key' | 'value'>>;
export type DeleteRangeInput = KeyInput & Partial<Omit<DeleteRangeRequest, 'key' | 'rangeEnd'>>;
export type CompareInput = {
  readonly key: Bytes;
  readonly value?: Bytes;
  /** A prefixed client does not add its prefix to this key. Fences are marked so, and therefore work with every client. */
  readonly absolute?: boolean;
} & Partial<Omit<Compare, 'key' | 'value'>>;

interface Operations {
  readonly range: RangeInput;
  readonly put: PutInput;
  readonly deleteRange: DeleteRangeInput;
  readonly txn: TxnInput;
}

/** An operation has exactly one of these fields. */
export type OperationInput = {
  [Kind in keyof Operations]: Pick<Operations, Kind> & { readonly [Other in Exclude<keyof Operations, Kind>]?: never };
}[keyof Operations];

export interface TxnInput {
  /** The conditions. Without any, `success` runs. */
  readonly compare?: readonly CompareInput[];
  /** These run if all conditions hold. */
  readonly success?: readonly OperationInput[];
  /** These run if a condition does not hold. */
  readonly failure?: readonly OperationInput[];
}

/** Throws a TypeError for anything else, because callers in plain JavaScript can pass any value. */
export function toBytes(value: Bytes): Uint8Array {
  if (typeof value === 'string') return utf8Encode(value);
  if (ArrayBuffer.isView(value)) return value;
  throw new TypeError(`keys and values are strings or Uint8Arrays, not ${describeValue(value)}`);
}

export function describeValue(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (typeof value !== 'object') return `${typeof value} ${String(value)}`;
  return Array.isArray(value) ? 'an array' : `an object { ${Object.keys(value).join(', ')} }`;
}

export const toRange = (input: RangeInput): RangeRequest => createRangeRequest({ ...input, ...keyRange(input) });

export const toPut = (input: PutInput): PutRequest =>
  createPutRequest({ ...input, key: toBytes(input.key), value: toBytes(input.value ?? EMPTY_BYTES) });

export const toDeleteRange = (input: DeleteRangeInput): DeleteRangeRequest =>
  createDeleteRangeRequest({ ...input, ...keyRange(input) });

export const toTxn = ({ compare = [], success = [], failure = [] }: TxnInput): TxnRequest =>
  createTxnRequest({ compare: compare.map(toCompare), success: success.map(toOperation), failure: failure.map(toOperation) });

const toCompare = (input: CompareInput): Compare =>
  createCompare({ ...input, key: toBytes(input.key), value: toBytes(input.value ?? EMPTY_BYTES) });

const KINDS: ReadonlySet<string> = new Set<keyof Operations>(['range', 'put', 'deleteRange', 'txn']);

export function checkOperation(input: OperationInput): void {
  const kinds = Object.entries(input).flatMap(([kind, request]) => (request === undefined ? [] : [kind]));
  if (kinds.length !== 1 || !KINDS.has(kinds[0]!))
    throw new TypeError(`an operation is one of range, put, deleteRange and txn, not ${kinds.join(' and ') || 'nothing'}`);
}

function toOperation(input: OperationInput): RequestOp {
  checkOperation(input);
  if (input.range !== undefined) return createRequestOp({ requestRange: toRange(input.range) });
  if (input.put !== undefined) return createRequestOp({ requestPut: toPut(input.put) });
  if (input.deleteRange !== undefined) return createRequestOp({ requestDeleteRange: toDeleteRange(input.deleteRange) });
  return createRequestOp({ requestTxn: toTxn(input.txn) });
}

export function keyRange({ key, rangeEnd = EMPTY_BYTES, prefix = false }: KeyInput): { key: Uint8Array; rangeEnd: Uint8Array } {
  const bytes = toBytes(key);
  if (!prefix) return { key: bytes, rangeEnd: toBytes(rangeEnd) };
  // The empty prefix has no first key in etcd's API: everything begins at a zero byte.
  return { key: bytes.length === 0 ? Uint8Array.of(0) : bytes, rangeEnd: prefixEnd(bytes) };
}

/** Returns the first key after all that begin with `prefix`. If there is none it returns a zero byte, which means "to the end". */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return Uint8Array.of(0);
  // The bytes are copied explicitly, because `slice` of a Buffer shares them with the caller.
  const end = Uint8Array.from(prefix.subarray(0, length));
  end[length - 1] = end[length - 1]! + 1;
  return end;
}
