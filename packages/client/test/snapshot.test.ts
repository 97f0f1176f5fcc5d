import { createSnapshotResponse, encodeSnapshotResponse } from '@reknit/etcd-api';
import { expect, test } from 'vitest';
import { type CallOptions, createClient } from '../src/index.js';
import { ScriptedTransport, settled } from './scripted-transport.js';

const blob = (length: number): Uint8Array => encodeSnapshotResponse(createSnapshotResponse({ blob: new Uint8Array(length) }));

async function begin(options: CallOptions = {}) {
  const transport = new ScriptedTransport();
  const chunks = createClient({ endpoints: ['a:1', 'b:1'], transport })
    .snapshot(options)
    [Symbol.asyncIterator]();
  const first = chunks.next();
  first.catch(() => undefined);
  await settled();
  return { transport, chunks, first };
}

test('another member is asked only until the first chunk has come', async () => {
  const { transport, chunks, first } = await begin();
  transport.streams[0]!.end();
  await transport.pass(100);
  transport.streams[1]!.say(blob(3));
  transport.streams[1]!.end();
  expect((await first).value).toHaveLength(3);
  await expect(chunks.next()).rejects.toMatchObject({ reason: 'unreachable' });
  expect(new Set(transport.streams.map(({ request }) => request.endpoint)).size).toBe(2);
  expect(transport.streams).toHaveLength(2);
});

test('a slow reader pauses the stream, and one that leaves cancels it', async () => {
  const { transport, chunks, first } = await begin();
  const stream = transport.streams[0]!;
  for (let count = 0; count < 5; count++) stream.say(blob(1024 * 1024));
  await first;
  for (let count = 1; count < 5; count++) await chunks.next();
  expect(stream.paused).toBe(true);
  const next = chunks.next();
  await settled();
  expect(stream.paused).toBe(false);
  stream.say(blob(1));
  await next;
  await chunks.return?.();
  expect([stream.cancelled, transport.timers]).toEqual([true, 0]);
});

test('silence and an abort end it', async () => {
  const silent = await begin();
  await silent.transport.pass(60_000);
  await expect(silent.first).rejects.toMatchObject({ reason: 'timeout' });
  const controller = new AbortController();
  const aborted = await begin({ signal: controller.signal });
  controller.abort();
  await expect(aborted.first).rejects.toMatchObject({ reason: 'aborted' });
  expect([silent, aborted].map(({ transport }) => transport.streams[0]!.cancelled)).toEqual([true, true]);
});
