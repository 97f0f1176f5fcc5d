// Maps a key to one of a fixed number of shards: jump hash over the hash of the key's tag. Stored data depend on the result, so it
// never changes within a version; test/shards.test.ts has vectors for other implementations.
import { requireWhole } from './errors.js';
import { hashWords, KEY_SEED } from './hash.js';
import { jump } from './jump.js';

/** Whoever stores data by `shardOf` stores this number with them. */
export const SHARD_HASH_VERSION: number = 1;

const OPEN = 0x7b;
const CLOSE = 0x7d;
const SHARDS_MAX = 2 ** 31;
/** `String.fromCharCode` takes its bytes as arguments, and the stack limits their number. */
const CHUNK_BYTES = 4096;

const scratch = new Uint32Array(2);

/**
 * Returns the part of a key that decides its shard, as a view. As in Redis Cluster, that is what stands between the first `{` and
 * the next `}`. If there is no such pair, or nothing between them, it is the whole key.
 */
export function hashTag(key: Uint8Array): Uint8Array {
  const close = tagClose(key);
  return close === undefined ? key : key.subarray(key.indexOf(OPEN) + 1, close);
}

/**
 * @param key a string stands for its UTF-8 bytes
 * @returns from 0 to `shards` - 1
 * @throws 'bad-option'
 */
export function shardOf(key: Uint8Array | string, shards: number): number {
  requireWhole('shards', shards, 1, SHARDS_MAX);
  if (shards === 1) return 0;
  const high = hashWords(oneUnitPerByte(hashTag(typeof key === 'string' ? utf8(key) : key)), KEY_SEED, scratch);
  return jump(high, scratch[1]!, shards);
}

/**
 * Returns the shard of all keys from `key` up to `end`, or undefined unless they share a tag.
 * @param end as in etcd: excluded; empty for the one key; a zero byte for no end
 * @throws 'bad-option'
 */
export function shardOfRange(key: Uint8Array, end: Uint8Array, shards: number): number | undefined {
  const shard = shardOf(key, shards);
  if (shards === 1 || end.length === 0) return shard;
  const close = tagClose(key);
  if (close === undefined || end.length <= close) return undefined;
  for (let at = 0; at < close; at++) if (end[at] !== key[at]) return undefined;
  // The range of the prefix `a{b}` ends at `a{b~`.
  return end[close] === CLOSE || (end[close] === CLOSE + 1 && end.length === close + 1) ? shard : undefined;
}

/** Returns the position of the brace that ends the tag, if the key has one. */
function tagClose(key: Uint8Array): number | undefined {
  const open = key.indexOf(OPEN);
  if (open < 0) return undefined;
  const close = key.indexOf(CLOSE, open + 1);
  return close > open + 1 ? close : undefined;
}

function oneUnitPerByte(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
    text += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + CHUNK_BYTES));
  return text;
}

/** Node.js and browsers both have this global, which ECMAScript's own types lack. */
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
const encoder = new TextEncoder();
const utf8 = (text: string): Uint8Array => encoder.encode(text);
