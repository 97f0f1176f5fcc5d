import { once } from 'node:events';
import { type AddressInfo, createServer, Server } from 'node:net';
import { parseReknitFile } from '@reknit/host/components';
import { holderOf } from '@reknit/linux';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import {
  freeBlock,
  isFree,
  requireFreeForComponents,
  requireFreeForKeyspaces,
  requireFreePorts,
} from '../src/cluster/checks/ports.js';
import { LAYOUT_DEFAULTS, planLayout } from '../src/cluster/layout/layout.js';

let server: Server;
let port: number;
beforeEach(async () => {
  server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  port = (server.address() as AddressInfo).port;
});
afterEach(() => void server.close());

test('a listening port is not free, and its holder is found', async () => {
  expect(await isFree(port)).toBe(false);
  expect(holderOf(port)?.pid).toBe(process.pid);
});

test('a layout with a used port is refused with the port and the pid, unless the node that holds it is ours', async () => {
  const layout = planLayout({ ...LAYOUT_DEFAULTS, nodes: 1, clientPort: port }, 'cluster');
  await expect(requireFreePorts(layout, new Set())).rejects.toThrow(
    new RegExp(`port ${port} is already in use by .* \\(pid ${process.pid}\\); `),
  );
  await expect(requireFreePorts(layout, new Set(['n1']))).resolves.toBeUndefined();
});

test('a block that holds a used port is passed over', async () => {
  const first = await freeBlock(port, 1, 10);
  expect(first).toBeGreaterThan(port);
  expect(await isFree(first)).toBe(true);
});

test.each([
  ['EACCES', /^this user may not listen on port 81; .* a port above 1023, or grant Reknit CAP_NET_BIND_SERVICE/],
  ['EADDRNOTAVAIL', /^this machine cannot listen on 127.0.0.1:81 \(EADDRNOTAVAIL\); bring the loopback/],
])('a port that fails with %s is not reported as in use', async (code, message) => {
  // Root may listen on every port, so the failure is scripted.
  const listen = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server) {
    this.emit('error', Object.assign(new Error(code), { code }));
    return this;
  });
  onTestFinished(() => listen.mockRestore());
  const layout = planLayout({ ...LAYOUT_DEFAULTS, nodes: 1, clientPort: 81 }, 'cluster');
  const read = parseReknitFile('components: { web: { command: node s.js, ports: 81 } }', '/nowhere');
  await expect(requireFreePorts(layout, new Set())).rejects.toThrow(message);
  await expect(requireFreeForKeyspaces([{ keyspace: 'k', port: 81 }], undefined)).rejects.toThrow(message);
  await expect(requireFreeForComponents(read.ok ? read.file.components : [], () => false)).rejects.toThrow(message);
});
