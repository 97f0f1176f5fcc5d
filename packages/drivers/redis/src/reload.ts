// Plans how a running server takes up changed settings. It does no I/O.
import { isDeepStrictEqual } from 'node:util';
import { ownValue } from '@reknit/base';
import type { Command } from './connection.js';
import type { Info } from './observation.js';
import { SERVER_DEFAULTS } from './server-defaults.js';
import { directivesOf, persistenceOf, type RedisSettings, textsOf, usersOf } from './settings.js';

/** A server reads these only when it starts. It refuses any that are missing here, which then leads to a restart too. */
const READ_AT_START =
  /^(databases|loadmodule|logfile|pidfile|rdbchecksum|tcp-backlog|disable-thp|always-show-logo|io-threads.*|unixsocket.*|syslog-.*|enable-.*|.*[-_]cpulist)$/;

export interface Reload {
  /** The server checks all settings before it changes one, so they come first. */
  readonly commands: readonly Command[];
  readonly removedUsers: readonly string[];
  /** The commands leave a part of the change undone. */
  readonly needsRestart: boolean;
}

export function planReload(before: RedisSettings, after: RedisSettings): Reload {
  // The files are prepared for one kind of persistence before each start.
  if (before.data !== after.data || before.bin !== after.bin || persistenceOf(before) !== persistenceOf(after))
    return { commands: [], removedUsers: [], needsRestart: true };
  const [old, wanted] = [directivesOf(before), directivesOf(after)];
  const changed = Object.keys({ ...old, ...wanted })
    .filter((name) => name !== 'user' && !isDeepStrictEqual(textsOf(old, name), textsOf(wanted, name)))
    .map((name) => [name, READ_AT_START.test(name) ? undefined : argumentOf(name, wanted)] as const);
  const [oldUsers, users] = [usersOf(before), usersOf(after)];
  const changedUsers = [...users].filter(([name, rules]) => !isDeepStrictEqual(rules, oldUsers.get(name)));
  return {
    commands: [
      ...configSet(changed),
      ...changedUsers.map(([name, rules]): Command => ['ACL', 'SETUSER', name, 'reset', ...rules]),
    ],
    removedUsers: [...oldUsers.keys()].filter((name) => !users.has(name)),
    needsRestart: changed.some(([, value]) => value === undefined),
  };
}

/** Reknit 0.2 started a server with these values, and did not mention the first in its configuration. */
const EARLIER_DEFAULTS = {
  'replica-lazy-flush': 'no',
  save: '',
  'stop-writes-on-bgsave-error': 'yes',
  'shutdown-on-sigterm': 'default',
  'repl-backlog-size': '33554432',
};

/** Gives a process of that release the present defaults. Otherwise it would differ from each instance that has restarted since. */
export function planUpgrade(declared: RedisSettings, configuration: string, inForce: Info): readonly Command[] {
  if (/^replica-lazy-flush /m.test(configuration)) return [];
  const outdated = Object.entries(EARLIER_DEFAULTS).filter(
    ([name, value]) => inForce[name] === value && !(name in declared.settings),
  );
  const wanted = outdated.map(([name]) => [name, argumentOf(name, directivesOf(declared))] as const);
  return configSet(wanted.filter(([name, value]) => value !== inForce[name]));
}

function configSet(settings: readonly (readonly [string, string | undefined])[]): readonly Command[] {
  const words = settings.flatMap(([name, value]) => (value === undefined ? [] : [name, value]));
  return words.length === 0 ? [] : [['CONFIG', 'SET', ...words]];
}

/** Returns the one value that has the effect of all lines of a directive, or undefined for a default that is not known. */
function argumentOf(name: string, directives: RedisSettings['settings']): string | undefined {
  const [lines, usual] = [textsOf(directives, name), ownValue(SERVER_DEFAULTS, name)];
  if (lines.length === 0) return usual;
  if (name === 'save') return lines.slice(lines.lastIndexOf('') + 1).join(' ');
  return name === 'client-output-buffer-limit' ? [usual, ...lines].join(' ') : lines.at(-1);
}
