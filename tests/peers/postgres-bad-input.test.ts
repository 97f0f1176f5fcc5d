// What the PostgreSQL driver refuses, and what it survives. One primary serves all tests.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { readProcFile } from '../../packages/drivers/linux/src/processes/proc-table.js';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { ACCOUNT, call, eventually, isRoot, PASSWORDS, useServers } from '../support/postgres-servers.js';

const servers = await useServers();
const [primary, other, replica] = servers.instances;
let count = 0;

beforeAll(async () => {
  await primary.driver.initialize(call);
  await primary.start();
  await primary.promote();
  await replica.resync(primary, 'clone');
});
beforeEach(() => {
  [other.env, other.account] = [{ ...PASSWORDS }, ACCOUNT];
  other.reopen({ data: `case-${++count}/db`, bin: undefined });
  fs.mkdirSync(join(other.data, '..'));
});

/** Returns a directory of programs in which one is replaced by a script. */
function binariesWith(program: string, script: string): string {
  const [real, bin] = [findBinaries(undefined), fs.mkdtempSync(join(tmpdir(), 'reknit-pg-bin-'))];
  fs.chmodSync(bin, 0o755);
  onTestFinished(() => fs.rmSync(bin, { recursive: true }));
  for (const name of fs.readdirSync(real).filter((each) => each !== program)) fs.symlinkSync(join(real, name), join(bin, name));
  fs.writeFileSync(join(bin, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return bin;
}

/** Gives `other` the two files by which a data directory is recognised. */
function pretendData({ major, isForeign }: { readonly major?: number; readonly isForeign?: boolean }): void {
  const control = fs.readFileSync(join(primary.data, 'global/pg_control'));
  if (isForeign === true) control[0]! ^= 1;
  fs.mkdirSync(join(other.data, 'global'), { recursive: true });
  fs.writeFileSync(join(other.data, 'global/pg_control'), control);
  fs.writeFileSync(join(other.data, 'PG_VERSION'), `${major ?? fs.readFileSync(join(primary.data, 'PG_VERSION'))}`);
  if (ACCOUNT.ids !== undefined) fs.chownSync(join(other.data, 'PG_VERSION'), ACCOUNT.ids.uid, ACCOUNT.ids.gid);
}

test('missing binaries and a missing password are named', async () => {
  await expect(other.reopen({ bin: '/nowhere' }).initialize(call)).rejects.toThrow(
    /is not in \/nowhere.*name its directory in {2}bin:/,
  );
  other.env = { POSTGRES_PASSWORD: 'x' };
  await expect(other.driver.initialize(call)).rejects.toThrow('REPLICATION_PASSWORD is not set');
  expect((await other.observe()).data).toBe('absent');
});

test('a wrong password is named, and not shown', async () => {
  other.env.REPLICATION_PASSWORD = 'wrong-secret';
  await expect(other.resync(primary, 'clone')).rejects.toThrow(
    /^[\d.:]+ refuses the password of the user reknit_replication \(trailing white space .*\): correct REPLICATION_PASSWORD in the env file, or set it with {2}reknit passwords db --set$/,
  );
  expect(primary.log).not.toContain('wrong-secret');
});

test('a directory with other files is left alone', async () => {
  fs.mkdirSync(other.data);
  fs.writeFileSync(join(other.data, 'notes.txt'), '');
  for (const attempt of [() => other.observe(), () => other.driver.initialize(call), () => other.resync(primary, 'clone')])
    await expect(attempt()).rejects.toThrow('is not empty, and is no PostgreSQL data directory');
  expect(fs.readdirSync(other.data)).toEqual(['notes.txt']);
});

test('the data of another cluster are neither replaced nor made to follow', async () => {
  pretendData({ isForeign: true });
  for (const attempt of [
    () => other.resync(primary, 'clone'),
    () => other.resync(primary, 'rewind'),
    () => other.follow(primary),
  ])
    await expect(attempt()).rejects.toThrow('holds another cluster');
  expect(fs.readdirSync(other.data)).toEqual(['PG_VERSION', 'global']);
});

test.each([
  [99, /PostgreSQL 99, the version of the data, is not installed \(.* has version \d+/],
  [12, /Reknit needs 13 or later/],
])('the data of version %i are refused', async (major, message) => {
  pretendData({ major });
  await expect(other.driver.initialize(call)).rejects.toThrow(message);
  await expect(other.driver.prepareStart(call)).rejects.toThrow(message);
});

test('a source that is a replica, or of another dataset, is refused', async () => {
  await replica.catchUp(primary);
  await expect(other.resync(replica, 'clone')).rejects.toThrow('db-3 is not a primary');
  await expect(other.driver.resync(primary.self, '42', 'clone', call)).rejects.toThrow('db-1 runs another cluster');
});

test('a server on its data or its port that the agent has not started is unmanaged, and its files are left alone', async () => {
  expect((await primary.driver.observe(false, call)).role).toBe('unmanaged');
  await expect(primary.driver.prepareStart(call)).rejects.toThrow(`a PostgreSQL server (pid ${primary.pid}) runs on`);
  expect(fs.existsSync(join(primary.data, 'standby.signal'))).toBe(false);
  const stranger = createServer().listen(other.self.port, '127.0.0.1');
  onTestFinished(() => void stranger.close());
  await once(stranger, 'listening');
  expect((await other.observe()).role).toBe('unmanaged');
});

test('a lock file whose pid belongs to another server now does not prevent the start', async () => {
  await replica.stop('SIGKILL');
  const lock = join(replica.data, 'postmaster.pid');
  fs.writeFileSync(lock, fs.readFileSync(lock, 'utf8').replace(/^\d+/, `${primary.pid}`));
  expect((await replica.observe()).role).toBe('stopped');
  await replica.catchUp(primary);
});

test('a server that is slow to start is waited for, although a killed one has left its lock file and its socket', async () => {
  await replica.stop('SIGKILL');
  const lock = join(replica.data, 'postmaster.pid');
  const stale = fs.readFileSync(lock);
  const spawn = replica.spawn.bind(replica);
  vi.spyOn(replica, 'spawn').mockImplementationOnce((command) => {
    // The file stays if a process of the old server is still exiting.
    fs.writeFileSync(lock, stale);
    spawn(['sh', '-c', 'sleep 0.3; rm -f "$0"; exec "$@"', lock, ...command]);
  });
  await replica.catchUp(primary);
});

test('data that somebody has replaced with a copy have another incarnation', async () => {
  await replica.stop();
  const { incarnation } = await replica.observe();
  execFileSync('cp', ['-a', replica.data, `${replica.data}-backup`]);
  fs.rmSync(replica.data, { recursive: true });
  fs.renameSync(`${replica.data}-backup`, replica.data);
  expect((await replica.observe()).incarnation).not.toBe(incarnation);
});

test('an unfinished restore is left alone, and data on which somebody else has run a server have another incarnation', async () => {
  const { incarnation } = await replica.observe();
  const signal = join(replica.data, 'recovery.signal');
  fs.writeFileSync(signal, '');
  for (const attempt of [() => replica.start(), () => replica.resync(primary, 'rewind'), () => replica.resync(primary, 'clone')])
    await expect(attempt()).rejects.toThrow('holds an unfinished restore');
  fs.rmSync(signal);
  replica.spawn([join(findBinaries(undefined), 'postgres'), '-D', replica.data, '-h', '', '-k', replica.data]);
  await eventually(() => fs.readFileSync(join(replica.data, 'postmaster.opts'), 'utf8')).toContain('"-k"');
  await replica.stop('SIGKILL');
  expect((await replica.observe()).incarnation).toBeUndefined();
  await replica.driver.prepareStart(call);
  expect([incarnation, undefined]).not.toContain((await replica.observe()).incarnation);
});

test('a rewind that outlives its agent is killed by the next, and the data are cloned', async () => {
  // A short life as a primary makes the replica diverge.
  await replica.start();
  await replica.promote();
  await replica.stop();
  const pidFile = join(`${replica.data}.reknit`, 'rewind.pid');
  const bin = binariesWith('pg_rewind', `echo $$ > '${pidFile}.new'; mv '${pidFile}.new' '${pidFile}'; exec sleep 600`);
  replica.reopen({ bin });
  const abandoned = replica.resync(primary, 'rewind');
  await eventually(() => fs.existsSync(pidFile)).toBe(true);
  const pid = Number(fs.readFileSync(pidFile, 'utf8'));
  replica.reopen({ bin: undefined });
  expect(await replica.observe()).toMatchObject({ data: 'broken', role: 'stopped' });
  await expect(replica.driver.prepareStart(call)).rejects.toThrow('has no usable data');
  // The kernel may still be ending it, but without its memory it can write no more.
  expect(readProcFile(pid, 'cmdline')).toBe('');
  await abandoned;
  expect(await replica.resync(primary, 'rewind')).toBe('needs-clone');
  await replica.resync(primary, 'clone');
  await replica.catchUp(primary);
});

test('a cancelled clone ends, and leaves nothing', async () => {
  const abort = new AbortController();
  const driver = other.reopen({ bin: binariesWith('pg_basebackup', 'echo "1024/4096 kB"; exec sleep 600') });
  const said: string[] = [];
  const onProgress = (text: string): void => {
    said.push(text);
    abort.abort();
  };
  await expect(
    driver.resync(primary.self, await primary.dataset(), 'clone', { signal: abort.signal, onProgress }),
  ).rejects.toThrow('cancelled');
  expect([said, fs.readdirSync(join(other.data, '..'))]).toEqual([['copied 1 MB of 4 MB'], ['db.reknit']]);
});

test.runIf(isRoot)('root without a user, and a directory that the user cannot enter, are named', async () => {
  fs.chmodSync(join(other.data, '..'), 0o700);
  await expect(other.driver.initialize(call)).rejects.toThrow('may not enter');
  other.account = { ids: undefined, env: {} };
  await expect(other.reopen().initialize(call)).rejects.toThrow('add  user: postgres');
});

test.runIf(isRoot)('a small disk is refused for a clone, and is a fault', async () => {
  const disk = join(other.data, '..');
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=20m', 'tmpfs', disk]);
  onTestFinished(() => void execFileSync('umount', [disk]));
  await expect(other.resync(primary, 'clone')).rejects.toThrow(/a clone of db-1 needs \d+ MB, and the disk of .* has 20 MB free/);
  expect((await other.observe()).fault).toMatch(/has only 20 MB free/);
  await expect(other.reopen({ data: `case-${count}` }).initialize(call)).rejects.toThrow('is a mount point');
});
