// Pages and backups behind an HTTP proxy. Only the proxy knows `outside.test`, and it refuses `inside.test`.
import { readFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { testAuthority } from '../support/certificates.js';
import { listenOnLoopback } from '../support/listen.js';
import { freePortBlock } from '../support/ports.js';
import { useBenchForEach } from '../support/reknit-command.js';
import { S3_CREDENTIALS, startS3 } from '../support/s3-server.js';

const site = useBenchForEach();
const NAMES = `
const dns = require('node:dns'), { lookup } = dns;
dns.lookup = (name, ...rest) => name.endsWith('outside.test')
  ? setImmediate(rest.at(-1), Object.assign(new Error(name), { code: 'ENOTFOUND' }))
  : lookup(name.endsWith('.test') ? '127.0.0.1' : name, ...rest);`;

/** Node.js then sends `fetch` through the proxy by itself. It refuses to start unless each variable has a scheme. */
function letNodeUseProxy() {
  Object.assign(site.environment, { NODE_USE_ENV_PROXY: '1', http_proxy: site.environment.https_proxy });
}

async function startProxy() {
  const asked = [];
  const statusFor = ({ method, headers }, { hostname }) => {
    asked.push(`${method} ${hostname}`);
    if (headers['proxy-authorization'] !== `Basic ${btoa('me:p@ss')}`) return 407;
    return hostname.endsWith('outside.test') ? 200 : 403;
  };
  const proxy = createServer((call, response) => {
    const url = new URL(call.url);
    if (statusFor(call, url) !== 200) return response.writeHead(401, { server: 'tinyproxy' }).end();
    const { 'proxy-authorization': _, ...headers } = call.headers;
    call.pipe(request(url, { hostname: '127.0.0.1', method: call.method, headers }, (answer) => answer.pipe(response)));
  }).on('connect', (call, socket) => {
    const url = new URL(`https://${call.url}`);
    const status = statusFor(call, url);
    socket.on('error', () => undefined).write(`HTTP/1.1 ${status} Answer\r\n\r\n`);
    if (status === 200) pipeline(socket, connect(Number(url.port), '127.0.0.1'), socket, () => undefined);
  });
  const address = `127.0.0.1:${await listenOnLoopback(proxy)}`;
  const authority = await testAuthority(site.directory);
  const certificate = await authority.issue('server', { hosts: ['outside.test', 'inside.test', 'exempt.test'] });
  site.write('names.cjs', NAMES);
  site.environment = {
    NODE_OPTIONS: `--require ${site.path('names.cjs')}`,
    NODE_EXTRA_CA_CERTS: authority.caFile,
    http_proxy: `me:p%40ss@${address}`,
    https_proxy: `http://me:p%40ss@${address}`,
    no_proxy: 'exempt.test',
    ...S3_CREDENTIALS,
  };
  return { asked, address, certificate };
}

test('each page arrives once, through the proxy or directly, and a failure names the proxy without its password', async () => {
  const { asked, address, certificate } = await startProxy();
  const arrived = [];
  const receive = ({ url, headers }, response) => {
    arrived.push(headers['proxy-authorization'] ?? url);
    response.writeHead(204).end();
  };
  const tls = { cert: readFileSync(certificate.certFile), key: readFileSync(certificate.keyFile) };
  const ports = {
    http: await listenOnLoopback(createServer(receive)),
    https: await listenOnLoopback(createTlsServer(tls, receive)),
  };
  const page = async (...paths) => {
    const pages = paths.map((path) => {
      const [, scheme, host] = path.split('/');
      return { webhook: `${scheme}://${host}.test:${ports[scheme]}${path}` };
    });
    site.write('reknit.yaml', { cluster: { nodes: 1 }, pages });
    const { code, output, errors } = await site.command('pages', 'test', '-f', 'reknit.yaml');
    return { code, text: output + errors };
  };
  const paths = ['/http/inside', '/http/outside', '/https/exempt', '/https/inside', '/https/outside'];
  expect(await page(...paths)).toMatchObject({ code: 0 });
  expect(arrived.sort()).toEqual(paths);
  expect(asked.sort()).toEqual(['CONNECT inside.test', 'CONNECT outside.test', 'POST outside.test']);
  expect(await page('/https/uncertified.outside')).toEqual({
    code: 1,
    text: expect.stringContaining('ERR_TLS_CERT_ALTNAME_INVALID'),
  });

  site.environment.http_proxy = `me:mistaken@${address}`;
  expect((await page('/http/outside')).text).toContain('through the proxy in http_proxy (status 401)');

  for (const [scheme, cause] of [
    ['http', 'status 407'],
    ['socks5', 'expected a URL'],
  ]) {
    site.environment.https_proxy = `${scheme}://me:mistaken@${address}`;
    const { code, text } = await page('/https/outside', '/https/inside');
    expect([code, arrived.pop(), arrived.length]).toEqual([1, '/https/inside', paths.length]);
    expect(text).toContain(`through the proxy in https_proxy (${cause}`);
    expect(text).toContain(`accepted, but it was reached directly, because the proxy in https_proxy has failed (${cause}`);
    expect(text).not.toContain('mistaken');
  }
});

test('status says that a page has bypassed its proxy, and a channel on the loopback gets it directly and without quotes', async () => {
  const { asked, certificate } = await startProxy();
  letNodeUseProxy();
  const bodies = {};
  const receive = async (call, response) => {
    bodies[call.url] = (await call.toArray()).join('');
    response.end();
  };
  const tls = { cert: readFileSync(certificate.certFile), key: readFileSync(certificate.keyFile) };
  const script = 'until [ -e "$0" ]; do sleep 0.1; done; echo "TypeError: no order of Ada"; exit 1';
  site.write('reknit.yaml', {
    pages: [
      { webhook: `https://inside.test:${await listenOnLoopback(createTlsServer(tls, receive))}/full` },
      { webhook: `http://127.0.0.1:${await listenOnLoopback(createServer(receive))}/bare`, quotes: false },
    ],
    components: { web: { driver: 'process', command: ['sh', '-c', script, site.path('fail')], restart: 'never' } },
  });
  await site.begin();
  site.write('fail', '');
  await expect.poll(() => bodies['/bare'] ?? '', { timeout: 60_000 }).toContain('new-error');
  expect([bodies['/full'].includes('Ada'), bodies['/bare'].includes('Ada')]).toEqual([true, false]);
  expect(asked).toEqual(['CONNECT inside.test']);
  expect(bodies['/bare']).toContain('"code":"cause.new-error');
  expect((await site.command('status')).output).toContain('the proxy in https_proxy has failed (status 403)');
});

test('a backup is written to S3 and read back through the proxy, while a probe stays direct', async () => {
  const { asked, certificate } = await startProxy();
  letNodeUseProxy();
  const s3 = await startS3(site.path('s3'), certificate);
  onTestFinished(() => s3.kill());
  const probed = await listenOnLoopback(createServer((_, response) => response.end()));
  site.write('reknit.yaml', {
    cluster: { nodes: 1, clientPort: await freePortBlock() },
    backup: { to: 's3://backups/store', endpoint: s3.endpoint.replace('localhost', 'outside.test') },
    components: { web: { driver: 'process', command: ['sleep', '600'], detect: [{ http: `http://inside.test:${probed}/` }] } },
  });
  await site.begin();
  for (const words of ['backup now', 'backup verify', 'down'])
    expect(await site.command(...words.split(' '))).toMatchObject({ code: 0 });
  expect(new Set(asked)).toEqual(new Set(['CONNECT outside.test']));
});
