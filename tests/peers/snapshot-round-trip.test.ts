// Data go from Reknit to a real etcd and back, over TLS and by the tools that operators use.
import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { promisify } from 'node:util';
import { createClient } from '@reknit/client';
import { saveSnapshotStream, verifySnapshotFile } from '@reknit/etcd-snapshot/node';
import { expect, it, onTestFinished, vi } from 'vitest';
import { testAuthority } from '../support/certificates.js';
import { FILE_TOOL } from '../support/etcd-process.js';
import { killNodeProcesses, NodeProcess } from '../support/node-process.js';
import { freePorts } from '../support/ports.js';
import { Workbench } from '../support/reknit-command.js';

const ENVIRONMENT = { env: { ...process.env, ETCDCTL_API: '3' }, maxBuffer: 2 ** 26 };
const run = async (program: string, ...words: string[]): Promise<string> =>
  (await promisify(execFile)(program, words, ENVIRONMENT)).stdout;
const ROOT = { user: 'root', password: 'secret' };

async function issueCertificates(bench: Workbench) {
  const authority = await testAuthority(bench.directory);
  const [server, own] = [await authority.issue('server'), await authority.issue('operator', { purpose: 'client' })];
  return { server, tls: { ca: authority.caFile, cert: own.certFile, key: own.keyFile } };
}

async function place(bench: Workbench, name: string, { server, tls }: Awaited<ReturnType<typeof issueCertificates>>) {
  const [clientPort, peerPort] = await freePorts(2);
  const [endpoint, peer] = [`https://127.0.0.1:${clientPort}`, `http://127.0.0.1:${peerPort}`];
  const identity = [`--name=${name}`, `--data-dir=${bench.path(name)}`];
  const client = createClient({ endpoints: [endpoint], auth: ROOT, tls, timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  const connection = [`--endpoints=${endpoint}`, `--cacert=${tls.ca}`, `--cert=${tls.cert}`, `--key=${tls.key}`];
  const etcdctl = (...words: string[]): Promise<string> =>
    run('etcdctl', ...connection, '--dial-timeout=60s', '--command-timeout=60s', ...words);
  return {
    client,
    etcdctl,
    asRoot: (...words: string[]) => etcdctl('--user=root:secret', ...words),
    restoreFlags: [...identity, `--initial-cluster=${name}=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    startFlags: [
      ...identity,
      `--listen-client-urls=${endpoint}`,
      `--advertise-client-urls=${endpoint}`,
      `--listen-peer-urls=${peer}`,
      `--cert-file=${server.certFile}`,
      `--key-file=${server.keyFile}`,
      `--trusted-ca-file=${tls.ca}`,
      '--client-cert-auth',
    ],
  };
}
type Place = Awaited<ReturnType<typeof place>>;

async function contents({ asRoot, etcdctl }: Place, lease: string) {
  return {
    kvs: JSON.parse(await asRoot('get', '', '--prefix', '-w', 'json')).kvs,
    lease: (await asRoot('lease', 'timetolive', lease, '--keys')).replace(/remaining\(\d+s\)/, ''),
    users: await asRoot('user', 'list'),
    role: await asRoot('role', 'get', 'reader'),
    readByAlice: await etcdctl('--user=alice:hers', 'get', 'leased'),
  };
}

it('keys, versions, leases and users survive the way to etcd and back', async () => {
  const bench = new Workbench();
  onTestFinished(() => killNodeProcesses().then(() => bench.close()));
  const certificates = await issueCertificates(bench);
  const named = (name: string) => place(bench, name, certificates);
  const [first, etcd, second] = [await named('first'), await named('etcd'), await named('second')];
  const [toEtcd, fromEtcd] = [bench.path('to-etcd.db'), bench.path('from-etcd.db')];

  await new NodeProcess(first.startFlags).ready();
  const put = (at: number) => first.client.kv.put({ key: `k${at % 700}`, value: 'v'.repeat(at % 97 === 0 ? 20_000 : at % 400) });
  await Promise.all(Array.from({ length: 2000 }, (_, at) => put(at)));
  await first.etcdctl('del', 'k1', '--prefix');
  await first.etcdctl('compact', '1000');
  const lease = /lease (\w+)/.exec(await first.etcdctl('lease', 'grant', '3000'))![1]!;
  await first.etcdctl('put', 'leased', 'value', `--lease=${lease}`);
  const users = ['user add root:secret', 'user add alice:hers', 'role add root', 'role add reader', 'user grant-role root root'];
  for (const words of [...users, 'role grant-permission reader read l m', 'user grant-role alice reader', 'auth enable'])
    await first.etcdctl(...words.split(' '));
  const original = await contents(first, lease);
  const past = await first.asRoot('get', 'k1', '--prefix', '--rev=1500');

  await first.asRoot('snapshot', 'save', toEtcd);
  const status = JSON.parse(await run(FILE_TOOL, 'snapshot', 'status', toEtcd, '-w', 'json'));
  expect(status).toMatchObject({ revision: 2003, totalSize: statSync(toEtcd).size - 32 });
  await run(FILE_TOOL, 'snapshot', 'restore', toEtcd, ...etcd.restoreFlags);
  bench.startProgram('etcd', ...etcd.startFlags);
  await vi.waitFor(() => etcd.asRoot('get', 'k'), { timeout: 120_000, interval: 200 });
  expect(await contents(etcd, lease)).toEqual(original);
  expect(await etcd.asRoot('get', 'k1', '--prefix', '--rev=1500')).toBe(past);
  await expect(etcd.asRoot('get', 'k1', '--rev=999')).rejects.toThrow('compacted');

  // etcd rebalances the pages that Reknit wrote, and leaves stale ones in the file.
  await etcd.asRoot('del', 'k2', '--prefix');
  await etcd.asRoot('put', 'k3', 'by etcd');
  await etcd.asRoot('compact', '2005', '--physical');
  const changed = await contents(etcd, lease);
  await saveSnapshotStream(fromEtcd, etcd.client.snapshot());
  expect(await verifySnapshotFile(fromEtcd)).toMatchObject({ revision: 2005, keys: changed.kvs.length, leases: 1, users: 2 });

  expect(bench.run('restore', fromEtcd, ...second.restoreFlags)).toMatchObject({ code: 0, errors: '' });
  await new NodeProcess(second.startFlags).ready();
  expect(await contents(second, lease)).toEqual(changed);
  await expect(second.asRoot('get', 'k3', '--rev=2005')).rejects.toThrow('compacted');

  // The revision of a restored cluster lies above its last version, and etcd must not fall behind it.
  const { revision } = JSON.parse(await second.asRoot('get', 'k3', '-w', 'json')).header;
  const last = await named('last');
  await saveSnapshotStream(toEtcd, second.client.snapshot());
  await run(FILE_TOOL, 'snapshot', 'restore', toEtcd, ...last.restoreFlags);
  bench.startProgram('etcd', ...last.startFlags);
  await vi.waitFor(() => last.asRoot('get', 'k'), { timeout: 120_000, interval: 200 });
  expect(await contents(last, lease)).toEqual(changed);
  expect(JSON.parse(await last.asRoot('put', 'k', 'v', '-w', 'json')).header.revision).toBe(revision + 1);
});
