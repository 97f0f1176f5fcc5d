import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { utf8Decode } from '@reknit/base';
import {
  createPutRequest,
  createRangeResponse,
  createTxnResponse,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  encodePutRequest,
  encodeRangeResponse,
  encodeTxnResponse,
} from '@reknit/etcd-api';
import { type CallContext, Status, type UnaryHandler } from '@reknit/grpc';
import { afterEach, describe, expect, test } from 'vitest';
import { type Client, type ClientOptions, Code, createClient, EtcdError, type OperationInput, prefixEnd } from '../src/index.js';
import { ok, ScriptedTransport, settled } from './scripted-transport.js';
import {
  answersPut,
  answersRange,
  deadEndpoint,
  type FakeMember,
  hangs,
  PUT,
  RANGE,
  startMember,
  unavailable,
} from './support.js';

const members: FakeMember[] = [];
const clients: Client[] = [];
const newMember = async (...args: Parameters<typeof startMember>): Promise<FakeMember> => {
  const member = await startMember(...args);
  members.push(member);
  return member;
};
const newClient = (endpoints: readonly string[], options: Partial<ClientOptions> = {}): Client => {
  const client = createClient({ endpoints, ...options });
  clients.push(client);
  return client;
};
afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  await Promise.all(members.splice(0).map((member) => member.stop()));
});

async function failureOf(call: Promise<unknown>): Promise<EtcdError> {
  const error: unknown = await call.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(EtcdError);
  return error as EtcdError;
}

describe('requests', () => {
  test('a put brings text as bytes, and the keyspace as metadata', async () => {
    const seen: unknown[] = [];
    const put: UnaryHandler = (request, context, reply) => {
      const { key, value, lease } = decodePutRequest(request);
      seen.push(utf8Decode(key), utf8Decode(value), lease, context.metadata('reknit-keyspace'));
      answersPut(request, context, reply);
    };
    const { endpoint } = await newMember({ [PUT]: put });
    const response = await newClient([endpoint], { keyspace: 'orders' }).kv.put({ key: 'name', value: 'reknit', lease: 9n });
    expect(seen).toEqual(['name', 'reknit', 9n, 'orders']);
    expect(response.header?.revision).toBe(7);
  });

  test('a range is linearizable unless told otherwise, and takes a prefix', async () => {
    const seen: unknown[] = [];
    const range: UnaryHandler = (request, context, reply) => {
      const { key, rangeEnd, serializable, limit } = decodeRangeRequest(request);
      seen.push([utf8Decode(key), utf8Decode(rangeEnd), serializable, limit]);
      answersRange(request, context, reply);
    };
    const { endpoint } = await newMember({ [RANGE]: range });
    const { kv } = newClient([endpoint]);
    await kv.range({ key: 'a/', prefix: true, limit: 5 });
    await kv.range({ key: 'a' }, { linearizable: false });
    expect(seen).toEqual([
      ['a/', 'a0', false, 5],
      ['a', '', true, 0],
    ]);
  });

  test('a transaction carries its comparisons and both branches', async () => {
    const path = '/etcdserverpb.KV/Txn';
    const seen: unknown[] = [];
    const txn: UnaryHandler = (request, _context, reply) => {
      const { compare, success, failure } = decodeTxnRequest(request);
      seen.push(compare[0]?.modRevision, utf8Decode(success[0]!.requestPut!.value), utf8Decode(failure[0]!.requestRange!.key));
      reply.ok(encodeTxnResponse(createTxnResponse({ succeeded: true })));
    };
    const { endpoint } = await newMember({ [path]: txn });
    const response = await newClient([endpoint]).kv.txn({
      compare: [{ key: 'k', target: 2, result: 0, modRevision: 41 }],
      success: [{ put: { key: 'k', value: 'v' } }],
      failure: [{ range: { key: 'k' } }],
    });
    expect([response.succeeded, ...seen]).toEqual([true, 41, 'v', 'k']);
  });

  test('the end of a prefix is the first key that does not have it', () => {
    expect(prefixEnd(Uint8Array.of(1, 2))).toEqual(Uint8Array.of(1, 3));
    expect(prefixEnd(Uint8Array.of(1, 255, 255))).toEqual(Uint8Array.of(2));
    expect(prefixEnd(Uint8Array.of(255))).toEqual(Uint8Array.of(0));
  });

  test('what is neither text nor bytes is refused, and spoils nothing', async () => {
    const { endpoint } = await newMember();
    const { kv } = newClient([endpoint]);
    const { port } = JSON.parse('{"port":8080}');
    await expect(kv.put({ key: 'port', value: port })).rejects.toThrow(/strings or Uint8Arrays, not number 8080/);
    expect(() => encodePutRequest({ ...createPutRequest({}), value: port })).toThrow(TypeError);
    expect((await kv.range({ key: 'k' })).count).toBe(3);
  });

  test('an operation of a transaction is one thing', async () => {
    const { kv } = newClient(['127.0.0.1:1']);
    const two: object = { put: { key: 'new' }, deleteRange: { key: 'old' } };
    await expect(kv.txn({ success: [two as OperationInput] })).rejects.toThrow(/not put and deleteRange/);
    const unknown: object = { get: { key: 'old' } };
    await expect(kv.txn({ success: [unknown as OperationInput] })).rejects.toThrow(/not get$/);
  });

  test('hundreds of calls share one connection', async () => {
    const peers = new Set<string>();
    const range: UnaryHandler = (request, context, reply) => {
      peers.add(context.peer);
      answersRange(request, context, reply);
    };
    const { endpoint } = await newMember({ [RANGE]: range });
    const { kv } = newClient([endpoint], { timeoutMs: 60_000 });
    const responses = await Promise.all(Array.from({ length: 500 }, () => kv.range({ key: 'k' })));
    expect(responses.every((response) => response.count === 3)).toBe(true);
    expect(peers.size).toBe(1);
  });
});

describe('failures', () => {
  test('a definite refusal keeps its code and text, and is not repeated', async () => {
    const refuses: UnaryHandler = (_request, _context, reply) =>
      reply.fail({ code: Status.invalidArgument, message: 'etcdserver: key is not provided' });
    const member = await newMember({ [PUT]: refuses, [RANGE]: refuses });
    const { kv } = newClient([member.endpoint]);
    for (const call of [kv.put({ key: '' }), kv.range({ key: '' })]) {
      const { code, message, outcome } = await failureOf(call);
      expect([code, message, outcome]).toEqual([Code.invalidArgument, 'etcdserver: key is not provided', 'refused']);
    }
    expect([member.seen(PUT), member.seen(RANGE)]).toEqual([1, 1]);
  });

  test('a write answered Unavailable is unknown and sent once', async () => {
    const first = await newMember({ [PUT]: unavailable });
    const second = await newMember({ [PUT]: unavailable });
    const error = await failureOf(newClient([first.endpoint, second.endpoint]).kv.put({ key: 'k' }));
    expect([error.code, error.outcome]).toEqual([Code.unavailable, 'unknown']);
    expect(first.seen(PUT) + second.seen(PUT)).toBe(1);
  });

  test.each([Status.failedPrecondition, Status.unavailable])(
    'a learner, which refuses with code %i, leaves reads and writes to others, each written once',
    async (code) => {
      const refuses: UnaryHandler = (_request, _context, reply) =>
        reply.fail({ code, message: 'etcdserver: rpc not supported for learner' });
      const learner = await newMember({ [PUT]: refuses, [RANGE]: refuses });
      const voter = await newMember();
      const { kv } = newClient([learner.endpoint, voter.endpoint]);
      for (let call = 0; call < 10; call++) {
        await kv.put({ key: 'k' });
        await kv.range({ key: 'k' });
      }
      expect([voter.seen(PUT), voter.seen(RANGE)]).toEqual([10, 10]);
      expect(learner.seen(PUT) + learner.seen(RANGE)).toBeGreaterThan(0);
      const pinned = await failureOf(kv.put({ key: 'k' }, { endpoint: learner.endpoint }));
      expect([pinned.code, pinned.outcome]).toEqual([code, 'refused']);
    },
  );

  test('a read answered Unavailable is tried elsewhere', async () => {
    const bad = await newMember({ [RANGE]: unavailable });
    const good = await newMember();
    const { kv } = newClient([bad.endpoint, good.endpoint]);
    for (let call = 0; call < 10; call++) expect((await kv.range({ key: 'k' })).count).toBe(3);
    expect(good.seen(RANGE)).toBe(10);
  });

  test('a read goes elsewhere with the rest of its time when a member says that its part is over', async () => {
    const transport = new ScriptedTransport();
    const read = newClient(['a:1', 'b:1'], { transport }).kv.range({ key: 'k' });
    transport.calls[0]!.answer({ kind: 'status', code: Code.deadlineExceeded, message: 'context deadline exceeded' });
    await settled();
    expect(transport.calls[1]?.request.endpoint).toBe('b:1');
    transport.calls[1]!.answer(ok(encodeRangeResponse(createRangeResponse({ count: 3 }))));
    expect((await read).count).toBe(3);
  });

  test('a call that may go elsewhere spends half of its time on one connection, any other one all of it', async () => {
    const transport = new ScriptedTransport();
    const client = newClient(['a:1', 'b:1'], { transport, timeoutMs: 1000 });
    client.kv.put({ key: 'k' }).catch(() => undefined);
    client.kv.put({ key: 'k' }, { endpoint: 'a:1' }).catch(() => undefined);
    expect(transport.calls.map(({ request }) => [request.timeoutMs, request.connectWithinMs])).toEqual([
      [1000, 500],
      [1000, undefined],
    ]);
  });

  test.each([
    [false, 'expired'],
    [true, undefined],
  ])(
    'a read whose answer is arriving (%s) keeps its member beyond half of its time, but not beyond all',
    async (answering, half) => {
      const transport = new ScriptedTransport();
      const failed = failureOf(newClient(['a:1', 'b:1'], { transport }).kv.range({ key: 'k' }, { timeoutMs: 4000 }));
      transport.calls[0]!.answering = answering;
      await transport.pass(3000);
      expect(transport.calls[0]!.cancelled).toBe(half);
      await transport.pass(1000);
      expect((await failed).code).toBe(Code.deadlineExceeded);
    },
  );

  test('a read that everybody answers Unavailable fails when its time is up, not before', async () => {
    const transport = new ScriptedTransport();
    const started = transport.now();
    const failed = failureOf(newClient(['a:1'], { transport }).kv.range({ key: 'k' }, { timeoutMs: 100 }));
    const refuse = async (): Promise<void> => {
      transport.calls.at(-1)?.answer({ kind: 'status', code: Code.unavailable, message: 'etcdserver: no leader' });
      await transport.pass(1);
    };
    let over = false;
    void failed.finally(() => (over = true));
    while (!over) await refuse();
    expect([(await failed).code, (await failed).outcome]).toEqual([Code.unavailable, 'refused']);
    expect(transport.now() - started).toBeGreaterThan(30);
    expect(transport.calls.length).toBeGreaterThan(1);
  });

  test('without retries a call makes one attempt', async () => {
    const bad = await newMember({ [RANGE]: unavailable });
    const good = await newMember();
    const { kv } = newClient([bad.endpoint, good.endpoint], { retry: 'none' });
    await failureOf(kv.range({ key: 'k' }));
    expect([bad.seen(RANGE), good.seen(RANGE)]).toEqual([1, 0]);
  });

  test('reads and writes pass over an endpoint where nobody listens, at once', async () => {
    const good = await newMember();
    const { kv } = newClient([await deadEndpoint(), good.endpoint]);
    const started = performance.now();
    for (let call = 0; call < 20; call++) await kv.put({ key: 'k' });
    expect((await kv.range({ key: 'k' })).count).toBe(3);
    expect(performance.now() - started).toBeLessThan(1000);
    expect(good.seen(PUT)).toBe(20);
  });

  test('a write passes over a process that is stopped: the kernel takes its connections, and nothing was said', async () => {
    const stopped = createServer().listen(0, '127.0.0.1');
    await once(stopped, 'listening');
    const good = await newMember();
    const { kv } = newClient([`127.0.0.1:${(stopped.address() as AddressInfo).port}`, good.endpoint], { timeoutMs: 10_000 });
    await kv.put({ key: 'k' });
    expect(good.seen(PUT)).toBe(1);
    stopped.close();
  });

  test('a read below what was compacted says so by its reason', async () => {
    const member = await newMember({
      [RANGE]: (_request, _context, reply) =>
        reply.fail({ code: Status.outOfRange, message: 'etcdserver: mvcc: required revision has been compacted' }),
    });
    expect((await failureOf(newClient([member.endpoint]).kv.range({ key: 'k', revision: 1 }))).reason).toBe('compacted');
  });

  test('a write that reached nobody is refused, with the cause', async () => {
    const endpoint = await deadEndpoint();
    const error = await failureOf(newClient([endpoint]).kv.put({ key: 'k' }, { timeoutMs: 60 }));
    expect([error.code, error.outcome, error.message]).toEqual([Code.unavailable, 'refused', `${endpoint}: connection refused`]);
  });

  test('a write that nobody answers in time is unknown; the server was told the time', async () => {
    const contexts: CallContext[] = [];
    const member = await newMember({ [RANGE]: answersRange, [PUT]: (_request, context) => contexts.push(context) });
    const { kv } = newClient([member.endpoint]);
    // The write must not spend its time on connecting, or it counts as refused.
    await kv.range({ key: 'k' });
    const error = await failureOf(kv.put({ key: 'k' }, { timeoutMs: 80 }));
    expect([error.code, error.outcome]).toEqual([Code.deadlineExceeded, 'unknown']);
    await expect.poll(() => contexts).toHaveLength(1);
    expect(contexts[0]?.timeout).toBeLessThanOrEqual(80);
  });

  test('a read leaves a member that hangs for one that answers', async () => {
    const hung = await newMember({ [RANGE]: hangs });
    const good = await newMember();
    const { kv } = newClient([hung.endpoint, good.endpoint]);
    expect((await kv.range({ key: 'k' }, { timeoutMs: 500 })).count).toBe(3);
    expect(hung.seen(RANGE)).toBe(1);
  });

  test('a connection lost under a write makes it unknown; a read goes elsewhere', async () => {
    const arrived: (() => void)[] = [];
    const both = new Promise<void>((resolve) => arrived.push(resolve));
    const count: UnaryHandler = () => {
      if (doomed.seen(PUT) + doomed.seen(RANGE) === 2) arrived[0]?.();
    };
    const doomed = await startMember({ [PUT]: count, [RANGE]: count });
    const good = await newMember();
    const { kv } = newClient([doomed.endpoint, good.endpoint], { balance: 'sticky' });
    const written = failureOf(kv.put({ key: 'k' }));
    const readBack = kv.range({ key: 'k' });
    await both;
    await doomed.stop();
    const error = await written;
    expect([error.code, error.outcome]).toEqual([Code.unavailable, 'unknown']);
    expect((await readBack).count).toBe(3);
    expect([good.seen(PUT), good.seen(RANGE)]).toEqual([0, 1]);
  });

  test('a member that comes back on the same address is used again', async () => {
    const first = await startMember();
    const { kv } = newClient([first.endpoint]);
    await kv.put({ key: 'k' });
    await first.stop();
    const again = kv.range({ key: 'k' });
    const second = await newMember(undefined, first.endpoint);
    await again;
    await kv.put({ key: 'k' });
    expect([second.seen(RANGE), second.seen(PUT)]).toEqual([1, 1]);
  });

  test('a call for one endpoint goes there or nowhere', async () => {
    const good = await newMember();
    const dead = await deadEndpoint();
    const client = newClient([good.endpoint, dead]);
    expect((await failureOf(client.kv.range({ key: 'k' }, { endpoint: dead }))).code).toBe(Code.unavailable);
    expect((await failureOf(client.maintenance.status(good.endpoint))).code).toBe(Code.unimplemented);
    expect(good.seen(RANGE)).toBe(0);
  });

  test('an aborted call ends at once: unknown when it had been sent, refused before', async () => {
    const member = await newMember({ [PUT]: hangs });
    const { kv } = newClient([member.endpoint]);
    const controller = new AbortController();
    const sent = failureOf(kv.put({ key: 'k' }, { signal: controller.signal }));
    while (member.seen(PUT) === 0) await new Promise((resolve) => setImmediate(resolve));
    controller.abort();
    expect([(await sent).code, (await sent).outcome]).toEqual([Code.canceled, 'unknown']);
    expect((await failureOf(kv.put({ key: 'k' }, { signal: controller.signal }))).outcome).toBe('refused');
    expect(member.seen(PUT)).toBe(1);
  });

  test('a call that waits to be repeated ends at once when it is aborted or the client is closed', async () => {
    for (const how of ['aborted', 'closed']) {
      const transport = new ScriptedTransport();
      const client = newClient(['a:1'], { transport });
      const controller = new AbortController();
      const failed = failureOf(client.kv.put({ key: 'k' }, { signal: controller.signal }));
      transport.calls[0]?.answer({ kind: 'unsent', cause: 'connection refused' });
      await settled();
      if (how === 'aborted') controller.abort();
      else client.close();
      expect(await failed).toMatchObject({ reason: how, outcome: 'refused' });
      expect([transport.calls.length, transport.timers]).toEqual([1, 0]);
    }
  });

  test('closing at any moment while the connection is made ends the call, and nothing else', async () => {
    const { endpoint } = await newMember({ [RANGE]: answersRange });
    for (let turns = 0; turns < 12; turns++) {
      const client = newClient([endpoint], { retry: 'none' });
      const call = client.kv.range({ key: 'k' }).then(
        () => 'answered',
        () => 'ended',
      );
      for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
      client.close();
      expect(['answered', 'ended']).toContain(await call);
    }
  });

  test('closing ends open calls and refuses later ones', async () => {
    const member = await newMember({ [PUT]: hangs });
    const client = newClient([member.endpoint]);
    const open = failureOf(client.kv.put({ key: 'k' }));
    while (member.seen(PUT) === 0) await new Promise((resolve) => setImmediate(resolve));
    client.close();
    expect((await open).outcome).toBe('unknown');
    expect((await failureOf(client.kv.put({ key: 'k' }))).outcome).toBe('refused');
  });
});

describe('bad input', () => {
  test.each(['', 'localhost', 'ftp://localhost:2379', 'unix://', 'a:70000', 'http://a:1/path', 'a b:1', 'a:port', ':2379'])(
    'the endpoint %j is refused at once',
    (endpoint) => {
      expect(() => createClient({ endpoints: ['127.0.0.1:2379', endpoint] })).toThrow(TypeError);
    },
  );

  test.each([
    '127.0.0.1:2379',
    'http://localhost:2379',
    'http://localhost:2379/',
    '[::1]:2379',
    'https://localhost:2379',
    'unix:///a b',
  ])('the endpoint %j is taken', (endpoint) => {
    expect(newClient([endpoint]).close).toBeTypeOf('function');
  });

  test('no endpoint, half a second of lease and a negative revision are refused', async () => {
    expect(() => createClient({ endpoints: [] })).toThrow('name at least one');
    const client = newClient(['127.0.0.1:1']);
    for (const ttl of [0.5, 0, -1, Number.NaN]) await expect(client.lease({ ttl })).rejects.toThrow(RangeError);
    for (const startRevision of [-1, 0.5]) expect(() => client.watch({ key: 'k', startRevision })).toThrow(RangeError);
  });
});

describe('a peer that is no etcd', () => {
  let server: Server | undefined;
  const sockets: Socket[] = [];
  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
    server?.close();
  });

  test('one that accepts and says nothing does not hold a call beyond its time', async () => {
    server = createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as { port: number };
    const error = await failureOf(newClient([`127.0.0.1:${port}`]).kv.put({ key: 'k' }, { timeoutMs: 60 }));
    expect([error.code, error.outcome]).toEqual([Code.deadlineExceeded, 'refused']);
  });
});
