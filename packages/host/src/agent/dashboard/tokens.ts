// The tokens of the dashboard. They exist only in this process: whoever takes the port after it has exited gets the browsers'
// tokens, and those must be worthless by then.
import { createHash, randomBytes } from 'node:crypto';
import type { Clock } from '@reknit/runtime';

export interface Grant {
  readonly user: string;
  readonly canAct: boolean;
  /** In wall-clock milliseconds. */
  readonly expiresAt: number;
}

/** This covers a shift. */
const VALID_MS = 12 * 3_600_000;
/** Beyond this number the oldest token ends early. */
const TOKENS_MAX = 1000;
const TOKEN_BYTES = 32;

/** A look-up by digest takes a time that says nothing about the token. */
const digestOf = (token: string): string => createHash('sha256').update(token).digest('hex');

export class Tokens {
  readonly #clock: Pick<Clock, 'wall'>;
  readonly #grants: Map<string, Grant> = new Map();

  constructor(clock: Pick<Clock, 'wall'>) {
    this.#clock = clock;
  }

  issue({ user, canAct }: Omit<Grant, 'expiresAt'>): Grant & { readonly token: string } {
    const token = randomBytes(TOKEN_BYTES).toString('base64url');
    const grant = { user, canAct, expiresAt: Math.round(this.#clock.wall()) + VALID_MS };
    this.#grants.set(digestOf(token), grant);
    if (this.#grants.size > TOKENS_MAX) this.#grants.delete(this.#grants.keys().next().value!);
    return { ...grant, token };
  }

  /** Returns undefined if the token is unknown or has expired. */
  grantOf(token: string): Grant | undefined {
    const grant = this.#grants.get(digestOf(token));
    return grant !== undefined && grant.expiresAt > this.#clock.wall() ? grant : undefined;
  }
}
