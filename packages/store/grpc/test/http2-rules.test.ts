// The rules of RFC 9113 and RFC 7541 that a server must enforce, and the unusual input that it must accept. Together with
// framed.test.ts these cover what the conformance tool h2spec examines.
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ErrorCode, Flag, FrameType, Setting } from '../src/framed/protocol.js';
import { type Method, Status } from '../src/index.js';
import {
  BLOCK,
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
  PATH,
  type Peer,
  PREFACE,
  request,
  settings,
  u32,
  windowUpdate,
} from './framed-peer.js';
import { echo, prefixed, serve } from './support.js';

const { protocolError, frameSizeError, compressionError, streamClosed, flowControlError } = ErrorCode;
const LAST = Flag.endHeaders | Flag.endStream;
const METHOD = field(':method', 'POST');
const SCHEME = field(':scheme', 'http');
const TARGET = field(':path', PATH);
const MESSAGE = prefixed('hello');
const EIGHT_BYTES = Buffer.alloc(8);
/** "no-cache" in Huffman code, after its length. */
const HUFFMAN = [0x86, 0xa8, 0xeb, 0x10, 0x64, 0x9c, 0xbf];
/** With these settings a response cannot leave, so its stream stays half-closed. */
const NO_WINDOW = settings([Setting.initialWindowSize, 0]);
const WINDOW = settings([Setting.initialWindowSize, 1000]);

const priority = (stream: number, parent: number, weight = 15): Buffer =>
  frame(FrameType.priority, 0, stream, [...u32(parent), weight]);
const reset = (stream: number, code = 8): Buffer => frame(FrameType.rstStream, 0, stream, u32(code));
const continuation = (stream: number, flags: number = Flag.endHeaders): Buffer =>
  frame(FrameType.continuation, flags, stream, field('x', 'y'));
const trailers = (stream: number): Buffer => headers(stream, field('x', 'y'), LAST);
const headersWith = (...more: readonly (readonly number[])[]): Buffer => headers(1, [...BLOCK, ...more.flat()]);
const lengthOf = (bytes: number): number[] => field('content-length', String(bytes));

function after(frames: readonly Buffer[], method: Method = echo): Peer {
  const peer = newPeer(method);
  peer.send(GREETING, ...frames);
  return peer;
}

const resetsOf = (peer: Peer): readonly (readonly number[])[] =>
  peer
    .frames()
    .filter(({ type }) => type === FrameType.rstStream)
    .map(({ stream, payload }) => [stream, payload.readUInt32BE(0)]);

function expectStillServing(peer: Peer): void {
  peer.send(WINDOW, request(101, 'hello'));
  expect(goawayCode(peer.frames())).toBeUndefined();
  expect(dataOf(peer.frames(), 101)).toEqual(MESSAGE);
}

describe('the connection ends', () => {
  test.each<[string, number, Buffer[]]>([
    ['a stream number that goes backwards', protocolError, [request(5, ''), request(3, '')]],
    ['HEADERS on a finished stream', streamClosed, [request(1, ''), headers(1)]],
    ['HEADERS on a stream that the client has reset', streamClosed, [headers(1), reset(1), trailers(1)]],
    ['HEADERS on stream 0', protocolError, [headers(0)]],
    ['HEADERS above the frame size', frameSizeError, [headersWith(Array(16_384).fill(0x90))]],
    ['HEADERS with more padding than bytes', protocolError, [headers(1, [200, ...BLOCK], LAST | Flag.padded)]],
    ['HEADERS that depend on their own stream', protocolError, [headers(1, [...u32(1), 0, ...BLOCK], LAST | Flag.priority)]],
    ['DATA on stream 0', protocolError, [data(0, [])]],
    ['DATA on an even stream below the last one', protocolError, [headers(3), data(2, [])]],
    ['PRIORITY on stream 0', protocolError, [priority(0, 1)]],
    ['PRIORITY that depends on its own stream', protocolError, [priority(1, 0x8000_0001)]],
    ['PRIORITY of six bytes', frameSizeError, [frame(FrameType.priority, 0, 1, Buffer.alloc(6))]],
    ['RST_STREAM on stream 0', protocolError, [reset(0)]],
    ['RST_STREAM of three bytes', frameSizeError, [headers(1), frame(FrameType.rstStream, 0, 1, [0, 0, 0])]],
    ['an acknowledgement of SETTINGS with a payload', frameSizeError, [frame(FrameType.settings, Flag.ack, 0, [0])]],
    ['ENABLE_PUSH of 2', protocolError, [settings([Setting.enablePush, 2])]],
    ['MAX_FRAME_SIZE below its range', protocolError, [settings([Setting.maxFrameSize, 16_383])]],
    ['MAX_FRAME_SIZE above its range', protocolError, [settings([Setting.maxFrameSize, 2 ** 24])]],
    ['PING on a stream', protocolError, [frame(FrameType.ping, 0, 1, EIGHT_BYTES)]],
    ['GOAWAY on a stream', protocolError, [frame(FrameType.goaway, 0, 1, EIGHT_BYTES)]],
    ['GOAWAY without an error code', frameSizeError, [frame(FrameType.goaway, 0, 0, u32(0))]],
    ['WINDOW_UPDATE on an idle stream', protocolError, [windowUpdate(1, 1)]],
    ['WINDOW_UPDATE of zero on a stream', protocolError, [headers(1), windowUpdate(1, 0)]],
    ['WINDOW_UPDATE of three bytes', frameSizeError, [frame(FrameType.windowUpdate, 0, 0, [0, 0, 1])]],
    ['PRIORITY within a header block', protocolError, [headers(1, BLOCK, 0), priority(1, 0)]],
    ['another stream within a header block', protocolError, [headers(1, BLOCK, 0), headers(3)]],
    ['an unknown frame within a header block', protocolError, [headers(1, BLOCK, 0), frame(0x42, 0, 0, [])]],
    ['DATA within a header block', protocolError, [headers(1, BLOCK, 0), continuation(1, 0), data(1, [])]],
    ['CONTINUATION on stream 0', protocolError, [headers(1, BLOCK, 0), continuation(0)]],
    ['CONTINUATION after complete HEADERS', protocolError, [headers(1), continuation(1)]],
    ['CONTINUATION after the last one', protocolError, [headers(1, BLOCK, 0), continuation(1), continuation(1)]],
    ['CONTINUATION on a half-closed stream', protocolError, [NO_WINDOW, request(1, ''), continuation(1)]],
    ['CONTINUATION on a finished stream', protocolError, [request(1, ''), continuation(1)]],
    ['CONTINUATION after a reset', protocolError, [headers(1), reset(1), continuation(1)]],
    ['a table size update after a field', compressionError, [headersWith([0x21])]],
    ['header index 0', compressionError, [headersWith([0x80])]],
    ['a name index beyond the table', compressionError, [headersWith([0x7e], literal('x'))]],
    ['a whole byte of Huffman padding', compressionError, [headersWith([0, ...literal('x'), 0x82, 0x1f, 0xff])]],
    [
      'the Huffman code for the end of a string',
      compressionError,
      [headersWith([0, ...literal('x'), 0x85, 0xff, 0xff, 0xff, 0xfc, 0x7f])],
    ],
  ])('at %s', (_name, code, frames) => {
    const peer = after(frames);
    expect([goawayCode(peer.frames()), peer.ended]).toEqual([code, true]);
  });

  test('when the preface is not followed by SETTINGS', () => {
    const peer = newPeer();
    peer.send(PREFACE, request(1, ''));
    expect([goawayCode(peer.frames()), endedStreams(peer.frames())]).toEqual([protocolError, []]);
  });
});

describe('a malformed request is reset, reaches no service, and leaves the connection in use', () => {
  const body = data(1, MESSAGE);
  const only = (...fields: readonly number[][]): Buffer[] => [headers(1, fields.flat()), body];
  const adding = (...fields: readonly number[][]): Buffer[] => [headersWith(...fields), body];

  test.each<[string, Buffer[]]>([
    ...['X-Name', 'a b', '', 'a:b', 'connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade', 'te'].map(
      (name): [string, Buffer[]] => [`the field "${name}: gzip"`, adding(field(name, 'gzip'))],
    ),
    ['transfer-encoding from the static table', adding([0x80 | 57])],
    ['a line break in a value', adding(field('x', 'a\r\nb'))],
    ['an unknown pseudo-header', only(field(':colour', 'red'), BLOCK)],
    ['the pseudo-header of a response', only(field(':status', '200'), BLOCK)],
    ['a pseudo-header after a regular field', adding(field(':authority', 'x'))],
    ['an empty :path', only(METHOD, SCHEME, field(':path', ''))],
    ['no :method', only(SCHEME, TARGET)],
    ['no :scheme', only(METHOD, TARGET)],
    ['no :path', only(METHOD, SCHEME)],
    [':method twice', only(METHOD, BLOCK)],
    [':scheme twice', only(SCHEME, BLOCK)],
    [':path twice', only(TARGET, BLOCK)],
    ['a pseudo-header in trailers', [headers(1), data(1, MESSAGE, 0), headers(1, METHOD, LAST)]],
    ['a capital in trailers', [headers(1), data(1, MESSAGE, 0), headers(1, field('X', 'y'), LAST)]],
    ['a content-length that is too small', adding(lengthOf(1))],
    ['a content-length that is too large', adding(lengthOf(99))],
    ['a content-length that is not decimal', adding(field('content-length', '0xa'))],
    ['two different content-lengths', adding(lengthOf(MESSAGE.length), lengthOf(1))],
    ['a content-length that the second frame exceeds', [headersWith(lengthOf(12)), data(1, MESSAGE, 0), data(1, MESSAGE, 0)]],
    ['a content-length that trailers cut short', [headersWith(lengthOf(99)), data(1, MESSAGE, 0), trailers(1)]],
    ['a content-length without a body', [headers(1, [...BLOCK, ...lengthOf(1)], LAST)]],
  ])('%s', (_name, frames) => {
    let calls = 0;
    const peer = after(frames, {
      kind: 'unary',
      handle: (message, _context, reply) => {
        calls++;
        reply.ok(message);
      },
    });
    expect([resetsOf(peer), calls]).toEqual([[[1, protocolError]], 0]);
    expectStillServing(peer);
  });

  test('an illegal field that comes again from the dynamic table', () => {
    const peer = after([headersWith([0x40], literal('X'), literal('y')), request(3, ''), headers(5, [...BLOCK, 0x80 | 62])]);
    expect(resetsOf(peer)).toEqual([
      [1, protocolError],
      [5, protocolError],
    ]);
    expectStillServing(peer);
  });
});

describe('one stream is reset', () => {
  test.each<[string, number, Buffer[]]>([
    ['DATA on a half-closed stream', streamClosed, [NO_WINDOW, request(1, ''), data(1, [])]],
    ['HEADERS on a half-closed stream', streamClosed, [NO_WINDOW, request(1, ''), trailers(1)]],
    ['DATA on a finished stream, once only', streamClosed, [request(1, ''), data(1, []), data(1, [])]],
    ['DATA after the client has reset it', streamClosed, [headers(1), reset(1), data(1, [])]],
    ['a stream window beyond 2^31', flowControlError, [headers(1), windowUpdate(1, 0x7fff_ffff)]],
  ])('at %s', (_name, code, frames) => {
    const peer = after(frames);
    expect(resetsOf(peer)).toEqual([[1, code]]);
    expectStillServing(peer);
  });

  test('and its service is told once', () => {
    let cancelled = 0;
    const waiting: Method = { kind: 'unary', handle: (_request, context) => context.onCancel(() => cancelled++) };
    after([request(1, ''), data(1, []), data(1, [])], waiting);
    expect(cancelled).toBe(1);
  });
});

describe('a call is answered', () => {
  const call = request(1, 'hello');
  const body = data(1, MESSAGE);
  const representations = [0x40, 0x00, 0x10].flatMap((kind) =>
    [literal('plain'), HUFFMAN].flatMap((string) => [
      [kind, ...string, ...string],
      [...(kind === 0x40 ? [kind | 24] : [kind | 15, 9]), ...string],
    ]),
  );

  test.each<[string, Buffer[]]>([
    ['after an unknown frame and an unknown setting', [frame(0x42, 0xff, 0, [1]), settings([0xff, 1]), call]],
    ['with unknown flags and the reserved bit', [headers(0x8000_0001, BLOCK, Flag.endHeaders | 0x40), body]],
    ['after PRIORITY on idle streams', [priority(1, 0, 0), priority(9, 0x8000_0001, 255), call]],
    ['with PRIORITY and WINDOW_UPDATE while half-closed', [NO_WINDOW, call, priority(1, 0), windowUpdate(1, 100)]],
    ['with PRIORITY, WINDOW_UPDATE and RST_STREAM after its end', [call, priority(1, 0), windowUpdate(1, 1), reset(1)]],
    ['beside a reset with an unknown code', [headers(1), headers(3), reset(3, 0xff), body]],
    ['after a GOAWAY with an unknown code', [headers(1), frame(FrameType.goaway, 0, 0, [...u32(0), ...u32(0xff)]), body]],
    ['with te: trailers', [headersWith(field('te', 'trailers')), body]],
    [
      'with a content-length that leaves out padding',
      [headersWith(lengthOf(MESSAGE.length)), data(1, [1, ...MESSAGE, 0], Flag.padded), trailers(1)],
    ],
    ['with table size updates before its fields', [headers(1, [0x20, 0x3f, 0x61, ...BLOCK]), body]],
    ['with every representation of a field', [headersWith([0x90], ...representations), body]],
  ])('%s', (_name, frames) => {
    const peer = after(frames);
    expect([dataOf(peer.frames(), 1), resetsOf(peer)]).toEqual([MESSAGE, []]);
    expectStillServing(peer);
  });

  test('with a frame of the largest size', () => {
    const message = prefixed('x'.repeat(16_384 - 5));
    expect(dataOf(after([headers(1), data(1, message)]).frames(), 1).equals(message)).toBe(true);
  });

  test('no further than a window allows that was negative', () => {
    const windowOf = (bytes: number): Buffer => settings([Setting.initialWindowSize, bytes]);
    expect(dataOf(after([windowOf(3), call, windowOf(1), windowUpdate(1, 3)]).frames(), 1)).toHaveLength(4);
  });
});

test('the acknowledgement of a PING is not acknowledged', () => {
  const sent = after([frame(FrameType.ping, Flag.ack, 0, EIGHT_BYTES)]).frames();
  expect(sent.map(({ type }) => type)).not.toContain(FrameType.ping);
});

test('the response to HEAD has no body', () => {
  const plain = (stream: number, method: string): Buffer =>
    headers(stream, [...field(':method', method), ...SCHEME, ...TARGET], LAST);
  const sent = after([plain(1, 'GET'), plain(3, 'HEAD')]).frames();
  expect([1, 3].map((stream) => dataOf(sent, stream).length > 0)).toEqual([true, false]);
});

describe("frames that cross the server's RST_STREAM", () => {
  const refusing: Method = {
    kind: 'bidirectional',
    handle: (_context, reply) => {
      reply.fail({ code: Status.unavailable, message: 'not now' });
      return { onMessage: () => undefined, onEnd: () => undefined };
    },
  };

  test('are dropped, however many streams were reset since', () => {
    const streams = Array.from({ length: 3000 }, (_, at) => 2 * at + 1);
    const late = streams.flatMap((id) => [data(id, MESSAGE, 0), windowUpdate(id, 1), trailers(id), reset(id)]);
    const peer = after([...streams.map((id) => headers(id)), ...late], refusing);
    expect(resetsOf(peer)).toEqual(streams.map((id) => [id, ErrorCode.noError]));
    expect(goawayCode(peer.frames())).toBeUndefined();
  });

  test('cost a real client neither its status nor its connection', async () => {
    const harness = await serve({ [PATH]: refusing });
    const session = connectHttp2(`http://${harness.address}`);
    onTestFinished(async () => {
      session.destroy();
      await harness.stop();
    });
    for (let round = 0; round < 20; round++) {
      const stream = session.request(
        { ':method': 'POST', ':path': PATH, 'content-type': 'application/grpc' },
        { waitForTrailers: true },
      );
      stream.on('wantTrailers', () => stream.sendTrailers({ x: 'y' }));
      stream.resume().end(prefixed('x'.repeat(30_000)));
      expect((await once(stream, 'response'))[0]['grpc-status']).toBe(String(Status.unavailable));
    }
  });
});

test.each([
  ['NOT A PREFACE AT ALL\r\n\r\n', /^$/],
  ['BREW / HTTP/1.1\r\n\r\n', /^HTTP\/1.1 400/],
])('a connection that begins with %j is closed, with a response only if it speaks HTTP/1', async (first, response) => {
  const harness = await serve({});
  onTestFinished(() => harness.stop());
  const { hostname, port } = new URL(`http://${harness.address}`);
  const socket = connect(Number(port), hostname);
  socket.write(first);
  expect(await text(socket)).toMatch(response);
});
