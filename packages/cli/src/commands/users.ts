// `reknit auth enable`, `list`, `user` and `role`.
import {
  changeRole,
  changeUser,
  enableAuth,
  type Grant,
  listUsers,
  type RoleChange,
  type UserChange,
} from '@reknit/operations/trust';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { succeed, terminalFor } from '../output/terminal.js';
import { passwordIn } from './trust.js';

export async function enable(options: QueryOptions & { readonly rootPasswordFile?: string }): Promise<number> {
  const { rootPasswordFile: file } = options;
  await enableAuth(options, file === undefined ? undefined : passwordIn(file));
  return conclude(options, 'enabled', 'authentication is enabled: a client may do only what the roles of its user allow');
}

export async function user(
  name: string,
  options: QueryOptions & UserChange & { readonly passwordFile?: string },
): Promise<number> {
  const { passwordFile: file } = options;
  await changeUser(options, name, { ...options, password: file === undefined ? undefined : passwordIn(file, '--password-file') });
  return conclude(options, 'user', `the user ${name} is ${options.delete === true ? 'deleted' : 'saved'}`);
}

export async function role(name: string, options: QueryOptions & RoleChange): Promise<number> {
  await changeRole(options, name, options);
  return conclude(options, 'role', `the role ${name} is ${options.delete === true ? 'deleted' : 'saved'}`);
}

export async function list(options: QueryOptions): Promise<number> {
  const [terminal, found] = [terminalFor(options), await listUsers(options)];
  if (options.json === true) jsonDocument<'users'>({ format: 1, ...found });
  terminal.line(`  authentication is ${found.enabled ? 'enabled' : 'disabled; enable it with  reknit auth enable'}`);
  for (const { name, roles } of found.users) terminal.line(`  user ${name}: ${roles.join(', ') || 'no role'}`);
  for (const { name, grants } of found.roles)
    terminal.line(`  role ${name}: ${grants.map(describe).join(', ') || 'no key of default'}`);
  return EXIT.ok;
}

function describe({ use, prefix, key, rangeEnd }: Grant): string {
  if (prefix !== undefined) return `${use} ${prefix === '' ? 'all keys' : `prefix ${JSON.stringify(prefix)}`}`;
  return `${use} key ${JSON.stringify(key)}${rangeEnd === undefined ? '' : ` up to ${JSON.stringify(rangeEnd)}`}`;
}

function conclude(options: QueryOptions, done: 'enabled' | 'user' | 'role', text: string): number {
  if (options.json === true) jsonDocument<'auth'>({ format: 1, done });
  succeed(terminalFor(options), text);
  return EXIT.ok;
}
