// The verdict on a keyspace that misbehaves in one way at a time.
import { PassThrough } from 'node:stream';
import { utf8Encode } from '@reknit/base';
import type { Keyspace } from '@reknit/client';
import { expect, test } from 'vitest';
import { KeyspaceWrites } from '../src/load/keyspace-writes.js';

/** Each write is acknowledged. The first is stored with this version, or not at all, and gets this number of events. */
function keyspaceWith(version: number, events: number): Keyspace {
  const stored: object[] = [];
  const batches = new PassThrough({ objectMode: true });
  const put = async (text: string): Promise<void> => {
    const kv = { key: utf8Encode(text), version: text === 'once/0' ? version : 1 };
    if (kv.version > 0) stored.push(kv);
    for (let left = text === 'once/0' ? events : 1; left > 0; left--) batches.write({ events: [{ kv }] });
  };
  const watch = () => Object.assign(batches, { ready: Promise.resolve(), close: () => batches.end() });
  // The load makes only these calls.
  return { put, watch, scan: () => stored } as unknown as Keyspace;
}

test.each([
  [1, 1, []],
  [0, 0, ['1 key acknowledged and lost, such as once/0']],
  [2, 1, ['1 key written twice, such as once/0']],
  [1, 2, ['1 key delivered twice by the watch, such as once/0']],
  [1, 0, ['1 key missed by the watch, such as once/0']],
])('a key with version %i and %i events', async (version, events, objections) => {
  const writes = new KeyspaceWrites(keyspaceWith(version, events));
  await writes.start();
  await writes.stop();
  expect(await writes.judge(0)).toEqual({ acknowledged: 4, objections });
});
