// Codecs turn an application's values into the bytes of the store, and back.
import { checkOptions, messageOf, optionRule, utf8Encode } from '@reknit/base';
import type { KeyValue } from '@reknit/etcd-api';
import { acceptAnyCopy } from '../any-copy.js';
import { type Bytes, toBytes } from '../inputs.js';

/** `Input` differs from `Value` where a codec accepts more than it returns. */
export interface Codec<Value, Input = Value> {
  /** Returns the text or the bytes to store. */
  encode(value: Input): Bytes;
  /** Throws if the bytes are not such a value. */
  decode(bytes: Uint8Array): Value;
}

/** Bytes that are not UTF-8 are refused, because text with replacement characters would destroy them when it is written back. */
const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const lenientUtf8 = new TextDecoder('utf-8', { ignoreBOM: true });

export const textCodec: Codec<string, Bytes> = {
  encode(value) {
    if (typeof value === 'string' || ArrayBuffer.isView(value)) return value;
    throw new TypeError(`a value is a string or a Uint8Array, not ${typeof value}; for JSON use putJson or jsonCodec`);
  },
  decode: (bytes) => strictUtf8.decode(bytes),
};

export const bytesCodec: Codec<Uint8Array> = { encode: toBytes, decode: (bytes) => bytes };

/** @param parse checks what was read, and throws if it is not a `Value`; without it the type is taken on trust */
export function jsonCodec<Value = unknown>(parse?: (json: unknown) => Value): Codec<Value> {
  return {
    encode(value) {
      const text: string | undefined = JSON.stringify(value);
      if (text === undefined) throw new TypeError(`JSON has no form for a value of type ${typeof value}`);
      return utf8Encode(text);
    },
    decode(bytes) {
      const json = JSON.parse(strictUtf8.decode(bytes));
      return parse === undefined ? json : parse(json);
    },
  };
}

/** A stored value is not what its codec expects. The codec's error is the `cause`. */
export class DecodeError extends Error {
  /** It is `DecodeError`. */
  override readonly name: string = 'DecodeError';
  /** The key whose value the codec has refused. */
  readonly key: string;

  /** `cause` is what the codec has thrown. */
  constructor(key: string, cause: unknown) {
    const reason = messageOf(cause);
    super(`the value of ${JSON.stringify(key)} cannot be decoded: ${reason}; get(key).bytes() reads it as it is`, { cause });
    this.key = key;
  }
}
acceptAnyCopy(DecodeError, 'DecodeError');

export const keyText = ({ key }: KeyValue): string => lenientUtf8.decode(key);

export function decodeValue<Value>(codec: Pick<Codec<Value>, 'decode'>, kv: KeyValue): Value {
  try {
    return codec.decode(kv.value);
  } catch (error) {
    throw new DecodeError(keyText(kv), error);
  }
}

const CODEC_RULES = {
  codec: optionRule.withMethods('an object with encode and decode, such as jsonCodec()', ['encode', 'decode']),
};

/** Throws a TypeError unless the argument of `prefixed` is a codec or absent. */
export const checkCodec = (codec: unknown): void => checkOptions('prefixed', { codec }, CODEC_RULES);
