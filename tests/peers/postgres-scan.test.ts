// What the driver says of stopped data: how far they reach, that they are damaged, or that a tool could not tell.
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { segmentName } from '../../packages/drivers/postgres/src/archive/wal-files.js';
import { hasDoubtfulCommit } from '../../packages/drivers/postgres/src/doubtful-tail.js';
import { Site } from '../../packages/drivers/postgres/src/site.js';
import { parseLsn } from '../../packages/drivers/postgres/src/timelines.js';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { ACCOUNT, call, useServers } from '../support/postgres-servers.js';

const SEGMENT_BYTES = 2 ** 20;
const [a] = (await useServers()).instances;
const binaries = findBinaries(process.env.POSTGRES_BIN);
const scan = () => a.driver.scan!(call);
let end = 0;

function replaceFile(path: string, content: Buffer): void {
  const before = readFileSync(path);
  writeFileSync(path, content);
  onTestFinished(() => writeFileSync(path, before));
}

/** Declares programs of which one is this script. It finds the real one in `$real`. */
function replaceProgram(name: string, script: string): void {
  const bin = a.makeDirectory('bin');
  for (const each of readdirSync(binaries)) if (each !== name) symlinkSync(join(binaries, each), join(bin, each));
  const version = '[ "$1" = --version ] && exec "$real" "$1"';
  writeFileSync(join(bin, name), `#!/bin/sh\nreal=${join(binaries, name)}\n${version}\n${script}\n`);
  chmodSync(join(bin, name), 0o755);
  a.reopen({ bin });
  onTestFinished(() => {
    rmSync(bin, { recursive: true });
    a.reopen({ bin: binaries });
  });
}

test('the end of the WAL is found behind a commit whose line has 40 KB, and among unused segments', async () => {
  await a.reopen({ bin: binaries }).initialize(call);
  execFileSync(join(binaries, 'pg_resetwal'), ['--wal-segsize=1', a.data], { ...ACCOUNT.ids, cwd: '/' });
  await a.start('primary');
  await a.reaches({ role: 'primary' });
  await a.waitFor([]);
  await a.driver.promote(call);
  await a.sql('create table t (n int) with (autovacuum_enabled = off)');
  await a.sql("select pg_logical_emit_message(true, 'filler', repeat('x', 2500000))");
  await a.sql(
    'do $$ begin for n in 1..9000 loop begin insert into t values (n); exception when others then end; end loop; end $$',
  );
  end = parseLsn(`${await a.sql('select pg_current_wal_flush_lsn()')}`);
  await a.stop('SIGKILL');
  const { extent } = await scan();
  // The server may have written a record of its own since.
  expect(extent).toMatchObject({
    position: { offset: expect.toSatisfy((offset) => offset >= end) },
    writtenAt: expect.any(Number),
  });
  end = extent!.position.offset;
  // pg_waldump would look at whichever file the directory lists first.
  for (let ahead = 1; ahead <= 100; ahead++) {
    const file = join(a.data, 'pg_wal', segmentName(1, end + ahead * SEGMENT_BYTES, SEGMENT_BYTES));
    writeFileSync(file, Buffer.alloc(8192));
    if (ACCOUNT.ids !== undefined) chownSync(file, ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  }
  expect(await scan()).toEqual({ extent });
});

test.each([
  ['pg_waldump', 'is killed after some records', '"$real" "$@" 2>/dev/null | head -n 3; kill -s KILL $$'],
  [
    'pg_waldump',
    'cannot read a file',
    'echo "pg_waldump: error: could not read from file 1, offset 0: Input/output error" >&2; exit 1',
  ],
  ['pg_waldump', 'has no memory', 'echo "pg_waldump: error: error in WAL record at 0/1: out of memory" >&2; exit 1'],
  ['pg_controldata', 'prints only a part', '"$real" "$@" | head -n 3'],
])('data have no position and are not damaged if %s %s', async (name, _, script) => {
  replaceProgram(name, script);
  await expect(scan()).rejects.toThrow(name);
});

test('a tail that pg_waldump fails to read may have a commit', async () => {
  const checkpoint = Number(readFileSync(join(a.data, 'global/pg_control')).readBigUInt64LE(32));
  replaceProgram('pg_waldump', '"$real" "$@" 2>/dev/null | head -n 1; exit 2');
  const launch = () => ({ cwd: a.directory, env: {}, ids: ACCOUNT.ids });
  const site = new Site({ component: 'db', self: a.self, peers: a.peers, settings: a.settings, mode: 'sync', launch });
  const clearance = { isInDoubt: true, tailFrom: { history: '1', offset: checkpoint } };
  expect(await hasDoubtfulCommit(site, { ...call, clearance })).toBe(true);
});

test('data whose checkpoint is gone from the WAL are damaged', async () => {
  const checkpoint = Number(readFileSync(join(a.data, 'global/pg_control')).readBigUInt64LE(32));
  replaceFile(join(a.data, 'pg_wal', segmentName(1, checkpoint, SEGMENT_BYTES)), Buffer.alloc(SEGMENT_BYTES));
  expect(await scan()).toEqual({ isDamaged: true });
});

test('data with a wrong checksum of pg_control are damaged, and their start is left to fail', async () => {
  const control = readFileSync(join(a.data, 'global/pg_control'));
  control[100]! ^= 1;
  replaceFile(join(a.data, 'global/pg_control'), control);
  expect(await scan()).toEqual({ isDamaged: true });
  await a.driver.prepareStart(call);
});
