// The backup of a real server with a user's own key, options, time zones and bucket. Each test continues where the last one has ended.
import { once } from 'node:events';
import fs from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { readControl } from '../../packages/drivers/postgres/src/data-directory.js';
import { testAuthority } from '../support/certificates.js';
import { freePorts } from '../support/ports.js';
import { BackedUp, failure, filesIn } from '../support/postgres-backup.js';
import { call } from '../support/postgres-servers.js';
import { S3_ENV_FILE, startS3 } from '../support/s3-server.js';

const db = await BackedUp.use();
const saveKey = (end: string): void => fs.writeFileSync(db.settings.keyFile!, `${'A'.repeat(64)}${end}BB==${end}`);

beforeAll(async () => {
  saveKey('\r\n');
  db.declare({ pgbackrest: { 'compress-type': 'lz4', 'process-max': '2' } });
  await db.found();
});

test('further options reach backups and the archive', async () => {
  vi.stubEnv('TZ', 'Asia/Shanghai');
  await db.backUp().finally(() => vi.unstubAllEnvs());
  for (const pattern of [/^archive.*\.lz4$/, /^backup.*\.lz4$/]) expect(filesIn(db.settings.to, pattern)).not.toEqual([]);
  expect(filesIn(db.settings.to, /\.zst$/)).toEqual([]);
});

test('a new primary further west, whose key file has other line ends, goes on at once', async () => {
  db.other.reopen({ settings: { ...db.other.settings.settings, shared_buffers: '64MB', bgwriter_lru_maxpages: 0 } });
  await db.other.resync(db.primary, 'clone');
  // The checkpoint after its promotion is spread over these pages.
  await db.primary.sql("create table dirty as select repeat('x', 1000) from generate_series(1, 7000)");
  await db.other.catchUp(db.primary);
  saveKey('\n');
  vi.stubEnv('TZ', 'America/Los_Angeles');
  onTestFinished(() => void vi.unstubAllEnvs());
  await db.failOver();
  expect(readControl(db.primary.data)?.checkpoint.timeline).toBe(1);
  const id = await db.backUp();
  expect((await db.survey()).backups).toHaveLength(2);
  expect(await db.verify()).toBe(id);
});

/** Puts a service before rclone's, which answers with the code that `refusalOf` returns. */
async function startService(
  refusalOf: (request: IncomingMessage) => string | undefined,
): Promise<{ port: number; caFile: string }> {
  const s3 = await startS3(join(db.directory, 's3'), undefined, ['--force-path-style=false']);
  const { caFile, issue } = await testAuthority(db.directory);
  const { certFile, keyFile } = await issue('s3');
  const server = createServer({ cert: fs.readFileSync(certFile), key: fs.readFileSync(keyFile) }, (asked, answer) => {
    const [code, { method, headers, url: path }] = [refusalOf(asked), asked];
    if (code !== undefined)
      return void asked.resume().on('end', () => answer.writeHead(400).end(`<Error><Code>${code}</Code></Error>`));
    const passed = request(s3.endpoint, { method, headers, path }, (got) =>
      got.pipe(answer.writeHead(got.statusCode!, got.headers)),
    );
    asked.pipe(passed.on('error', () => answer.destroy()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => s3.kill().then(() => server.close().closeAllConnections()));
  return { port: (server.address() as AddressInfo).port, caFile };
}

test('a bucket in the host name is used through credentials that expire during a backup, a restore and a replay', async () => {
  const envFile = join(db.directory, 's3.env');
  const served: string[] = [];
  let [token, expiries] = [0, [] as RegExp[]];
  const renew = (): void =>
    fs.writeFileSync(
      envFile,
      `${S3_ENV_FILE}AWS_SESSION_TOKEN=token-${++token}\nPGBACKREST_REPO1_STORAGE_HOST=localhost:${port}\n`,
    );
  const { port, caFile } = await startService(({ method, url, headers }) => {
    if (!headers.host?.startsWith('backups.')) return 'SecondLevelDomainForbidden';
    if (expiries[0]?.test(`${method} ${url}`) && expiries.shift()) renew();
    if (headers['x-amz-security-token'] !== `token-${token}`) return 'ExpiredToken';
    served.push(`${method} ${url}`);
  });
  renew();
  const pgbackrest = { 'job-retry': '0', 'process-max': '1', 'manifest-save-threshold': '1MB' };
  db.declare({ to: 's3://backups/db', endpoint: `https://localhost:${port}`, envFile, caFile, pgbackrest });
  await expect(db.survey()).rejects.toMatchObject(failure('storage-denied', 'bucket in the host name'));
  db.declare({ endpoint: `https://*.localhost:${port}` });
  const [large] = await db.primary.sql("select pg_relation_filepath('dirty')");
  const transfersOfLarge = (method: string) => served.filter((line) => line.startsWith(method) && line.includes(`${large}.zst`));

  await db.backup.prepare(call);
  expiries = [/^PUT .*\/bundle\//];
  // The agent's surveys run beside a backup, and pass the credentials on to the archive.
  let survey: Promise<unknown> | undefined;
  const onProgress = (text: string): void => void (survey ??= text.includes('renewed') ? db.survey() : undefined);
  await db.backup.backUp({ isFull: true, replicas: [] }, { ...call, onProgress });
  await survey;
  expect([expiries, transfersOfLarge('PUT').length]).toEqual([[], 1]);

  const { rows } = await db.write();
  await db.expectStored();
  served.length = 0;
  expiries = [/^GET .*\/bundle\//, /^GET .*\/archive\/.*\.zst/];
  expect(await db.rowsAt(undefined)).toBe(rows);
  expect([expiries, transfersOfLarge('GET').length]).toEqual([[], 1]);

  token++;
  await expect(db.survey()).rejects.toMatchObject(failure('storage-denied', 'their expiry'));
  vi.stubEnv('HTTPS_PROXY', `http://localhost:${port}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  fs.writeFileSync(envFile, S3_ENV_FILE);
  db.declare({ endpoint: `https://localhost:${await freePorts(1)}`, pgbackrest: { 'io-timeout': '1' } });
  await expect(db.survey()).rejects.toMatchObject(failure('storage-away', 'ignores HTTPS_PROXY'));
});
