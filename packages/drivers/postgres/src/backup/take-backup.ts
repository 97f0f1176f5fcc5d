// The primary's changes to a repository: creating it, adding a backup, and removing old ones.

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BackupError } from '@reknit/backup/files';
import { attempt, type Millis } from '@reknit/base';
import { isInS3 } from '@reknit/config';
import { makeDirectory } from '@reknit/linux/guarded-fs';
import { readControl } from '../data-directory.js';
import { AGENT_USER } from '../names.js';
import { historyFile, tipOf } from '../timelines.js';
import { type Archiver, type ServerJob, storeKnownWrite } from './archiver.js';
import { backupFor, chainsOf, fullsToKeep, liesOn } from './chains.js';
import { zoneAfter } from './labels.js';
import { copyFiles, type PlaceJob, pgBackRest } from './pgbackrest.js';
import { stanzaOf } from './place.js';
import { annotationsOf, listNames, type PlaceIdentity, type Repository } from './repository.js';
import { whileRoomLasts } from './room.js';
import { LONG_SILENCE_MS, runProgram } from './run-program.js';

const FULL_EVERY_MS_MAX: Millis = 7 * 86_400_000;

const ofDatabase = ({ site }: PlaceJob, stanza: string): readonly string[] => [
  `--stanza=${stanza}`,
  `--pg1-path=${site.layout.data}`,
];

export async function createRepository(job: PlaceJob, { id }: PlaceIdentity, origin: string): Promise<void> {
  const { place, site } = job;
  const create = (stanza: string): Promise<string> =>
    pgBackRest(job, ['stanza-create', '--no-online', ...ofDatabase(job, stanza)]);
  await create(stanzaOf(origin)).catch((error: unknown) => {
    if (isInS3(place.to) || !(error instanceof BackupError && error.fault === 'storage-denied')) throw error;
    // Only the agent may be allowed to create the folder. The place has just answered, so this does not hang.
    attempt(() => makeDirectory(place.to, site.layout.ids));
    return create(stanzaOf(origin));
  });
  if (id === undefined) await create(`place-${randomBytes(8).toString('hex')}-${place.key}`);
}

interface Order {
  readonly archiver: Archiver;
  readonly repository: Repository;
  readonly isFull: boolean;
  readonly keepMs: Millis;
}

export async function takeBackup(job: ServerJob, order: Order): Promise<void> {
  const { site, place } = job;
  const stanza = stanzaOf(order.repository.origin);
  const { number } = tipOf(order.archiver.lineage);
  // PostgreSQL archives a history only when its timeline begins, which may have been before the place existed.
  if (!order.repository.histories.has(number))
    await pgBackRest(job, ['archive-push', ...ofDatabase(job, stanza), join(site.layout.wal, historyFile(number))]);
  // pgBackRest would give up on a long backlog, and would not name the cause of a failing archive.
  if (order.archiver.queued.length > 0) await storeKnownWrite(job);
  // pgBackRest takes the timeline from pg_control, and the checkpoint that follows a promotion is spread over minutes.
  if (readControl(site.layout.data)?.checkpoint.timeline !== number) {
    job.call.onProgress('waiting for a checkpoint');
    await job.server.query('checkpoint', job.call, LONG_SILENCE_MS);
  }
  if (isInS3(place.to)) await copyDatabase(job, order);
  else
    await whileRoomLasts(job, { path: place.to, fault: 'storage-full', purpose: 'the backup' }, (watched) =>
      copyDatabase(watched, order),
    ).catch(async (error: unknown) => {
      if (error instanceof BackupError && error.fault === 'storage-full') await removeUnfinished(job, order.repository);
      throw error;
    });
  // A backup counts from the next whole second. With a stored commit after that, it restores every moment from now on.
  await sleep(1001 - (Date.now() % 1000));
  await storeKnownWrite(job);
}

async function copyDatabase(job: PlaceJob, order: Order): Promise<void> {
  const { layout, instance } = job.site;
  const { origin, major } = order.repository;
  const words = [
    'backup',
    ...ofDatabase(job, stanzaOf(origin)),
    `--type=${needsFull(order) ? 'full' : 'diff'}`,
    // The real path may be too long for a socket.
    '--pg1-socket-path=/proc/self/cwd',
    `--pg1-port=${instance.self.port}`,
    `--pg1-user=${AGENT_USER}`,
    '--archive-timeout=300',
    ...['--start-fast', '--repo1-bundle', '--no-expire-auto'],
    // Temporary credentials may expire before any backup could finish.
    ...('repo1-s3-token' in job.place.options ? [] : ['--no-resume']),
  ];
  const timeouts = ['statement_timeout', ...(major >= 14 ? ['idle_session_timeout'] : [])];
  const env = {
    TZ: zoneAfter(await listNames(job, `backup/${stanzaOf(origin)}`), new Date()),
    PGOPTIONS: timeouts.map((name) => `-c ${name}=0`).join(' '),
    PGBACKREST_ANNOTATION: annotationsOf(layout, order.archiver.segmentBytes),
  };
  return copyFiles(job, 'copying the database', words, { cwd: layout.own, env });
}

/** Any other backup holds the files that have changed since the last full one, and expires with that. */
function needsFull({ isFull, keepMs, repository, archiver }: Order): boolean {
  const full = repository.backups.findLast(({ kind }) => kind === 'full');
  if (isFull || full?.hasAllFiles !== true || !liesOn(archiver.lineage, full)) return true;
  return Date.now() - full.time >= Math.min(FULL_EVERY_MS_MAX, keepMs / 2);
}

/** The next backup would remove it too, but the WAL needs the space now. */
async function removeUnfinished(job: PlaceJob, { origin, backups }: Repository): Promise<void> {
  const folder = `backup/${stanzaOf(origin)}`;
  const labels = (await listNames(job, folder)).filter(
    (name) => /^\d{8}-[\w-]+$/.test(name) && !backups.some(({ id }) => id === name),
  );
  for (const label of labels)
    if (!(await listNames(job, `${folder}/${label}`)).includes('backup.manifest'))
      await runProgram(job, ['rm', '-rf', join(job.place.to, folder, label)], { silenceMs: LONG_SILENCE_MS });
}

export async function expireBackups(
  job: PlaceJob,
  repository: Repository,
  { before, verified }: { readonly before: number; readonly verified: string },
): Promise<void> {
  const chains = chainsOf(repository);
  const proven = chains.flatMap(({ backups }) => backups).find(({ id }) => id === verified);
  if (proven === undefined) return;
  const current = chains.filter((_, at) => (chains[at + 1]?.from ?? Number.POSITIVE_INFINITY) > before);
  const clean = chains.flatMap(({ backups }) => backups).findLast(({ damage }) => damage === undefined) ?? proven;
  const count = fullsToKeep(repository, [
    proven,
    clean,
    ...current.map((chain) => backupFor(chain, Math.max(before, chain.from))),
  ]);
  if (count >= repository.backups.filter(({ kind }) => kind === 'full').length) return;
  const words = [
    'expire',
    `--stanza=${stanzaOf(repository.origin)}`,
    `--repo1-retention-full=${count}`,
    '--repo1-retention-history=0',
  ];
  await pgBackRest(job, words, { silenceMs: LONG_SILENCE_MS });
}
