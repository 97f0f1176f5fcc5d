// The cluster's secret, and the texts of its proof on calls to a member. Members and their callers share these definitions.
//
// A caller first sends `?` as its proof. A member ignores it on a call that anybody may make. Otherwise the member refuses
// the call, without any effect, and names a challenge. The caller then sends `CHALLENGE.NONCE.CODE` with every call, where CODE is the
// HMAC-SHA256 of `provenText` under the secret. No clocks are compared and no quorum is needed.
import { equalBytes, utf8Encode } from './bytes.js';

/** A secret that may change while the process runs. Read its fields at each use. */
export interface RotatingSecret {
  /** This process makes its own proofs with this secret. */
  readonly current: Uint8Array;
  /** The secrets whose proofs it accepts: first the current one, and a second one during a rotation. */
  readonly accepted: readonly Uint8Array[];
}

export type ClusterSecret = Uint8Array | RotatingSecret;

export const currentSecret = (secret: ClusterSecret): Uint8Array => ('current' in secret ? secret.current : secret);

export const acceptedSecrets = (secret: ClusterSecret): readonly Uint8Array[] =>
  'current' in secret ? secret.accepted : [secret];

/** Returns the secret of members that were given none. Anybody who guesses the cluster token knows it. */
export const derivedSecret = (token: string): Uint8Array => utf8Encode(`reknit cluster secret of ${token}`);

const DERIVED_PREFIX = derivedSecret('');

/** A derived secret is recognised by its bytes, so writing it into a file does not make it a real one. */
export const isDerivedSecret = (secret: Uint8Array): boolean =>
  equalBytes(secret.subarray(0, DERIVED_PREFIX.length), DERIVED_PREFIX);

/** The first bytes of the HMAC of this text name a secret without revealing it. */
export const SECRET_ID_TEXT = 'reknit secret id';
export const SECRET_ID_BYTES = 6;

/** The name of the gRPC metadata and of the HTTP header. */
export const PROOF_HEADER = 'reknit-proof';

/** A caller sends this in place of a proof until it has been told a challenge. */
export const PROOF_OFFER = '?';

/** @param target the keyspace and gRPC method, as in `default /etcdserverpb.KV/Put`, or the HTTP method and path, as in `GET /reknit/vitals` */
export const provenText = (challenge: string, nonce: string, target: string): string =>
  `reknit call|${challenge}|${nonce}|${target}`;

/** These words are part of the protocol, like etcd's error texts, and must never change. */
export const challengeText = (challenge: string): string => `reknit: prove the cluster secret over the challenge ${challenge}`;

/** Returns the challenge that a member's refusal names, if any. */
export const challengeIn = (refusal: string): string | undefined =>
  /reknit: prove the cluster secret over the challenge ([0-9a-f]{32})/.exec(refusal)?.[1];
