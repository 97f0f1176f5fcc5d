// A service that is only watched is examined without a lookup, a connection or a handshake.
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { type AddressInfo, createServer, Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DriverBench, defaultComponent, SUBJECT } from '../../../programs/test/support/driver-bench.js';
import type { TcpSocket } from '../../src/descriptors.js';
import { hostsFileEntriesOf } from '../../src/host-names.js';
import { collectPeers } from '../../src/network-facts.js';

async function listening(): Promise<{ port: number; close: () => Promise<unknown> }> {
  const server = createServer((socket) => socket.destroy());
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, close: () => once(server.close(), 'close') };
}

async function examined(line: string, env: Record<string, string>, isOwned?: true) {
  const lookup = vi.spyOn(dns, 'lookup').mockRejectedValue(new Error('no such name'));
  const connect = vi.spyOn(Socket.prototype, 'connect');
  syncBuiltinESMExports();
  try {
    const bench = new DriverBench();
    const driver = bench.driver({ env, policy: { ...defaultComponent('').policy, isOwned } });
    bench.start(driver);
    appendFileSync(bench.path(`agent/${SUBJECT}.log`), `${line}\n`);
    const { rootCause } = (await driver.examine(SUBJECT, { onset: 0, fleetAddresses: ['127.0.0.9:5432'] })) ?? {};
    return { rootCause, contacts: lookup.mock.calls.length + connect.mock.calls.length };
  } finally {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  }
}

test.each([
  ['Error: getaddrinfo ENOTFOUND db.test', 'postgres://db.test:5432/shop', 'dns-failure'],
  ['Error: connect ETIMEDOUT 127.0.0.1:PORT', 'http://127.0.0.1:PORT', 'dependency-slow'],
  ['Error: certificate has expired', 'https://127.0.0.1:PORT', 'certificate-expired'],
])('"%s" has its cause without the contact that a declared program gets', async (line, url, name) => {
  const port = `${(await listening()).port}`;
  const given = [line.replace('PORT', port), { API: url.replace('PORT', port) }] as const;
  expect(await examined(...given, true)).toMatchObject({ rootCause: { name }, contacts: 0 });
  expect((await examined(...given)).contacts).toBeGreaterThan(0);
});

test('a refused call is confirmed by the listeners of the machine', async () => {
  const [{ port, close }] = [await listening(), await listening()];
  const given = [`Error: connect ECONNREFUSED 127.0.0.1:${port}`, { API: `http://localhost:${port}` }, true] as const;
  expect(await examined(...given)).toMatchObject({ rootCause: { name: 'dependency-down', confidence: 'likely' }, contacts: 0 });
  await close();
  const { rootCause, contacts } = await examined(...given);
  expect(rootCause).toMatchObject({ name: 'dependency-down', confidence: 'confirmed' });
  expect(rootCause?.evidence.map(({ text }) => text)).toContain(`nothing listens on 127.0.0.1:${port}`);
  expect(contacts).toBe(0);
});

test.each([
  ['another machine', '127.0.0.8:80', [], false, undefined],
  ['this machine', '127.0.0.1:80', [], false, 'refused'],
  ['a listener on all addresses', '127.0.0.1:22', [], false, undefined],
  ['this machine, as seen from a container', '127.0.0.1:80', [], true, undefined],
  ['an attempt that has just begun', '127.0.0.8:80', [{ state: 'connecting', retransmits: 0 }], false, undefined],
  ['a repeated attempt', '127.0.0.8:80', [{ state: 'connecting', retransmits: 2 }], true, 'silent'],
  [
    'a forwarded port in use',
    '127.0.0.1:80',
    [{ state: 'established' }, { state: 'connecting', retransmits: 2 }],
    false,
    undefined,
  ],
])('the tables tell of %s, %s, only what they prove', async (_, address, calls, isApart, reach) => {
  const sockets = [{ state: 'listening', local: '0.0.0.0:22', localPort: 22 }] as TcpSocket[];
  const [peer] = await collectPeers([], {
    ...{ seen: [address], usual: [address], declared: [], probed: [], secure: [], isApart, clockOffsetMs: 0 },
    outgoing: calls.map((each) => ({ ...each, remote: address }) as TcpSocket),
    tables: { sockets, map: { isOwnAddress: (host) => host === '127.0.0.1' } },
  });
  expect(peer?.reach).toBe(reach);
});

test('a name has the addresses of its own entries in /etc/hosts', () => {
  const file = '# 10.0.0.1 db.test\n10.0.0.2\tDB.test db # old\n10.0.0.3 my-db.test # db.test\n::2 db db.test\nnone db.test';
  expect(hostsFileEntriesOf('db.Test', file)).toEqual(['10.0.0.2', '::2']);
});
