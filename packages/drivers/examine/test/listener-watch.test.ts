// Real servers of this process and a child, as the kernel shows them. The test chooses the time of each look, so it waits for none.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { descriptorsOf } from '../src/descriptors.js';
import { ListenerWatch } from '../src/listener-watch.js';

const SERVER = `const server = net.createServer((socket) => socket.on('error', () => {}).on('data', () => socket.end('ok')));
server.listen(JSON.parse(process.argv[1]), () => console.log(JSON.stringify(server.address())));`;

async function serverAt(options: object) {
  const child = spawn(process.execPath, ['-e', SERVER, JSON.stringify(options)]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const address: AddressInfo | string = JSON.parse(await once(child.stdout, 'data').then(String));
  return { child, target: typeof address === 'string' ? { path: address } : { host: '127.0.0.1', port: address.port } };
}

function watching(pid: number) {
  const watch = new ListenerWatch();
  let at = 1_000_000;
  onTestFinished(() => watch.end());
  watch.follow([{ subject: 'web', sockets: descriptorsOf([pid]), hasInnerCheck: false }], at);
  const look = () => {
    watch.look((at += 5000));
    return watch.evidenceOf('web')[0];
  };
  look();
  return look;
}

/** Another process asks, because the connections of this one count as probes. */
const askFromOutside = (target: object) =>
  promisify(execFile)(process.execPath, ['-e', `net.connect(${JSON.stringify(target)}).end('hello').resume()`]);

function ask(target: object): Socket {
  const socket = connect(target as { port: number });
  onTestFinished(() => void socket.destroy());
  socket.write('hello');
  return socket.resume();
}

test.each(['127.0.0.1', '0.0.0.0', undefined])(
  'a request that is over between two looks shows that a listener on %s serves',
  async (host) => {
    const { child, target } = await serverAt({ host, port: 0 });
    const look = watching(child.pid!);
    expect(look()).toBeUndefined();
    await askFromOutside(target);
    await expect.poll(look).toMatchObject({ treatment: 'serves' });
  },
);

test('the answers to the agent itself do not count', async () => {
  const server = createServer((socket) => socket.on('data', () => socket.write('ok'))).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const look = watching(process.pid);
  await once(ask({ host: '127.0.0.1', port: (server.address() as AddressInfo).port }), 'data');
  expect(look()).toBeUndefined();
});

test.each(['port', 'Unix socket'])(
  'a suspended server fails the clients in the queue of its %s, and serves when it goes on',
  async (kind) => {
    const directory = mkdtempSync(join(tmpdir(), 'reknit-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const { child, target } = await serverAt(kind === 'port' ? { host: '127.0.0.1', port: 0 } : { path: join(directory, 's') });
    const look = watching(child.pid!);
    child.kill('SIGSTOP');
    const clients = Array.from({ length: 10 }, () => ask(target));
    await expect.poll(look).toMatchObject({ treatment: 'fails-all', reason: { code: 'clients.not-accepted' } });
    child.kill('SIGCONT');
    await Promise.all(clients.map((each) => once(each, 'close')));
    expect(look()).toMatchObject({ treatment: 'serves' });
  },
);
