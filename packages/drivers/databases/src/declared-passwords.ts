// The passwords that a database declares in its environment, and how they compare with those of its server.

import { WHITE_SPACE_HINT } from '@reknit/linux';
import type { Call } from '@reknit/model';

export interface Account {
  readonly user: string;
  readonly variable: string;
}

export interface DeclaredPassword extends Account {
  /** It is empty if the variable is not set. */
  readonly password: string;
}

/**
 * - `none`: the user is missing or has no password. It stays so, because one would open it to whoever the rules ask for one.
 * - `unknown`: the server does not answer, or may not have the latest change.
 */
export type PasswordState = 'in-force' | 'differs' | 'none' | 'unknown';

export interface ComparedPassword extends Account {
  readonly state: PasswordState;
}

export interface ComparedPasswords {
  /** Its passwords can be set. Any other instance gets them by replication, or at its start. */
  readonly isSettable: boolean;
  readonly users: readonly ComparedPassword[];
}

/** Both may run beside any other call of the driver. */
export interface ServerPasswords {
  compare(declared: readonly DeclaredPassword[], call: Call): Promise<ComparedPasswords>;
  /** It is idempotent, and ends no session. @throws with cause and cure */
  set(declared: readonly DeclaredPassword[], call: Call): Promise<void>;
}

export const declaredPasswords = (
  accounts: readonly Account[],
  env: Readonly<Record<string, string>>,
): readonly DeclaredPassword[] => accounts.map((account) => ({ ...account, password: env[account.variable] ?? '' }));

/** The texts travel by gossip. */
const NAMED_MAX = 3;

/** Returns one sentence with its cure, or none without accounts. */
export function describeDiffering(component: string, accounts: readonly Account[]): readonly string[] {
  if (accounts.length === 0) return [];
  const named = accounts.slice(0, NAMED_MAX).map(({ user, variable }) => `${variable} is not the password of ${user}`);
  const more = accounts.length > NAMED_MAX ? [`and ${accounts.length - NAMED_MAX} more differ`] : [];
  const cure = `run  reknit passwords ${component} --set  to give the server the declared passwords, or correct the env file ${WHITE_SPACE_HINT}`;
  return [`${[...named, ...more].join(', ')}: ${cure}`];
}
