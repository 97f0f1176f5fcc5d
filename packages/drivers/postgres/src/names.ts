// The names and passwords that Reknit uses in a server, and how text is quoted for it.
import { createHash } from 'node:crypto';
import type { Peer } from '@reknit/model';

export { REPLICATION_USER } from '@reknit/databases';

export const SUPERUSER = 'postgres';
/** A superuser without a password, which only the agent's socket admits. */
export const AGENT_USER = 'reknit_agent';
export const SLOT_PREFIX = 'reknit_';
/** It keeps on each instance the WAL that the archive may still lack. No peer's name begins with a dash. */
export const ARCHIVE_SLOT = 'reknit__archive';

const PASSWORD_VARIABLES = { postgres: 'POSTGRES_PASSWORD', reknit_replication: 'REPLICATION_PASSWORD' } as const;

export type User = keyof typeof PASSWORD_VARIABLES;

export const passwordVariable = (user: User): string => PASSWORD_VARIABLES[user];

export const passwordOf = (env: Readonly<Record<string, string>>, user: User): string =>
  requirePassword(passwordVariable(user), env[passwordVariable(user)] ?? '');

/** @throws with cause and cure */
export function requirePassword(variable: string, password: string): string {
  if (password === '') throw new Error(`${variable} is not set: add it to the file that  envFile:  names`);
  if (/\p{Cc}/u.test(password)) throw new Error(`${variable} has a line break or a control character: choose another password`);
  return password;
}

/** The name of a peer's slot, and its application name. Slots allow 63 lower-case letters, digits and underscores. */
export function slotOf({ name }: Pick<Peer, 'name'>): string {
  const plain = name.toLowerCase().replace(/[^a-z0-9]/g, '_');
  if (/^[a-z0-9-]{1,40}$/.test(name)) return `${SLOT_PREFIX}${plain}`;
  return `${SLOT_PREFIX}${plain.slice(0, 40)}_${createHash('sha256').update(name).digest('hex').slice(0, 12)}`;
}

const escaped = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll("'", "''").replaceAll('\n', '\\n');

export const sqlText = (text: string): string => `E'${escaped(text)}'`;

export const settingLine = (name: string, value: string): string => `${name} = '${escaped(value)}'\n`;

export const connectionString = (values: Readonly<Record<string, string | number>>): string =>
  Object.entries(values)
    .map(([name, value]) => `${name}='${`${value}`.replace(/['\\]/g, '\\$&')}'`)
    .join(' ');
