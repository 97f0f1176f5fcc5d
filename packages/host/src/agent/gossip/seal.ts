// Authenticates the frames between agents with the cluster's secret. Each session has its own key, derived from a fresh
// nonce of each end. Each frame carries a MAC over its direction, its sequence number and its bytes, so a replayed,
// altered, reordered or reflected frame is rejected.

import { createHmac, timingSafeEqual } from 'node:crypto';
import { acceptedSecrets, type ClusterSecret } from '@reknit/base';

/** A nonce of this size never repeats. */
export const NONCE_BYTES = 16;
const CODE_BYTES = 32;

export type End = 'dialler' | 'listener';

export interface Nonces {
  readonly dialler: Uint8Array;
  readonly listener: Uint8Array;
}

const sessionKey = (secret: Uint8Array, { dialler, listener }: Nonces): Buffer =>
  createHmac('sha256', secret).update('reknit gossip|').update(dialler).update(listener).digest();

export class Sealer {
  /** The key of the current secret comes first. During a rotation the other end may seal with the second. */
  readonly #keys: readonly Uint8Array[];
  readonly #from: End;
  #number = 0;

  constructor(secret: ClusterSecret, nonces: Nonces, from: End) {
    this.#keys = acceptedSecrets(secret).map((known) => sessionKey(known, nonces));
    this.#from = from;
  }

  /** The code and the payload, as the chunks of one frame. */
  seal(payload: Uint8Array): readonly Uint8Array[] {
    return [code(this.#keys[0]!, this.#from, this.#number++, payload), payload];
  }

  /**
   * Returns the payload if `from` sealed this frame and none was skipped. After one undefined result the session must not
   * be trusted.
   */
  open(frame: Uint8Array): Uint8Array | undefined {
    if (frame.length < CODE_BYTES) return undefined;
    const payload = frame.subarray(CODE_BYTES);
    const given = frame.subarray(0, CODE_BYTES);
    if (!this.#keys.some((key) => timingSafeEqual(code(key, this.#from, this.#number, payload), given))) return undefined;
    this.#number++;
    return payload;
  }
}

const code = (key: Uint8Array, from: End, number: number, payload: Uint8Array): Buffer =>
  createHmac('sha256', key).update(`${from}|${number}|`).update(payload).digest();
