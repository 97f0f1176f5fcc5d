import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { holdsData, readOpenFiles } from '../src/open-files.js';

test.each([
  '/var/lib/mysql/ibdata1',
  '/var/lib/mysql/ib_logfile0',
  '/srv/shop/db.sqlite3-wal',
  '/srv/shop/events.jsonl',
  '/srv/shop/catalog',
  '/srv/shop/leveldb/000003.log',
  '/var/lib/kafka/logs/orders-0/00000000000000000000.log',
  '/tmp/trial/data/shop.db',
  '/run/media/ada/disk/shop.db',
])('%s holds data', (path) => expect(holdsData(path, '/srv/shop', ['/tmp/trial/data'])).toBe(true));

test.each([
  '/var/log/nginx/access',
  '/srv/shop/log/production',
  '/srv/shop/app.log.1',
  '/srv/shop/error_log',
  '/srv/shop/20270109.log',
  '/srv/shop/nohup.out',
  '/srv/shop/app.pid',
  '/srv/shop/leveldb/LOCK',
  '/srv/shop/.next/cache/images/a.webp',
  '/var/cache/nginx/0/12',
  '/srv/shop/tmp/upload',
  '/tmp/hsperfdata_app/4711',
  '/tmp/upload-1',
  '/srv/shop/body (deleted)',
  '/dev/shm/workers',
  '/run/shop/state',
  '/dev/null',
  'socket:[4711]',
])('%s holds no data', (path) => expect(holdsData(path, '/srv/shop', ['/tmp', '/tmp/trial/data'])).toBe(false));

test('the place of the working directory does not make its files temporary', () =>
  expect(holdsData('/tmp/cache/shop/shop.db', '/tmp/cache/shop', [])).toBe(true));

test('of the files of a real process, only a regular one counts that it has open for writing', async () => {
  const cwd = realpathSync(mkdtempSync(join(tmpdir(), 'reknit-files-')));
  const script = 'touch read; mkfifo pipe; exec 3<read 4<>data 5<>pipe 6>app.log 2>errors; echo; read line';
  const child = spawn('sh', ['-c', script], { cwd });
  onTestFinished(() => {
    child.kill();
    rmSync(cwd, { recursive: true });
  });
  await once(child.stdout, 'data');
  expect(await readOpenFiles({ pids: [child.pid!], declared: [] })).toEqual({ paths: [join(cwd, 'data')], isComplete: true });
  expect(await readOpenFiles({ pids: [], declared: [] })).toEqual({ paths: [], isComplete: false });
});
