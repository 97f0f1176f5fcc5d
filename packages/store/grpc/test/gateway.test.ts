// The gateway's transports are tested with a codec in which a message is its own JSON text.
import { once } from 'node:events';
import { type ClientRequest, type IncomingMessage, request } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import type { Duplex, Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { MalformedBytesError } from '@reknit/base';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { Deadlines } from '../src/deadlines.js';
import { Backlog } from '../src/framed/backlog.js';
import { Gateway } from '../src/gateway/gateway.js';
import { type CallContext, type JsonMethod, type Method, Status } from '../src/index.js';
import { MethodTable } from '../src/method-table.js';
import { RequestBudget } from '../src/request-budget.js';
import { echo, type Harness, serve } from './support.js';

const PATH = '/test.Service/Call';
const PART_BYTES = 64 * 1024;

const AS_IS: JsonMethod = {
  path: PATH,
  parseRequest: (json) => {
    try {
      return Buffer.from(JSON.stringify(JSON.parse(Buffer.from(json).toString())));
    } catch {
      throw new MalformedBytesError('no JSON');
    }
  },
  printResponse: (pieces) => {
    const whole = Buffer.concat(pieces);
    let at = 0;
    return {
      next: () => {
        at += PART_BYTES;
        return whole.toString('latin1', at - PART_BYTES, at);
      },
      get done() {
        return at >= whole.length;
      },
    };
  },
};

async function gatewayTo(method: Method): Promise<Harness> {
  const harness = await serve(
    { [PATH]: method },
    {
      addresses: [],
      listeners: [{ address: '127.0.0.1:0', route: ({ path }) => ({ to: 'gateway', path, headers: {} }) }],
      gateway: {
        methods: new Map([
          ['/call', AS_IS],
          ['/missing', { ...AS_IS, path: '/test.Service/Missing' }],
        ]),
        metadata: ['allowed'],
      },
      receiveBytesMax: 1000,
    },
  );
  onTestFinished(() => harness.stop());
  return harness;
}

const echoStream: Method = {
  kind: 'bidirectional',
  handle: (_context, reply) => ({ onMessage: (message) => void reply.send(message), onEnd: () => reply.end() }),
};

interface Exchange {
  readonly request: Writable;
  readonly response: Promise<{ readonly status: number; readonly body: Readable }>;
}
type Post = (address: string, path: string, headers?: Record<string, string>) => Exchange;

const overHttp1: Post = (address, path, headers = {}) => {
  const sent: ClientRequest = request(`http://${address}${path}`, { method: 'POST', headers, agent: false });
  sent.on('error', () => undefined);
  return {
    request: sent,
    response: once(sent, 'response').then(([body]: IncomingMessage[]) => ({ status: body!.statusCode!, body: body! })),
  };
};

const overHttp2: Post = (address, path, headers = {}) => {
  const session = connectHttp2(`http://${address}`).on('error', () => undefined);
  const stream = session.request({ ':method': 'POST', ':path': path, ...headers }).on('error', () => undefined);
  onTestFinished(() => session.destroy());
  return { request: stream, response: once(stream, 'response').then(([head]) => ({ status: head[':status'], body: stream })) };
};

const linesOf = (body: Readable): AsyncIterator<string> =>
  createInterface({ input: body })
    .on('error', () => undefined)
    [Symbol.asyncIterator]();

describe.each([
  ['HTTP/1', overHttp1],
  ['HTTP/2', overHttp2],
])('over %s', (_name, post) => {
  const call = async (address: string, path: string, body: string, headers?: Record<string, string>) => {
    const exchange = post(address, path, headers);
    exchange.request.end(body);
    const response = await exchange.response;
    return [response.status, await text(response.body)];
  };

  test('a unary call is answered and counted, and each refusal has its status', async () => {
    const { address, server } = await gatewayTo(echo);
    expect(await call(address, '/call', '{ "a": 1 }')).toEqual([200, '{"a":1}']);
    expect(await call(address, '/call', '{')).toEqual([400, '{"code":3,"message":"no JSON","error":"no JSON"}']);
    expect(await call(address, '/call', `"${'x'.repeat(1500)}"`)).toEqual([429, expect.stringContaining('(1502 vs. 1000)')]);
    expect(await call(address, '/call', ' '.repeat(2001))).toEqual([429, expect.stringContaining('(2001 vs. 2000)')]);
    expect(await call(address, '/other', '{}')).toEqual([404, expect.stringContaining('"code":5')]);
    expect(await call(address, '/missing', '{}')).toEqual([501, expect.stringContaining('unknown method Missing')]);
    expect(server.methodCounters()).toMatchObject([{ started: 4, messagesReceived: 1, messagesSent: 1 }]);
    expect(server.statistics().openCalls).toBe(0);
  });

  test('only the authorization and the listed metadata reach the service', async () => {
    const handle = (_request: Uint8Array, context: CallContext, reply) =>
      reply.ok(Buffer.from(JSON.stringify(['authorization', 'allowed', 'other'].map((name) => context.metadata(name)))));
    const { address } = await gatewayTo({ kind: 'unary', handle });
    const headers = { authorization: 'Bearer t', 'grpc-metadata-allowed': 'a', 'grpc-metadata-other': 'b', other: 'c' };
    expect(await call(address, '/call', '{}', headers)).toEqual([200, '["Bearer t","a",null]']);
  });

  test('a call ends at its deadline', async () => {
    const { address } = await gatewayTo({ kind: 'unary', handle: () => undefined });
    expect(await call(address, '/call', '{}', { 'grpc-timeout': '10m' })).toEqual([504, expect.stringContaining('"code":4')]);
  });

  test('a stream answers each object as it arrives, wherever the chunks are cut', async () => {
    const exchange = post((await gatewayTo(echoStream)).address, '/call');
    exchange.request.write('{"a":"}"}\n {"b":["\\');
    const lines = linesOf((await exchange.response).body);
    expect((await lines.next()).value).toBe('{"result":{"a":"}"}}');
    exchange.request.end('"{"]}{}\n');
    expect((await lines.next()).value).toBe('{"result":{"b":["\\"{"]}}');
    expect((await lines.next()).value).toBe('{"result":{}}');
    expect((await lines.next()).done).toBe(true);
  });

  test('a stream that fails has the status of its code before the first message, and a last line after it', async () => {
    const { address } = await gatewayTo(echoStream);
    const line = '{"error":{"code":3,"message":"no JSON","grpc_code":3,"http_code":400}}\n';
    expect(await call(address, '/call', 'garbage')).toEqual([400, line]);
    expect(await call(address, '/call', '{}{"cut":')).toEqual([200, `{"result":{}}\n${line}`]);
  });

  test('a large response arrives whole', async () => {
    const large = Buffer.alloc(3_000_000, '1');
    const { address } = await gatewayTo({ kind: 'unary', handle: (_request, _context, reply) => reply.ok(large, [large]) });
    const [status, body] = await call(address, '/call', '{}');
    expect([status, body.length]).toEqual([200, 6_000_000]);
  });

  test('a service waits for a slow client, goes on when it reads, and is cancelled when it leaves', async () => {
    const message = Buffer.alloc(100_000, '1');
    const [full, drained, cancelled] = [
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
    ];
    const { address, server } = await gatewayTo({
      kind: 'server-stream',
      handle: (_request, context, reply) => {
        context.onCancel(cancelled.resolve);
        reply.onDrain(drained.resolve);
        while (reply.send(message));
        full.resolve();
      },
    });
    const exchange = post(address, '/call');
    exchange.request.end('{}');
    await full.promise;
    const { body } = await exchange.response;
    body.on('error', () => undefined).resume();
    await drained.promise;
    body.destroy();
    await cancelled.promise;
    expect(server.methodCounters()[0]!.handled[Status.canceled]).toBe(1);
  });
});

function rawClient(address: string): Duplex {
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  return socket;
}

test('an offer to upgrade to another protocol is ignored, and the connection stays usable', async () => {
  const socket = rawClient((await gatewayTo(echo)).address);
  for (const body of ['[1]', '[2]']) {
    socket.write(`POST /call HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 3\r\n\r\n${body}`);
    const [answer] = await once(socket, 'data');
    expect(String(answer).split('\r\n').at(-1)).toBe(body);
  }
});

test('a handshake for a WebSocket that has a body is no upgrade', async () => {
  const socket = rawClient((await gatewayTo(echo)).address);
  const offer =
    'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==';
  socket.write(`GET /call HTTP/1.1\r\nHost: x\r\n${offer}\r\nContent-Length: 3\r\n\r\n[1]`);
  expect(String((await once(socket, 'data'))[0])).toMatch(/^HTTP\/1.1 501 /);
});

test('pipelined calls are cancelled when their connection closes', async () => {
  const { address, server } = await gatewayTo({ kind: 'unary', handle: () => undefined });
  const socket = rawClient(address);
  socket.write('POST /call HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}'.repeat(3));
  await vi.waitFor(() => expect(server.statistics().openCalls).toBe(3), 10_000);
  socket.destroy();
  await vi.waitFor(() => expect(server.statistics().openCalls).toBe(0), 10_000);
});

describe('over WebSocket', () => {
  const next = async (webSocket: WebSocket): Promise<string> => String((await once(webSocket, 'message'))[0]);

  test('each message is a request, each line an answer, and closing cancels the call', async () => {
    const { address, server } = await gatewayTo(echoStream);
    const webSocket = new WebSocket(`ws://${address}/call`);
    await once(webSocket, 'open');
    for (const json of ['{"a":1}', '{"b":2}']) {
      webSocket.send(json);
      expect(await next(webSocket)).toBe(`{"result":${json}}`);
    }
    webSocket.close();
    await vi.waitFor(() => expect(server.statistics().openCalls).toBe(0), 10_000);
  });

  test.each([
    ['a subprotocol', ['Bearer', 'a.1'], {}],
    ['a cookie', [], { cookie: 'other=1; token=a.1' }],
  ])('a unary call takes its token from %s, and closes after one message of any size', async (_name, protocols, headers) => {
    const padding = Buffer.alloc(200_000, ' ');
    const { address } = await gatewayTo({
      kind: 'unary',
      handle: (_request, context, reply) => reply.ok(padding, [Buffer.from(`"${context.metadata('authorization')}"`)]),
    });
    const webSocket = new WebSocket(`ws://${address}/call`, protocols, { headers });
    await once(webSocket, 'open');
    const closed = once(webSocket, 'close');
    webSocket.send('{}');
    expect(JSON.parse(await next(webSocket))).toBe('Bearer a.1');
    expect((await closed)[0]).toBe(1000);
  });
});

test('a client that has stopped reading gives its room back, and one that reads slowly keeps its own', () => {
  const large: Method = { kind: 'unary', handle: (_request, _context, reply) => reply.ok(Buffer.alloc(4_000_000, '1')) };
  const nothing = (): void => undefined;
  const room = new RequestBudget();
  const environment = { receiveBytesMax: 1000, deadlines: new Deadlines(() => 0), room, callBegan: nothing, callEnded: nothing };
  const table = new MethodTable(new Map([[PATH, large]]));
  const context = { methods: new Map([['/call', AS_IS]]), metadata: [], table, environment, soon: (run: () => void) => run() };
  const gateway = new Gateway(context, Backlog.ofServer(10_000_000));
  const call = () => {
    const client = { status: 0, last: '', ended: false };
    const receiver = gateway.open(
      { method: 'POST', path: '/call', headers: {} },
      { path: '/call', headers: {} },
      {
        respond: ({ status }) => Object.assign(client, { status, ended: true }),
        begin: (status) => Object.assign(client, { status }),
        write: (last) => !Object.assign(client, { last }),
        end: () => Object.assign(client, { ended: true }),
      },
    );
    receiver.receivedDocument(Buffer.from('{}'));
    return Object.assign(client, { readOn: () => receiver.drained() });
  };
  const [slow, stalled] = [call(), call()];
  expect(call().status).toBe(429);
  for (let sweep = 0; sweep < 3; sweep++) {
    slow.readOn();
    gateway.dropStalledClients();
  }
  expect([slow.ended, stalled.ended]).toEqual([false, true]);
  expect(JSON.parse(stalled.last).error.code).toBe(Status.unavailable);
  expect(call().status).toBe(200);
});
