// The answer to LeaseTimeToLive with a lease's keys. They may be hundreds of thousands, so they are sorted and encoded in slices.
import { fromBinaryString } from '@reknit/base';
import { createLeaseTimeToLiveResponse, encodeLeaseTimeToLiveResponse } from '@reknit/etcd-api';
import { type Job, SlicedSort } from '@reknit/mvcc';
import type { Served } from '../serving.js';

/** About two milliseconds of work. */
const KEYS_PER_STEP = 5000;

export class LeaseKeysJob implements Job<Served> {
  readonly #response: Uint8Array;
  readonly #sort: SlicedSort<string>;
  readonly #more: Uint8Array[] = [];

  /** @param response the encoded fields that precede the keys */
  constructor(response: Uint8Array, keys: string[]) {
    this.#response = response;
    this.#sort = new SlicedSort(keys, (left, right) => (left < right ? -1 : 1));
  }

  step(): Served | undefined {
    const sorted = this.#sort.step(KEYS_PER_STEP);
    if (sorted === undefined) return undefined;
    const from = this.#more.length * KEYS_PER_STEP;
    const keys = sorted.slice(from, from + KEYS_PER_STEP).map(fromBinaryString);
    this.#more.push(encodeLeaseTimeToLiveResponse(createLeaseTimeToLiveResponse({ keys })));
    return from + KEYS_PER_STEP < sorted.length ? undefined : { ok: true, response: this.#response, more: this.#more };
  }

  cancel(): void {}
}
