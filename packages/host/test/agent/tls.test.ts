import { copyFileSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import http2 from 'node:http2';
import net from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createNodeDriver, createNodePlatform, httpGet } from '@reknit/members';
import { NO_STORE } from '@reknit/model';
import { createNodeRuntime } from '@reknit/runtime/node';
import { expect, onTestFinished, test } from 'vitest';
import { type TestCertificate, testAuthority } from '../../../../tests/support/certificates.js';
import { listenOnLoopback } from '../../../../tests/support/listen.js';
import { freePorts } from '../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { parseAgentConfig } from '../../src/agent/agent-config.js';
import { openClusterTls } from '../../src/agent/agent-tls.js';
import { watchExpiry } from '../../src/agent/certificate-expiry.js';
import { connectAgent } from '../../src/agent/connect-agent.js';
import { createWitnessProbe } from '../../src/agent/gossip/witness-probe.js';
import { runAgent } from '../../src/agent/run-agent.js';
import { parseReknitFile } from '../../src/components.js';
import { DAY } from '../../src/tls/index.js';

const directory = scratchDirectory();
const ca = await testAuthority(directory);
const valid = await ca.issue('valid');
const expired = await ca.issue('expired', { days: -1 });
const filesOf = ({ certFile, keyFile }: TestCertificate) => ({ ca: ca.caFile, cert: certFile, key: keyFile });
const SILENT = { log: () => undefined };

function loggingRuntime() {
  const lines: string[] = [];
  return { lines, runtime: createNodeRuntime({ log: { log: (...line) => void lines.push(JSON.stringify(line)) } }) };
}

test('agents gossip and serve metrics over TLS, and refuse an agent whose certificate has expired', async () => {
  const secretFile = join(directory, 'secret');
  writeFileSync(secretFile, 'a secret of the test cluster');
  const ports = await freePorts(6);
  const seeds = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
  const start = async (certificate: TestCertificate, at: number) => {
    const dataDir = mkdtempSync(join(directory, 'agent-'));
    const [clientUrl, logFile] = [`https://127.0.0.1:${ports[3 + at]}`, join(dataDir, 'log')];
    const nodes = [{ name: `n${at}`, command: 'sleep', args: ['600'], clientUrl, dataDir, logFile }];
    const gossip = { listen: seeds[at], host: `h${at}`, seeds };
    const config = parseAgentConfig(JSON.stringify({ dataDir, secretFile, nodes, gossip, tls: filesOf(certificate) }));
    const { lines, runtime } = loggingRuntime();
    const agent = await runAgent(config, runtime, NO_STORE);
    const connection = await connectAgent(dataDir);
    onTestFinished(() => connection.stopAll('the test').then(() => agent.ended));
    return { lines, connection };
  };
  const [first, , third] = await Promise.all([valid, valid, expired].map(start));
  await expect.poll(() => first!.lines.join()).toMatch(/rejected connection on agent endpoint.*expired on/);
  await expect.poll(() => third!.lines.join()).toMatch(/TLS to agent failed.*expired on/);
  await expect
    .poll(async () => (await first!.connection.status()).otherAgents)
    .toMatchObject([{ host: 'h1', standing: 'alive' }]);

  const url = (await first!.connection.status()).metricsUrl!;
  expect(await httpGet(url, 60_000, openClusterTls(filesOf(valid), SILENT))).toMatchObject({ status: 200 });
  expect(await httpGet(url, 60_000, openClusterTls({ ca: ca.caFile }, SILENT))).toMatchObject({ kind: 'silent' });
  const [authority, cert, key] = [ca.caFile, valid.certFile, valid.keyFile].map((file) => readFileSync(file));
  const session = http2.connect(url, { ca: authority, cert, key });
  onTestFinished(() => session.destroy());
  expect(await text(session.request({ ':path': '/metrics' }))).toMatch(/^reknit_/m);
});

test.each([
  ["the member's", expired, valid],
  ["the agent's", valid, expired],
])('a member counts as running although %s certificate has expired', async (_whose, ofMember, ofAgent) => {
  const { secure } = openClusterTls(filesOf(ofMember), SILENT).endpoint;
  const server = net.createServer((raw) =>
    secure(raw, (socket) =>
      socket
        .on('error', () => {})
        .resume()
        .end('HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n'),
    ),
  );
  const port = await listenOnLoopback(server);
  const clientUrl = `https://127.0.0.1:${port}`;
  const { lines, runtime } = loggingRuntime();
  const tls = openClusterTls(filesOf(ofAgent), SILENT);
  const nodes = [{ name: 'n1', command: '', args: [], env: {}, clientUrl, dataDir: directory, logFile: '' }];
  const driver = createNodeDriver({ runtime, nodes, secret: new Uint8Array(16), platform: createNodePlatform(tls) });
  for (const _ of [1, 2]) expect(await driver.probe('n1', 60_000)).toEqual({ connect: 'accepted', health: 'good' });
  expect(lines).toEqual([expect.stringMatching(/TLS to a member fails.*expired/)]);
  const probe = { kind: 'http', name: '', url: clientUrl, method: 'GET', headers: {}, expectStatus: [] } as const;
  expect(await createWitnessProbe(createNodePlatform(tls))(probe, 60_000)).toMatchObject({ outcome: 'good' });
});

test('a certificate is reported 30, 7 and 1 days before its end and at its end, once each across restarts', async () => {
  const { certFile } = await ca.issue('ending', { days: 40 });
  const begin = Date.now();
  const reported: string[] = [];
  const runFrom = (first: number, last: number): void => {
    let [day, tick] = [first, () => {}];
    const after = (_delay: number, callback: () => void) => {
      tick = callback;
      return { cancel() {} };
    };
    watchExpiry({
      clock: { wall: () => begin + day * DAY, after },
      files: [certFile, ca.caFile],
      stateFile: join(directory, 'reported'),
      report: ({ text }) => reported.push(`day ${day}: ${/expires within \d+|has expired/.exec(text)}`),
    });
    for (; day <= last; day++) tick();
  };
  runFrom(0, 20);
  runFrom(21, 45);
  copyFileSync(valid.certFile, certFile);
  runFrom(46, 50);
  expect(reported).toEqual([
    'day 10: expires within 30',
    'day 33: expires within 7',
    'day 39: expires within 1',
    'day 40: has expired',
  ]);
});

test('with tls: a fleet beyond the loopback needs no insecure, and may use an etcd with TLS', () => {
  const fleet = 'fleet: { hosts: { a: "192.0.2.1:7400" }, secret: s, store: "https://192.0.2.1:2379" }\n';
  expect(parseReknitFile(fleet, '/srv').ok).toBe(false);
  expect(parseReknitFile(`${fleet}tls: m`, '/srv')).toMatchObject({
    file: {
      tls: { ca: '/srv/m/ca.pem', cert: '/srv/m/cert.pem', key: '/srv/m/key.pem' },
      fleet: { store: { endpoints: ['https://192.0.2.1:2379'] } },
    },
  });
  for (const wrong of ['tls:', 'tls: true', 'tls: { ca: a, cert: b }'])
    expect(parseReknitFile(wrong, '/srv').ok, wrong).toBe(false);
});
