import { createHash } from 'node:crypto';
import { toBinaryString, utf8Encode } from '@reknit/base';
import { createRole, createUser } from '@reknit/etcd-api';
import { expect, test } from 'vitest';
import { PageFlag, readU16, readU32 } from '../src/bbolt/layout.js';
import type { TreeWriter } from '../src/bbolt/tree-writer.js';
import { writeBolt } from '../src/bbolt/writer.js';
import { readSnapshot, writeSnapshot } from '../src/index.js';
import { addVersion } from '../src/records.js';
import { contentOf, deletion, fileOf, joined, manyPuts, put, verified, written } from './support.js';

test('the smallest file has the hash of the one that etcdutl was seen to accept', () => {
  const bytes = joined(
    writeBolt([
      { name: 'meta', fill: (tree: TreeWriter) => [tree.add(utf8Encode('storageVersion'), utf8Encode('3.6.0'))] },
      { name: 'key', fill: (tree: TreeWriter) => [addVersion(tree, put(2, 'a', '1'))] },
    ]),
  );
  expect(verified(bytes, true)).toMatchObject({
    sha256: '27b6cd1d8fa6dec653f39909610e2f91b7a538a7d3a330957690119d61060aa8',
    revision: 2,
    keys: 1,
    bytes: 12_288,
    storageVersion: '3.6.0',
  });
});

test.each([512, 4096, 65_536])('everything comes back from pages of %i bytes', (pageBytes) => {
  const versions = [
    ...manyPuts(600),
    put(5000, 'large', 'x'.repeat(70_000), { lease: -5n }),
    put(5001, 'key-1', 'again', { createRevision: 3, version: 2, lease: 2n ** 62n }),
    deletion(5001, 'key-2', 1),
    put(2 ** 45, 'k'.repeat(40_000), ''),
  ];
  const state = {
    compactRevision: 7,
    leases: [
      { id: 1n, ttl: 5 },
      { id: 2n ** 62n, ttl: 9_000_000_000 },
      { id: -5n, ttl: 300 },
    ],
    auth: {
      enabled: true,
      revision: 9,
      users: ['a', 'b', 'c', 'd', 'e'].map((name) => createUser({ name: utf8Encode(name.repeat(3000)), roles: ['r'] })),
      roles: [createRole({ name: utf8Encode('r') })],
    },
    alarms: [{ memberID: 2n ** 63n, alarm: 1 }],
  };
  const bytes = written(contentOf(versions, { ...state, leases: state.leases.toReversed() }), pageBytes);
  const snapshot = readSnapshot(fileOf(bytes));
  expect(snapshot).toMatchObject({ ...state, revision: 2 ** 45 });
  const text = (all: Iterable<(typeof versions)[number]>): string[] =>
    [...all].map(({ key, value, ...rest }) =>
      [toBinaryString(key), toBinaryString(value), ...Object.entries(rest).sort()].join(),
    );
  expect(text(snapshot.versions())).toEqual(text(versions));
  expect(verified(bytes)).toMatchObject({ keys: 601, versions: 604, leases: 3, users: 5, roles: 1, alarms: 1 });
});

test('a revision above the last version is kept, and is no version', () => {
  expect(verified(written(contentOf([put(2, 'a', '1')], { revision: 90 })))).toMatchObject({ revision: 90, versions: 1 });
  expect(verified(written(contentOf([])))).toMatchObject({ revision: 1, compactRevision: -1, versions: 0 });
});

test('no branch has a single child, on which bbolt would panic', () => {
  for (let count = 1; count < 60; count++) {
    const bytes = written(contentOf(Array.from({ length: count }, (_, at) => put(at + 2, 'k', 'v'.repeat(300)))), 512);
    for (let at = 1024; at + 512 < bytes.length; at += 512 * (1 + readU32(bytes, at + 12))) {
      if (readU16(bytes, at + 8) === PageFlag.branch) expect(readU16(bytes, at + 10)).toBeGreaterThan(1);
    }
  }
});

test('the writer hands out chunks while it reads its source', () => {
  let produced = 0;
  function* versions() {
    for (produced = 0; produced < 20_000; produced++) yield put(produced + 2, 'k', 'v'.repeat(900));
  }
  let received = 0;
  for (const chunk of writeSnapshot(contentOf([], { revision: 20_001, versions }), createHash('sha256'))) {
    // The first chunk holds the meta pages, and follows the pass that measures.
    if (received > 0 && chunk.length > 0) expect(produced * 900 - received).toBeLessThan(1024 * 1024);
    received += chunk.length;
  }
  expect(received).toBeGreaterThan(18_000_000);
});

test('many leases are sorted and written in few steps', () => {
  const leases = Array.from({ length: 10_000 }, (_, at) => ({ id: BigInt(((at * 7919) % 10_000) + 1), ttl: at }));
  const chunks = [...writeSnapshot(contentOf([], { leases }), createHash('sha256'))];
  expect(chunks.length).toBeLessThan(200);
  expect(
    readSnapshot(fileOf(joined(chunks)))
      .leases.map(Object.values)
      .join(),
  ).toBe(
    leases
      .toSorted((left, right) => Number(left.id - right.id))
      .map(Object.values)
      .join(),
  );
});

test.each([1000, 2100, 5000])('values of %i bytes waste little of the file', (valueBytes) => {
  const versions = Array.from({ length: 500 }, (_, at) => put(2 + at, `key-${at}`, 'x'.repeat(valueBytes)));
  expect(written(contentOf(versions)).length / (versions.length * valueBytes)).toBeLessThan(1.16);
});
