// Clients that want to fill the memory or the time of a server.
import { expect, test } from 'vitest';
import { Backlog } from '../src/framed/backlog.js';
import { ErrorCode, Flag, FrameType, Setting } from '../src/framed/protocol.js';
import { type Method, Status, type StreamReply } from '../src/index.js';
import { RequestBudget } from '../src/request-budget.js';
import {
  data,
  dataOf,
  endedStreams,
  field,
  frame,
  GREETING,
  goawayCode,
  headers,
  literal,
  newPeer,
  type Peer,
  PREFACE,
  request,
  settings,
  windowUpdate,
} from './framed-peer.js';
import { echo, prefixed } from './support.js';

test('a frame that is announced as too large is refused by its first bytes, not kept until it is there', () => {
  const peer = newPeer();
  peer.connection.receive(GREETING);
  peer.connection.receive(Uint8Array.of(0xff, 0xff, 0xff));
  expect(goawayCode(peer.frames())).toBe(ErrorCode.frameSizeError);
});

test('thousands of empty headers are too many', () => {
  const emptyField = [0x40, ...literal('x'), ...literal('')];
  const references = Array<number>(3000).fill(0xbe);
  const peer = newPeer();
  peer.connection.receive(GREETING);
  peer.connection.receive(headers(1, [...emptyField, ...references]));
  expect(goawayCode(peer.frames())).toBe(ErrorCode.enhanceYourCalm);
});

test('a refusal that repeats a long path still fits into one frame', () => {
  const path = `/${'%C3'.repeat(5000)}/Call`;
  const longLiteral = [0x7f, ...varint(path.length - 127), ...Buffer.from(path)];
  const block = [
    ...field(':method', 'POST'),
    ...field(':scheme', 'http'),
    0,
    ...literal(':path'),
    ...longLiteral,
    ...field('content-type', 'application/grpc'),
  ];
  const peer = newPeer();
  peer.connection.receive(GREETING);
  peer.connection.receive(headers(1, block.slice(0, 10_000), 0));
  peer.connection.receive(frame(FrameType.continuation, Flag.endHeaders, 1, block.slice(10_000)));
  expect(endedStreams(peer.frames())).toEqual([1]);
  for (const { payload } of peer.frames()) expect(payload.length).toBeLessThanOrEqual(16_384);
});

test('streams that nobody reads end once they hold too much together, and can be read to their end', () => {
  const replies: StreamReply[] = [];
  let cancelled = 0;
  const method: Method = {
    kind: 'server-stream',
    handle: (_request, context, reply) => {
      replies.push(reply);
      context.onCancel(() => cancelled++);
    },
  };
  const backlog = Backlog.ofServer(20_000);
  const peer = newPeer(method, () => true, backlog);
  peer.send(PREFACE, settings([Setting.initialWindowSize, 0]));
  for (let stream = 1; stream < 60; stream += 2) peer.connection.receive(request(stream, ''));
  for (const reply of replies) reply.send(new Uint8Array(1000));
  for (const reply of replies) reply.send(new Uint8Array(1000));
  expect(backlog.bytes).toBeLessThanOrEqual(10_000);
  expect(cancelled).toBeGreaterThan(20);
  peer.connection.receive(settings([Setting.initialWindowSize, 65_535]));
  expect(endedStreams(peer.frames()).length).toBe(cancelled);
  expect(peer.frames().filter(({ payload }) => payload.includes('14')).length).toBeGreaterThan(20);
  expect(backlog.bytes).toBe(0);
});

test('the answer of a change that finds no room does not say that nothing was changed', () => {
  const undecided = { code: Status.unavailable, message: 'in doubt' };
  const large: Method = { kind: 'unary', handle: (_request, _context, reply) => reply.ok(new Uint8Array(1000)) };
  const codesOf = (method: Method): readonly string[] => {
    const peer = newPeer(method, () => true, Backlog.ofServer(20_000));
    peer.send(PREFACE, settings([Setting.initialWindowSize, 0]));
    for (let stream = 1; stream < 60; stream += 2) peer.connection.receive(request(stream, ''));
    const refusals = peer.frames().filter(({ payload }) => payload.includes('too many answers'));
    return [...new Set(refusals.map(({ payload }) => /grpc-status.(\d+)/s.exec(payload.toString('latin1'))![1]!))];
  };
  expect([codesOf(large), codesOf({ ...large, undecided })]).toEqual([['8'], ['14']]);
});

test('of those who hoard answers and read none as many have to go as take the room of others, the greediest first', () => {
  const backlog = Backlog.ofServer(2_000_000);
  const large: Method = { kind: 'unary', handle: (_request, _context, reply) => reply.ok(new Uint8Array(300_000)) };
  const [greedy, greedier, slow, modest] = Array.from({ length: 4 }, () => newPeer(large, () => true, backlog));
  const ask = (peer: Peer | undefined, streams: readonly number[]): void => {
    peer!.send(GREETING, ...streams.map((stream) => request(stream, '')));
  };
  ask(greedy, [1, 3]);
  ask(greedier, [1, 3, 5]);
  ask(slow, [1]);
  const connections = [greedy, greedier, slow, modest].map((peer) => peer!.connection);
  expect(backlog.stalledClients(connections)).toEqual([]);
  slow!.connection.receive(windowUpdate(0, 1000));
  slow!.connection.receive(windowUpdate(1, 1000));
  expect(backlog.stalledClients(connections)).toEqual([greedier!.connection]);
  greedier!.connection.closed();
  ask(modest, [1]);
  expect(modest!.frames().some(({ payload }) => payload.includes('not read'))).toBe(false);
});

test('what stalledClients hold costs nobody a small answer that has to wait', () => {
  const backlog = Backlog.ofServer(2_000_000);
  const answer: Method = {
    kind: 'unary',
    handle: (bytes, _context, reply) => reply.ok(new Uint8Array(bytes.length === 0 ? 1_500 : 900_000)),
  };
  const stalledClients = Array.from({ length: 3 }, () => newPeer(answer, () => true, backlog));
  for (const peer of stalledClients) peer.send(GREETING, request(1, 'large'));
  const modest = newPeer(answer, () => true, backlog);
  modest.send(PREFACE, settings([Setting.initialWindowSize, 0]), request(1, ''));
  modest.connection.receive(windowUpdate(1, 2000));
  expect(dataOf(modest.frames(), 1).length).toBe(1505);
});

test('requests that begin and do not end are kept up to a bound, whole ones pass', () => {
  const room = new RequestBudget(100_000);
  const peer = newPeer(echo, () => true, Backlog.ofServer(), room);
  peer.connection.receive(GREETING);
  const half = prefixed(Buffer.alloc(10_000)).subarray(0, 9_000);
  for (let stream = 1; stream < 40; stream += 2) peer.send(headers(stream), data(stream, half, 0));
  peer.send(headers(41, [...field(':method', 'POST'), ...field(':scheme', 'http'), ...field(':path', '/')]), data(41, half));
  expect(room.bytes).toBeLessThanOrEqual(100_000);
  const refused = peer.frames().filter(({ payload }) => payload.includes('too many requests'));
  expect(refused.length).toBeGreaterThanOrEqual(9);
  peer.connection.receive(request(43, 'whole'));
  expect(dataOf(peer.frames(), 43)).toEqual(prefixed('whole'));
  peer.connection.receive(data(1, Buffer.alloc(1005)));
  expect(dataOf(peer.frames(), 1).length).toBe(10_005);
  peer.connection.closed();
  expect(room.bytes).toBe(0);
});

test('a message byte by byte counts for what it takes in memory', () => {
  const room = new RequestBudget(100_000);
  const peer = newPeer(echo, () => true, Backlog.ofServer(), room);
  peer.send(GREETING, headers(1), data(1, prefixed(Buffer.alloc(10_000)).subarray(0, 5), 0));
  for (let at = 0; at < 1000; at++) peer.connection.receive(data(1, [0], 0));
  expect(peer.frames().some(({ payload }) => payload.includes('too many requests'))).toBe(true);
  expect(room.bytes).toBe(0);
});

function varint(value: number): number[] {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  return [...bytes, rest];
}
