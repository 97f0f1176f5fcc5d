// Restores a backup into a directory, and replays a chain on it. Trials, side copies and restores in place all take this path.
import { join } from 'node:path';
import { BackupError } from '@reknit/backup/files';
import { HOME_FILE, shortage, USE_SCRATCH } from '@reknit/databases';
import { readSettings, settingsText } from '../config-file.js';
import { inheritable } from '../configuration.js';
import { GENERATION_FILE, readControl } from '../data-directory.js';
import { historyFile, lsnText, parseLineage, segmentStart, tipOf, withNextMark } from '../timelines.js';
import { type BaseBackup, type Chain, roomFor } from './chains.js';
import { type WalFetcher, withWalFetcher } from './fetch-wal.js';
import { lastCommitBefore } from './last-commit.js';
import { copyFiles, type PlaceJob } from './pgbackrest.js';
import { stanzaOf } from './place.js';
import type { Repository } from './repository.js';
import { addTablespace, restoreWithTablespaces, withFixedTablespaces } from './restored-tablespaces.js';
import { whileRoomLasts } from './room.js';
import { type RestoredFiles, type Scratch, withScratchServer } from './scratch-server.js';
import { emptyPathAt, failedCreation } from './tablespace-record.js';
import { reserveNextTimeline } from './timeline-numbers.js';

const SEGMENT_LIST = 'reknit-segments';

export interface Plan {
  readonly repository: Repository;
  readonly chain: Chain;
  readonly backup: BaseBackup;
  /** An empty directory of the server's user. */
  readonly data: string;
  readonly purpose: keyof typeof BY_PURPOSE;
  /** A moment, a restore point, or the end of the chain, which must lie after an offset. */
  readonly target: { readonly time: number } | { readonly name: string } | { readonly beyond: number };
}

const BY_PURPOSE = {
  'a test restore': { fsync: 'off' },
  'a side copy': {},
  // Without a command the new timeline waits in the queue, and is archived only if these data come to serve.
  'a restore in place': { archive_mode: 'on' },
} as const;

/** The caller removes the files after a failure. @param work runs on the promoted server */
export async function recover(job: PlaceJob, plan: Plan, work: (scratch: Scratch) => Promise<void>): Promise<void> {
  const { repository, chain, backup, data, purpose } = plan;
  const { segmentBytes } = repository;
  const binaries = job.site.tools(job.call, repository.major).directory;
  const lack = shortage(data, roomFor(chain, backup, segmentBytes));
  const orScratch = purpose === 'a test restore' ? `, or ${USE_SCRATCH}` : '';
  if (lack !== undefined) throw new BackupError('scratch-full', `${purpose} ${lack}: free some space${orScratch}`);
  await whileRoomLasts(job, { path: data, fault: 'scratch-full', purpose }, async (watched) => {
    const stop = await stopSettings(watched, plan);
    await restoreFiles(watched, plan);
    await withWalFetcher(watched, { origin: repository.origin, data }, (fetcher) =>
      replay({ ...watched, data, binaries, fetcher }, plan, stop, work),
    );
  });
  requireReached(job, plan);
}

const segmentsFrom = ({ chain, repository: { segmentBytes } }: Plan, offset: number): readonly string[] =>
  chain.segments.filter((name) => segmentStart(name, segmentBytes) + segmentBytes > offset);

async function stopSettings(job: PlaceJob, plan: Plan): Promise<Readonly<Record<string, string>>> {
  const { repository, backup, target, data } = plan;
  if ('name' in target) return { recovery_target_name: target.name };
  if ('beyond' in target) return {};
  const search = { repository, segments: segmentsFrom(plan, backup.stop), micros: Math.round(target.time * 1000), parent: data };
  const offset = await lastCommitBefore(job, search);
  return offset < backup.stop ? { recovery_target: 'immediate' } : { recovery_target_lsn: lsnText(offset) };
}

async function restoreFiles(job: PlaceJob, { repository, backup, data }: Plan): Promise<void> {
  const { layout } = job.site;
  // Reknit replaces the settings of the recovery, so pgBackRest need not judge the latest timeline.
  const words = ['restore', `--stanza=${stanzaOf(repository.origin)}`, `--set=${backup.id}`, '--target-timeline=current'];
  await restoreWithTablespaces(layout, data, ({ main, tablespaces }) =>
    copyFiles(job, `restoring the backup ${backup.id}`, [...words, `--pg1-path=${main}`, `--tablespace-map-all=${tablespaces}`]),
  ).catch((error: unknown) => {
    const isFull = error instanceof BackupError && error.fault === 'storage-full';
    throw isFull ? new BackupError('scratch-full', `the disk of ${data} is full: free some space`) : error;
  });
  const alterSystem = join(data, 'postgresql.auto.conf');
  layout.write(alterSystem, settingsText(inheritable(readSettings(layout, alterSystem))));
  layout.remove(join(data, GENERATION_FILE));
  // An older backup lacks the file.
  layout.write(join(data, HOME_FILE), 'a backup\n');
}

async function replay(
  scratch: RestoredFiles & { readonly fetcher: WalFetcher },
  plan: Plan,
  stop: Readonly<Record<string, string>>,
  work: (scratch: Scratch) => Promise<void>,
): Promise<void> {
  const { site, fetcher, call, data } = scratch;
  const { repository, chain, backup, purpose } = plan;
  const segments = segmentsFrom(plan, backup.start);
  const { number } = tipOf(chain.lineage);
  const wal = join(data, 'pg_wal');
  const isInPlace = purpose === 'a restore in place';
  const history = withNextMark(
    repository.histories.get(number) ?? '',
    isInPlace ? { beganAt: Date.now(), isRestored: true } : {},
  );
  site.layout.write(join(wal, historyFile(number)), history);
  if (isInPlace) reserveNextTimeline(site, wal, number);
  const toFetch = new Set(segments);
  const writeList = (): void => site.layout.write(join(data, SEGMENT_LIST), `${[...toFetch].join('\n')}\n`);
  writeList();
  const settings = {
    ...BY_PURPOSE[purpose],
    // PostgreSQL would take an abandoned timeline's segment for a missing one, and any code below 126 for the end of the WAL.
    restore_command: `grep -qxF %f ${SEGMENT_LIST} || exit 1; ${fetcher.command} || exit 255`,
    recovery_target_timeline: `${number}`,
    ...stop,
  };
  const onOutput = (text: string): void => {
    const name = /restored log file "(\w{24})"/.exec(text)?.[1];
    if (name !== undefined) call.onProgress(`replaying WAL: segment ${segments.indexOf(name) + 1} of at most ${segments.length}`);
  };
  const mend = async (log: string): Promise<boolean> => {
    const offset = failedCreation(log);
    const fetched = { directory: wal, lineage: chain.lineage, segmentBytes: repository.segmentBytes };
    const created = offset === undefined ? undefined : await emptyPathAt(fetched, offset);
    if (created === undefined) return false;
    addTablespace(site.layout, data, created.oid);
    // The server then reads the changed segments from its own pg_wal.
    for (const name of created.segments) toFetch.delete(name);
    writeList();
    return true;
  };
  await withFixedTablespaces(data, () => withScratchServer(scratch, { settings, env: fetcher.env, onOutput, mend }, work));
  site.layout.remove(join(data, SEGMENT_LIST));
}

/** Without a target, PostgreSQL takes a damaged record for the end of the WAL. */
function requireReached({ site, place }: PlaceJob, { data, target }: Plan): void {
  const { timeline } = readControl(data)!.checkpoint;
  const { begin } = tipOf(parseLineage(timeline, site.layout.readText(join(data, 'pg_wal', historyFile(timeline)))));
  if ('beyond' in target && begin <= target.beyond)
    throw new BackupError(
      'damaged',
      `the WAL in ${place.to} is damaged before its last commit: choose an earlier moment with  --to`,
    );
}
