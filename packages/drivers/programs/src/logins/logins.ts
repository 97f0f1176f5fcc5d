// Keeps one prober for each declared login, whoever asks it.
import type { Login } from '@reknit/diagnosis';
import type { LoginClient } from './contract.js';
import { LoginProber } from './login-prober.js';
import { MysqlClient } from './mysql.js';
import { PostgresClient } from './postgres.js';
import { RedisClient } from './redis.js';

/** Only logins of past declarations reach this, and the oldest then gives way. */
const PROBERS_MAX = 1024;

const CLIENTS: Readonly<Record<Login['server'], new () => LoginClient>> = {
  postgres: PostgresClient,
  mysql: MysqlClient,
  mariadb: MysqlClient,
  redis: RedisClient,
};

const probers: Map<string, LoginProber> = new Map();

export function proberOf(login: Login): LoginProber {
  const key = JSON.stringify(login);
  const prober = probers.get(key) ?? new LoginProber(login, new CLIENTS[login.server]());
  probers.delete(key);
  probers.set(key, prober);
  if (probers.size > PROBERS_MAX) probers.delete(probers.keys().next().value!);
  return prober;
}
