// Recognises the protocol of a server, and the protocol whose words an error has. An error is about a server only if the two agree.
import { anyOf, says } from './cause-entry.js';
import type { CauseFacts, LoggedError } from './facts.js';
import { portOf } from './log/mentions.js';

export type Protocol = 'PostgreSQL' | 'Redis' | 'MySQL' | 'HTTP';

interface Marks {
  readonly protocol: Protocol;
  /** What its servers and client libraries say. */
  readonly words: RegExp;
  /** The names of the processes of its servers and poolers. The kernel cuts a name at 15 characters. */
  readonly programs: RegExp;
  /** A second server on a machine usually takes the next port. */
  readonly ports: readonly number[];
  /** The setting by which the driver of a managed server knows its limit on connections. */
  readonly setting?: string;
}

const MARKS: readonly Marks[] = [
  {
    protocol: 'PostgreSQL',
    words: anyOf(
      /psycopg|postgres|\bpg[x_:]|\bpq:|too many clients|connection slots|(?:lock|statement) timeout|\b(?:55P03|40P01|28P01|53300)\b/,
      /deadlock detected|could not obtain lock on|read-only transaction|password authentication|role "/,
    ),
    programs: /^(?:postgres|postmaster|pgbouncer|pgpool)$/,
    ports: [5432, 5433, 6432],
    setting: 'max_connections',
  },
  {
    protocol: 'Redis',
    words:
      /redis|max number of clients|WRONGPASS|NOAUTH|command not allowed|MISCONF|READONLY You|against a read only|NOREPLICAS|good replicas/i,
    programs: /^(?:(?:redis|valkey|keydb)-server|dragonfly)$/,
    ports: [6379, 6380],
    setting: 'maxclients',
  },
  {
    protocol: 'MySQL',
    words: /mysql|mariadb|lock wait timeout|deadlock found when|access denied for user|read-only option/i,
    programs: /^(?:mysqld|mariadbd|proxysql)$/,
    ports: [3306, 3307],
  },
  { protocol: 'HTTP', words: /http|fetch|url|status/i, programs: /^(?:nginx|openresty|caddy|apache2|httpd)$/, ports: [80, 443] },
];

export const protocolIn = (error: LoggedError): Protocol | undefined => MARKS.find(({ words }) => says(error, words))?.protocol;

/** The words of HTTP are those of most services, so they point at none. */
export const isOfDatabase = (protocol: Protocol | undefined): protocol is Protocol =>
  protocol !== undefined && protocol !== 'HTTP';

interface Server {
  readonly programs?: readonly string[] | undefined;
  readonly setting?: string | undefined;
  readonly addresses: readonly string[];
}

export function protocolOf({ programs = [], setting, addresses }: Server): Protocol | undefined {
  const ports = addresses.map((address) => portOf(address.split('@')[0]!));
  const marks =
    MARKS.find((each) => programs.some((name) => each.programs.test(name))) ??
    MARKS.find((each) => setting !== undefined && setting === each.setting) ??
    MARKS.find((each) => ports.some((port) => each.ports.includes(port)));
  return marks?.protocol;
}

export const ownProtocolOf = ({ programs, dependencies, traffic }: CauseFacts): Protocol | undefined =>
  protocolOf({
    programs,
    setting: dependencies.find(({ relation }) => relation === 'self')?.database?.connections?.setting,
    addresses: traffic?.listens ?? [],
  });
