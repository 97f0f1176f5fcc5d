// Two real tunnels, with a relay between them that records what a network would see.
import { once } from 'node:events';
import { copyFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { WIRES } from '@reknit/databases/peers';
import { expect, test } from 'vitest';
import { type TestCertificate, testAuthority } from '../../../../tests/support/certificates.js';
import { listenOnLoopback } from '../../../../tests/support/listen.js';
import { freePortBlock } from '../../../../tests/support/ports.js';
import { atEnd, scratchDirectory } from '../../../../tests/support/scratch.js';
import { EncryptionMarks } from '../../src/agent/tunnel/encryption-marks.js';
import { knock } from '../../src/agent/tunnel/knock.js';
import { Tunnel } from '../../src/agent/tunnel/tunnel.js';
import { listenersOf } from '../../src/agent/tunnel/tunnel-settings.js';

const address = '127.0.0.1';
const directory = scratchDirectory();
const authority = await testAuthority(directory);
const issue = (name: string, host: string = address) => authority.issue(name, { hosts: [host] });
const [ofReplica, ofPrimary] = [await issue('replica'), await issue('primary')];

interface Choices {
  readonly wire?: string;
  readonly replica?: TestCertificate;
  readonly primary?: TestCertificate;
  /** The port that the replica asks for, if not that of the server. */
  readonly serverPort?: number;
}

/** The server sends back what it gets. */
async function openPair({ wire = 'redis', replica = ofReplica, primary = ofPrimary, serverPort }: Choices = {}) {
  const first = await freePortBlock(2);
  const [served, seen]: [Socket[], Buffer[]] = [[], []];
  const server = createServer((socket) => served.push(socket.on('error', () => undefined).pipe(socket)));
  const relay = createServer((near) => {
    const far = connect(first + 1, address);
    for (const [from, to] of [[near, far] as const, [far, near] as const])
      from
        .on('data', (chunk: Buffer) => seen.push(chunk))
        .on('error', () => to.destroy())
        .pipe(to);
  });
  const [port, relayPort] = [await listenOnLoopback(server), await listenOnLoopback(relay)];
  const entrance = {
    address: '127.128.0.1',
    port: first,
    wire,
    via: { address, port: relayPort },
    serverPort: serverPort ?? port,
  };
  const sides = [
    { files: replica, exits: [], entrances: [entrance] },
    { files: primary, exits: [{ address, port, wire }], entrances: [] },
  ];
  const tunnels = sides.map(({ files, ...routes }, at) => {
    const tunnel = new Tunnel({ log: () => undefined });
    const tls = { ca: authority.caFile, cert: files.certFile, key: files.keyFile };
    tunnel.serve({ holder: '', tls, listen: { address, port: first + at }, hosts: [address], ...routes });
    atEnd(() => tunnel.serve(undefined));
    return tunnel;
  });
  await new Promise(setImmediate);
  const dial = (): Socket => {
    const socket = connect(entrance.port, entrance.address);
    atEnd(() => socket.destroy());
    return socket;
  };
  return { entrance, tunnels, served, dial, seen: () => Buffer.concat(seen) };
}

async function ask(socket: Socket, message: string | Buffer): Promise<string> {
  socket.write(message);
  return String((await once(socket, 'data'))[0]);
}

test('bytes arrive unchanged, and the network between the hosts cannot read them', async () => {
  const { dial, seen, served } = await openPair();
  const sent = Buffer.from('a secret row, '.repeat(100_000));
  const client = dial();
  client.write(sent);
  let received = Buffer.alloc(0);
  for await (const chunk of client) {
    received = Buffer.concat([received, chunk]);
    if (received.length === sent.length) served[0]!.end('the last words');
  }
  expect(received.equals(Buffer.concat([sent, Buffer.from('the last words')]))).toBe(true);
  expect(seen().length).toBeGreaterThan(2 * sent.length);
  expect(seen().includes('secret row')).toBe(false);
});

test.for(['replica', 'primary'] as const)(
  'a %s with a certificate that is not one of a host gets no connection',
  async (side) => {
    const foreign = await (await testAuthority(directory, 'foreign-ca')).issue('foreign', { hosts: [address] });
    for (const [files, reason] of [
      [foreign, /^no tunnel to .*unknown authority/],
      [await issue('stranger', '127.0.0.9'), /^no tunnel to .*not valid for any allowed host/],
    ] as const) {
      const { entrance, served } = await openPair({ [side]: files });
      expect(await knock(entrance, WIRES.redis!)).toMatch(reason);
      expect(served).toEqual([]);
    }
  },
);

test('a renewed certificate is used for the next connection, and open ones stay', async () => {
  const primary = await authority.issue('expired', { hosts: [address], days: -1 });
  const { dial } = await openPair({ primary });
  const renew = ({ certFile, keyFile }: TestCertificate): void => {
    copyFileSync(certFile, primary.certFile);
    copyFileSync(keyFile, primary.keyFile);
  };
  expect(await ask(dial(), 'one')).toMatch(/expired/);
  renew(ofPrimary);
  const open = dial();
  expect(await ask(open, 'two')).toBe('two');
  renew(await issue('renewed'));
  expect([await ask(dial(), 'three'), await ask(open, 'four')]).toEqual(['three', 'four']);
});

test('a tunnel that has given up its ports keeps its connections', async () => {
  const { dial, tunnels } = await openPair();
  const open = dial();
  await ask(open, 'one');
  tunnels[1]!.serve(undefined);
  expect(await ask(dial(), 'two')).toMatch(/^-ERR no tunnel to /);
  expect(await ask(open, 'three')).toBe('three');
});

test('a tunnel that binds every address opens no second listener for an entrance', () => {
  const listen = { address: '192.0.2.1', port: 7500 };
  const entrances = [{ address: '127.128.0.1', port: 7500, wire: 'redis', via: listen, serverPort: 6379 }];
  const addressesAt = (listenHost?: string) => listenersOf({ listen, listenHost, entrances }).map((each) => each.address);
  expect([undefined, '10.0.0.1', '0.0.0.0', '::'].map(addressesAt)).toEqual([
    ['192.0.2.1', '127.128.0.1'],
    ['10.0.0.1', '127.128.0.1'],
    ['0.0.0.0'],
    ['::'],
  ]);
});

test('an instance that has run counts as plain, unless it has a mark or the marks are damaged', () => {
  const file = join(directory, 'marks.json');
  const open = (): EncryptionMarks => new EncryptionMarks(file, (key) => key !== 'fresh.a');
  const marks = open();
  expect(['db.a', 'cache.a', 'fresh.a'].map((key) => marks.of(key))).toEqual(['plain', 'plain', 'new']);
  marks.set('db.a', 'encrypted');
  expect(['db.a', 'cache.a'].map((key) => open().of(key))).toEqual(['encrypted', 'plain']);
  writeFileSync(file, '{"db.a":');
  expect(open().of('db.a')).toBe('new');
});

test('a tunnel leads to no other port than that of a database', async () => {
  const others: Socket[] = [];
  const { entrance } = await openPair({ serverPort: await listenOnLoopback(createServer((socket) => others.push(socket))) });
  expect(await knock(entrance, WIRES.redis!)).toMatch(/no such database on port/);
  expect(others).toEqual([]);
});

test('a tunnel to PostgreSQL admits only the role for replication', async () => {
  const { dial, served } = await openPair({ wire: 'postgres' });
  const startup = (words: string): Buffer => Buffer.from([0, 0, 0, words.length + 9, 0, 3, 0, 0, ...Buffer.from(words), 0]);
  const sslRequest = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);
  for (const first of [startup('user\0postgres\0'), startup('user\0reknit_replication\0user\0postgres\0'), sslRequest])
    expect(await ask(dial(), first)).toContain('a tunnel carries only replication');
  expect(served).toEqual([]);
  expect(await ask(dial(), WIRES.postgres!.hello)).toBe(String(WIRES.postgres!.hello));
});
