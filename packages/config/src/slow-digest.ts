// Digests of declarations go into the store. They are computed with scrypt, because a fast hash would let a reader try passwords.
import { scryptSync } from 'node:crypto';

const DIGEST_BYTES = 8;
/** These parameters cost 16 MiB and about 50 ms for each digest, and so for each guess. */
const COST = { N: 2 ** 14, r: 8, p: 1 };
/** A command may read the file several times, and an agent asks for a job's version with each report. */
const digests: Map<string, string> = new Map();
const DIGESTS_MAX = 256;

export function slowDigest(text: string, salt: string): string {
  const key = `${salt} ${text}`;
  const digest = digests.get(key) ?? scryptSync(text, salt, DIGEST_BYTES, COST).toString('hex');
  if (digests.size >= DIGESTS_MAX) digests.clear();
  digests.set(key, digest);
  return digest;
}
