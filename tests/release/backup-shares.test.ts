// Every kind of backup is written to an SMB share, and restored from it.
import fs from 'node:fs';
import { join } from 'node:path';
import { createClient } from '@reknit/client';
import { beforeAll, describe, expect, test } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { BackedUp } from '../support/postgres-backup.js';
import { call } from '../support/postgres-servers.js';
import { redisInstances } from '../support/redis-instances.js';
import { COMMAND_PACE, expectCleanStop, useBench } from '../support/reknit-command.js';
import { mountSamba, mountStrictShare } from '../support/shares.js';

const db = await BackedUp.use();

beforeAll(async () => {
  db.declare();
  await db.found();
});

describe.each([
  ['Samba', mountSamba],
  ['a strict share', mountStrictShare],
])('on %s', (_, mount) => {
  test('PostgreSQL is backed up, verified and expired', async () => {
    const share = await mount();
    expect(() => fs.symlinkSync('.', join(share, 'link'))).toThrow();
    db.declare({ to: join(share, 'db') });
    await db.backUp();
    const verified = await db.backUp('full');
    expect(await db.verify()).toBe(verified);
    await db.backup.expire({ before: Date.now(), verified }, call);
    expect((await db.expectStored()).backups.map(({ id }) => id)).toEqual([verified]);
  });

  test("Redis is backed up beside a file server's own files, with one reading of its key", async () => {
    const [[redis], to] = await Promise.all([redisInstances(), mount()]);
    fs.mkdirSync(join(to, '#recycle'));
    for (const name of ['Thumbs.db', '#recycle/old']) fs.writeFileSync(join(to, name), 'theirs');
    const keyFile = join(db.directory, 'redis.key');
    await redis.found();
    redis.backup = { ...db.settings, to, keyFile };
    redis.reopen();
    const backup = redis.driver.backup!;
    for (const end of ['\n', '\r\n']) {
      fs.writeFileSync(keyFile, `${'A'.repeat(64)}${end}BB==${end}`);
      await backup.prepare(call);
      await backup.backUp({ isFull: true, replicas: [] }, call);
    }
    const { backups } = await backup.survey(call);
    const [first, second] = backups.map(({ id }) => /"fingerprint":"\w+"/.exec(fs.readFileSync(join(to, id), 'latin1'))![0]);
    expect(second).toBe(first);
    expect(await backup.trial(await backup.mark(call), call)).toBe(backups[1]!.id);
  });

  test('the store and a keyspace come back after the loss of their disk', async () => {
    const [to, clientPort] = [await mount(), await freePortBlock()];
    const bench = useBench();
    const succeed = (...words: string[]) => expect.poll(() => bench.command(...words), COMMAND_PACE).toMatchObject({ code: 0 });
    bench.write('reknit.yaml', { cluster: { nodes: 1, clientPort }, backup: { to } });
    const up = await bench.begin();
    await succeed('keyspace', 'create', 'orders', '--shards', '2', '--replicas', '1');
    const connect = (keyspace: string) => createClient({ endpoints: `127.0.0.1:${clientPort}`, keyspace, timeoutMs: 60_000 });
    for (const keyspace of ['default', 'orders']) {
      await using client = connect(keyspace);
      await client.put('key', keyspace);
    }
    await succeed('backup', 'now');
    await expectCleanStop(up);
    fs.rmSync(bench.path('.reknit'), { recursive: true });
    await succeed('restore', '-f', 'reknit.yaml');
    await bench.begin();
    for (const keyspace of ['default', 'orders']) {
      await using client = connect(keyspace);
      expect(await client.get('key')).toBe(keyspace);
    }
  });
});
