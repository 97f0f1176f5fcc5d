import { createSecretKey, randomBytes } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import type { BackupKey } from '../src/format/encryption.js';
import { type FileHeader, frame, unframe } from '../src/format/framing.js';
import { chunksOf, collect } from '../src/storage/storage.js';
import { MemoryStorage } from './support/memory-storage.js';

const header: FileHeader = { kind: 'log', cluster: 'c', branch: 'b', after: 4, revision: 9, time: 1000 };
const content = Buffer.from('a secret, and some more words');
const key = createSecretKey(randomBytes(32));

const write = (used: BackupKey | undefined, bytes: Buffer = content): Promise<Buffer> =>
  collect(frame(header, chunksOf(bytes), used));
const read = (file: Buffer, used: BackupKey | undefined, expected = header): Promise<Buffer> =>
  collect(unframe({ storage: new MemoryStorage(new Map([['f', file]])), key: used }, { ...expected, name: 'f' }));
const faultOf = (reading: Promise<Buffer>): Promise<string> =>
  reading.then(
    (bytes) => (bytes.equals(content) ? 'same' : 'other content'),
    (error) => error.fault ?? String(error),
  );

describe.each([
  ['plain', undefined],
  ['encrypted', key],
])('a %s file', (_, used) => {
  test('gives back its content, also a large one', async () => {
    const large = randomBytes(3_000_000);
    expect((await read(await write(used, large), used)).equals(large)).toBe(true);
  });

  test('is called truncated wherever it is cut', async () => {
    const file = await write(used);
    for (let length = 0; length < file.length; length++)
      expect([length, await faultOf(read(file.subarray(0, length), used))]).toEqual([length, 'truncated']);
  });

  test('never gives other content, or blames the key, whichever byte is changed', async () => {
    const file = await write(used);
    // A gzip header has a time and an operating system that nothing checks.
    const allowed = ['damaged', 'truncated', 'foreign', 'newer', ...(used === undefined ? ['same'] : [])];
    for (let at = 0; at < file.length; at++) {
      const changed = Buffer.from(file);
      changed[at]! ^= 0x04;
      expect(allowed, `byte ${at}`).toContain(await faultOf(read(changed, used)));
    }
  });

  test('is refused under the name of another', async () => {
    expect(await faultOf(read(await write(used), used, { ...header, revision: 10 }))).toBe('foreign');
  });
});

test('a plain file is a line of text and then gzip', async () => {
  const file = await write(undefined);
  const end = file.indexOf('\n');
  expect(file.subarray(0, end).toString()).toMatch(
    /^reknit-backup 1 [0-9a-f]{8} {"kind":"log","cluster":"c","branch":"b","after":4,"revision":9,"time":1000}$/,
  );
  expect(gunzipSync(file.subarray(end + 1))).toEqual(content);
});

test('a missing key, a wrong key and a file that the key does not cover are told apart', async () => {
  const file = await write(key);
  expect(() => gunzipSync(file.subarray(file.indexOf('\n') + 1))).toThrow();
  expect(await faultOf(read(file, undefined))).toBe('key-missing');
  await expect(read(file, createSecretKey(randomBytes(32)))).rejects.toThrow(/another key/);
  await expect(read(await write(undefined), key)).rejects.toThrow(/is not encrypted/);
});

test('a foreign file and a newer one are named so', async () => {
  expect(await faultOf(read(Buffer.from('PK\x03\x04'), undefined))).toBe('foreign');
  expect(await faultOf(read(Buffer.from('reknit-backup 2 whatever it holds\n'), undefined))).toBe('newer');
});
