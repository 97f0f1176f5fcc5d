// The users of one group as this member knows them. Only `default` ever has any.
import type { Millis } from '@reknit/base';
import type { KeySpace } from '@reknit/mvcc';
import type { Clock } from '@reknit/runtime';
import { type Access, accessOf } from './access.js';
import type { TokenOptions } from './adapters.js';
import type { Login } from './apply-auth.js';
import { JwtTokens, SimpleTokens } from './tokens.js';

/** This is the default of etcd's --auth-token-ttl. */
const TOKEN_TTL: Millis = 300_000;

export class GroupAuth {
  readonly tokens: SimpleTokens | JwtTokens;
  /** The rules at the last applied entry. */
  access: Access;
  readonly #space: KeySpace;
  readonly #awaitingEnabling = new Set<() => void>();

  constructor(space: KeySpace, clock: Clock, options: TokenOptions = { kind: 'simple', ttl: TOKEN_TTL }) {
    this.#space = space;
    this.access = accessOf(space);
    this.tokens =
      options.kind === 'jwt' ? new JwtTokens(clock, options.ttl, options.signer) : new SimpleTokens(clock, options.ttl);
  }

  /** Call this when an entry or a snapshot has changed the group's record. */
  reload(): void {
    const before = this.access;
    this.access = accessOf(this.#space);
    if (this.access.enabled && !before.enabled) for (const callback of [...this.#awaitingEnabling]) callback();
  }

  /** Calls back when authentication is turned on here. Returns a function that removes the callback. */
  onEnabled(callback: () => void): () => void {
    this.#awaitingEnabling.add(callback);
    return () => void this.#awaitingEnabling.delete(callback);
  }

  onLogin(login: Login, index: number): void {
    if (this.tokens.kind === 'simple') this.tokens.add(login, index);
  }
}
