// These tests check what a server keeps of HTTP/1 requests that have not arrived whole.
import { once } from 'node:events';
import { type IncomingMessage, request, type ServerOptions } from 'node:http';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Http1Connections } from '../src/node/http1.js';
import { RequestBudget } from '../src/request-budget.js';
import { NOT_FOUND, openHttp } from './support.js';

async function listen(room: RequestBudget, timeouts: ServerOptions = {}): Promise<number> {
  const connections = new Http1Connections(10_000, timeouts);
  const client = { openHttp: openHttp(NOT_FOUND, { receiveBytesMax: 10_000, room }) };
  const server = createServer((socket) => connections.accept(socket, client)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close();
    connections.close();
  });
  return (server.address() as AddressInfo).port;
}

test('unfinished bodies share one budget, and give it back when their clients go', async () => {
  const room = new RequestBudget(10_000);
  const port = await listen(room);
  const post = (): ReturnType<typeof request> => request({ host: '127.0.0.1', port, method: 'POST' });

  const unfinished = post();
  unfinished.write(Buffer.alloc(8000));
  await vi.waitFor(() => expect(room.bytes).toBeGreaterThanOrEqual(8000), 10_000);

  const other = post();
  other.end(Buffer.alloc(8000));
  const [refused] = (await once(other, 'response')) as [IncomingMessage];
  expect(refused.statusCode).toBe(413);

  unfinished.on('error', () => undefined);
  unfinished.destroy();
  await vi.waitFor(() => expect(room.bytes).toBe(0), 10_000);
});

test('a request whose head never ends is given up', async () => {
  const port = await listen(new RequestBudget(), { headersTimeout: 50, connectionsCheckingInterval: 10 });
  const client = connect(port, '127.0.0.1');
  client.write('GET / HTTP/1.1\r\nHost: x\r\n');
  const [answer] = (await once(client, 'data')) as [Buffer];
  expect(answer.toString()).toMatch(/^HTTP\/1\.1 408 /);
  client.destroy();
});
