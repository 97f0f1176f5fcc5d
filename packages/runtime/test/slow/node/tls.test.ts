import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import http2 from 'node:http2';
import net from 'node:net';
import { join } from 'node:path';
import tls from 'node:tls';
import { promisify } from 'node:util';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { type TestCertificate, testAuthority } from '../../../../../tests/support/certificates.js';
import { freePorts } from '../../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { addressOfUrl, type Logger, usesTls } from '../../../src/index.js';
import { createNodeNetwork, createTls, type TlsSettings } from '../../../src/node/index.js';
import { coversAddress } from '../../../src/node/tls/certificate-checks.js';
import { FailureLog } from '../../../src/node/tls/failure-log.js';

const directory = scratchDirectory();
const ca = await testAuthority(directory);
const otherCa = await testAuthority(directory, 'other-ca');
const server = await ca.issue('server');
const alice = await ca.issue('alice', { purpose: 'client', hosts: [] });
const bob = await ca.issue('bob', { hosts: ['bob.example'] });
const expired = await ca.issue('expired', { days: -1 });
const foreign = await otherCa.issue('foreign');
const elsewhere = await ca.issue('elsewhere', { hosts: ['192.0.2.7'] });
const mutual = { ...server, trustedCaFile: ca.caFile };

const cleanUps: (() => void)[] = [];
afterEach(() => {
  for (const cleanUp of cleanUps.splice(0)) cleanUp();
});

function recorder(): Logger & { readonly lines: string[] } {
  const lines: string[] = [];
  return {
    lines,
    log: (level, message, fields) => void lines.push(`${level} ${message} ${Object.values(fields ?? {}).join(' ')}`),
  };
}

const logged = (log: { readonly lines: string[] }, pattern: RegExp | string): Promise<void> =>
  expect.poll(() => log.lines.join('\n'), { interval: 5 }).toMatch(pattern);

/** Answers each client with the name in its certificate. */
async function serve(settings: TlsSettings, onSecured = (socket: tls.TLSSocket, name: string): unknown => socket.end(name)) {
  const log = recorder();
  const { secure } = createTls(settings, { log, endpoint: 'client' });
  const listener = net.createServer((raw) => {
    cleanUps.push(() => raw.destroy());
    secure(raw, (socket, { commonName }) => onSecured(socket.on('error', () => {}).resume(), `hello ${commonName}`));
  });
  await once(listener.listen({ port: 0, host: '127.0.0.1', backlog: 1024 }), 'listening');
  cleanUps.push(() => listener.close());
  return { port: (listener.address() as net.AddressInfo).port, log };
}

const optionsFor = (own?: TestCertificate): tls.ConnectionOptions => ({
  ca: readFileSync(ca.caFile),
  ...(own === undefined ? {} : { cert: readFileSync(own.certFile), key: readFileSync(own.keyFile) }),
});

/** Resolves to the server's name and the cipher, followed by all that the server sent, or to the error. */
function ask(port: number, own?: TestCertificate, options: tls.ConnectionOptions = {}): Promise<string> {
  return new Promise((resolve) => {
    let text = '';
    const socket = tls.connect({ host: '127.0.0.1', port, ...optionsFor(own), ...options }, () => {
      text = `${socket.getPeerCertificate().subject.CN} ${socket.getCipher().standardName} `;
    });
    socket.on('data', (chunk) => (text += chunk));
    socket.on('error', (error) => resolve(error.message)).on('close', () => resolve(text));
  });
}

describe('accepting clients', () => {
  it('names a client only by a certificate that was verified', async () => {
    expect(await ask((await serve(mutual)).port, alice)).toMatch(/hello alice$/);
    expect(await ask((await serve(server)).port, foreign)).toMatch(/hello undefined$/);
  });

  it.each([
    ['an expired certificate', {}, expired, /"expired" expired on \w+/],
    ['a foreign certificate', {}, foreign, /signed by an unknown authority \("other-ca"\)/],
    ['another common name', { allowedCommonNames: ['alice'] }, bob, /"bob" has a common name that is not allowed/],
    ['a host name that is only the common name', { allowedHostnames: ['alice'] }, alice, /not valid for any allowed host name/],
    ['another address', { checkClientAddress: true }, elsewhere, /valid for 192.0.2.7, but the connection comes from 127.0.0.1/],
    [
      'an authority that the system does not know',
      { trustedCaFile: undefined, clientCertAuth: true },
      alice,
      /unknown authority/,
    ],
  ])('refuses %s, and both sides learn why', async (_what, settings, own, reason) => {
    const { port, log } = await serve({ ...mutual, ...settings });
    const answer = await ask(port, own);
    expect(answer).toMatch(/403 Forbidden/);
    expect(answer).toMatch(reason);
    expect(answer).not.toMatch(/hello/);
    expect(log.lines).toEqual([expect.stringMatching(/^warn rejected connection on client endpoint 127.0.0.1:\d+ /)]);
    expect(log.lines[0]).toMatch(reason);
  });

  it.each([
    [{ allowedCommonNames: ['alice', 'bob'] }, bob],
    [{ allowedHostnames: ['x.example', 'bob.example'] }, bob],
    [{ allowedHostnames: ['192.0.2.7'] }, elsewhere],
    [{ checkClientAddress: true }, server],
  ])('accepts what %j allows', async (settings, own) => {
    expect(await ask((await serve({ ...mutual, ...settings })).port, own)).toMatch(/hello \w+$/);
  });

  it.each(['TLSv1.2', 'TLSv1.3'] as const)('refuses a client without a certificate under %s', async (maxVersion) => {
    const { port, log } = await serve(mutual);
    expect(await ask(port, undefined, { maxVersion })).toMatch(/alert (certificate required|handshake failure)/);
    await logged(log, 'the client did not provide a certificate');
  });

  it('gives an HTTP/2 client the reason in its answers and in GOAWAY', async () => {
    const { port } = await serve(mutual);
    for (const [url, reason] of [
      [`https://127.0.0.1:${port}`, /expired on/],
      [`http://127.0.0.1:${port}`, /expects TLS/],
    ] as const) {
      const session = http2.connect(url, optionsFor(expired)).on('error', () => {});
      const data = new Promise((resolve) => session.on('goaway', (_code, _last, text) => resolve(String(text))));
      const page = once(session.request({ ':path': '/health' }).setEncoding('utf8'), 'data');
      const call = once(session.request({ ':method': 'POST', 'content-type': 'application/grpc' }).end(), 'response');
      expect(decodeURIComponent((await call)[0]['grpc-message'])).toMatch(reason);
      expect((await page)[0]).toMatch(reason);
      expect(await data).toMatch(reason);
    }
  });

  it('answers plain HTTP with advice, and logs nothing of the request', async () => {
    const { port, log } = await serve(server);
    const response = await fetch(`http://127.0.0.1:${port}/health`, { headers: { authorization: 'sesame' } });
    expect([response.status, await response.text()]).toEqual([400, expect.stringContaining('use https://')]);
    expect(log.lines.join()).not.toContain('sesame');
  });

  it('ends a handshake that takes too long, and ignores a probe of the port', async () => {
    const { port, log } = await serve({ ...server, handshakeTimeoutMs: 300 });
    const probed = await serve(server);
    await once(net.connect(probed.port, '127.0.0.1').end().resume(), 'close');
    expect(probed.log.lines).toEqual([]);
    const stalled = net.connect(port, '127.0.0.1').resume();
    stalled.write(Buffer.from([0x16, 3, 1]));
    await once(stalled, 'close');
    expect(log.lines).toEqual([expect.stringContaining('not complete after 300 ms')]);
  });

  it('does not count the time in its own queue against the limit', async () => {
    const { secure } = createTls(server, { log: recorder(), endpoint: 'client' });
    const accepted: net.Socket[] = [];
    const listener = net.createServer((socket) => accepted.push(socket));
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    cleanUps.push(() => listener.close(), vi.useRealTimers);
    const answers = Array.from({ length: 10 }, () => ask((listener.address() as net.AddressInfo).port));
    await expect.poll(() => accepted.filter((socket) => socket.readableLength > 0).length).toBe(10);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    for (const socket of accepted) secure(socket, (secured) => secured.end('hello'));
    // All of them have entered the queue after this, and none has had its turn.
    await new Promise(process.nextTick);
    vi.advanceTimersByTime(60_000);
    for (const answer of await Promise.all(answers)) expect(answer).toContain('hello');
  });

  it('keeps to the versions and cipher suites', async () => {
    const suite = 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384';
    const { port } = await serve({ ...server, cipherSuites: [suite, 'TLS_RSA_WITH_3DES_EDE_CBC_SHA'] });
    expect(await ask(port, undefined, { maxVersion: 'TLSv1.2' })).toContain(suite);
    expect(await ask(port, undefined, { minVersion: 'TLSv1.3' })).toContain('hello');
    expect(await ask(port, undefined, { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256' })).toContain('alert');
    const [modern, old] = [await serve({ ...server, minVersion: 'TLS1.3' }), await serve({ ...server, maxVersion: 'TLS1.2' })];
    expect(await ask(modern.port, undefined, { maxVersion: 'TLSv1.2' })).toContain('alert protocol version');
    expect(await ask(old.port, undefined, { minVersion: 'TLSv1.3' })).toContain('alert protocol version');
  });

  it('computes no handshake for clients that have given up while the server stood still', async () => {
    const { port } = await serve(mutual);
    // A client that ends only its own direction can still see whether it was answered.
    const code = `const hello = await new Promise((write) => tls.connect({ socket: new stream.Duplex({ read() {}, write }) }));
      const sockets = Array.from({ length: 20 }, () => net.connect(${port}, '127.0.0.1').resume());
      await Promise.all(sockets.map((socket) => new Promise((sent) => socket.end(hello, sent))));
      fs.writeFileSync('sent', '');
      await Promise.all(sockets.map((socket) => events.once(socket, 'close')));
      console.log(sockets.filter((socket) => socket.bytesRead > 0).length);`;
    const clients = promisify(execFile)(process.execPath, ['-e', `(async () => { ${code} })()`], { cwd: directory });
    execFileSync('sh', ['-c', 'until [ -e sent ]; do sleep 0.05; done'], { cwd: directory, timeout: 60_000 });
    expect((await clients).stdout).toBe('0\n');
    expect(await ask(port, alice)).toMatch(/hello alice$/);
  });

  it('spreads both halves of a burst of handshakes over many turns', async () => {
    const { secure } = createTls({ ...server, handshakeTimeoutMs: 600_000 }, { log: recorder(), endpoint: 'client' });
    const accepted: net.Socket[] = [];
    const listener = net.createServer((socket) => accepted.push(socket));
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    // A relay holds each client's answer to the server's first flight, and then delivers all of them in one turn.
    const held: (() => void)[] = [];
    const relay = net.createServer((client) => {
      const upstream = net.connect((listener.address() as net.AddressInfo).port, '127.0.0.1');
      upstream.pipe(client);
      client.once('data', (hello) => {
        upstream.write(hello);
        client.once('data', (answer) => held.push(() => upstream.write(answer)));
      });
    });
    await once(relay.listen(0, '127.0.0.1'), 'listening');
    cleanUps.push(() => listener.close() && relay.close());
    const answers = Array.from({ length: 20 }, () => ask((relay.address() as net.AddressInfo).port));
    await expect.poll(() => accepted.filter((socket) => socket.readableLength > 0).length).toBe(20);
    let finished = 0;
    const mostInOneTurn = async (count: () => number): Promise<number> => {
      let most = 0;
      for (let before = count(); before < 20; before = count()) {
        await new Promise(setImmediate);
        most = Math.max(most, count() - before);
      }
      return most;
    };
    for (const socket of accepted) secure(socket, (secured) => secured.end(`hello ${++finished}`));
    expect(await mostInOneTurn(() => accepted.filter((socket) => socket.bytesWritten > 0).length)).toBe(2);
    await expect.poll(() => held.length).toBe(20);
    for (const deliver of held) deliver();
    expect(await mostInOneTurn(() => finished)).toBe(2);
    for (const answer of await Promise.all(answers)) expect(answer).toContain('hello');
  });
});

describe('files that change', () => {
  it('takes a new pair at the next handshake, and keeps the old one while the files do not fit', async () => {
    const [own, next] = [await ca.issue('first'), await ca.issue('second')];
    const { port, log } = await serve(own);
    writeFileSync(own.certFile, readFileSync(next.certFile).subarray(0, 200));
    expect(await ask(port)).toMatch(/^first /);
    copyFileSync(next.certFile, own.certFile);
    expect([await ask(port), await ask(port)]).toEqual([expect.stringMatching(/^first /), expect.stringMatching(/^first /)]);
    copyFileSync(next.keyFile, own.keyFile);
    expect(await ask(port)).toMatch(/^second /);
    expect(log.lines).toEqual([
      expect.stringMatching(/^warn .*previous ones stay.*incomplete/),
      expect.stringMatching(/^warn .*does not belong to/),
      expect.stringMatching(/^info reloaded/),
    ]);
  });

  it.each(['der', 'pem'] as const)('follows a revocation list in %s, and keeps it while it is half written', async (format) => {
    const crlFile = join(directory, `revoked.${format}`);
    writeFileSync(crlFile, await ca.revocationList([], format));
    const { port } = await serve({ ...mutual, crlFile });
    expect(await ask(port, bob)).toMatch(/hello bob/);
    const list = await ca.revocationList([expired, bob], format);
    for (const content of [list, list.subarray(0, list.length - 30), '']) {
      writeFileSync(crlFile, content);
      expect(await ask(port, bob)).toMatch(/"bob" has been revoked/);
      expect(await ask(port, alice)).toMatch(/hello alice/);
    }
  });

  it('refuses nobody because a revoked certificate has the serial number of the root', async () => {
    const crlFile = join(directory, 'same-serial.pem');
    writeFileSync(crlFile, await ca.revocationList([{ certFile: ca.caFile, keyFile: '' }], 'pem'));
    expect(await ask((await serve({ ...mutual, crlFile })).port, alice)).toMatch(/hello alice/);
  });
});

describe('settings', () => {
  const keyText = readFileSync(server.keyFile, 'utf8');
  it.each([
    [{ certFile: server.certFile }, /has no key/],
    [{ ...server, keyFile: bob.keyFile }, /does not belong to/],
    [{ ...server, certFile: server.keyFile }, /holds no certificate/],
    [{ ...server, keyFile: server.certFile }, /holds no complete private key/],
    [{ ...server, keyFile: keyText }, /path is PEM text/],
    [{ keyFile: keyText }, /has no certificate/],
    [{ ...server, trustedCaFile: join(directory, 'none.pem') }, /cannot read .*none.pem \(ENOENT\)/],
    [{ ...server, crlFile: ca.caFile }, /no complete revocation list/],
    [{ allowedCommonNames: ['a'], allowedHostnames: ['b'] }, /exclude each other/],
    [{ minVersion: 'TLS1.3', maxVersion: 'TLS1.2' }, /above the maximum/],
    [{ minVersion: 'TLS1.3', cipherSuites: ['TLS_AES_128_GCM_SHA256'] }, /cannot be chosen/],
    [{ cipherSuites: ['ECDHE-RSA-AES128-GCM-SHA256'] }, /is not known/],
  ] as const)('refuses bad settings (%#) without quoting a key', (settings, message) => {
    const create = (): unknown => createTls(settings, { log: recorder(), endpoint: 'client' });
    expect(create).toThrow(message);
    expect(create).not.toThrow(keyText.split('\n')[1]);
  });
});

describe('sessions', () => {
  /** Sends a frame before the session is open. Resolves to its echo, or to the reason why the session closed. */
  async function echo(listening: TlsSettings | undefined, dialling: TlsSettings | undefined) {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const end = (settings: TlsSettings | undefined) => {
      const log = recorder();
      const network = createNodeNetwork({ log, tls: settings && createTls(settings, { log, endpoint: 'peer' }) });
      return { log, network, address: settings === undefined ? address : `tls:${address}` };
    };
    const [acceptor, dialler] = [end(listening), end(dialling)];
    await new Promise((ready) => {
      const listener = acceptor.network.listen(
        acceptor.address,
        (session) => ({ onFrame: (frame) => session.send([frame]), onClose() {} }),
        ready,
      );
      cleanUps.push(() => listener.close());
    });
    const outcome = await new Promise((resolve) => {
      const session = dialler.network.connect(dialler.address, {
        onFrame: (frame) => resolve(Buffer.from(frame).toString()),
        onClose: resolve,
      });
      session.send([Buffer.from('echo')]);
      cleanUps.push(() => session.close());
    });
    return { outcome, acceptor: acceptor.log, dialler: dialler.log };
  }

  it.each([
    ['both are verified', mutual, mutual],
    [
      'the dialler has a certificate of its own for that',
      mutual,
      { ...mutual, ...foreign, clientCertFile: alice.certFile, clientKeyFile: alice.keyFile },
    ],
    ['nothing is verified', foreign, { skipVerify: true }],
  ])('carry frames when %s', async (_what, listening, dialling) => {
    expect(await echo(listening, dialling)).toMatchObject({ outcome: 'echo', acceptor: { lines: [] }, dialler: { lines: [] } });
  });

  it.each([
    ['the dialler is foreign', mutual, { ...mutual, ...foreign }, /client certificate of "foreign" is signed by an unknown/],
    ['the acceptor is foreign', { ...mutual, ...foreign }, mutual, /server certificate of "foreign" is signed by an unknown/],
    ['the acceptor has expired', { ...mutual, ...expired }, mutual, /server certificate of "expired" expired on/],
    ['the acceptor is another host', { ...mutual, ...bob }, mutual, /valid for bob.example, not for 127.0.0.1/],
    ['the acceptor is a client', { ...mutual, ...alice }, mutual, /must include serverAuth/],
    ['the acceptor has another name', mutual, { ...mutual, allowedCommonNames: ['n1'] }, /common name that is not allowed/],
    [
      'the dialler has no certificate',
      mutual,
      { trustedCaFile: ca.caFile },
      /certificate required|did not provide a certificate/,
    ],
    ['the acceptor has no TLS', undefined, mutual, /listens with/],
  ])('fail with the reason on both sides when %s', async (_what, listening, dialling, reason) => {
    const { outcome, acceptor, dialler } = await echo(listening, dialling);
    expect(outcome).toBe('failed');
    await logged(acceptor, reason);
    await logged(dialler, reason);
  });

  it('are not accepted in plain text on a TLS address', async () => {
    const { outcome, acceptor } = await echo(mutual, undefined);
    expect(outcome).toBe('ended');
    await logged(acceptor, 'expects TLS');
  });

  it('take TLS from the scheme of a URL, not from a host that is named tls', () => {
    expect(['https://[::1]:1/', 'http://tls:1'].map(addressOfUrl)).toEqual(['tls:[::1]:1', 'tls:1']);
    expect(['tls:[::1]:1', 'tls:1'].map(usesTls)).toEqual([true, false]);
  });
});

it.each([
  [[], true],
  [['192.0.2.1'], true],
  [['192.0.2.2'], false],
  [['192.0.2.2', 'forward.example'], true],
  [['a.b.example'], true],
  [['*.example'], true],
  [['*.other', 'b.example'], false],
])('a certificate for %j covers the address: %s', async (hosts, covers) => {
  const resolver = {
    addressesOf: async (name: string) => (name === 'forward.example' ? ['192.0.2.1'] : []),
    nameOf: async () => 'a.b.example.',
  };
  expect(await coversAddress(hosts, '::ffff:192.0.2.1', resolver)).toBe(covers);
});

it('logs a repeated failure once in a while, and a flood of different ones within bounds', () => {
  const log = recorder();
  const failures = new FailureLog(log);
  for (let port = 0; port < 100; port++) failures.report('rejected', `192.0.2.1:${port}`, 'expired', 0);
  failures.report('rejected', '192.0.2.1:1', 'expired', 10_000);
  expect(log.lines).toEqual(['warn rejected 192.0.2.1:0 expired', 'warn rejected 192.0.2.1:1 expired 99']);
  for (let host = 0; host < 100; host++) failures.report('rejected', `192.0.2.${host}:1`, 'foreign', 20_000);
  expect(log.lines).toHaveLength(12);
});
