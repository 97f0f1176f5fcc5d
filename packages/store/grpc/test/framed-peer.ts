// One end of a connection in our own framing, without a socket: frames as no client library would send them go in, and what
// comes back is there byte for byte.
import { Deadlines } from '../src/deadlines.js';
import { Backlog } from '../src/framed/backlog.js';
import { FramedConnection } from '../src/framed/connection.js';
import { Flag, FrameType } from '../src/framed/protocol.js';
import { openRequest } from '../src/framed/requests.js';
import type { Method } from '../src/index.js';
import { MethodTable } from '../src/method-table.js';
import { RequestBudget } from '../src/request-budget.js';
import { RequestHead } from '../src/request-head.js';
import { echo, NOT_FOUND, openHttp, prefixed } from './support.js';

export const PATH = '/test.Service/Call';
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

export const frame = (type: number, flags: number, stream: number, payload: Uint8Array | readonly number[]): Buffer => {
  const body = Buffer.from(payload);
  const header = Buffer.alloc(9);
  header.writeUIntBE(body.length, 0, 3);
  header[3] = type;
  header[4] = flags;
  header.writeUInt32BE(stream, 5);
  return Buffer.concat([header, body]);
};

export const u32 = (value: number): Buffer => {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
};

export const literal = (text: string): number[] => [text.length, ...Buffer.from(text)];
export const field = (name: string, value: string): number[] => [0, ...literal(name), ...literal(value)];
export const BLOCK = [
  ...field(':method', 'POST'),
  ...field(':scheme', 'http'),
  ...field(':path', PATH),
  ...field('content-type', 'application/grpc'),
];

export const settings = (...entries: readonly (readonly [number, number])[]): Buffer =>
  frame(FrameType.settings, 0, 0, Buffer.concat(entries.map(([id, value]) => Buffer.concat([Buffer.from([0, id]), u32(value)]))));
export const headers = (stream: number, block: readonly number[] = BLOCK, flags: number = Flag.endHeaders): Buffer =>
  frame(FrameType.headers, flags, stream, block);
export const data = (stream: number, bytes: Uint8Array | readonly number[], flags: number = Flag.endStream): Buffer =>
  frame(FrameType.data, flags, stream, bytes);
export const windowUpdate = (stream: number, bytes: number): Buffer => frame(FrameType.windowUpdate, 0, stream, u32(bytes));
export const GREETING = Buffer.concat([PREFACE, settings()]);
export const request = (stream: number, text: string): Buffer => Buffer.concat([headers(stream), data(stream, prefixed(text))]);

interface SentFrame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

export interface Peer {
  readonly connection: FramedConnection;
  readonly ended: boolean;
  /** The server gets these in one read. */
  send(...parts: readonly Uint8Array[]): void;
  /** Returns all frames that were sent so far. */
  frames(): readonly SentFrame[];
}

export function newPeer(
  method: Method = echo,
  accepts: () => boolean = () => true,
  backlog: Backlog = Backlog.ofServer(),
  room: RequestBudget = new RequestBudget(),
  streamsMax?: number,
): Peer {
  const sent: Uint8Array[] = [];
  const planned: (() => void)[] = [];
  let ended = false;
  const table = new MethodTable(new Map([[PATH, method]]));
  const environment = {
    receiveBytesMax: 4_000_000,
    deadlines: new Deadlines(() => 0),
    room,
    callBegan: () => undefined,
    callEnded: () => undefined,
  };
  const connection = new FramedConnection({
    peer: 'a test',
    backlog,
    streamsMax,
    interpret: (fields) => new RequestHead(fields, table),
    open: (stream) => openRequest(stream, environment, openHttp(NOT_FOUND, environment)),
    write: (chunks) => {
      sent.push(...chunks);
      return accepts() ? 'open' : 'full';
    },
    soon: (callback) => planned.push(callback),
    end: () => {
      ended = true;
    },
  });
  const frames = (): readonly SentFrame[] => {
    for (const callback of planned.splice(0)) callback();
    return parse(Buffer.concat(sent));
  };
  return {
    connection,
    send: (...parts) => connection.receive(Buffer.concat(parts)),
    frames,
    get ended() {
      return ended;
    },
  };
}

function parse(bytes: Buffer): readonly SentFrame[] {
  const frames: SentFrame[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + 9 + bytes.readUIntBE(at, 3);
    frames.push({
      type: bytes[at + 3]!,
      flags: bytes[at + 4]!,
      stream: bytes.readUInt32BE(at + 5),
      payload: bytes.subarray(at + 9, end),
    });
    at = end;
  }
  return frames;
}

export const dataOf = (frames: readonly SentFrame[], stream: number): Buffer =>
  Buffer.concat(frames.filter((sent) => sent.type === FrameType.data && sent.stream === stream).map((sent) => sent.payload));
export const endedStreams = (frames: readonly SentFrame[]): readonly number[] =>
  frames.filter((sent) => sent.type === FrameType.headers && (sent.flags & Flag.endStream) !== 0).map((sent) => sent.stream);
export const goawayCode = (frames: readonly SentFrame[]): number | undefined =>
  frames.find((sent) => sent.type === FrameType.goaway)?.payload.readUInt32BE(4);
