import { rmSync, truncateSync } from 'node:fs';
import { type BackupStatus, openStorage, readCatalogue, runBackup } from '@reknit/backup';
import { createClient } from '@reknit/client';
import { expect, onTestFinished, test } from 'vitest';
import { testBackupUnderLoad } from '../scenarios/backup-under-load.js';
import { testMixedBackup } from '../scenarios/mixed-backup.js';
import { useBackupBench } from '../support/backup-bench.js';
import { keysOfCluster, Load } from '../support/backup-load.js';
import { testAuthority } from '../support/certificates.js';
import { enableUsers } from '../support/clients.js';
import { planMember, planMembers } from '../support/members.js';
import { ON_NODE } from '../support/on-node.js';
import { expectFailure } from '../support/reknit-command.js';
import { LAST_RELEASE } from '../support/releases.js';

const { bench, answer } = useBackupBench();

testBackupUnderLoad('paxos');
testBackupUnderLoad('zab');
testMixedBackup(LAST_RELEASE);

test('with TLS and users the commands back up, verify, go back by time and prefix, prune, and explain bad input', async () => {
  const authority = await testAuthority(bench.directory);
  const { certFile, keyFile } = await authority.issue('member');
  const secure = await planMember({ clientScheme: 'https' });
  const { clientUrl: endpoints } = await secure.start({ 'cert-file': certFile, 'key-file': keyFile });
  const access = { endpoints, tls: { ca: authority.caFile }, timeoutMs: 120_000 };
  await using anybody = createClient(access);
  await enableUsers(anybody, 'word', { name: 'ada' });
  await using client = createClient({ ...access, auth: { user: 'root', password: 'word' } });
  const place = ['--storage', 'secure'];
  bench.environment = { ETCDCTL_CACERT: authority.caFile, ETCDCTL_USER: 'ada:word', REKNIT_ENDPOINTS: endpoints };
  expectFailure(bench.run('backup', 'now', ...place), 1, 'the role root');
  bench.environment.ETCDCTL_USER = 'root:word';
  expect(answer('backup', 'backup', 'now', '--output', 'plain.db')).toMatchObject({ revision: 1 });

  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  let status: BackupStatus = {};
  const storage = await openStorage({ to: bench.path('secure') }, ON_NODE.clock);
  const schedule = { everyMs: 3_600_000, keepMs: 3_600_000, flushMs: 30, signal: stop.signal };
  const running = runBackup({
    ...ON_NODE,
    storage,
    client,
    scratchDirectory: bench.directory,
    ...schedule,
    onStatus: (next) => void (status = next),
  });
  await expect.poll(() => status.storedRevision).toBe(1);
  const load = new Load();
  const revision = await load.run(client, 30);
  await expect.poll(() => status.storedRevision).toBe(revision);
  const to = Date.now();
  await expect.poll(Date.now).toBeGreaterThan(to + 1);
  await load.run(client, 30);
  await expect.poll(() => status.storedRevision).toBe(load.revision);
  stop.abort();
  await running;

  const verified = answer('backup', 'backup', 'verify', ...place, '--endpoints', endpoints);
  expect(verified).toMatchObject({ revision: load.revision, keys: Object.keys(load.at(load.revision)).length });
  expect(verified.comparison).toEqual({ kind: 'history' });

  const restored = await planMembers(1);
  const member = ['--data-dir', restored.members[0]!.dataDirectory, '--name', 'n1'];
  const moment = ['--to', new Date(to).toISOString(), '--prefix', 'orders/'];
  expect(bench.run('restore', '--from', 'secure', ...moment, ...member).output).toContain(`and 2 users of revision ${revision}`);
  await restored.members[0]!.start();
  await using reader = createClient({
    endpoints: restored.endpoints,
    auth: { user: 'root', password: 'word' },
    timeoutMs: 120_000,
  });
  expect(await keysOfCluster(reader)).toEqual(load.at(revision, 'orders/'));
  expectFailure(bench.run('restore', 'plain.db', '--revision', '1', ...member), 2, '--revision');

  const log = (await readCatalogue(storage)).branches[0]!.logs.find(
    ({ after, revision: last }) => after === revision && last > after,
  )!;
  truncateSync(bench.path('secure', log.name), log.bytes - 1);
  expectFailure(bench.run('backup', 'extract', 'x.db', ...place), 1, new RegExp(`is truncated.* --revision ${revision}\\.`));
  expect(answer('backup', 'backup', 'extract', 'x.db', ...place, '--revision', String(revision))).toMatchObject({ revision });
  rmSync(bench.path('secure', log.name));
  answer('backup', 'backup', 'now', ...place);
  expect(answer('backup', 'backup', 'list', ...place)).toMatchObject({
    branches: expect.arrayContaining([expect.objectContaining({ lastRevision: load.revision })]),
  });
  const pruned = (): unknown => answer('backup', 'backup', 'prune', ...place, '--keep', '1s').removed;
  const first = expect.stringContaining('/snapshot-0000000000000001-');
  // The first snapshot stays until a later one is verified.
  expect(pruned()).not.toContainEqual(first);
  expect(bench.run('backup', 'verify', ...place).output).toMatch(/was restored with \d+ keys; they were not compared/);
  expect(pruned()).not.toContainEqual(first);
  answer('backup', 'backup', 'verify', ...place, '--endpoints', endpoints);
  await expect.poll(pruned).toContainEqual(first);
});
