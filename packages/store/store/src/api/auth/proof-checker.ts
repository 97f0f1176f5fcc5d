// Checks the proof of the cluster's secret on calls. The exchange is described in cluster-secret.ts of @reknit/base.
// A proof is accepted once, by the process that chose its challenge, for one method, and for two minutes at most.
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { acceptedSecrets, type ClusterSecret, isDerivedSecret, type Millis, provenText, toHex, utf8Encode } from '@reknit/base';
import type { Runtime } from '@reknit/runtime';
import { proofHolds } from '../../peers/handshake.js';

export type ProofVerdict =
  | { readonly kind: 'proven' }
  /** The proof holds, but for a secret that was derived from the cluster token. */
  | { readonly kind: 'derived' }
  | { readonly kind: 'wrong' }
  /** The caller has no valid challenge, or the proof was used before. */
  | { readonly kind: 'challenged'; readonly challenge: string };

interface Challenge {
  readonly text: string;
  readonly since: Millis;
  readonly usedNonces: Set<string>;
}

/** A challenge is handed out for this long, and stays valid for as long again. */
const ISSUED_FOR: Millis = 60_000;
/** This bounds the memory of a challenge to a few megabytes. Only callers that know the secret add to it. */
const NONCES_MAX = 50_000;
const PROOF = /^([0-9a-f]{32})\.([0-9a-f]{24})\.([0-9a-f]{64})$/;

export class ProofChecker {
  readonly #runtime: Pick<Runtime, 'clock' | 'random'>;
  readonly #secret: ClusterSecret;
  /** The newest comes first. There are at most two. */
  #challenges: readonly Challenge[] = [];

  constructor(runtime: Pick<Runtime, 'clock' | 'random'>, secret: ClusterSecret) {
    this.#runtime = runtime;
    this.#secret = secret;
  }

  check(proof: string, target: string): ProofVerdict {
    const now = this.#runtime.clock.now();
    const [, text, nonce = '', code = ''] = PROOF.exec(proof) ?? [];
    const challenge = this.#challenges.find((known) => known.text === text && isUsable(known, now, 2 * ISSUED_FOR));
    if (challenge === undefined || challenge.usedNonces.has(nonce)) return { kind: 'challenged', challenge: this.#issue(now) };
    const proven = utf8Encode(provenText(challenge.text, nonce, target));
    const secret = acceptedSecrets(this.#secret).find((candidate) =>
      proofHolds(utf8Encode(code), utf8Encode(toHex(hmac(sha256, candidate, proven)))),
    );
    if (secret === undefined) return { kind: 'wrong' };
    challenge.usedNonces.add(nonce);
    return { kind: isDerivedSecret(secret) ? 'derived' : 'proven' };
  }

  #issue(now: Millis): string {
    const [newest] = this.#challenges;
    if (newest !== undefined && isUsable(newest, now, ISSUED_FOR)) return newest.text;
    const challenge = { text: toHex(this.#runtime.random.bytes(16)), since: now, usedNonces: new Set<string>() };
    this.#challenges = [challenge, ...this.#challenges.slice(0, 1)];
    return challenge.text;
  }
}

const isUsable = ({ since, usedNonces }: Challenge, now: Millis, lifetime: Millis): boolean =>
  now - since < lifetime && usedNonces.size < NONCES_MAX;
