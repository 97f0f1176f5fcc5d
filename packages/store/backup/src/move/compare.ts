// Compares all keys of both clusters at a position, page by page.
import { compareBytes, concatBytes, equalBytes } from '@reknit/base';
import type { KeyValue } from '@reknit/client';
import { FIRST_KEY } from '../follow/calls.js';
import { ask, type Side, showKey } from './move-error.js';
import type { Clusters, Position, Report } from './types.js';

/** The API limits a page by keys and not by bytes, so pages begin small and grow while their values are small. */
const PAGE_KEYS_MIN = 16;
const PAGE_KEYS_MAX = 4096;
const PAGE_BYTES = 4 * 1024 * 1024;

export type Comparison =
  | { readonly kind: 'equal'; readonly keys: number; readonly renumberedKeys: number }
  | { readonly kind: 'different'; readonly difference: string };

export const keyAfter = (key: Uint8Array): Uint8Array => concatBytes([key, FIRST_KEY]);

/** Revisions and versions must be equal too, unless the target's revision has moved ahead. */
export async function compareKeys(
  clusters: Clusters,
  position: Position,
  report: Report,
  signal: AbortSignal,
): Promise<Comparison> {
  let [key, limit, keys, renumberedKeys] = [FIRST_KEY, PAGE_KEYS_MIN, 0, 0];
  const read = (side: Side): Promise<readonly KeyValue[]> =>
    ask(
      clusters.clock,
      side,
      async () => (await clusters[side].kv.range({ key, rangeEnd: FIRST_KEY, revision: position[side], limit })).kvs,
    );
  for (;;) {
    signal.throwIfAborted();
    const [originals, copies] = await Promise.all([read('source'), read('target')]);
    let bytes = 1;
    for (let at = 0; at < Math.max(originals.length, copies.length); at++) {
      const [original, copy] = [originals[at], copies[at]];
      const difference = differenceOf(original, copy, position);
      if (difference !== undefined) return { kind: 'different', difference };
      if (!haveSameNumbers(original!, copy!)) renumberedKeys++;
      bytes += original!.key.length + original!.value.length;
    }
    keys += originals.length;
    if (originals.length < limit) return { kind: 'equal', keys, renumberedKeys };
    report({ event: 'comparing', keys });
    key = keyAfter(originals.at(-1)!.key);
    limit = Math.max(PAGE_KEYS_MIN, Math.min(PAGE_KEYS_MAX, limit * 4, Math.floor((limit * PAGE_BYTES) / bytes)));
  }
}

function differenceOf(original: KeyValue | undefined, copy: KeyValue | undefined, position: Position): string | undefined {
  const order = original && copy ? compareBytes(original.key, copy.key) : Number(!original) - Number(!copy);
  if (original === undefined || order > 0) return `key ${showKey(copy!.key)} is only at the target`;
  if (copy === undefined || order < 0) return `key ${showKey(original.key)} is missing at the target`;
  if (!equalBytes(original.value, copy.value)) return `key ${showKey(copy.key)} has another value`;
  if (original.lease !== copy.lease) return `key ${showKey(copy.key)} has another lease`;
  const isExact = position.source === position.target;
  return isExact && !haveSameNumbers(original, copy) ? `key ${showKey(copy.key)} has other revisions` : undefined;
}

const haveSameNumbers = (original: KeyValue, copy: KeyValue): boolean =>
  original.createRevision === copy.createRevision &&
  original.modRevision === copy.modRevision &&
  original.version === copy.version;
