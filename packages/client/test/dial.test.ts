import { once } from 'node:events';
import type { ClientHttp2Session } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../src/node/connect.js';
import { dial } from '../src/node/dial.js';

test('a server that stalls in the TLS handshake is dialled no more often than one without TLS', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const sessions: ClientHttp2Session[] = [];
  const attempt = (): ClientHttp2Session => {
    sessions.push(connect(`https://127.0.0.1:${(server.address() as AddressInfo).port}`));
    return sessions[sessions.length - 1];
  };
  const dialling = dial(attempt, 2000, () => undefined);
  const [socket] = await once(server, 'connection');
  onTestFinished(() => {
    dialling.cancel();
    vi.useRealTimers();
    socket.destroy();
    server.close();
  });
  // The client's first TLS record shows that it has seen its socket connect.
  await once(socket, 'data');
  await new Promise(setImmediate);
  vi.advanceTimersByTime(700);
  expect(sessions).toHaveLength(1);
});
