// What only real sockets show of the real clock.
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { createNodeClock } from '../../src/node/clock.js';

const STALL_MS = 100;

test('after a stall timers come in their order, once what lies in the sockets was read', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const accepted = once(server, 'connection');
  const near = connect((server.address() as { port: number }).port, '127.0.0.1');
  const [far] = (await accepted) as [Socket];
  const clock = createNodeClock();
  const seen: string[] = [];
  far.on('data', () => seen.push('data'));
  clock.after(2, () => seen.push('cancelled')).cancel();
  await new Promise<void>((resolve) => {
    clock.after(1, () => seen.push('first'));
    clock.after(STALL_MS - 1, () => {
      seen.push('second');
      resolve();
    });
    near.write('at hand');
    for (const end = clock.now() + STALL_MS; clock.now() < end;);
  });
  expect(seen).toEqual(['data', 'first', 'second']);
  near.destroy();
  far.destroy();
  server.close();
});
