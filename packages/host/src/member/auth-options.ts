// Maps the flags for users to the options of the store, and reads the keys for tokens.
import { readFileSync } from 'node:fs';
import type { MemberOptions, TokenOptions } from '@reknit/store';
import { BcryptHasher } from '../auth/bcrypt-hasher.js';
import { createJwtSigner } from '../auth/jwt-signer.js';
import { FlagError } from './flags/flag-values.js';
import type { AuthSettings } from './flags/settings.js';

/** Throws FlagError. */
export const authOptions = ({
  token,
  bcryptCost,
  usersByCertificate,
}: AuthSettings): Pick<MemberOptions, 'passwords' | 'tokens' | 'usersByCertificate'> => ({
  passwords: new BcryptHasher(bcryptCost),
  tokens: tokenOptions(token),
  usersByCertificate,
});

function tokenOptions(token: AuthSettings['token']): TokenOptions {
  if (token.kind === 'simple') return token;
  const read = (file: string | undefined): Buffer | undefined => (file === undefined ? undefined : readFileSync(file));
  try {
    const keys = { method: token.signMethod, privateKey: read(token.privateKeyFile), publicKey: read(token.publicKeyFile) };
    return { kind: 'jwt', ttl: token.ttl, signer: createJwtSigner(keys) };
  } catch (cause) {
    throw new FlagError(`invalid value for --auth-token: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
  }
}
