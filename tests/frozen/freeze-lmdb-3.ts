// Writes files with long lists of free pages, by the lmdb 3 of early 0.1.0. packages/store/mvcc/test/slow/lmdb-free-list.test.ts opens them.
import { mkdtempDisposableSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildRelease } from '../support/released-version.ts';
import { RELEASES } from '../support/releases.ts';
import { pack } from './sets.ts';

const require = createRequire(join(buildRelease(RELEASES['early 0.1.0']), 'packages/mvcc/package.json'));
const { open }: typeof import('lmdb') = require('lmdb');
const { LEASES, recordKey, TABLES } = require('./dist/page-keys.js');

const BINARY = { encoding: 'binary', keyEncoding: 'binary' } as const;

const numbers = (from: number, count: number, step = 1): number[] => Array.from({ length: count }, (_, at) => from + at * step);
const keyOf = (number: number): Buffer => Buffer.from(recordKey(number, 0));

for (const pageSize of [4096, 16_384]) {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'reknit-frozen-'));
  const path = join(directory.path, 'pages-1');
  const root = open({ path, noSubdir: true, maxDbs: TABLES.length, overlappingSync: false, pageSize, ...BINARY });
  const table = TABLES.map((name: string) => root.openDB({ name, ...BINARY }))[TABLES.indexOf(LEASES)];
  const put = (keys: readonly number[]) => Promise.all(keys.map((key) => table.put(keyOf(key), Buffer.alloc(1200, `${key}`))));
  await put(numbers(1, 10_000));
  await Promise.all(numbers(1001, 8000).map((key) => table.remove(keyOf(key))));
  for (const first of numbers(1, 5)) await put(numbers(first, 20, 50));
  await root.close();
  rmSync(`${path}-lock`);
  pack(directory.path, `lmdb-3-pages-of-${pageSize}`);
}
