// Finds what a person should know about a running server.

import { createHash } from 'node:crypto';
import { describeDiffering } from '@reknit/databases';
import type { DatabaseActivity } from '@reknit/diagnosis/causes';
import type { Inspection } from '@reknit/model';
import { type Info, isPrimary } from './observation.js';
import { DEFAULT_ACCOUNT } from './passwords.js';
import { AT_MAXCLIENTS } from './refusals.js';
import { isReplicationUser } from './replica-logins.js';
import { SERVER_DEFAULTS } from './server-defaults.js';
import { directivesOf, PASSWORD_VARIABLE, persistenceOf, type RedisSettings, textsOf, usersOf } from './settings.js';

/** The values in force if nothing is declared. Only others are reported. */
const COMPARED: Readonly<Record<string, string>> = {
  ...SERVER_DEFAULTS,
  appendonly: 'yes',
  'stop-writes-on-bgsave-error': 'no',
  'shutdown-on-sigterm': 'force',
  'repl-backlog-size': '33554432',
  'replica-lazy-flush': 'yes',
};

export const INSPECTED_SETTINGS: readonly string[] = [...Object.keys(COMPARED), 'requirepass'];

/** The texts travel by gossip. */
const NAMES_MAX = 3;
const NAME_CHARACTERS_MAX = 40;

export interface Inspected {
  readonly component: string;
  readonly info: Info;
  readonly inForce: Info;
  /** The answer to ACL LIST. */
  readonly users: readonly string[];
  readonly declared: RedisSettings;
  /** The one with which it started, and the one of the env file. */
  readonly passwords: readonly string[];
}

export function inspectionOf(server: Inspected): Inspection {
  const { info, inForce, users, declared, passwords } = server;
  const declaredNames = [...usersOf(declared).keys()];
  const nameOf = (line: string): string => line.split(' ')[1] ?? '';
  const added = users
    .map(nameOf)
    .filter((name) => name !== 'default' && !isReplicationUser(name) && !declaredNames.includes(name));
  const unsaved = [
    ...(added.length === 0 ? [] : [{ what: describeUsers(added), cure: 'declare users with the setting  user' }]),
    ...(passwords.includes(inForce.requirepass ?? '')
      ? []
      : [{ what: 'the password that was set at run time', cure: `put it into ${PASSWORD_VARIABLE}` }]),
  ];
  const rules = users.filter((line) => declaredNames.includes(nameOf(line)));
  const changed = Object.entries(COMPARED).flatMap(([name, usual]) =>
    (inForce[name] ?? usual) === usual ? [] : [[name, inForce[name] || '""']],
  );
  return {
    problems: [...problemsOf(server), ...unsaved.map(({ what, cure }) => `a restart or a failover loses ${what}; ${cure}`)],
    unreplicated: isPrimary(info) ? unsaved.map(({ what }) => what) : [],
    settings: { ...Object.fromEntries(changed), ...(rules.length === 0 ? {} : { user: `checksum ${checksumOf(rules)}` }) },
    declared: declaredValues(declared),
  };
}

function declaredValues(declared: RedisSettings): Record<string, string> {
  const directives = directivesOf(declared);
  const values = Object.keys(COMPARED).flatMap((name) =>
    name in directives ? [[name, textsOf(directives, name).join(' ')]] : [],
  );
  return { ...Object.fromEntries(values), ...('user' in directives && { user: checksumOf(textsOf(directives, 'user')) }) };
}

export function activityOf(info: Info): DatabaseActivity {
  const used = Number(info.connected_clients ?? 0) + Number(info.connected_slaves ?? 0);
  const memory = { used: Number(info.used_memory), limit: Number(info.maxmemory) };
  return {
    connections: { used, limit: Number(info.maxclients ?? Number.MAX_SAFE_INTEGER), setting: 'maxclients' },
    memory: memory.limit > 0 ? memory : undefined,
    sessions: [],
  };
}

function* problemsOf({ component, info, inForce, declared, passwords }: Inspected): Iterable<string> {
  if (inForce.requirepass === passwords[0] && passwords[0] !== passwords.at(-1))
    yield* describeDiffering(component, [DEFAULT_ACCOUNT]);
  if (Number(info.connected_clients) + Number(info.connected_slaves) >= Number(inForce.maxclients)) yield `it ${AT_MAXCLIENTS}`;
  if (info.rdb_last_bgsave_status === 'err' && inForce.save !== '')
    yield 'its last snapshot has failed, so dump.rdb is out of date; fix the cause that its log names, and run BGSAVE';
  if (info.aof_last_bgrewrite_status === 'err' && info.aof_enabled === '1')
    yield 'the last rewrite of its append-only file has failed; fix the cause that its log names, and run BGREWRITEAOF';
  if (inForce.appendonly === 'no' && persistenceOf(declared) === 'append-only')
    yield 'appendonly was turned off at run time, so its next start would load old data; turn it on, or declare  appendonly: no';
}

function describeUsers(names: readonly string[]): string {
  const shown = names.slice(0, NAMES_MAX).map((name) => name.slice(0, NAME_CHARACTERS_MAX).replace(/\p{C}/gu, '?'));
  const count = names.length === 1 ? '1 user' : `${names.length} users`;
  return `${count} made at run time (${shown.join(', ')}${names.length > NAMES_MAX ? ', …' : ''})`;
}

/** It is too short to identify a password. Versions differ in the order of the rules, and in whether they show one flag. */
function checksumOf(users: readonly string[]): string {
  const rules = users.map((line) => line.replace(' sanitize-payload', '').split(' ').sort());
  return createHash('sha256').update(rules.join('\n')).digest('hex').slice(0, 4);
}
