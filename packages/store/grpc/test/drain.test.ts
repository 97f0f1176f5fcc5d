// A service whose `send` returned false stops until `onDrain`, so a lost call would silence a watch for ever.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Method, StreamReply } from '../src/index.js';
import { data, dataOf, GREETING, headers, newPeer, request, windowUpdate } from './framed-peer.js';
import { prefixed } from './support.js';

/** Answers each request with as many bytes as it names, even while it is told to wait, as a watch stream does. */
function answering() {
  const service = { waits: false, sentBytes: 0, send: (_bytes: number): void => undefined };
  const begin = (reply: StreamReply): void => {
    reply.onDrain(() => {
      service.waits = false;
    });
    service.send = (bytes) => {
      service.sentBytes += bytes + 5;
      if (!reply.send(new Uint8Array(bytes))) service.waits = true;
    };
  };
  const method: Method = {
    kind: 'bidirectional',
    handle: (_context, reply) => {
      begin(reply);
      return { onMessage: (message) => service.send(Number(Buffer.from(message).toString())), onEnd: () => undefined };
    },
  };
  return { service, method };
}

const ask = (bytes: number): Buffer => data(1, prefixed(String(bytes)), 0);
const grant = (bytes: number): Buffer => Buffer.concat([windowUpdate(0, bytes), windowUpdate(1, bytes)]);

test('the drain follows when one read holds a window update and a request whose answer empties the queue', () => {
  const { service, method } = answering();
  const peer = newPeer(method);
  peer.send(GREETING, headers(1), ask(200_000));
  expect(service.waits).toBe(true);
  peer.send(grant(1_000_000), ask(10));
  expect(dataOf(peer.frames(), 1)).toHaveLength(service.sentBytes);
  expect(service.waits).toBe(false);
});

test('no service still waits once its client has read everything', async () => {
  const size = fc.constantFrom(10, 20_000, 70_000, 300_000);
  const step = fc.oneof(
    fc.record({ read: fc.array(fc.oneof(size.map(ask), size.map(grant)), { minLength: 1, maxLength: 3 }) }),
    fc.record({ event: size }),
    fc.record({ socketHasRoom: fc.boolean() }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 10 }), (steps) => {
      const { service, method } = answering();
      let hasRoom = true;
      const peer = newPeer(method, () => hasRoom);
      peer.send(GREETING, headers(1));
      for (const next of [...steps, { socketHasRoom: true }]) {
        if ('read' in next) peer.connection.receive(Buffer.concat(next.read));
        else if ('event' in next) service.send(next.event);
        else hasRoom = next.socketHasRoom;
        if (hasRoom) peer.connection.drained();
      }
      if (dataOf(peer.frames(), 1).length < service.sentBytes) peer.connection.receive(grant(service.sentBytes));
      expect(dataOf(peer.frames(), 1)).toHaveLength(service.sentBytes);
      expect(service.waits).toBe(false);
    }),
    { numRuns: 500 },
  );
});

test('a service that waits for the socket has its turn while another stream still has much to send', () => {
  const replies: StreamReply[] = [];
  let hasRoom = true;
  const peer = newPeer({ kind: 'server-stream', handle: (_request, _context, reply) => replies.push(reply) }, () => hasRoom);
  const windows = [0, 1, 3].map((stream) => windowUpdate(stream, 2 ** 30));
  peer.send(GREETING, request(1, ''), request(3, ''), ...windows);
  const [small, large] = replies;
  let drains = 0;
  small!.onDrain(() => drains++);
  hasRoom = false;
  small!.send(new Uint8Array(256 * 1024));
  large!.send(new Uint8Array(10_000_000));
  expect(dataOf(peer.frames(), 1)).toHaveLength(256 * 1024 + 5);
  peer.connection.drained();
  expect(drains).toBe(1);
  expect(dataOf(peer.frames(), 3).length).toBeLessThan(1_000_000);
});

test('a small message that has to wait does not keep the buffer that it came from', () => {
  let reply: StreamReply | undefined;
  const peer = newPeer({ kind: 'server-stream', handle: (_request, _context, given) => (reply = given) });
  peer.send(GREETING, request(1, ''));
  reply!.send(new Uint8Array(70_000));
  const slab = new Uint8Array(64 * 1024).fill(1);
  reply!.send(slab.subarray(0, 10));
  slab.fill(2);
  peer.connection.receive(grant(100_000));
  expect([...dataOf(peer.frames(), 1).subarray(-10)]).toEqual(Array(10).fill(1));
});
