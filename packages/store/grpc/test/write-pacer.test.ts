// Large answers to a client that reads as fast as they are written: its socket is never full, and still they leave in many turns.
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { expect, it } from 'vitest';
import { Deadlines } from '../src/deadlines.js';
import type { Method } from '../src/index.js';
import { MethodTable } from '../src/method-table.js';
import { Http2Connections } from '../src/node/http2-connections.js';
import { RequestBudget } from '../src/request-budget.js';
import { PATH, PREFACE, request, settings, windowUpdate } from './framed-peer.js';

const MIB = 1024 * 1024;
const ANSWER_BYTES = 16 * MIB;
const WINDOW_BYTES_MAX = 2 ** 31 - 1;
const INITIAL_WINDOW_SIZE = 4;
const OPEN_WIDE = Buffer.concat([
  PREFACE,
  settings([INITIAL_WINDOW_SIZE, WINDOW_BYTES_MAX]),
  windowUpdate(0, WINDOW_BYTES_MAX - 65_535),
]);

class SwiftSocket extends Duplex {
  taken = 0;

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.taken += chunk.length;
    done();
  }
}

const answer: Method = { kind: 'unary', handle: (_request, _context, reply) => reply.ok(new Uint8Array(ANSWER_BYTES)) };
const client = { peer: 'a test', table: new MethodTable(new Map([[PATH, answer]])) };

function newConnections(): Http2Connections {
  const nothing = (): void => undefined;
  const environment = {
    receiveBytesMax: 4 * MIB,
    deadlines: new Deadlines(() => 0),
    room: new RequestBudget(),
    callBegan: nothing,
    callEnded: nothing,
  };
  return new Http2Connections(environment, {});
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

it('no turn of the loop writes more than a few megabytes, however many read at once; and all of it leaves', async () => {
  const connections = newConnections();
  const sockets = Array.from({ length: 3 }, () => new SwiftSocket());
  for (const socket of sockets) {
    connections.accept(socket as unknown as Socket, client);
    socket.push(Buffer.concat([OPEN_WIDE, request(1, '')]));
  }
  const written = (): number => sockets.reduce((sum, { taken }) => sum + taken, 0);
  let most = 0;
  while (written() < sockets.length * ANSWER_BYTES) {
    const before = written();
    await nextTurn();
    most = Math.max(most, written() - before);
  }
  expect(most).toBeLessThan(3 * MIB);
  expect(Math.min(...sockets.map(({ taken }) => taken))).toBeGreaterThan(ANSWER_BYTES);
  connections.goAway();
});
