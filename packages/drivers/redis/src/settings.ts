// The fields of `driver: redis`, and the configuration file that they become.
import { ownValue } from '@reknit/base';
import type { DatabaseBackupSettings } from '@reknit/config';
import type { ComponentKind } from '@reknit/kinds';
import type { Peer } from '@reknit/model';
import * as v from 'valibot';

type Value = string | number | boolean;

export interface RedisSettings {
  /** The data directory, relative to the working directory. */
  readonly data: string;
  readonly bin: string | undefined;
  /** A list repeats its directive. */
  readonly settings: Readonly<Record<string, Value | readonly Value[]>>;
  /** It is a field of every database, and not one of this kind. */
  readonly backup?: DatabaseBackupSettings;
}

export const PASSWORD_VARIABLE = 'REDIS_PASSWORD';
/** Nothing can listen on port 0. A replica of this address refuses writes, and refuses to be the source of a copy. */
export const NO_UPSTREAM = ['127.0.0.1', '0'] as const;

const refused = (cure: string, ...names: readonly string[]): readonly (readonly [string, string])[] =>
  names.map((name) => [name, cure]);

const REFUSED: Readonly<Record<string, string>> = Object.fromEntries([
  ...refused('Reknit decides which instance is the primary', 'replicaof', 'slaveof', 'replica-priority', 'slave-priority'),
  ...refused('only the primary may take writes', 'replica-read-only', 'slave-read-only'),
  ...refused('Reknit supervises the process', 'daemonize', 'supervised', 'set-proc-title'),
  ...refused('use  ports:', 'port', 'replica-announce-port', 'slave-announce-port'),
  ...refused('an instance listens on the address of its host', 'bind', 'replica-announce-ip', 'slave-announce-ip'),
  ...refused('use  data: , in which the files have their usual names', 'dir', 'dbfilename', 'appendfilename', 'appenddirname'),
  ...refused(
    `put ${PASSWORD_VARIABLE} into an  envFile:`,
    'requirepass',
    'masterauth',
    'primaryauth',
    'masteruser',
    'primaryuser',
  ),
  ...refused(`it would override ${PASSWORD_VARIABLE}; declare users with the setting  user`, 'aclfile'),
  ...refused('Reknit cannot check another file; write its lines here', 'include'),
  ...refused('Reknit needs the commands under their own names', 'rename-command'),
  ...refused('a replica must keep its data until a new copy has arrived', 'repl-diskless-load'),
  ...refused('this driver does not support it', 'cluster-enabled', 'tls-replication'),
]);

function objectionTo(name: string, values: readonly Value[]): string | undefined {
  if (!/^[a-z][a-z0-9._-]*$/.test(name)) return 'expected the name of a directive of redis.conf in lower case, such as maxmemory';
  const cure = ownValue(REFUSED, name);
  if (cure !== undefined) return `it cannot be set: ${cure}`;
  if (name === 'user' && values.some((value) => /^\s*default(\s|$)|\s>/.test(String(value))))
    return 'expected a user other than default, with the #hash of its password';
  return undefined;
}

const value = v.union([v.string(), v.number(), v.boolean()]);
const directory = (expected: string): v.GenericSchema<string> => v.pipe(v.string(expected), v.nonEmpty(expected));

export const REDIS_FIELDS: ComponentKind<RedisSettings>['fields'] = {
  data: directory(`expected the data directory, such as var/\${subject}`),
  bin: v.optional(directory('expected the directory that holds redis-server or valkey-server')),
  settings: v.nullish(
    v.pipe(
      v.custom<Record<string, unknown>>((given) => given?.constructor === Object, 'expected a map such as { maxmemory: 1gb }'),
      v.record(v.string(), v.union([value, v.array(value)], 'expected a text, a number, or a list of them')),
      v.rawCheck(({ dataset, addIssue }) => {
        if (!dataset.typed) return;
        for (const [key, each] of Object.entries(dataset.value)) {
          const message = objectionTo(key, [each].flat());
          if (message !== undefined)
            addIssue({ message, path: [{ type: 'object', origin: 'key', input: dataset.value, key, value: each }] });
        }
      }),
    ),
    {},
  ),
};

const textOf = (given: Value): string => (typeof given === 'boolean' ? (given ? 'yes' : 'no') : String(given));

export type Persistence = 'append-only' | 'snapshots' | 'none';

export function persistenceOf({ settings: { appendonly = true, save = 'default' } }: RedisSettings): Persistence {
  if (textOf([appendonly].flat().at(-1) ?? true).toLowerCase() === 'yes') return 'append-only';
  return [save].flat().at(-1) === '' ? 'none' : 'snapshots';
}

/** Whoever forbids Redis to drop an incomplete last command wants to look at the file first. */
export const mayTrimLog = ({ settings }: RedisSettings): boolean =>
  textsOf(settings, 'aof-load-truncated').at(-1)?.toLowerCase() !== 'no';

/** Every byte that could end the word or the line is written as an escape. */
const quote = (text: string): string =>
  `"${text.replace(/[^ -~]|["\\]/gu, (character) => Buffer.from(character).toString('hex').replace(/../g, '\\x$&'))}"`;

/** With Redis's default of 1 MB, a replica of a busy primary needs a full copy after each failover. */
const BACKLOG_BYTES = { min: 16 * 1024, max: 32 * 1024 ** 2 };
/** The backlog counts towards `maxmemory`, so it takes the place of keys. */
const BACKLOG_SHARE_MAX = 0.02;

function backlogBytesOf({ settings: { maxmemory = 0 } }: RedisSettings): number {
  const [, count = 0, prefix = ' ', binary] = /^(\d+)([kmg])?(b)?$/.exec(String([maxmemory].flat().at(-1)).toLowerCase()) ?? [];
  const limit = Number(count) * (binary === undefined ? 1000 : 1024) ** ' kmg'.indexOf(prefix) || Number.POSITIVE_INFINITY;
  return Math.max(BACKLOG_BYTES.min, Math.min(BACKLOG_BYTES.max, Math.floor(limit * BACKLOG_SHARE_MAX)));
}

/** The declared settings, over the defaults in which Reknit differs from Redis. */
export function directivesOf(declared: RedisSettings): RedisSettings['settings'] {
  return {
    appendonly: true,
    // Snapshots are written as Redis does by default, because backups copy them. Beside the log their failure loses nothing.
    ...(persistenceOf(declared) === 'append-only' && !('save' in declared.settings)
      ? { 'stop-writes-on-bgsave-error': false, 'shutdown-on-sigterm': 'force' }
      : {}),
    // Otherwise a replica answers nobody while it drops its keys for a full copy.
    'replica-lazy-flush': true,
    'repl-diskless-sync-delay': 0,
    'repl-backlog-size': backlogBytesOf(declared),
    'repl-backlog-ttl': 0,
    // Otherwise an instance without persistence would restart with the data of its last full copy.
    'rdb-del-sync-files': true,
    // Otherwise a replica with a full disk exits, and its copy in memory is lost.
    'replica-ignore-disk-write-errors': true,
    ...declared.settings,
  };
}

/** Returns the value of each line of a directive. */
export const textsOf = (directives: RedisSettings['settings'], name: string): readonly string[] =>
  [ownValue(directives, name) ?? []].flat().map(textOf);

/** Returns the rules of each declared user. */
export function usersOf({ settings }: RedisSettings): ReadonlyMap<string, readonly string[]> {
  const lines = textsOf(settings, 'user').map((line) => line.trim().split(/\s+/));
  return new Map(lines.map(([name = '', ...rules]) => [name, rules]));
}

/** Redis splits the values of all other directives itself. */
const HAS_WORDS = ['user', 'loadmodule'];

export function configurationOf(
  declared: RedisSettings,
  { self, directory, password }: { readonly self: Peer; readonly directory: string; readonly password: string },
): string {
  const directives: RedisSettings['settings'] = {
    ...directivesOf(declared),
    dir: directory,
    bind: self.address,
    port: self.port,
    'replica-announce-ip': self.address,
    // See `positionOf` in observation.ts.
    'replica-priority': 0,
    // The title would overwrite the environment, by which an agent recognises its processes.
    'set-proc-title': false,
    requirepass: password,
  };
  const lines = Object.entries(directives).flatMap(([name, values]) =>
    [values].flat().map((each) => {
      const words = HAS_WORDS.includes(name) ? textOf(each).trim().split(/\s+/) : [textOf(each)];
      return [name, ...words.map(quote)].join(' ');
    }),
  );
  return ['# Reknit writes this file before each start. Change  settings:  in reknit.yaml instead.', ...lines, ''].join('\n');
}

export const withPassword = (configuration: string, password: string): string =>
  configuration.replace(/^requirepass .*$/m, () => `requirepass ${quote(password)}`);

export const passwordIn = (configuration: string): string | undefined => valueIn(configuration, 'requirepass');

/** Reads a value back from what `configurationOf` wrote. */
export function valueIn(configuration: string, name: 'requirepass' | 'dir'): string | undefined {
  const quoted = new RegExp(`^${name} "(.*)"$`, 'm').exec(configuration)?.[1];
  return quoted?.replace(/(\\x[0-9a-f]{2})+/g, (bytes) => Buffer.from(bytes.replaceAll('\\x', ''), 'hex').toString());
}
