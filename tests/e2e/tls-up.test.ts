// A supervised cluster with TLS and client certificates: the agent heals it, and the commands reach it.
import { copyFileSync } from 'node:fs';
import { createClient } from '@reknit/client';
import { beforeAll, expect, test } from 'vitest';
import { testAuthority } from '../support/certificates.js';
import { freePortBlock } from '../support/ports.js';
import { expectFailure, killQuietly, type Running, useBench } from '../support/reknit-command.js';

const bench = useBench();
let up: Running;
let port: number;

beforeAll(async () => {
  port = await freePortBlock();
  expect(bench.run('certs', 'init', '--days', '5').code).toBe(0);
  const page = `{ command: [sh, -c, "cat >> ${bench.path('pages')}"] }`;
  bench.write('reknit.yaml', `tls: certs/member\ncluster: { clientPort: ${port} }\npages: [${page}]\n`);
  up = await bench.begin();
});

test('only a client with a certificate is served', async () => {
  const [ca, cert, key] = ['ca', 'cert', 'key'].map((name) => bench.path(`certs/clients/client/${name}.pem`));
  const endpoints = [`https://127.0.0.1:${port}`];
  await using client = createClient({ endpoints, tls: { ca, cert, key }, timeoutMs: 60_000 });
  await client.kv.put({ key: 'a', value: 'b' });
  await using anonymous = createClient({ endpoints, tls: { ca }, retry: 'none' });
  await expect(anonymous.kv.range({ key: 'a' })).rejects.toThrow(/certificate/);
  const foreign = await (await testAuthority(bench.directory)).issue('foreign');
  await using stranger = createClient({ endpoints, tls: { ca, cert: foreign.certFile, key: foreign.keyFile }, retry: 'none' });
  await expect(stranger.kv.range({ key: 'a' })).rejects.toThrow(/signed by an unknown authority/);
});

test('the agent reports a certificate that ends soon, with the command to type', async () => {
  await expect.poll(() => bench.read('pages')).toContain('expires within 5 days');
  expect(bench.read('pages')).toContain('"next":"reknit certs renew"');
});

test('a killed member is healed after the certificates were renewed, and the commands show it', async () => {
  expect(bench.run('certs', 'renew').code).toBe(0);
  const from = up.output.length;
  killQuietly(bench.processes('--name=n2')[0]!);
  await up.said(/resolved/, from);
  expect(bench.json('incidents')).toMatchObject({
    source: 'store',
    incidents: expect.arrayContaining([expect.objectContaining({ subject: 'n2' })]),
  });
  expect(bench.status('--endpoints', `127.0.0.1:${port}`).agent.metricsUrl).toMatch(/^https:/);
  expect(bench.json('check')).toMatchObject({ verdict: 'equal' });
  const bundle = bench.run('bundle', '--json').output;
  expect(bundle).toContain('agent/metrics.txt');
  expect(bundle).not.toMatch(/HTTP 4|certificate/);
});

test('a command without the certificates is told what to set, and not that the store is down', () => {
  const stranger = { XDG_STATE_HOME: bench.path('stranger') };
  const ask = (scheme: string, variables: object, ...words: string[]): string => {
    const before = bench.environment;
    bench.environment = { ...before, ...stranger, ...variables };
    const { code, output, errors } = bench.run(...words, '--endpoints', `${scheme}://127.0.0.1:${port}`);
    bench.environment = before;
    expect(code).not.toBe(0);
    expect(output + errors).not.toMatch(/no leader|reknit up/);
    return output + errors;
  };
  const authority = { ETCDCTL_CACERT: bench.path('certs/clients/client/ca.pem') };
  expect(ask('http', {}, 'status')).toContain('this port expects TLS');
  expect(ask('https', {}, 'status')).toContain('takes tls.ca from ETCDCTL_CACERT');
  expect(ask('https', authority, 'member', 'list')).toContain('from ETCDCTL_CERT and ETCDCTL_KEY');
});

test('a file without tls is told that TLS stays on', () => {
  bench.write('plain.yaml', bench.read('reknit.yaml').replace('tls: certs/member\n', ''));
  expect(bench.run('apply', '-f', 'plain.yaml', '--dry-run').errors).toContain('TLS stays on');
  expect(bench.run('up', '-d', '-f', 'plain.yaml').output).toContain('TLS stays on');
});

test('a certificate that does not fit is refused before anything starts', () => {
  expect(bench.run('certs', 'init', 'other').code).toBe(0);
  copyFileSync(bench.path('certs/member/ca.pem'), bench.path('other/member/ca.pem'));
  bench.write('other.yaml', 'tls: other/member\n');
  expectFailure(bench.run('up', '-f', 'other.yaml', '--data', 'other-data'), 2, 'is not signed by an authority');
});
