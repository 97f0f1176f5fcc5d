// The proxy of a program, on the loopback, with the lists that an agent would write.
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../../../tests/support/ports.js';
import { startBalancer } from '../src/balancer.js';
import { listPathOf, overwrite, receiptPathOf } from '../src/instance-list.js';

/** It greets each connection with its name, and resolves with its address. */
async function instance(name: string): Promise<string> {
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .write(name),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function startProxy() {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-balancer-'));
  const path = listPathOf(directory, 'web-proxy');
  const [port = 0, closedPort] = await freePorts(2);
  const lines: string[] = [];
  const stop = await startBalancer({ component: 'web', address: '127.0.0.1', port }, path, (line) => void lines.push(line));
  const clients: Socket[] = [];
  onTestFinished(() => {
    stop();
    for (const client of clients) client.destroy();
    rmSync(directory, { recursive: true });
  });
  const receipt = () => JSON.parse(readFileSync(receiptPathOf(path), 'utf8'));
  const list = async (ready: readonly string[], more: object = {}): Promise<void> => {
    const text = JSON.stringify({ ready, failing: [], holdMs: 300_000, ...more });
    overwrite(path, text);
    await expect.poll(receipt).toMatchObject({ list: text });
  };
  /** The connection stays open. */
  const greeting = (): Promise<string> =>
    new Promise((resolve) => {
      const client = connect(port, '127.0.0.1').on('error', () => undefined);
      clients.push(client.once('data', (data) => resolve(`${data}`)).once('close', () => resolve('closed')));
    });
  const greetings = async (count: number) => (await Promise.all(Array.from({ length: count }, greeting))).sort();
  return { path, lines, clients, receipt, list, greeting, greetings, refusing: `127.0.0.1:${closedPort}` };
}

test('connections go to the ready instances in turn, and past one that refuses them', async () => {
  const { list, greetings, refusing } = await startProxy();
  const [a, b] = [await instance('a'), await instance('b')];
  await list([a, b]);
  expect(await greetings(4)).toEqual(['a', 'a', 'b', 'b']);
  await list([refusing, b]);
  expect(await greetings(4)).toEqual(['b', 'b', 'b', 'b']);
});

test('a connection waits for a ready instance, although a failing one would accept it', async () => {
  const { list, greeting, clients } = await startProxy();
  await list([], { failing: [await instance('failing')] });
  const waiting = greeting();
  await once(clients[0]!, 'connect');
  await list([await instance('ready')]);
  expect(await waiting).toBe('ready');
});

test('failing instances get connections only after half the hold time without a ready one', async () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const { list, greeting, lines } = await startProxy();
  const [ready, failing] = [await instance('ready'), await instance('failing')];
  /** The time is part of the list, so the receipt proves that the balancer has decided at that time. */
  const routeAt = async (time: number, ...readyOnes: string[]): Promise<string | undefined> => {
    now.mockReturnValue(time);
    await list(readyOnes, { failing: [failing], holdMs: 300_000, time });
    return lines.at(-1);
  };
  expect(await routeAt(0)).toMatch(/new connections wait/);
  const waiting = greeting();
  expect(await routeAt(149_999)).toMatch(/new connections wait/);
  expect(await routeAt(150_000)).toMatch(/go to the failing ones/);
  expect(await waiting).toBe('failing');
  await routeAt(200_000, ready);
  expect(await greeting()).toBe('ready');
  expect(await routeAt(400_000)).toMatch(/new connections wait/);
});

test('the wait has an end, and failing instances are better than none', async () => {
  const { list, greeting } = await startProxy();
  await list([], { holdMs: 50 });
  expect(await greeting()).toBe('closed');
  await list([], { holdMs: 600, failing: [await instance('failing')] });
  await expect.poll(greeting).toBe('failing');
});

test('an instance that leaves the list keeps its connections, and is drained when they have ended', async () => {
  const { list, greeting, clients, receipt } = await startProxy();
  await list([await instance('a')]);
  await greeting();
  await list([await instance('b')]);
  expect([await greeting(), receipt().isDrained, clients[0]!.closed]).toEqual(['b', false, false]);
  clients[0]!.end();
  await expect.poll(receipt).toMatchObject({ isDrained: true });
});

test('a list that is half written or removed leaves the last one in force', async () => {
  const { path, list, greeting } = await startProxy();
  await list([await instance('a')]);
  overwrite(path, '{"ready":["127.0');
  expect(await greeting()).toBe('a');
  rmSync(path);
  expect(await greeting()).toBe('a');
});
