// Computes what the server stores for a password (RFC 5803), so that the password itself enters no statement.
import { createHash, createHmac, pbkdf2, randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { attempt } from '@reknit/base';
import { loadClient } from '@reknit/databases';
import { passwordVariable, REPLICATION_USER } from './names.js';

const SCRAM_ITERATIONS = 4096;
const ASCII = /^\p{ASCII}*$/u;
/** It covers all that SASLprep turns into a space or leaves out. */
const MAPPED = /(?! )[\p{Zs}\p{Default_Ignorable_Code_Point}\u1806]/u;

/** Returns undefined if SASLprep refuses the password. Its tables are loaded only for one that it could change. */
async function prepare(password: string): Promise<string | undefined> {
  if (ASCII.test(password)) return password;
  const saslprep = await loadClient('PostgreSQL', async () => (await import('./saslprep.js')).saslprep);
  return attempt(() => saslprep(password));
}

/** Like the server and libpq, it takes a password that SASLprep refuses as it is. */
async function derive(password: string, salt: Buffer, iterations: number): Promise<string> {
  const salted = await promisify(pbkdf2)((await prepare(password)) || password, salt, iterations, 32, 'sha256');
  const key = (purpose: string): Buffer => createHmac('sha256', salted).update(purpose).digest();
  const stored = createHash('sha256').update(key('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${iterations}:${salt.toString('base64')}$${stored}:${key('Server Key').toString('base64')}`;
}

/** @throws with cause and cure */
export async function newVerifier(user: string, password: string): Promise<string> {
  // The agent's client normalises even what SASLprep refuses, so either it or the replicas could not log in.
  const isAmbiguous = (MAPPED.test(password) || password.normalize('NFKC') !== password) && !(await prepare(password));
  if (user === REPLICATION_USER && isAmbiguous)
    throw new Error(`${passwordVariable(user)} has characters that clients encode in different ways: choose another password`);
  return await derive(password, randomBytes(16), SCRAM_ITERATIONS);
}

export async function matchesVerifier(verifier: string, user: string, password: string): Promise<boolean> {
  const [, iterations, salt] = /^SCRAM-SHA-256\$(\d+):([^$]+)\$/.exec(verifier) ?? [];
  if (salt !== undefined) return (await derive(password, Buffer.from(salt, 'base64'), Number(iterations))) === verifier;
  return verifier === `md5${createHash('md5').update(`${password}${user}`).digest('hex')}`;
}
