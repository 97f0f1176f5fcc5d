// The interfaces through which the host supplies password hashing and signed tokens.
import type { Millis } from '@reknit/base';

/** Hashes are slow on purpose, so a hasher works outside the event loop. It calls `done` once, and never before it has returned. */
export interface PasswordHasher {
  /** The member gives it at most this many jobs at a time, and queues the others fairly. */
  readonly concurrency: number;
  hash(password: string, done: (hash: string | Error) => void): void;
  /** A malformed hash matches no password. */
  verify(password: string, hash: string, done: (matches: boolean | Error) => void): void;
}

/** These are etcd's claims. */
export interface JwtClaims {
  readonly username: string;
  /** The auth revision at which the token was issued. */
  readonly revision: number;
  /** The end of the token's life, in seconds since 1970. */
  readonly exp: number;
}

export interface JwtSigner {
  /** Returns undefined if there is only a public key. */
  sign(claims: JwtClaims): string | undefined;
  /** Returns undefined unless the signature is right and the claims are complete. It does not look at the time. */
  verify(token: string): JwtClaims | undefined;
}

export type TokenOptions =
  /** A simple token ends on each member once it has not been used there for `ttl`. */
  | { readonly kind: 'simple'; readonly ttl: Millis }
  /** A JWT ends `ttl` after it was issued. */
  | { readonly kind: 'jwt'; readonly ttl: Millis; readonly signer: JwtSigner };
