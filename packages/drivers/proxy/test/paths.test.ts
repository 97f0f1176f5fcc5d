// What a proxy notes about a destination that it cannot connect to, on the loopback.
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../../tests/support/ports.js';
import { closedPathsIn } from '../../examine/src/closed-paths.js';
import { startBalancer } from '../src/balancer.js';
import { overwrite } from '../src/instance-list.js';
import { NODE_PLATFORM } from '../src/node-platform.js';
import { Paths } from '../src/paths.js';

function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-paths-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test('a client finds a closed path, and the proxy notices by itself when it is open again', { timeout: 30_000 }, async () => {
  const [list, file] = ['list.json', 'paths.json'].map((name) => join(scratch(), name));
  const [port, closedPort] = await freePorts(2);
  overwrite(list, JSON.stringify({ ready: [`127.0.0.1:${closedPort}`], failing: [], holdMs: 100 }));
  onTestFinished(await startBalancer({ component: 'web', address: '127.0.0.1', port }, list, () => undefined, new Paths(file)));
  const closed = () => JSON.parse(readFileSync(file, 'utf8')).closed;
  expect(closed()).toEqual([]);

  await new Promise((resolve) =>
    connect(port, '127.0.0.1')
      .on('error', () => undefined)
      .once('close', resolve)
      .resume(),
  );
  await expect.poll(closed, { timeout: 10_000 }).toMatchObject([{ address: `127.0.0.1:${closedPort}`, error: 'ECONNREFUSED' }]);

  const server = createServer((socket) => socket.destroy());
  await once(server.listen(closedPort, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  await expect.poll(closed, { timeout: 10_000 }).toEqual([]);
});

test('the agent reads only paths that have stayed closed, from a proxy that still checks them', () => {
  const file = join(scratch(), 'paths.json');
  const read = (at: number, since: number) => {
    writeFileSync(file, JSON.stringify({ at, closed: [{ address: '10.0.0.1:5432', error: 'no answer', since }] }));
    return closedPathsIn(file, NODE_PLATFORM.clock).closed.length;
  };
  const now = Date.now();
  expect(closedPathsIn(file, NODE_PLATFORM.clock).closed).toEqual([]);
  expect([read(now, now - 20_000), read(now, now - 2000), read(now - 600_000, now - 620_000)]).toEqual([1, 0, 0]);
});
