import { expect, test } from 'vitest';
import { addressesInEnv } from '../src/env-addresses.js';

test.each([
  [{ DATABASE_URL: 'postgres://shop:p@ss@db/shop' }, ['db:5432']],
  [{ URL: 'jdbc:postgresql://db:6432/shop' }, ['db:6432']],
  [{ BROKER: 'redis://cache' }, ['cache:6379']],
  [{ API: 'http://api/v1' }, ['api']],
  [{ DB_HOST: 'db', DB_PORT: '3307' }, ['db:3307']],
  [{ PGHOST: 'localhost' }, ['127.0.0.1:5432']],
  [{ QUEUE_HOST: 'queue' }, ['queue']],
  [{ POSTGRES_USER: 'app', HOST: 'web', VIRTUAL_HOST: 'web', HOSTNAME: 'web' }, []],
])('the environment %o names %o', (env, addresses) => expect(addressesInEnv(env)).toEqual(addresses));
