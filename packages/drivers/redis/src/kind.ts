// `driver: redis`, for Redis 7 and later and for Valkey.

import { resolve } from 'node:path';
import type { ReplicatedKind } from '@reknit/databases';
import { ADDRESS_VARIABLE } from '@reknit/kinds';
import { connectClient, findLogin } from './client-command.js';
import { replicaCommand, requireRunnable } from './command.js';
import { keptPassword } from './objections.js';
import { DEFAULT_ACCOUNT, requirePassword } from './passwords.js';
import { probe } from './ping.js';
import { RedisDriver } from './redis-driver.js';
import { planReload } from './reload.js';
import { PASSWORD_VARIABLE, persistenceOf, REDIS_FIELDS, type RedisSettings } from './settings.js';

export const redisKind: ReplicatedKind<RedisSettings> = {
  fields: REDIS_FIELDS,
  process: (settings, { directory }) => ({
    command: replicaCommand(settings, directory),
    ports: 6379,
    // A primary waits up to ten seconds for its replicas, and may then write a snapshot.
    stop: { signal: 'SIGTERM', grace: '2m' },
    ...(persistenceOf(settings) === 'none' ? { state: 'volatile' } : {}),
  }),
  probe: ({ env, port = 0, cwd, settings, signal }) =>
    probe({ address: env[ADDRESS_VARIABLE] ?? '127.0.0.1', port }, resolve(cwd, settings.data), signal),
  // A slow disk blocks the whole server, so only a silence of more than ten seconds counts as a hang.
  probeTiming: { everyMs: 1000, timeoutMs: 5000, failures: 3 },
  replication: {
    modes: ['async'],
    asyncRestartForMs: 0,
    scheme: 'redis',
    directories: ({ data }) => [data],
    accounts: () => [DEFAULT_ACCOUNT],
    passwordsFrom: 'start',
    keptPasswords: keptPassword,
    hasSentinel: true,
    requireRunnable,
    requireSetUp: (_, { env }) =>
      void requirePassword(
        { address: env[ADDRESS_VARIABLE] ?? '127.0.0.1', port: Number(env.PORT) },
        env[PASSWORD_VARIABLE] ?? '',
      ),
    costOf: (before, after) => (planReload(before, after).needsRestart ? 'restart' : 'reload'),
    connect: connectClient,
    findLogin,
    open: (instance) => new RedisDriver(instance),
  },
};
