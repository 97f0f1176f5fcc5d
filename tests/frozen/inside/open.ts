// Starts this version on a frozen set, as after a reboot, and prints what it finds. Then it goes on working with the data.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync } from 'node:fs';
import { FLOOR_LEVEL } from '@reknit/base';
import { Running } from '@reknit/drill/rig';
import type { RoleRecord } from '@reknit/failover';
import { recordedIn } from '../sets.ts';
import {
  type Content,
  type Keys,
  readGroups,
  readKeys,
  readNewestKeys,
  readRecords,
  readRoleRecords,
  readUsers,
} from './content.ts';
import { Deployment, eventually, execute, PORTS } from './deployment.ts';

export interface Findings {
  readonly opened: Content;
  readonly roles?: readonly RoleRecord[];
  /** The level once the upgrade is finished. */
  readonly level: number;
  /** What the program answers after the start, and after a rollback to the first entry of the history. */
  readonly greetings: readonly string[];
  readonly restored: {
    readonly groups?: Readonly<Record<string, Keys>>;
    readonly users?: readonly string[];
    /** The shards of a keyspace that was restored into the running cluster. */
    readonly keyspace?: readonly Keys[];
    readonly notes?: readonly string[];
  };
}

const [name, launcher] = process.argv.slice(2) as [string, string];
const deployment = new Deployment(name, launcher);
const { has } = deployment;
const recorded: Content = recordedIn(name);

/** The agents go on with the backups, so the restores read copies. */
const UNTOUCHED = { store: '/srv/tmp/vault', cache: '/srv/tmp/cache-vault' };
const MOMENT = ['--key-file', 'key', '--to', `${recorded.backup?.at}`];

const fetchText = (port: number, path: string = ''): Promise<string> =>
  eventually(async () => (await fetch(`http://127.0.0.1:${port}/${path}`)).text());

/** Every member must hold the same, and take new writes. */
async function writeAndCompare(): Promise<void> {
  const client = deployment.client();
  await client.put('shop/name', 'written after the upgrade');
  if (has.keyspaces) await client.keyspace('orders').put('order/0', 'written after the upgrade');
  await deployment.reknit('check');
}

async function finishUpgrade(): Promise<number> {
  const level = async (): Promise<number> => JSON.parse(await fetchText(PORTS.store, 'version')).reknit.level;
  // An older level rises without a command. The command would do without the snapshot.
  await eventually(async () => assert.ok((await level()) >= FLOOR_LEVEL));
  await deployment.finishUpgrade();
  return await level();
}

async function greetings(): Promise<readonly string[]> {
  const declared = await fetchText(PORTS.web);
  if (!has.history) return [declared];
  await deployment.reknit('rollback', '1', '--yes');
  return [declared, await fetchText(PORTS.web)];
}

async function restoreKeyspace(): Promise<readonly Keys[]> {
  await deployment.reknit('keyspace', 'restore', 'orders', '--as', 'copy', '--storage', UNTOUCHED.store, ...MOMENT);
  return await Promise.all(['copy/0', 'copy/1'].map((shard) => readKeys(deployment.client(shard))));
}

async function restoreCache(): Promise<readonly string[]> {
  const [directory, socket] = ['/srv/tmp/side-copy', '/srv/tmp/redis.sock'];
  await deployment.reknit('restore', '--component', 'cache', '--from', UNTOUCHED.cache, '--key-file', 'key', '--into', directory);
  await new Running(spawn('redis-server', ['--dir', directory, '--port', '0', '--unixsocket', socket])).said(/ready to accept/i);
  return (await execute('redis-cli', '-s', socket, 'lrange', 'notes', '0', '-1')).split('\n');
}

async function restoreStore(): Promise<Findings['restored']> {
  const cluster = ['--data', 'restored', '--nodes', '1', '--client-port', `${PORTS.restored}`];
  await deployment.on('restored', 'restore', '--from', UNTOUCHED.store, ...MOMENT, ...cluster);
  await deployment.start('restored', 'up', ...cluster, '--dashboard-port', `${PORTS.restored + 9}`).said(/Ctrl-C stops/);
  return {
    groups: await readNewestKeys(deployment, PORTS.restored),
    users: await readUsers(deployment, PORTS.restored),
  };
}

await deployment.report(async (): Promise<Findings> => {
  if (has.backup) cpSync('vault', UNTOUCHED.store, { recursive: true });
  if (has.cacheBackup) cpSync('cache-vault', UNTOUCHED.cache, { recursive: true });
  deployment.needsLogin = has.users;
  await deployment.up();
  const opened = { groups: await readGroups(deployment, recorded.groups), ...(await readRecords(deployment)) };
  await writeAndCompare();
  return {
    opened,
    ...(has.cache && { roles: await readRoleRecords(deployment, 'cache') }),
    level: await finishUpgrade(),
    greetings: await greetings(),
    restored: {
      ...(has.keyspaces && { keyspace: await restoreKeyspace() }),
      ...(has.cacheBackup && { notes: await restoreCache() }),
      ...(has.backup && (await restoreStore())),
    },
  };
});
