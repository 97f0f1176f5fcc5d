// The agent's continuous backup with real processes: one host with TLS and users, a fleet, and the drill.
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type { Client } from '@reknit/client';
import { type AgentStatus, connectAgent } from '@reknit/host/agent';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { clientAt } from '../support/clients.js';
import { etcdctlAt } from '../support/etcdctl.js';
import { jsonLines, requireShape } from '../support/json-shapes.js';
import { freePortBlock } from '../support/ports.js';
import { expectCleanStop, expectFailure, killQuietly, useBenchForEach } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';
import { S3_CREDENTIALS, startS3 } from '../support/s3-server.js';

/** Most polls start a command, which costs half a second of processor time. */
const POLL = { interval: 1000, timeout: 120_000 };

const bench = useBenchForEach();
let port: number;
let client: Client | undefined;
beforeEach(async () => {
  port = await freePortBlock(60);
});

const write = (file: string, ...lines: readonly string[]): void => writeFileSync(bench.path(file), lines.join('\n'));

const branchesIn = (place: string): string[] => readdirSync(bench.path(place)).filter((name) => !name.startsWith('place-'));

async function statusOf(data: string): Promise<AgentStatus> {
  const agent = await connectAgent(bench.path(data));
  return agent.status().finally(() => agent.close());
}
const backupOf = async (data: string): Promise<AgentStatus['backup']> => (await statusOf(data)).backup;
const problemsOf = async (data: string) => (await backupOf(data))?.problems.map(({ kind }) => kind);
const pidsOf = async (data: string) => (await statusOf(data)).subjects.map(({ process }) => process?.pid);

async function verifiedWrite(data: string, key: string): Promise<void> {
  const { revision } = (await client!.kv.put({ key, value: 'a private value' }, { timeoutMs: 60_000 })).header!;
  await expect.poll(async () => (await backupOf(data))?.verified?.revision, POLL).toBeGreaterThanOrEqual(revision);
}

test('with TLS and users, the backup is stored and verified, survives kills, and reports damage and a wrong key', async () => {
  expect(bench.run('certs', 'init')).toMatchObject({ code: 0 });
  const [key, otherKey] = [randomBytes(32).toString('hex'), randomBytes(32).toString('hex')];
  write('key', key);
  const cluster = [`cluster: { nodes: 1, clientPort: ${port} }`, 'data: c', 'tls: certs/member'];
  const apply = (keyFile: string) => {
    write('reknit.yaml', ...cluster, `backup: { to: backups, keyFile: ${keyFile}, verifyEvery: 2s }`);
    return bench.run('apply', '-f', 'reknit.yaml');
  };
  write('reknit.yaml', ...cluster);
  const up = await bench.begin();
  const pids = await pidsOf('c');
  const [ca, cert, tlsKey] = ['ca', 'cert', 'key'].map((name) => bench.path(`certs/member/${name}.pem`));
  const endpoint = `https://127.0.0.1:${port}`;
  const etcdctl = etcdctlAt(endpoint, '--cacert', ca, '--cert', cert, '--key', tlsKey);
  ['user add root:password', 'role add root', 'user grant-role root root', 'auth enable'].map(etcdctl.line);
  client = clientAt(endpoint, { tls: { ca, cert, key: tlsKey }, auth: { user: 'root', password: 'password' } });
  await client.kv.put({ key: 'leased', lease: (await client.leases.grant({ ttl: 3600 })).ID });

  expectFailure(apply('no-key'), 2, 'backup.keyFile');
  expect(apply('key')).toMatchObject({ code: 0, output: expect.stringMatching(/\+ backup +added/) });
  await verifiedWrite('c', 'first');
  await client.kv.compact((await client.kv.put({ key: 'first' })).header!.revision);
  await verifiedWrite('c', 'after a compaction');
  expect(bench.run('status')).toMatchObject({ code: 0, output: expect.stringMatching(/at most .* would be lost\n.* verified/) });
  requireShape('status', bench.json('status'));

  // The agent is killed in the middle of a scratch restore, together with its processes.
  const scratch = bench.path('c/agent/backup-scratch');
  const verifying = (): readonly string[] => readdirSync(scratch).filter((name) => name.startsWith('verify-'));
  await expect.poll(verifying, { ...POLL, interval: 5 }).not.toEqual([]);
  const [abandoned] = verifying();
  for (const pid of [...bench.processes(' agent --config '), ...bench.processes('backup-scratch')]) killQuietly(pid);
  await verifiedWrite('c', 'after a kill');
  expect(verifying()).not.toContain(abandoned);

  const branch = bench.path('backups', branchesIn('backups').at(-1)!);
  const snapshot = `${branch}/${readdirSync(branch).findLast((name) => name.startsWith('snapshot-'))}`;
  writeFileSync(snapshot, readFileSync(snapshot).fill(0, 400, 420));
  await up.said(/resolved +backup.*"damaged"/);

  write('key', otherKey);
  await expect.poll(() => problemsOf('c'), POLL).toEqual(['undecryptable']);
  expect(bench.run('status')).toMatchObject({ code: 1, output: expect.stringMatching(/degraded.*undecryptable/s) });
  expect(bench.run('bundle', '--output', 'bundle.tar.gz')).toMatchObject({ code: 0 });
  const bundle = gunzipSync(readFileSync(bench.path('bundle.tar.gz'))).toString('latin1');
  expect(bundle).toContain('reknit_backup_problem{kind="undecryptable"} 1');
  for (const secret of [key, otherKey, 'a private value']) expect(bundle).not.toContain(secret);
  write('key', key);
  await expect.poll(async () => (await statusOf('c')).open, POLL).toEqual([]);

  expect(await pidsOf('c')).toEqual(pids);
  expect(up.output.match(/the agent has died/g)).toHaveLength(1);
  await expectCleanStop(up);
  expect([bench.processes(), existsSync(scratch) ? readdirSync(scratch) : []]).toEqual([[], []]);
});

test('S3 that refuses the credentials is reported without them, until the file has the right ones', async () => {
  const s3 = await startS3(bench.path('s3'));
  onTestFinished(() => s3.kill());
  const credentials = (secret: string): void =>
    write('s3.env', `AWS_ACCESS_KEY_ID=${S3_CREDENTIALS.AWS_ACCESS_KEY_ID}`, `AWS_SECRET_ACCESS_KEY=${secret}`);
  credentials('a-wrong-secret');
  const backup = `backup: { to: "s3://backups/shop", endpoint: "${s3.endpoint}", envFile: s3.env, verifyEvery: 2s }`;
  write('reknit.yaml', `cluster: { nodes: 1, clientPort: ${port} }`, 'data: c', backup);
  const up = bench.start('up', '-f', 'reknit.yaml');
  await up.said(/escalated +backup/);
  expect(await problemsOf('c')).toEqual(['storage-refused']);
  // A member that dies meanwhile is healed as ever.
  await expect.poll(() => pidsOf('c'), POLL).toEqual([expect.any(Number)]);
  killQuietly((await pidsOf('c'))[0]!);
  await up.said(/resolved +n1/);
  credentials(S3_CREDENTIALS.AWS_SECRET_ACCESS_KEY);
  await up.said(/resolved +backup/);
  client = clientAt(`127.0.0.1:${port}`);
  await verifiedWrite('c', 'first');
  const told = up.output + bench.read('c/agent/agent.log');
  for (const text of ['a-wrong-secret', S3_CREDENTIALS.AWS_SECRET_ACCESS_KEY, 'agent has died']) expect(told).not.toContain(text);
});

test('in a fleet one agent runs the backup and another takes over, beside a released agent as the controller', async () => {
  bench.writeSecret();
  const hosts = ['a', 'b', 'c'].map((host, at) => `${host}: "127.0.0.${at + 1}:${port + 40}"`).join(', ');
  const fleet = [`fleet: { hosts: { ${hosts} }, secret: secret }`, `cluster: { nodes: 3, clientPort: ${port} }`];
  const upWords = (file: string, host: string): string[] => ['up', '-f', file, '--host', host, '--data', host];
  write('old.yaml', ...fleet);
  write('reknit.yaml', ...fleet, 'backup: { to: shared/backups, verifyEvery: 2s }');
  const released = releasedLauncher(LAST_RELEASE);
  const old =
    released === undefined ? bench.start(...upWords('old.yaml', 'a')) : bench.startScript(released, ...upWords('old.yaml', 'a'));
  const running = new Map(['b', 'c'].map((host) => [host, bench.start(...upWords('reknit.yaml', host))]));
  for (const each of [old, ...running.values()]) await each.said(/Ctrl-C stops/);
  const oldAgent = (await statusOf('a')).process;
  client = clientAt(`127.0.0.1:${port}`);
  await verifiedWrite('b', 'first');
  await verifiedWrite('c', 'second');
  const [lost, survivor] = (await backupOf('b'))?.runsHere ? (['b', 'c'] as const) : (['c', 'b'] as const);
  expect(await backupOf(survivor)).toMatchObject({ runner: `agent of ${lost}`, runsHere: false });

  await running.get(lost)!.kill();
  for (const pid of bench.processes(`/${lost}/agent/`)) killQuietly(pid);
  await expect.poll(async () => (await backupOf(survivor))?.runsHere, POLL).toBe(true);
  await verifiedWrite(survivor, 'after the takeover');
  expect(branchesIn('shared/backups')).toHaveLength(1);

  // The survivor goes too while its incident is open, so the released agent becomes the controller and finds that.
  write('a-file', '');
  write('reknit.yaml', ...fleet, 'backup: a-file/backups');
  const refusal = { code: 2, errors: expect.stringContaining('backup.to cannot be used') };
  expect(bench.run('apply', '-f', 'reknit.yaml', '--data', survivor)).toMatchObject(refusal);
  renameSync(bench.path('shared/backups'), bench.path('unmounted'));
  await running.get(survivor)!.said(/escalated +backup/);
  expect(readdirSync(bench.path('shared'))).toEqual([]);
  const listed = (): string => bench.run('incidents', '--endpoints', `127.0.0.1:${port}`).output;
  await expect.poll(listed, POLL).toContain('backup-');
  await running.get(survivor)!.kill();
  for (const pid of bench.processes(`/${survivor}/agent/`)) killQuietly(pid);
  await old.said(/backup.* is gone: finishing its incident/);
  expect((await statusOf('a')).process).toEqual(oldAgent);
});

test('the drill all-disks-lost ends with the data back, twice, and says what was lost', async () => {
  const { code, output, errors } = await bench.command('drill', 'all-disks-lost', '--rounds', '2', '--data', 'd', '--json');
  const lines = jsonLines('drill', output);
  expect({ code, errors, last: lines.at(-1) }).toEqual({
    code: 0,
    errors: '',
    last: { kind: 'restore-report', passed: true, objections: [] },
  });
  const rounds = lines.filter(({ kind }) => kind === 'restored');
  expect(rounds.map(({ acknowledged, lostWrites }) => acknowledged > lostWrites)).toEqual([true, true]);
  expect(bench.processes()).toEqual([]);
});
