import { gzipSync } from 'node:zlib';
import { utf8Encode } from '@reknit/base';
import { expect, test } from 'vitest';
import { PageFlag, readU16, writeU32, writeU64 } from '../src/bbolt/layout.js';
import { writeBolt } from '../src/bbolt/writer.js';
import { SnapshotFileError } from '../src/index.js';
import { contentOf, joined, manyPuts, verified, written } from './support.js';

const PAGE = 512;
const good = written(contentOf(manyPuts(60), { leases: [{ id: 7n, ttl: 10 }], compactRevision: 3 }), PAGE);

function errorOf(bytes: Uint8Array, skipHashCheck = false): SnapshotFileError | undefined {
  try {
    verified(bytes, skipHashCheck);
    return undefined;
  } catch (error) {
    if (error instanceof SnapshotFileError) return error;
    throw error;
  }
}

function changed(change: (bytes: Uint8Array) => void): Uint8Array {
  const bytes = good.slice();
  change(bytes);
  return bytes;
}

const firstBranch = (): number => {
  let id = 2;
  while (readU16(good, id * PAGE + 8) !== PageFlag.branch) id++;
  return id;
};

test('other files are named as such', () => {
  expect(errorOf(new Uint8Array(0))?.message).toBe('the file has only 0 bytes');
  expect(errorOf(utf8Encode('text '.repeat(100)))?.code).toBe('foreign');
  expect(errorOf(gzipSync(good))).toMatchObject({ message: expect.stringContaining('gzip'), cure: 'unpack it first' });
  expect(errorOf(joined(writeBolt([{ name: 'other', fill: () => [] }])))?.message).toContain('another program');
});

test('the storage version of etcd 3.7 is accepted, and a newer one is refused', () => {
  const marked = (version: string) => changed((bytes) => bytes.set(utf8Encode(version), Buffer.from(good).indexOf('3.6.0')));
  expect(verified(marked('3.7.0').subarray(0, -32), true)).toMatchObject({ keys: 60, storageVersion: '3.7.0' });
  expect(errorOf(marked('3.8.0'))).toMatchObject({ code: 'newer', cure: expect.stringContaining('etcdutl migrate') });
});

test('a truncated file says how much is missing, and one that lacks only its hash can be restored', () => {
  expect(errorOf(good.subarray(0, 3000))?.message).toContain(`3000 of at least ${good.length - 32} bytes`);
  for (const cut of [1, 32]) {
    expect(errorOf(good.subarray(0, -cut))).toMatchObject({ code: 'no-hash', cure: expect.stringContaining('revision 61') });
    expect(verified(good.subarray(0, -cut), true).keys).toBe(60);
  }
});

test('one valid meta page is enough', () => {
  for (const page of [0, 1])
    expect(
      verified(
        changed((bytes) => bytes.fill(9, page * PAGE, page * PAGE + 60)),
        true,
      ).keys,
    ).toBe(60);
  expect(errorOf(changed((bytes) => [40, PAGE + 40].map((at) => bytes[at]++)))?.message).toContain('both of its meta pages');
});

test('a loop of pages and a huge overflow are found without following them', () => {
  const id = firstBranch();
  expect(errorOf(changed((bytes) => writeU64(bytes, id * PAGE + 24, id)))?.message).toContain('in a loop');
  expect(errorOf(changed((bytes) => writeU32(bytes, 2 * PAGE + 12, 2 ** 31)))?.message).toContain('claims to span');
});

test('a change of any byte is reported, and never causes another error', () => {
  const codes = new Set<string | undefined>();
  for (let at = 0; at < good.length; at += 11) codes.add(errorOf(changed((bytes) => (bytes[at] ^= 1 << (at % 8))))?.code);
  expect([...codes]).toEqual(expect.arrayContaining(['damaged', 'hash-mismatch']));
  expect(codes.has(undefined)).toBe(false);
});
