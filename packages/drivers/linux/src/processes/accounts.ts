// Turns `user` and `group` into the ids and variables that a process is started with.
import { spawnSync } from 'node:child_process';
import type { Millis } from '@reknit/base';
import type { SpawnOptions } from '@reknit/runtime';
import { readText } from './proc-table.js';

export interface AccountNames {
  readonly user?: string | undefined;
  readonly group?: string | undefined;
}

export interface Account {
  /** If this is undefined, the process keeps the agent's ids. */
  readonly ids: SpawnOptions['ids'];
  readonly env: Readonly<Record<string, string>>;
}

type Database = 'passwd' | 'group';

/** The event loop waits for `getent`, so a directory service that does not answer is not waited for long. */
const LOOKUP_TIMEOUT_MS: Millis = 2000;
/** A probe may ask every second. */
const LOOKUP_VALID_MS: Millis = 60_000;
const lookedUp = new Map<string, { readonly at: Millis; readonly entry: readonly string[] | undefined }>();

/** @throws when the user or group does not exist, or this process may not switch to it */
export function resolveAccount({ user, group }: AccountNames): Account {
  if (user === undefined && group === undefined) return { ids: undefined, env: {} };
  const [ownUid = 0, ownGid = 0] = [process.geteuid?.(), process.getegid?.()];
  const entry = user === undefined ? undefined : entryOf('passwd', user);
  const uid = user === undefined ? ownUid : idOf('user', user, entry);
  const [name = `${uid}`, , , primaryGroup, , home = '/'] = entry ?? [];
  if (user !== undefined && group === undefined && primaryGroup === undefined)
    throw new Error(`user ${user} is not in the user database, so it has no primary group: add  group:`);
  const gid =
    group === undefined ? Number(primaryGroup) : idOf('group', group, isId(group) ? undefined : entryOf('group', group));
  const env = user === undefined ? {} : { HOME: home, USER: name, LOGNAME: name };
  if (ownUid === 0) return { ids: { uid, gid }, env };
  if (uid === ownUid && (group === undefined || gid === ownGid)) return { ids: undefined, env };
  const [field, value] = uid === ownUid ? ['group', group] : ['user', user];
  throw new Error(
    `only root may switch to ${field} ${value}, and Reknit runs as uid ${ownUid}: start it as root, or remove  ${field}:`,
  );
}

const isId = (text: string): boolean => /^\d+$/.test(text);

function idOf(kind: 'user' | 'group', key: string, entry: readonly string[] | undefined): number {
  if (isId(key)) return Number(key);
  if (entry === undefined) throw new Error(`there is no ${kind} "${key}" on this machine: create it, or name another`);
  return Number(entry[2]);
}

/** Returns the fields of the entry, as in passwd(5) and group(5). */
function entryOf(database: Database, key: string): readonly string[] | undefined {
  return findEntry(readText(`/etc/${database}`), key) ?? askNameService(database, key);
}

const findEntry = (lines: string, key: string): readonly string[] | undefined =>
  lines
    .split('\n')
    .map((line) => line.split(':'))
    .find(([name, , id = '']) => isId(id) && (isId(key) ? Number(id) === Number(key) : name === key));

/** Looks up accounts of LDAP and the like. If the service fails, its last answer is used. */
function askNameService(database: Database, key: string): readonly string[] | undefined {
  const known = lookedUp.get(`${database}:${key}`);
  if (known !== undefined && performance.now() - known.at < LOOKUP_VALID_MS) return known.entry;
  const { stdout } = spawnSync('getent', [database, key], {
    encoding: 'utf8',
    timeout: LOOKUP_TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  const entry = findEntry(stdout ?? '', key) ?? known?.entry;
  lookedUp.set(`${database}:${key}`, { at: performance.now(), entry });
  return entry;
}
