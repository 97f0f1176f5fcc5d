// Our own framing without a socket: frames as no client library would send them, and what comes back, byte for byte.
import { connect } from 'node:http2';
import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { Backlog } from '../../src/framed/backlog.js';
import { decodeHuffman } from '../../src/framed/huffman.js';
import { ErrorCode, Flag, FrameType, Setting } from '../../src/framed/protocol.js';
import { FramedStream } from '../../src/framed/stream.js';
import type { Method, StreamReply } from '../../src/index.js';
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
} from '../framed-peer.js';
import { echo, prefixed, serve } from '../support.js';

describe('well-formed input', () => {
  test('however the bytes are cut, the same calls get the same answers', async () => {
    const bytes = Buffer.concat([GREETING, request(1, 'one'), request(3, ''), request(5, 'x'.repeat(3000))]);
    await fc.assert(
      fc.property(fc.array(fc.nat(bytes.length), { maxLength: 30 }), (cuts) => {
        const peer = newPeer();
        const bounds = [0, ...cuts.sort((left, right) => left - right), bytes.length];
        for (let index = 1; index < bounds.length; index++) {
          peer.connection.receive(Uint8Array.from(bytes.subarray(bounds[index - 1], bounds[index])));
        }
        const frames = peer.frames();
        expect(endedStreams(frames)).toEqual([1, 3, 5]);
        expect(dataOf(frames, 1)).toEqual(prefixed('one'));
        expect(dataOf(frames, 5)).toEqual(prefixed('x'.repeat(3000)));
      }),
    );
  });

  test('all answers of one read leave in one write', () => {
    let writes = 0;
    const peer = newPeer(echo, () => {
      writes++;
      return true;
    });
    const requests = Array.from({ length: 200 }, (_, index) => request(index * 2 + 1, 'x'));
    peer.send(GREETING, ...requests);
    expect(endedStreams(peer.frames())).toHaveLength(200);
    expect(writes).toBe(1);
  });

  test('headers may be continued, padded and prioritised; data may be padded', () => {
    const peer = newPeer();
    const prioritised = [3, 0, 0, 0, 0, 16, ...BLOCK.slice(0, 10), 0, 0, 0];
    peer.connection.receive(GREETING);
    peer.connection.receive(headers(1, prioritised, Flag.padded | Flag.priority));
    peer.connection.receive(frame(FrameType.continuation, 0, 1, BLOCK.slice(10, 20)));
    peer.connection.receive(frame(FrameType.continuation, Flag.endHeaders, 1, BLOCK.slice(20)));
    peer.connection.receive(data(1, [2, ...prefixed('padded'), 0, 0], Flag.padded | Flag.endStream));
    expect(dataOf(peer.frames(), 1)).toEqual(prefixed('padded'));
  });

  test('trailers of a request end it', () => {
    const peer = newPeer();
    peer.send(GREETING, headers(1), data(1, prefixed('x'), 0));
    peer.connection.receive(headers(1, field('some', 'trailer'), Flag.endHeaders | Flag.endStream));
    expect(endedStreams(peer.frames())).toEqual([1]);
  });

  test('pings and settings are acknowledged', () => {
    const peer = newPeer();
    peer.send(GREETING, frame(FrameType.ping, 0, 0, Buffer.from('12345678')));
    const acknowledged = peer.frames().filter((sent) => (sent.flags & Flag.ack) !== 0 && sent.stream === 0);
    expect(acknowledged.map((sent) => [sent.type, String(sent.payload)])).toEqual([
      [FrameType.settings, ''],
      [FrameType.ping, '12345678'],
    ]);
  });

  test('a response goes out as the windows of stream and connection allow, and no byte more', () => {
    const peer = newPeer();
    const text = 'y'.repeat(100_000);
    peer.send(PREFACE, settings([Setting.initialWindowSize, 10]));
    const message = prefixed(text);
    peer.connection.receive(headers(1));
    for (let at = 0; at < message.length; at += 16_000) {
      peer.connection.receive(data(1, message.subarray(at, at + 16_000), at + 16_000 >= message.length ? Flag.endStream : 0));
    }
    expect(dataOf(peer.frames(), 1)).toEqual(message.subarray(0, 10));
    peer.connection.receive(windowUpdate(1, 90));
    expect(dataOf(peer.frames(), 1).length).toBe(100);
    peer.connection.receive(settings([Setting.initialWindowSize, 1_000_000]));
    expect(dataOf(peer.frames(), 1).length).toBe(65_535);
    expect(endedStreams(peer.frames())).toEqual([]);
    peer.connection.receive(windowUpdate(0, 1_000_000));
    expect(dataOf(peer.frames(), 1)).toEqual(message);
    expect(endedStreams(peer.frames())).toEqual([1]);
  });

  test('streams that wait for the connection take turns', () => {
    const peer = newPeer();
    peer.send(PREFACE, settings([Setting.initialWindowSize, 1_000_000]));
    for (const stream of [1, 3]) {
      peer.connection.receive(headers(stream));
      const message = prefixed('z'.repeat(80_000));
      for (let at = 0; at < message.length; at += 16_000) {
        peer.connection.receive(
          data(stream, message.subarray(at, at + 16_000), at + 16_000 >= message.length ? Flag.endStream : 0),
        );
      }
    }
    const before = [1, 3].map((stream) => dataOf(peer.frames(), stream).length);
    for (let round = 0; round < 4; round++) peer.connection.receive(windowUpdate(0, 1000));
    const after = [1, 3].map((stream) => dataOf(peer.frames(), stream).length);
    expect([after[0]! - before[0]!, after[1]! - before[1]!]).toEqual([2000, 2000]);
  });

  test('what was received is given back to the windows', () => {
    const received: number[] = [];
    const peer = newPeer({
      kind: 'bidirectional',
      handle: () => ({ onMessage: (message) => received.push(message.length), onEnd: () => undefined }),
    });
    peer.send(GREETING, headers(1));
    const message = prefixed(Buffer.alloc(16_000));
    for (let count = 0; count < 2000; count++) peer.connection.receive(data(1, message, 0));
    expect(received).toHaveLength(2000);
    const returned = (stream: number): number =>
      peer
        .frames()
        .filter((sent) => sent.type === FrameType.windowUpdate && sent.stream === stream)
        .reduce((sum, sent) => sum + sent.payload.readUInt32BE(0), 0);
    const total = message.length * 2000;
    expect(total - returned(1)).toBeLessThan(512 * 1024 + message.length);
    expect(total - (returned(0) - (16 * 1024 * 1024 - 65_535))).toBeLessThan(8 * 1024 * 1024 + message.length);
  });

  test('room for one stream is no work for the others, however many wait', () => {
    const peer = newPeer();
    peer.send(PREFACE, settings([Setting.initialWindowSize, 0]));
    for (let stream = 1; stream < 2000; stream += 2) peer.connection.receive(request(stream, 'unread'));
    const turns = vi.spyOn(FramedStream.prototype, 'pump');
    for (let count = 0; count < 3; count++) peer.send(windowUpdate(7, 1), windowUpdate(0, 1));
    peer.connection.drained();
    expect(dataOf(peer.frames(), 7).length).toBe(3);
    expect(turns.mock.calls.length).toBeLessThanOrEqual(6);
    turns.mockRestore();
  });

  test('a window that grows and shrinks within one read is looked at once', () => {
    const peer = newPeer();
    peer.send(PREFACE, settings([Setting.initialWindowSize, 0]));
    for (let stream = 1; stream < 200; stream += 2) peer.connection.receive(request(stream, 'unread'));
    const turns = vi.spyOn(FramedStream.prototype, 'pump');
    const toAndFro = settings(...Array.from({ length: 1000 }, (_, at) => [Setting.initialWindowSize, at % 2] as const));
    peer.send(toAndFro, settings([Setting.initialWindowSize, 2]));
    expect(dataOf(peer.frames(), 1).length).toBe(2);
    expect(turns.mock.calls.length).toBeLessThanOrEqual(200);
    turns.mockRestore();
  });

  test('whatever window a client gives, what its socket does not take waits where it is counted', () => {
    let room = false;
    const backlog = Backlog.ofServer();
    const large: Method = { kind: 'unary', handle: (_request, _context, reply) => reply.ok(new Uint8Array(4_000_000)) };
    const peer = newPeer(large, () => room, backlog);
    const windows = [settings([Setting.initialWindowSize, 0x7fff_ffff]), windowUpdate(0, 0x7000_0000)];
    peer.send(PREFACE, ...windows, request(1, ''), request(3, ''));
    expect(dataOf(peer.frames(), 1).length + dataOf(peer.frames(), 3).length).toBeLessThan(1_000_000);
    expect(backlog.bytes).toBeGreaterThan(7_000_000);
    room = true;
    peer.connection.drained();
    expect(endedStreams(peer.frames())).toEqual([1, 3]);
    expect(backlog.bytes).toBe(0);
  });

  test('a client without room for a header table gets none of it', () => {
    const peer = newPeer();
    peer.send(PREFACE, settings([Setting.headerTableSize, 0]), request(1, 'a'), request(3, 'b'));
    const blocks = peer.frames().filter((sent) => sent.type === FrameType.headers);
    expect(blocks[0]!.payload[0]).toBe(0x20);
    for (const [index, { payload }] of blocks.entries()) expect(payload[index === 0 ? 1 : 0]).toBe(0);
  });

  test('a slow socket makes services wait, and they go on when it drains', () => {
    let room = false;
    let reply: StreamReply | undefined;
    let drained = 0;
    const method: Method = {
      kind: 'server-stream',
      handle: (_request, _context, given) => {
        reply = given;
        reply.onDrain(() => drained++);
      },
    };
    const peer = newPeer(method, () => room);
    peer.send(GREETING, request(1, ''));
    expect(reply!.send(Buffer.from('x'))).toBe(false);
    room = true;
    peer.connection.drained();
    expect(drained).toBe(1);
    expect(reply!.send(Buffer.from('y'))).toBe(true);
  });

  test('a retiring connection refuses new streams, finishes open ones, and ends', () => {
    let reply: StreamReply | undefined;
    const method: Method = {
      kind: 'server-stream',
      handle: (_request, _context, given) => {
        reply = given;
      },
    };
    const peer = newPeer(method);
    peer.send(GREETING, request(1, ''));
    peer.connection.goAway();
    peer.connection.receive(request(3, ''));
    const refused = peer.frames().find((sent) => sent.type === FrameType.rstStream);
    expect([goawayCode(peer.frames()), refused?.stream, refused?.payload.readUInt32BE(0)]).toEqual([
      0,
      3,
      ErrorCode.refusedStream,
    ]);
    expect(peer.ended).toBe(false);
    reply!.end();
    expect(endedStreams(peer.frames())).toEqual([1]);
    expect(peer.ended).toBe(true);
  });
});

describe('input against the protocol ends the connection with the code for it', () => {
  const opened = Buffer.concat([GREETING, headers(1)]);
  const cases: [string, number, ...Buffer[]][] = [
    ['a wrong preface', ErrorCode.protocolError, Buffer.from('PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n')],
    ['a frame above the size', ErrorCode.frameSizeError, GREETING, data(1, Buffer.alloc(16_385))],
    ['data on an unopened stream', ErrorCode.protocolError, GREETING, data(1, [])],
    ['a stream with an even number', ErrorCode.protocolError, GREETING, headers(2)],
    ['a push', ErrorCode.protocolError, GREETING, frame(FrameType.pushPromise, 0, 1, [])],
    ['settings of a stream', ErrorCode.protocolError, GREETING, frame(FrameType.settings, 0, 1, [])],
    ['settings cut short', ErrorCode.frameSizeError, GREETING, frame(FrameType.settings, 0, 0, [0, 4, 0])],
    ['a window beyond 2^31', ErrorCode.flowControlError, PREFACE, settings([Setting.initialWindowSize, 2 ** 31])],
    ['a ping of four bytes', ErrorCode.frameSizeError, GREETING, frame(FrameType.ping, 0, 0, [1, 2, 3, 4])],
    ['a window update of zero bytes', ErrorCode.protocolError, GREETING, windowUpdate(0, 0)],
    ['an overflowing window', ErrorCode.flowControlError, GREETING, windowUpdate(0, 0x7fff_ffff)],
    ['a reset of an unopened stream', ErrorCode.protocolError, GREETING, frame(FrameType.rstStream, 0, 1, u32(8))],
    [
      'a CONTINUATION frame without a header block',
      ErrorCode.protocolError,
      GREETING,
      frame(FrameType.continuation, 4, 1, BLOCK),
    ],
    ['an interrupted header block', ErrorCode.protocolError, GREETING, headers(1, BLOCK, 0), settings()],
    ['padding beyond its frame', ErrorCode.protocolError, opened, data(1, [9, 0], Flag.padded)],
    ['a header index that is not there', ErrorCode.compressionError, GREETING, headers(1, [0xff, 0x20])],
    ['a header string beyond its block', ErrorCode.compressionError, GREETING, headers(1, [0, 9, 1])],
    ['a header table above the offer', ErrorCode.compressionError, GREETING, headers(1, [0x3f, 0xe2, 0x1f])],
    ['a header block cut short', ErrorCode.compressionError, GREETING, headers(1, [0])],
    ['wrong Huffman padding', ErrorCode.compressionError, GREETING, headers(1, [0, 0x81, 0, 1, 65])],
    ['headers in the middle of a request', ErrorCode.protocolError, opened, headers(1)],
  ];

  test.each(cases)('%s', (_name, code, ...parts) => {
    const peer = newPeer();
    peer.send(...parts);
    expect(goawayCode(peer.frames())).toBe(code);
    expect(peer.ended).toBe(true);
    peer.connection.receive(request(11, 'ignored'));
    expect(endedStreams(peer.frames())).toEqual([]);
  });

  test('a header block that stands for far more than it holds', () => {
    const large = [0x40, ...literal('x'), 0x7f, 0x81, 0x1e, ...Buffer.alloc(3968, 97)];
    const peer = newPeer();
    peer.send(GREETING, headers(1, [...large, ...Array<number>(200).fill(0xbe)]));
    expect(goawayCode(peer.frames())).toBe(ErrorCode.enhanceYourCalm);
  });

  test('pings without end from one who reads nothing', () => {
    const peer = newPeer(echo, () => false);
    peer.connection.receive(GREETING);
    const ping = frame(FrameType.ping, 0, 0, Buffer.alloc(8));
    peer.connection.receive(Buffer.concat(Array.from({ length: 10_001 }, () => ping)));
    expect(goawayCode(peer.frames())).toBe(ErrorCode.enhanceYourCalm);
  });

  test('noise of any kind never throws', async () => {
    const type = fc.integer({ min: 0, max: 10 });
    const noise = fc.tuple(type, fc.nat(255), fc.nat(5), fc.uint8Array({ maxLength: 40 }));
    await fc.assert(
      fc.property(fc.array(noise, { maxLength: 20 }), (frames) => {
        const peer = newPeer();
        peer.connection.receive(opened);
        for (const [kind, flags, stream, payload] of frames) peer.connection.receive(frame(kind, flags, stream, payload));
        peer.connection.closed();
      }),
    );
  });
});

describe('answers that nobody reads', () => {
  const WINDOWLESS = Buffer.concat([PREFACE, settings([Setting.initialWindowSize, 0])]);
  const REFUSED = 'the server holds too many answers that were not read';
  const ask = (peer: Peer, count: number, first = 1): void => {
    for (let at = 0; at < count; at++) peer.connection.receive(request(first + 2 * at, 'x'.repeat(1000)));
  };
  const refusedOn = (peer: Peer): number[] => {
    const failed = peer.frames().filter((sent) => sent.payload.includes(REFUSED));
    return failed.map((sent) => sent.stream);
  };

  test('are held up to a bound, and those beyond it become errors, which need no window', () => {
    const backlog = Backlog.ofServer(20_000);
    const peer = newPeer(echo, () => true, backlog);
    peer.connection.receive(WINDOWLESS);
    ask(peer, 30);
    expect(backlog.bytes).toBeLessThanOrEqual(10_000);
    const refused = refusedOn(peer);
    expect(refused.length).toBeGreaterThan(15);
    expect(endedStreams(peer.frames())).toEqual(refused);
    peer.connection.receive(settings([Setting.initialWindowSize, 65_535]));
    expect(backlog.bytes).toBe(0);
    expect(endedStreams(peer.frames()).length).toBe(30);
  });

  test('of one connection leave room for those of others', () => {
    const backlog = Backlog.ofServer(20_000);
    const [greedy, modest] = [newPeer(echo, () => true, backlog), newPeer(echo, () => true, backlog)];
    for (const peer of [greedy, modest]) peer.connection.receive(WINDOWLESS);
    ask(greedy, 30);
    ask(modest, 5);
    expect(refusedOn(modest)).toEqual([]);
  });

  test('count no more once their stream or their connection is gone', () => {
    const backlog = Backlog.ofServer(20_000);
    const peer = newPeer(echo, () => true, backlog);
    peer.connection.receive(WINDOWLESS);
    ask(peer, 4);
    const held = backlog.bytes;
    peer.connection.receive(frame(FrameType.rstStream, 0, 1, u32(ErrorCode.noError)));
    expect(backlog.bytes).toBe((held * 3) / 4);
    peer.connection.closed();
    expect(backlog.bytes).toBe(0);
  });
});

describe('headers', () => {
  test('the examples of RFC 7541 decode', () => {
    const decode = (hex: string): string => decodeHuffman(Buffer.from(hex, 'hex'), 0, hex.length / 2);
    expect(decode('f1e3c2e5f23a6ba0ab90f4ff')).toBe('www.example.com');
    expect(decode('a8eb10649cbf')).toBe('no-cache');
    expect(decode('d07abe941054d444a8200595040b8166e082a62d1bff')).toBe('Mon, 21 Oct 2013 20:13:21 GMT');
    expect(decode('94e7821dd7f2e6c7b335dfdfcd5b3960d5af27087f3672c1ab270fb5291f9587316065c003ed4ee5b1063d5007')).toBe(
      'foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1',
    );
  });

  test('every character that a header may hold arrives, in an encoding that another implementation chose', async () => {
    const seen: (string | undefined)[] = [];
    const harness = await serve({
      [PATH]: {
        kind: 'unary',
        handle: (message, context, reply) => {
          seen.push(context.metadata('value'));
          reply.ok(message);
        },
      },
    });
    const session = connect(`http://${harness.address}`);
    const characters = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code)).filter((text) =>
      /[ -~\x80-\xff]/.test(text),
    );
    // So many short codes around it that the client finds Huffman worth its while for any character.
    const values = characters.map((text) => `${'a'.repeat(40)}${text}${'e'.repeat(40)}`);
    for (const value of values) {
      const stream = session.request({ ':method': 'POST', ':path': PATH, 'content-type': 'application/grpc', value });
      stream.end(prefixed(''));
      stream.resume();
      await new Promise((resolve) => stream.once('close', resolve));
    }
    session.destroy();
    await harness.stop();
    expect(seen).toEqual(values);
  });
});
