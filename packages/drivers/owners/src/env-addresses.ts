// Finds the servers that the environment of a service names, also in the forms that have no `host:port`.
import type { Variables } from '@reknit/base';

const VALUE_CHARACTERS_MAX = 1000;
const SERVER_URL = /^(?:jdbc:)?([a-z]+)[\w+]*:\/\/(?:[^/]*@)?([\w.-]+)(?::(\d{2,5}))?(?:[/?]|$)/i;
/** `DB_HOST` goes with `DB_PORT`, and `PGHOST` with `PGPORT`. A proxy reads the other two to find the service itself. */
const HOST_VARIABLE = /^(?!VIRTUAL_|LETSENCRYPT_)(\w+_|PG)HOST$/;
const USUAL_PORTS: readonly (readonly [RegExp, number])[] = [
  [/^pg|postgres/i, 5432],
  [/mysql|mariadb/i, 3306],
  [/redis|valkey/i, 6379],
  [/mongo/i, 27017],
  [/memcache/i, 11211],
  [/amqp|rabbit/i, 5672],
];

/** Returns each as `host:port`, or as a host alone if nothing tells its port. */
export function addressesInEnv(env: Variables): readonly string[] {
  return Object.entries(env).flatMap(([name, whole]) => {
    const value = whole.slice(0, VALUE_CHARACTERS_MAX);
    const prefix = HOST_VARIABLE.exec(name)?.[1];
    const isHost = prefix !== undefined && /^[\w.-]+$/.test(value);
    const [kind = '', host, stated] = isHost ? [prefix, value, env[`${prefix}PORT`]] : (SERVER_URL.exec(value)?.slice(1) ?? []);
    const port = /^\d{2,5}$/.test(stated ?? '') ? stated : USUAL_PORTS.find(([words]) => words.test(kind))?.[1];
    return host === undefined ? [] : port === undefined ? host : `${host === 'localhost' ? '127.0.0.1' : host}:${port}`;
  });
}
