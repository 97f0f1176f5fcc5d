// The backup of a real server in places that fail, and on disks that fill. Each test continues where the last one has ended.
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { basename, join } from 'node:path';
import { commandLineOf, findProcesses } from '@reknit/drill/rig';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { datasetOf } from '../../packages/drivers/postgres/src/data-directory.js';
import { testAuthority } from '../support/certificates.js';
import { BackedUp, backupOf, failure, filesIn, KEY } from '../support/postgres-backup.js';
import { call, eventually } from '../support/postgres-servers.js';
import { S3_CREDENTIALS, S3_ENV_FILE, startS3 } from '../support/s3-server.js';

const db = await BackedUp.use();
const { primary } = db;
const [disk, share] = [join(db.directory, 'var'), join(db.directory, 'share')];
const MB = 2 ** 20;

beforeAll(async () => {
  for (const [path, size] of [
    [disk, '400m'],
    [share, '64m'],
  ] as const) {
    fs.mkdirSync(path);
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size},mode=755`, 'tmpfs', path]);
  }
  primary.reopen({
    settings: { ...primary.settings.settings, wal_keep_size: 0, wal_recycle: false, max_slot_wal_keep_size: '1MB' },
  });
  db.declare({ to: share });
  await db.found();
  await db.backUp();
});
afterAll(() => void execFileSync('umount', ['--lazy', disk, share]));

/** @returns what frees the space again */
function fill(path: string, freeBytes: number): () => void {
  const { bavail, bsize } = fs.statfsSync(path);
  const free = (): void => fs.rmSync(join(path, 'ballast'), { force: true });
  execFileSync('fallocate', ['-l', `${bavail * bsize - freeBytes}`, join(path, 'ballast')]);
  onTestFinished(free);
  return free;
}

/** pgBackRest waits for ever when it opens a pipe. @returns what ends that */
function hang(): () => void {
  const [info] = filesIn(share, /reknit-\d+\/archive\.info$/) as [string];
  fs.renameSync(info, `${info}.away`);
  execFileSync('mkfifo', ['-m', '666', info]);
  return () => {
    const writer = fs.openSync(info, 'r+');
    fs.renameSync(`${info}.away`, info);
    fs.closeSync(writer);
  };
}

const writeWal = (megabytes: number) =>
  primary.sql(`select pg_logical_emit_message(true, 'test', repeat('x', ${MB})) from generate_series(1, ${megabytes})`);
const queue = (): string[] => filesIn(join(primary.data, 'pg_wal'), /\.ready$/);

async function expectWithdrawn(fault: string, message: string): Promise<void> {
  const { failures, storedUntil, needsBackup } = await db.survey();
  expect([failures, storedUntil, needsBackup]).toEqual([[failure(fault, message)], undefined, true]);
}

test('a damaged or missing segment withdraws the promise, and a new backup leaves a gap', async () => {
  const before = await db.write();
  await db.backup.mark(call);
  const lost = await db.write();
  const name = await db.fillSegment();
  await db.expectStored();
  const [file] = filesIn(share, new RegExp(`${name}-`)) as [string];
  fs.truncateSync(file, 64);
  await expectWithdrawn('damaged', name);
  await expect(db.verify()).rejects.toMatchObject({ fault: 'damaged' });
  fs.rmSync(file);
  await expectWithdrawn('missing', name);
  expect(await db.rowsAt(undefined)).toBe(before.rows);
  await db.backUp();
  expect((await db.expectStored()).ranges).toHaveLength(2);
  await expect(db.rowsAt(lost.at)).rejects.toMatchObject(failure('out-of-range', 'or earlier, or choose .* or later'));
});

test('a changed file of a backup fails the trial, and a missing one leads to a full backup', async () => {
  const stamp = async () => (await db.survey()).backups.at(-1)!.stamp;
  const before = await stamp();
  const [file] = filesIn(share, /F\/bundle\/1$/) as [string];
  fs.writeFileSync(file, fs.readFileSync(file).fill(0, 1000, 1_000_000));
  expect(await stamp()).not.toBe(before);
  await expect(db.verify()).rejects.toMatchObject({ fault: 'damaged' });
  fs.rmSync(file);
  await expectWithdrawn('missing', 'files of the backup');
  expect(await db.backUp()).toMatch(/F$/);
});

test('in a large repository new segments are found, also if another folder sorts last', async () => {
  const [wal] = filesIn(share, /reknit-\d+\/\d+-1$/) as [string];
  const [first, last] = [join(wal, '0'.repeat(16)), join(wal, '0000000100000FFF')];
  fs.mkdirSync(first);
  for (let at = 0; at < 2001; at++) fs.writeFileSync(join(first, `${at}`), '');
  for (const _ of [1, 2, 3]) await db.expectStored();
  fs.renameSync(first, last);
  for (const _ of [1, 2]) await db.expectStored();
  fs.rmSync(last, { recursive: true });
});

test('a host with a folder of its own fails the trial', async () => {
  const to = join(db.directory, 'unshared');
  db.other.reopen({ backup: { ...db.settings, to } });
  await expect(db.verify()).rejects.toMatchObject(failure('storage-away', 'the same share on every host'));
  execFileSync('cp', ['-a', share, to]);
  await expect(db.verify()).rejects.toMatchObject(failure('missing', 'all hosts share'));
  db.declare();
});

test('a full place is reported, and a backup leaves room for the WAL', async () => {
  const labels = filesIn(share, /\d[FD]$/);
  const free = fill(share, 0);
  await expect(db.backup.mark(call)).rejects.toMatchObject(failure('storage-full', 'free some space'));
  free();
  await primary.sql('create table large as select sha512(n::text::bytea) from generate_series(1, 110000) n');
  await db.backup.mark(call);
  fill(share, 9 * MB);
  await expect(db.backUp('full')).rejects.toMatchObject({ fault: 'storage-full' });
  expect(filesIn(share, /\d[FD]$/)).toEqual(labels);
  await primary.sql('drop table large');
  await db.expectStored();
});

test('a restore without room is refused, and a cancelled one leaves nothing', async () => {
  const into = join(disk, 'copy');
  const free = fill(disk, 60 * MB);
  for (const target of [{ into }, { generation: 1 }])
    await expect(db.backup.restore({ target }, call)).rejects.toMatchObject(failure('scratch-full', 'needs .* MB'));
  free();
  const aborter = new AbortController();
  const running = (): string[] => findProcesses((pid) => commandLineOf(pid).includes(into)).map(commandLineOf);
  const seen: string[] = [];
  const onProgress = (text: string): void => {
    if (/100 %|replaying/.test(text)) seen.push(...running());
    if (text.startsWith('replaying')) aborter.abort();
  };
  await expect(db.backup.restore({ target: { into } }, { signal: aborter.signal, onProgress })).rejects.toThrow(/cancelled/);
  expect(seen.join()).toContain('archive-get');
  expect(seen.join()).not.toContain(KEY);
  expect([running(), filesIn(disk, /^copy|restored$/)]).toEqual([[], []]);
});

test('an exchange through another disk can be interrupted in each copy, and keeps the old data and the volume of the WAL', async () => {
  const [scratch, volume, wal] = [join(db.directory, 'scratch'), join(disk, 'volume'), join(primary.data, 'pg_wal')];
  await primary.stopObserved();
  fs.renameSync(wal, volume);
  fs.symlinkSync(volume, wal);
  db.declare({ scratch });
  await db.restart();
  await db.backUp();
  const [{ at, rows }, before] = [await db.write(), await primary.dataset()];
  await db.write();
  await db.expectStored();
  const free = fill(disk, 68 * MB);
  const { dataset } = await db.backup.restore({ to: at, target: { generation: Date.now() } }, call);
  await primary.stopObserved();
  for (const [target, left] of [
    [scratch, before],
    [disk, ''],
  ]) {
    const aborter = new AbortController();
    const onProgress = (text: string): void => (text.includes(` to ${target}`) ? aborter.abort() : undefined);
    await expect(primary.driver.installRestored!(dataset, { signal: aborter.signal, onProgress })).rejects.toThrow('cancelled');
    expect(await primary.dataset()).toBe(left);
  }
  await primary.reopen().installRestored!(dataset, call);
  await db.restart();
  expect([(await primary.sql('select id from t order by 1')).join('\n'), fs.realpathSync(wal)]).toEqual([rows, volume]);
  const [old] = filesIn(scratch, /^[^/]+\/[^/]+replaced-\w+$/) as [string];
  expect([datasetOf(old), fs.realpathSync(join(old, 'pg_wal'))]).toEqual([
    before,
    expect.stringContaining('volume/reknit-replaced'),
  ]);
  await db.backup.discard('replaced', call);
  expect(filesIn(scratch)).toHaveLength(1);
  free();
  await db.backUp();
});

test('near a full disk the backlog of a hanging archive is dropped, and the gap is reported until the next backup', async () => {
  const release = hang();
  await writeWal(40);
  expect((await primary.inspect()).problems).toEqual([]);
  const first = basename(queue()[0]!, '.ready');
  const free = fill(disk, 60 * MB);
  expect((await primary.inspect()).problems).toEqual([expect.stringMatching(`has a gap.*${first}`)]);
  await eventually(() => fs.statfsSync(disk).bavail * 4096).toBeGreaterThan(90 * MB);
  free();
  await db.fillSegment();
  expect((await primary.stopObserved()).position).toBeDefined();
  release();
  primary.reopen();
  await db.restart();
  await db.backup.mark(call);
  await expectWithdrawn('missing', first);
  expect((await primary.inspect()).problems).toHaveLength(1);
  await db.backUp();
  await db.expectStored();
  expect((await primary.inspect()).problems).toEqual([]);
});

test('a server whose backlog has filled its disk can start again', async () => {
  fs.chmodSync(share, 0);
  await writeWal(50);
  await primary.sql('checkpoint');
  await expect(db.survey()).rejects.toMatchObject(failure('storage-denied', "server's user"));
  await primary.stop('SIGKILL');
  fill(disk, 0);
  await primary.reaches({ fault: undefined });
  fs.chmodSync(share, 0o700);
  await db.restart();
  expect((await primary.inspect()).problems).toEqual([expect.stringContaining('has a gap')]);
});

test("the repository of somebody else's pgBackRest is left alone", async () => {
  const to = primary.makeDirectory('theirs');
  primary.makeDirectory('theirs/archive/main');
  const previous = primary.settings;
  db.declare({ to });
  for (const act of [() => primary.driver.reload!(previous, call), () => db.backUp()])
    await expect(act()).rejects.toMatchObject(failure('other-cluster', 'main'));
  expect(filesIn(to)).toHaveLength(2);
});

test('a reload moves the backup to S3, where it survives an outage and is restored', async () => {
  const authority = await testAuthority(db.directory);
  const s3 = await startS3(join(db.directory, 's3'), await authority.issue('s3'));
  onTestFinished(() => s3.kill());
  const [envFile, previous] = [join(db.directory, 's3.env'), primary.settings];
  fs.writeFileSync(envFile, S3_ENV_FILE.replace('secret', 'mistake'));
  db.declare({ to: 's3://backups/shop/db', endpoint: s3.endpoint, envFile });
  await expect(db.survey()).rejects.toMatchObject(failure('bad-setting', 'caFile:'));
  db.declare({ caFile: authority.caFile });
  await expect(db.survey()).rejects.toMatchObject(failure('storage-denied', 'credentials'));
  fs.writeFileSync(envFile, S3_ENV_FILE);
  expect(await primary.driver.reload!(previous, call)).toBe('done');
  await db.backUp();
  await s3.kill();
  const { at, rows } = await db.write();
  await db.fillSegment();
  await expect(db.survey()).rejects.toMatchObject({ fault: 'storage-away' });
  await s3.start();
  expect((await backupOf(db.spare).survey(call)).place).toBe((await db.expectStored()).place);
  expect(await db.rowsAt(at)).toBe(rows);
  expect(primary.log).not.toContain(S3_CREDENTIALS.AWS_SECRET_ACCESS_KEY);
});

test("the backlog of a user's archive_command is never dropped", async () => {
  await primary.sql("alter system set archive_command = 'false'");
  await primary.sql('alter system set archive_mode = on');
  await db.restart();
  await writeWal(40);
  await primary.sql('checkpoint');
  const queued = queue();
  fill(disk, 20 * MB);
  await primary.inspect();
  await primary.stop('SIGKILL');
  await primary.observe();
  expect(queued.length).toBeGreaterThan(39);
  expect(queue()).toEqual(expect.arrayContaining(queued));
});
