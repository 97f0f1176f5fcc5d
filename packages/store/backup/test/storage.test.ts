// The folder and the settings. s3.test.ts has S3 servers that misbehave.

import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listenOnLoopback } from '../../../../tests/support/listen.js';
import { ON_NODE } from '../../../../tests/support/on-node.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { openStorage, readKeyFile } from '../src/index.js';
import { chunksOf, collect } from '../src/storage/storage.js';

const directory = scratchDirectory();
const credentials = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'hidden' };
const some = (): AsyncIterable<Uint8Array> => chunksOf(Buffer.from('some'));

function fileWith(text: string | Buffer): string {
  const path = join(mkdtempSync(join(directory, 'file-')), 'file');
  writeFileSync(path, text);
  return path;
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  const port = await listenOnLoopback(server);
  return `http://127.0.0.1:${port}`;
}

test('a file appears in a folder only when it is whole, and only its owner reads it', async () => {
  const to = join(directory, 'new', 'place');
  const storage = await openStorage({ to }, ON_NODE.clock);
  expect(await storage.list()).toEqual([]);
  async function* broken(): AsyncIterable<Uint8Array> {
    yield Buffer.from('half');
    expect((await storage.list()).map(({ name }) => name)).not.toContain('b/f');
    throw new Error('the source broke');
  }
  await expect(storage.write('b/f', broken())).rejects.toThrow('the source broke');
  expect(await storage.list()).toEqual([]);
  await storage.write('b/f', some());
  expect(await storage.list()).toEqual([{ name: 'b/f', bytes: 4, changedAt: expect.any(Number) }]);
  expect(String(await collect(storage.read('b/f')))).toBe('some');
  expect(statSync(join(to, 'b/f')).mode & 0o777).toBe(0o600);
  for (const _ of ['exists', 'is gone']) await storage.remove('b/f');
  expect(readdirSync(to)).toEqual([]);
  await expect(collect(storage.read('b/f'))).rejects.toMatchObject({ fault: 'missing' });
});

test('a folder that has vanished is not made again', async () => {
  const disk = mkdtempSync(join(directory, 'disk-'));
  const storage = await openStorage({ to: join(disk, 'place') }, ON_NODE.clock);
  await storage.write('b/f', some());
  rmSync(join(disk, 'place'), { recursive: true });
  for (const name of ['b/g', 'g']) await expect(storage.write(name, some())).rejects.toMatchObject({ fault: 'storage-away' });
  expect(readdirSync(disk)).toEqual([]);
});

test('a file in the place of the folder is a fault of the storage', async () => {
  const storage = await openStorage({ to: fileWith('') }, ON_NODE.clock);
  await expect(storage.list()).rejects.toMatchObject({ fault: 'storage-away' });
  await expect(storage.write('b/f', some())).rejects.toMatchObject({ fault: 'storage-away' });
});

test.each([
  [{ to: '' }, credentials, /folder or s3/],
  [{ to: 'https://user:hidden@127.0.0.1/bucket' }, credentials, /folder or s3/],
  [{ to: 's3:/bucket' }, credentials, /folder or s3/],
  [{ to: 's3://bucket/../other' }, credentials, /folder or s3/],
  [{ to: 's3://bucket', endpoint: 'http://user:hidden@127.0.0.1' }, credentials, /without user or path/],
  [{ to: 's3://bucket', region: 'a/b' }, credentials, /is not a valid region/],
  [{ to: 's3://bucket' }, {}, /Reknit looks nowhere else/],
  [{ to: 's3://bucket' }, { ...credentials, AWS_SESSION_TOKEN: 'hidden\ntoken' }, /unusual character/],
  [{ to: 's3://bucket', envFile: join(directory, 'absent') }, credentials, /cannot be read/],
  [{ to: 's3://bucket', envFile: fileWith('# keys\nhidden\n') }, credentials, /Line 2 /],
])('the settings %j are refused without quoting a secret', async (settings, environment, message) => {
  const error = await openStorage(settings, ON_NODE.clock, environment).catch((thrown) => thrown);
  expect(error).toMatchObject({ fault: 'bad-setting', message: expect.stringMatching(message) });
  expect(error.message).not.toContain('hidden');
});

test('a named file replaces the credentials of the environment, however an editor saved it', async () => {
  const seen: string[] = [];
  const endpoint = await serve((request, response) => {
    seen.push(`${request.url} ${/Credential=(\w+)/.exec(request.headers.authorization!)![1]}`);
    response.end();
  });
  const text = '\ufeff# keys\r\nexport AWS_ACCESS_KEY_ID = "filed" # ours\r\n\r\nAWS_SECRET_ACCESS_KEY=a/b+c=';
  for (const bytes of [Buffer.from(text), Buffer.from(text, 'utf16le')])
    await (await openStorage({ to: 's3://bucket//a/', endpoint, envFile: fileWith(bytes) }, ON_NODE.clock, credentials)).write(
      'f',
      some(),
    );
  expect(seen).toEqual(['/bucket/a/f filed', '/bucket/a/f filed']);
});

test('a key is the same with any end of line, and a short one is refused', async () => {
  const text = 'a1'.repeat(32);
  const key = await readKeyFile(fileWith(text));
  expect(key.equals(await readKeyFile(fileWith(`\ufeff${text}\r\n`)))).toBe(true);
  await expect(readKeyFile(fileWith('password\n'))).rejects.toThrow(/has 8 bytes.*openssl rand/);
  // Random bytes may begin or end with one that stands for white space.
  await readKeyFile(fileWith(Buffer.concat([Buffer.alloc(31, 0x90), Buffer.from('\n')])));
});
