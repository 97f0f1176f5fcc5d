import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import { join } from 'node:path';
import type { ProbeSpec, TlsSpec } from '@reknit/diagnosis';
import { askProbe } from '@reknit/programs';
import { describe, expect, test, vi } from 'vitest';
import { listenOnLoopback } from '../../../../../tests/support/listen.js';
import { freePortBlock } from '../../../../../tests/support/ports.js';
import { atEnd, scratchDirectory } from '../../../../../tests/support/scratch.js';
import { tlsOptions } from '../../../linux/src/probes/tls.js';
import { createInstruments } from '../../src/probes/instruments.js';
import { selfSigned } from '../support/certificate.js';
import { httpGet } from '../support/driver-bench.js';

const TIMEOUT = 5000;
/** As short as it can be where an answer is not to come. */
const BRIEF = 150;

function listening(server: net.Server): Promise<number> {
  const sockets = new Set<net.Socket>();
  atEnd(() => {
    for (const socket of sockets) socket.destroy();
  });
  return listenOnLoopback(server.on('connection', (socket: net.Socket) => void sockets.add(socket)));
}

const serve = (handler: http.RequestListener): Promise<number> => listening(http.createServer(handler));

const httpProbe = (port: number, more: Partial<Extract<ProbeSpec, { kind: 'http' }>> = {}): ProbeSpec => ({
  ...httpGet('health', `http://127.0.0.1:${port}/health`, 399),
  ...more,
});

const outcomeOf = async (probe: ProbeSpec, timeoutMs = TIMEOUT): Promise<string> => (await askProbe(probe, timeoutMs)).outcome;

describe('HTTP', () => {
  test('is good by status and body, and bad with what it said', async () => {
    let asked = '';
    const port = await serve((request, response) => {
      asked = `${request.method} ${request.url} ${request.headers['x-key']}`;
      response.writeHead(request.url === '/health' ? 200 : 503).end('status: up');
    });
    expect(await askProbe(httpProbe(port, { headers: { 'x-key': 'k' }, expectBody: 'up$' }), TIMEOUT)).toEqual({
      outcome: 'good',
      detail: '200 OK',
    });
    expect(asked).toBe('GET /health k');
    expect(await outcomeOf(httpProbe(port, { expectBody: 'down' }))).toBe('bad');
    expect(await askProbe(httpProbe(port, { url: `http://127.0.0.1:${port}/` }), TIMEOUT)).toEqual({
      outcome: 'bad',
      detail: '503 Service Unavailable',
      body: 'status: up',
    });
    expect(await outcomeOf(httpProbe(port, { expectStatus: [{ from: 503, to: 503 }] }))).toBe('bad');
  });

  test('an endless body is judged by its beginning', async () => {
    const port = await serve((_request, response) => {
      const more = (): void => {
        while (!response.destroyed && response.write('all is up '.repeat(1000)));
        if (!response.destroyed) response.once('drain', more);
      };
      more();
    });
    expect(await outcomeOf(httpProbe(port, { expectBody: '^all is up' }))).toBe('good');
  });

  test('an answer without an end is one', async () => {
    const port = await serve((_request, response) => void response.writeHead(200).write('data: up'));
    // On a busy machine the beginning of an answer may take longer: then it is given more.
    let answer = await askProbe(httpProbe(port, { expectBody: 'up' }), BRIEF);
    for (let timeoutMs = BRIEF; answer.outcome === 'silent' && timeoutMs < TIMEOUT; timeoutMs *= 2)
      answer = await askProbe(httpProbe(port, { expectBody: 'up' }), timeoutMs);
    expect(answer).toEqual({ outcome: 'good', detail: '200 OK' });
  });

  test('nobody, nobody who answers, and one who breaks off are three things', async () => {
    expect(await outcomeOf(httpProbe(await freePortBlock(1)))).toBe('refused');
    const mute = await listening(net.createServer());
    expect(await outcomeOf(httpProbe(mute), BRIEF)).toBe('silent');
    const rude = await listening(net.createServer((socket) => void socket.destroy()));
    expect(await outcomeOf(httpProbe(rude))).toBe('bad');
  });

  test('an address that can be none is refused, and nothing is thrown later', async () => {
    expect(await outcomeOf(httpProbe(0, { url: 'http://127.0.0.1:99999/' }), BRIEF)).toBe('refused');
    expect(await outcomeOf({ kind: 'tcp', name: 'x', address: 'no port' }, BRIEF)).toBe('refused');
    expect(await outcomeOf({ kind: 'grpc', name: 'x', address: 'no port', service: '' }, BRIEF)).toBe('refused');
  });
});

describe('TCP', () => {
  test('is good where a connection is accepted', async () => {
    const port = await listening(net.createServer());
    expect(await outcomeOf({ kind: 'tcp', name: 'tcp', address: `127.0.0.1:${port}` })).toBe('good');
    expect(await outcomeOf({ kind: 'tcp', name: 'tcp', address: `127.0.0.1:${await freePortBlock(1)}` })).toBe('refused');
  });
});

describe('gRPC health', () => {
  const health = (reply: (service: string, stream: http2.ServerHttp2Stream) => void): Promise<number> => {
    const server = http2.createServer();
    server.on('stream', (stream, headers) => {
      expect(headers[':path']).toBe('/grpc.health.v1.Health/Check');
      const chunks: Buffer[] = [];
      stream.on('data', (chunk: Buffer) => void chunks.push(chunk));
      stream.on('error', () => undefined);
      // Behind the frame's five bytes, the field's tag and two bytes of length.
      stream.on('end', () => reply(Buffer.concat(chunks).subarray(8).toString(), stream));
    });
    return listening(server);
  };
  const answer = (stream: http2.ServerHttp2Stream, message: readonly number[]): void => {
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
  };
  const ask = (port: number, service = '', timeoutMs = TIMEOUT): ReturnType<typeof askProbe> =>
    askProbe({ kind: 'grpc', name: 'grpc', address: `127.0.0.1:${port}`, service }, timeoutMs);

  test('only SERVING is good, and the service is named', async () => {
    const long = 'x'.repeat(300);
    const port = await health((service, stream) =>
      answer(stream, service === long || service === '' ? [8, 1] : service === 'b' ? [8, 2] : []),
    );
    expect(await ask(port)).toEqual({ outcome: 'good', detail: 'SERVING' });
    expect(await ask(port, long)).toEqual({ outcome: 'good', detail: 'SERVING' });
    expect(await ask(port, 'b')).toEqual({ outcome: 'bad', detail: 'NOT_SERVING' });
    expect(await ask(port, 'c')).toEqual({ outcome: 'bad', detail: 'UNKNOWN' });
  });

  test('a status is bad, silence is silent, nobody is refused', async () => {
    const unknown = await health((_service, stream) =>
      stream.respond(
        { ':status': 200, 'content-type': 'application/grpc', 'grpc-status': '5', 'grpc-message': 'no' },
        { endStream: true },
      ),
    );
    expect(await ask(unknown)).toMatchObject({ outcome: 'bad', detail: 'gRPC status 5: no' });
    const mute = await health(() => undefined);
    expect(await ask(mute, '', BRIEF)).toMatchObject({ outcome: 'silent' });
    expect(await ask(await freePortBlock(1))).toMatchObject({ outcome: 'refused' });
  });
});

describe('a command', () => {
  const run = (script: string, timeoutMs = TIMEOUT): ReturnType<typeof askProbe> =>
    askProbe({ kind: 'command', name: 'check', command: '/bin/sh', args: ['-c', script], env: { LEVEL: 'high' } }, timeoutMs);

  test('says by its exit code how it is, and its last line why', async () => {
    expect(await run('true')).toEqual({ outcome: 'good', detail: 'exit code 0' });
    expect(await run('echo first; echo "level $LEVEL" >&2; exit 3')).toEqual({
      outcome: 'bad',
      detail: 'exit code 3: level high',
    });
    expect(await run('kill -9 $$')).toMatchObject({ outcome: 'bad', detail: 'ended by SIGKILL' });
    expect(await outcomeOf({ kind: 'command', name: 'check', command: '/no/such', args: [], env: {} })).toBe('refused');
  });

  test('that does not end is ended with all that it started', async () => {
    const scratch = scratchDirectory();
    const fifo = join(scratch, 'held');
    const asked = run(`mkfifo ${fifo}; (sleep 1000 <>${fifo}) & wait`, BRIEF);
    expect(await asked).toMatchObject({ outcome: 'silent' });
    const gone = `while ls -l /proc/[0-9]*/fd 2>/dev/null | grep -q ${fifo}; do sleep 0.02; done`;
    expect(await run(gone)).toMatchObject({ outcome: 'good' });
  });

  test('that has ended in time is not called late while its last words are waited for', async () => {
    const scratch = scratchDirectory();
    const file = join(scratch, 'pid');
    const turn = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    try {
      const asked = run(`sleep 1000 & echo $$ > ${file}`, 20);
      while (!existsSync(file) || !readFileSync(file, 'utf8').endsWith('\n')) await turn();
      // Its end has been noticed once nobody has its number any more.
      while (existsSync(`/proc/${readFileSync(file, 'utf8').trim()}`)) await turn();
      vi.advanceTimersByTime(1000);
      expect(await asked).toMatchObject({ outcome: 'good' });
    } finally {
      vi.useRealTimers();
    }
  });

  test('whose child holds its output is answered at its own end', async () => {
    expect(await run('sleep 1000 & echo done')).toMatchObject({ outcome: 'good', detail: 'done' });
  });
});

describe('a page of metrics', () => {
  test('is fetched whole, or there is none and the reason is told', async () => {
    const port = await serve((request, response) => {
      if (request.url === '/metrics') return response.end('up 1\n');
      return response.writeHead(404).end();
    });
    const { scrape, room } = createInstruments();
    expect(await scrape(`http://127.0.0.1:${port}/metrics`, TIMEOUT)).toEqual({ kind: 'page', text: 'up 1\n' });
    expect(await scrape(`http://127.0.0.1:${port}/`, TIMEOUT)).toMatchObject({
      kind: 'none',
      detail: expect.stringContaining('404'),
    });
    expect(await scrape(`http://127.0.0.1:${await freePortBlock(1)}/`, TIMEOUT)).toMatchObject({ kind: 'none' });
    expect((await room('/'))!.totalBytes).toBeGreaterThan(0);
    expect(await room('/no/such/place')).toBeUndefined();
  });
});

describe('https with a self-signed certificate', () => {
  async function secured(untilYear?: number) {
    const own = selfSigned('shop.test', untilYear);
    const port = await listening(https.createServer(own, (_, response) => response.end('up 1')));
    const scratch = scratchDirectory();
    const ca = join(scratch, 'ca.pem');
    writeFileSync(ca, own.cert);
    const url = `https://127.0.0.1:${port}/`;
    return { ca, url, ask: async (tls: TlsSpec) => (await askProbe(httpProbe(port, { url, tls }), TIMEOUT)).detail };
  }

  test('is accepted on the loopback, by probes and by metrics', async () => {
    const { ask, url } = await secured();
    expect(await ask({})).toBe('200 OK');
    expect(await createInstruments().scrape(url, TIMEOUT)).toEqual({ kind: 'page', text: 'up 1' });
  });

  test('is accepted elsewhere only when that is declared', () => {
    for (const host of ['shop.test', '127.0.0.1.shop.test', 'localhost@shop.test'])
      expect(tlsOptions(`https://${host}/`)).toEqual({});
    expect(tlsOptions('https://shop.test/', { insecure: true })).toEqual({ rejectUnauthorized: false });
  });

  test('is checked against the declared issuer and name, also while the file is being replaced', async () => {
    const { ask, ca } = await secured();
    const tls = { ca, serverName: 'shop.test' };
    expect(await ask(tls)).toBe('200 OK');
    writeFileSync(ca, '');
    expect(await ask(tls)).toBe('200 OK');
    writeFileSync(ca, selfSigned('other.test').cert);
    expect(await ask(tls)).toContain('its certificate is not accepted');
  });

  test('is refused with the cause and the cure', async () => {
    const { ask, ca, url } = await secured();
    expect(await ask({ insecure: false })).toMatch(/self.signed.*set tls\.ca/);
    expect(await ask({ ca })).toContain('set tls.serverName');
    expect(await ask({ ca: `${ca}.gone` })).toMatch(/tls\.ca .* cannot be used: ENOENT/);
    expect(await createInstruments().scrape(url, TIMEOUT, { ca })).toMatchObject({
      detail: expect.stringContaining('tls.serverName'),
    });
    const expired = await secured(2001);
    expect(await expired.ask({ ca: expired.ca, serverName: 'shop.test' })).toMatch(/expired.*renew it/);
    const port = await serve((_, response) => response.end());
    expect((await askProbe(httpProbe(port, { url: `https://127.0.0.1:${port}/` }), TIMEOUT)).detail).toContain('use http://');
  });
});
