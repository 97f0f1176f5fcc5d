// Issues tokens and finds their users. Simple tokens live in the memory of every member, which learns of them from the log.
import { sha256 } from '@noble/hashes/sha2.js';
import { type Millis, toHex, utf8Encode } from '@reknit/base';
import type { Failure } from '@reknit/grpc';
import type { Clock, Random } from '@reknit/runtime';
import type { Access } from './access.js';
import type { JwtClaims, JwtSigner } from './adapters.js';
import type { Login } from './apply-auth.js';
import type { Caller } from './caller.js';
import { AuthErrors } from './errors.js';

const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
/** A simple token is sixteen random letters and the index of the entry that announced it, as in etcd. */
const SIMPLE_TOKEN = /^([a-zA-Z]{16})\.(\d{1,15})$/;
const SWEEP_FROM = 1024;

export function randomLetters(random: Random): string {
  let letters = '';
  // Bytes beyond the last multiple of the alphabet's length would favour its first letters.
  while (letters.length < 16)
    for (const byte of random.bytes(16)) if (byte < 4 * LETTERS.length) letters += LETTERS[byte % LETTERS.length];
  return letters.slice(0, 16);
}

export const digestOf = (letters: string): string => toHex(sha256(utf8Encode(letters)));

interface Session {
  readonly caller: Caller & { readonly kind: 'user' };
  readonly revision: number;
  usedAt: Millis;
}

export class SimpleTokens {
  readonly kind = 'simple';
  readonly #clock: Clock;
  readonly #ttl: Millis;
  readonly #byDigest = new Map<string, Session>();
  /** This saves computing the digest for every request. */
  readonly #byToken = new Map<string, Session>();
  #sweepAt = SWEEP_FROM;

  constructor(clock: Clock, ttl: Millis) {
    this.#clock = clock;
    this.#ttl = ttl;
  }

  add({ name, revision, digest }: Login, index: number): void {
    if (this.#byDigest.size >= this.#sweepAt) this.#sweep();
    const caller = { kind: 'user', name, tokenRevision: 0 } as const;
    this.#byDigest.set(`${digest}.${index}`, { caller, revision, usedAt: this.#clock.now() });
  }

  /** Tells whether the token comes from an entry that this member has not applied yet. */
  isAhead(token: string, _access: Access, applied: number): boolean {
    return !this.#byToken.has(token) && Number(SIMPLE_TOKEN.exec(token)?.[2]) > applied;
  }

  callerOf(token: string, access: Access): Caller | Failure {
    const session = this.#byToken.get(token) ?? this.#find(token);
    const now = this.#clock.now();
    if (session === undefined || now - session.usedAt > this.#ttl) return AuthErrors.invalidToken;
    if (!access.honoursLogin(session.caller.name, session.revision)) return AuthErrors.invalidToken;
    session.usedAt = now;
    return session.caller;
  }

  #find(token: string): Session | undefined {
    const [, letters, index] = SIMPLE_TOKEN.exec(token) ?? [];
    const session = letters === undefined ? undefined : this.#byDigest.get(`${digestOf(letters)}.${index}`);
    if (session !== undefined) this.#byToken.set(token, session);
    return session;
  }

  #sweep(): void {
    const oldest = this.#clock.now() - this.#ttl;
    for (const sessions of [this.#byDigest, this.#byToken])
      for (const [key, { usedAt }] of sessions) if (usedAt < oldest) sessions.delete(key);
    this.#sweepAt = Math.max(SWEEP_FROM, 2 * this.#byDigest.size);
  }
}

/** Checking a signature takes about 0.1 ms, so this many results are kept. */
const VERIFIED_MAX = 10_000;

export class JwtTokens {
  readonly kind = 'jwt';
  readonly #clock: Clock;
  readonly #ttl: Millis;
  readonly #signer: JwtSigner;
  readonly #verified = new Map<string, JwtClaims>();

  constructor(clock: Clock, ttl: Millis, signer: JwtSigner) {
    this.#clock = clock;
    this.#ttl = ttl;
    this.#signer = signer;
  }

  /** Returns undefined if this member has only a public key. */
  issue(username: string, revision: number): string | undefined {
    return this.#signer.sign({ username, revision, exp: Math.floor((this.#clock.wall() + this.#ttl) / 1000) });
  }

  /** Tells whether the token was issued after a change that this member has not applied yet. */
  isAhead(token: string, access: Access): boolean {
    return (this.#claimsOf(token)?.revision ?? 0) > access.record.revision;
  }

  callerOf(token: string, access: Access): Caller | Failure {
    const claims = this.#claimsOf(token);
    // The expiry is a time of day, because other members and other programs read it too.
    if (claims === undefined || claims.exp * 1000 <= this.#clock.wall()) return AuthErrors.invalidToken;
    if (!access.honoursLogin(claims.username, claims.revision)) return AuthErrors.oldRevision;
    return { kind: 'user', name: claims.username, tokenRevision: claims.revision };
  }

  #claimsOf(token: string): JwtClaims | undefined {
    const known = this.#verified.get(token);
    if (known !== undefined) return known;
    const claims = this.#signer.verify(token);
    if (claims === undefined) return undefined;
    if (this.#verified.size >= VERIFIED_MAX) this.#verified.clear();
    this.#verified.set(token, claims);
    return claims;
  }
}
