// The route of an agent, and the proxy and the sentinel that follow it, on real sockets.
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { ReadableReplica } from '@reknit/engine';
import type { Notice } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import type { PrimaryAddress } from '@reknit/proxy';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../../../tests/support/ports.js';
import { startProxy } from '../../../../drivers/proxy/src/proxy.js';
import { startSentinel } from '../../../../drivers/proxy/src/sentinel/sentinel.js';
import { PrimaryRoutes } from '../../../src/agent/primary-route.js';

const PATIENCE = { timeout: 10_000, interval: 5 };
const ADDRESSES = ['127.0.0.1', '127.0.0.2'] as const;

/** The agent of the host with this index. */
function agentOn(at: number, routePort: number, port: number) {
  const peers = ADDRESSES.map((address, index) => ({ subject: `db-${index + 1}`, address, port }));
  const component = {
    name: 'db',
    instances: 1,
    firstInstance: at + 1,
    replication: { routePort, peers },
  } as unknown as ProcessComponent;
  const listeners = new Set<() => void>();
  const notices: Notice[] = [];
  const state: { primary?: PrimaryAddress | undefined; replicas: ReadableReplica[]; questions: number } = {
    replicas: [],
    questions: 0,
  };
  const routes = new PrimaryRoutes({
    primaries: {
      primaryOf: () => {
        state.questions++;
        return state.primary;
      },
      replicasOf: () => state.replicas,
      watchPrimaries: (listener) => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    },
    clock: {
      after: (ms, callback) => {
        const timer = setTimeout(callback, ms);
        return { cancel: () => clearTimeout(timer) };
      },
    },
    report: (notice) => notices.push(notice),
  });
  onTestFinished(() => routes.close());
  const serve = (epoch: number | undefined, target: number = port): void => {
    state.primary = epoch === undefined ? undefined : { epoch, address: ADDRESSES[at]!, port: target };
    for (const listener of listeners) listener();
  };
  return { notices, state, serve, start: () => routes.declare([component]), stop: () => routes.declare([]) };
}

async function listening(port: number, host: string, onSocket: (socket: Socket) => void) {
  const server = createServer({ allowHalfOpen: true }, (socket) => onSocket(socket.on('error', () => undefined)));
  onTestFinished(() => void server.close());
  await once(server.listen(port, host), 'listening');
  return server;
}

/** Starts the agents of both hosts, and returns what a proxy or a sentinel needs to follow them. */
function startAgents(port: number, routePort: number, databasePort: number) {
  const [a, b] = [agentOn(0, routePort, databasePort), agentOn(1, routePort, databasePort)];
  a.start();
  b.start();
  const peers = ADDRESSES.map((address) => ({ address, port: databasePort }));
  return { a, b, options: { component: 'db', address: '127.0.0.1', port, routePort, peers } };
}

describe('the route', () => {
  test('answers 200 only for a serving primary, and a waiting request as soon as that changes', async () => {
    const [port = 0] = await freePorts(1);
    const agent = agentOn(0, port, 5432);
    const url = `http://127.0.0.1:${port}/primary/db`;
    const statuses = () =>
      Promise.all(['GET', 'HEAD', 'OPTIONS', 'POST'].map(async (method) => (await fetch(url, { method })).status));
    agent.start();
    await expect.poll(statuses, PATIENCE).toEqual([503, 503, 503, 405]);
    expect((await fetch(`${url}2`)).status).toBe(404);
    const asked = agent.state.questions;
    const waiting = fetch(`${url}?wait=none`);
    await expect.poll(() => agent.state.questions, PATIENCE).toBeGreaterThan(asked);
    agent.start();
    agent.serve(3);
    // An answer that came only at the end of the wait would have the later epoch.
    agent.state.primary = { epoch: 4, address: '127.0.0.1', port: 5432 };
    expect(await (await waiting).json()).toEqual({ epoch: 3, address: '127.0.0.1', port: 5432 });
    expect(await statuses()).toEqual([200, 200, 200, 405]);
    agent.stop();
    await expect(fetch(url)).rejects.toThrow();
  });

  test('answers 200 for a replica, and with a limit only if its lag is known to be within it', async () => {
    const [port = 0] = await freePorts(1);
    const agent = agentOn(0, port, 5432);
    const url = `http://127.0.0.1:${port}/replica/db`;
    const statuses = () =>
      Promise.all(['', '?lag=2kB', '?lag=1999', '?lag=5s', '?lags=1'].map(async (query) => (await fetch(url + query)).status));
    const replica = { address: '127.0.0.1', port: 5432, lagBytes: 2000, isStreaming: true };
    agent.start();
    await expect.poll(statuses, PATIENCE).toEqual([503, 503, 503, 400, 400]);
    agent.state.replicas = [replica];
    expect(await statuses()).toEqual([200, 200, 503, 400, 400]);
    expect(await (await fetch(url)).json()).toEqual({ replicas: [replica] });
    agent.state.replicas = [{ ...replica, lagBytes: undefined }];
    expect(await statuses()).toEqual([200, 503, 503, 400, 400]);
  });

  test('reports a taken port once, and takes it when it is free', async () => {
    const [port = 0] = await freePorts(1);
    const holder = await listening(port, '127.0.0.1', (socket) => socket.destroy());
    const agent = agentOn(0, port, 5432);
    agent.start();
    await expect.poll(() => agent.notices, PATIENCE).toMatchObject([{ text: expect.stringContaining('EADDRINUSE') }]);
    holder.close();
    await expect.poll(async () => (await fetch(`http://127.0.0.1:${port}/primary/db`)).status, PATIENCE).toBe(503);
    expect(agent.notices).toHaveLength(1);
  });
});

describe('the proxy', () => {
  /** By default each database greets with its address and then echoes. */
  async function site(
    holdMs: number = 10_000,
    onSocket = (socket: Socket): unknown => socket.write(socket.localAddress!) && socket.pipe(socket),
  ) {
    const [port = 0, routePort = 0, databasePort = 0, otherPort = 0] = await freePorts(4);
    const servers = await Promise.all(ADDRESSES.map((address) => listening(databasePort, address, onSocket)));
    const { a, b, options } = startAgents(port, routePort, databasePort);
    const lines: string[] = [];
    onTestFinished(await startProxy({ ...options, holdMs }, (line) => lines.push(line)));
    const client = (): Socket => connect({ port, host: '127.0.0.1' }).on('error', () => undefined);
    const logged = (text: string) => expect.poll(() => lines.at(-1), PATIENCE).toContain(text);
    return { a, b, servers, client, logged, otherPort };
  }

  const next = async (socket: Socket): Promise<string> => String((await once(socket, 'data'))[0]);
  const closed = (socket: Socket): Promise<unknown> => new Promise((resolve) => socket.resume().once('close', resolve));

  test('holds connections until there is a primary, and closes them at each new epoch', async () => {
    const { a, b, client } = await site();
    const early = client();
    await once(early, 'connect');
    a.serve(1);
    expect(await next(early)).toBe('127.0.0.1');
    a.serve(2);
    await closed(early);
    const second = client();
    expect(await next(second)).toBe('127.0.0.1');
    b.serve(3);
    await closed(second);
    expect(await next(client())).toBe('127.0.0.2');
  });

  test('keeps a client that arrives while the primary is dead, and gives it to the next', async () => {
    const { a, b, servers, client, logged } = await site();
    a.serve(1);
    await logged('the primary is');
    servers[0]!.close();
    const waiting = client();
    await once(waiting, 'connect');
    b.serve(2);
    expect(await next(waiting)).toBe('127.0.0.2');
  });

  test('keeps its target and its connections while the agent restarts', async () => {
    const { a, client, logged } = await site();
    a.serve(1);
    const kept = client();
    await next(kept);
    a.stop();
    await logged('does not answer');
    expect(await next(client())).toBe('127.0.0.1');
    a.serve(undefined);
    a.start();
    await logged('new connections wait');
    a.serve(1);
    await logged('the primary is');
    kept.write('still here');
    expect(await next(kept)).toBe('still here');
  });

  test('follows a lower epoch after a reset of the store', async () => {
    const { a, b, client, logged } = await site();
    a.serve(7);
    await logged('epoch 7');
    a.stop();
    b.serve(1);
    await logged('epoch 1');
    expect(await next(client())).toBe('127.0.0.2');
  });

  test('connects to declared peers only, and closes a connection that has waited in vain', async () => {
    const { a, client, otherPort } = await site(300);
    let connections = 0;
    await listening(otherPort, '127.0.0.1', (socket) => socket.end(`${++connections}`));
    a.serve(1, otherPort);
    await closed(client());
    expect(connections).toBe(0);
  });

  test('passes on back-pressure, and an answer that follows the end of the request', async () => {
    const accepted: Socket[] = [];
    const { a, client } = await site(10_000, (socket) => accepted.push(socket));
    a.serve(1);
    const sender = client();
    const BYTES = 64 * 2 ** 20;
    sender.end(Buffer.alloc(BYTES));
    await expect.poll(() => accepted[0]?.readableLength, PATIENCE).toBeGreaterThan(0);
    // Each round trip on another connection gives the proxy turns in which it could read on.
    const other = client();
    await expect.poll(() => accepted.length, PATIENCE).toBe(2);
    accepted[1]!.pipe(accepted[1]!);
    for (let round = 0; round < 200; round++) await (other.write('x') && next(other));
    expect(sender.writableFinished).toBe(false);
    const server = accepted[0]!;
    server.resume().once('end', () => server.end(`${server.bytesRead}`));
    expect(await next(sender)).toBe(`${BYTES}`);
  });
});

describe('the sentinel', () => {
  async function site() {
    const [port = 0, routePort = 0, databasePort = 0] = await freePorts(3);
    const { a, b, options } = startAgents(port, routePort, databasePort);
    const lines: string[] = [];
    onTestFinished(await startSentinel(options, (line) => lines.push(line)));
    const client = (protocol: 2 | 3 = 2): Redis => {
      const redis = new Redis({ host: '127.0.0.1', port, protocol, password: 'any', retryStrategy: null });
      onTestFinished(() => redis.disconnect());
      return redis;
    };
    return { a, b, port, databasePort, lines, client };
  }

  test.each([2, 3] as const)(
    'names only a serving primary, and publishes each change of its address, in RESP%d',
    async (protocol) => {
      const { a, b, databasePort, client } = await site();
      const [asker, subscriber] = [client(protocol), client(protocol)];
      const heard: string[] = [];
      subscriber.on('message', (_channel, text) => heard.push(text)).on('pmessage', (pattern) => heard.push(pattern));
      await subscriber.subscribe('+switch-master', '+tilt');
      await subscriber.psubscribe('*tilt', '?switch*', '*');
      await subscriber.punsubscribe('*');
      const primary = (name = 'db') => asker.call('SENTINEL', 'get-master-addr-by-name', name);
      expect(await primary()).toBeNull();
      for (const epoch of [1, 2]) {
        a.serve(epoch);
        await expect.poll(() => primary(), PATIENCE).toEqual(['127.0.0.1', `${databasePort}`]);
        expect(await primary('other')).toBeNull();
        a.serve(undefined);
        await expect.poll(() => primary(), PATIENCE).toBeNull();
      }
      expect(JSON.stringify(await asker.call('SENTINEL', 'master', 'db'))).toContain('s_down');
      b.serve(3);
      await expect.poll(() => heard, PATIENCE).toEqual([`db 127.0.0.1 ${databasePort} 127.0.0.2 ${databasePort}`, '?switch*']);
      expect(JSON.stringify(await asker.call('SENTINEL', 'sentinels', 'db')).match(/127\.[.\d]+/g)).toEqual(['127.0.0.2']);
      await expect(asker.call('SENTINEL', 'failover', 'db')).rejects.toThrow('reknit switchover db');
    },
  );

  test('announces a replica that comes and goes, and a primary that pauses or changes', async () => {
    const { a, b, databasePort: port, client } = await site();
    const heard: string[] = [];
    await client()
      .on('pmessage', (_pattern, channel, text) => heard.push(`${channel} ${text.split(' ')[0]}`))
      .psubscribe('[-+]*');
    const offer = (...states: boolean[]) => {
      b.state.replicas = states.map((isStreaming) => ({ address: '127.0.0.2', port, isStreaming }));
    };
    a.serve(1);
    for (const [change, ...events] of [
      [() => offer(false), '+slave slave'],
      [() => offer(true), '+slave-reconf-done slave'],
      [() => offer(), '+sdown slave'],
      [() => offer(true), '-sdown slave'],
      [() => a.serve(undefined), '+sdown master', '+odown master'],
      [() => a.serve(2), '-sdown master', '-odown master'],
      [() => b.serve(3), '+switch-master db', '+slave slave', '+sdown slave'],
    ]) {
      heard.length = 0;
      change();
      await expect.poll(() => heard, PATIENCE).toEqual(events);
    }
  });

  test('goes on without the agents, and then offers a replica while it accepts connections', async () => {
    const { a, b, databasePort, lines, client } = await site();
    const asker = client();
    const replica = await listening(databasePort, '127.0.0.2', (socket) => socket.destroy());
    const replicas = () => asker.call('SENTINEL', 'replicas', 'db');
    a.serve(1);
    b.state.replicas = [{ address: '127.0.0.2', port: databasePort, lagBytes: 0, isStreaming: true }];
    await expect.poll(() => asker.info(), PATIENCE).toMatch(/status=ok.*slaves=1/);
    a.stop();
    b.stop();
    for (let check = 0; check < 2; check++) await once(replica, 'connection');
    await expect.poll(() => lines.at(-1), PATIENCE).toContain('does not answer');
    expect(await asker.call('SENTINEL', 'get-master-addr-by-name', 'db')).toEqual(['127.0.0.1', `${databasePort}`]);
    expect(await replicas()).toEqual([expect.arrayContaining(['127.0.0.2', 'slave'])]);
    replica.close();
    await expect.poll(replicas, PATIENCE).toEqual([]);
  });

  test('reads plain lines and split requests, and closes the connection after a bad one', async () => {
    const { port } = await site();
    const socket = connect({ port, host: '127.0.0.1' });
    socket.write('PING\r\n*2\r\n$4\r\nPING\r\n$2\r\nh');
    expect(String(await once(socket, 'data'))).toBe('+PONG\r\n');
    socket.write('i\r\nQUIT\r\nPING\r\n');
    expect((await socket.toArray()).join('')).toBe('$2\r\nhi\r\n+OK\r\n');
    for (const bad of ['*x\r\n', '*1\r\n$-1\r\n', '*1\r\n$1\r\nabc\r\n', '*1\r\n$99999999\r\n', 'x'.repeat(5000)]) {
      const each = connect({ port, host: '127.0.0.1' });
      each.write(bad);
      expect((await each.toArray()).join('')).toMatch(/^-ERR Protocol error/);
    }
  });
});
