// What the backup asks of the primary: where its WAL ends, what its archiver still has to do, and a write that the place then holds.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { BackupError } from '@reknit/backup/files';
import { formatDuration, type Millis } from '@reknit/base';
import { FAILS_AFTER_MS, HANGS_AFTER_MS } from '../archive/archive.js';
import { decodeLedger } from '../archive/ledger.js';
import { type ArchiveState, readArchiveState } from '../archive/state.js';
import { isNeededForRecovery, segmentName, timelineOf } from '../archive/wal-files.js';
import { chosenSettings } from '../configuration.js';
import { signalChild } from '../data-directory.js';
import type { Layout } from '../layout.js';
import type { LocalServer } from '../local-server.js';
import { AGENT_USER } from '../names.js';
import type { Identity } from '../remote.js';
import { type Lineage, parseLsn, readLineage, tipOf } from '../timelines.js';
import { archiveCommand, lastArchiveError, notReplaced, usersArchiveSetting } from './archive-command.js';
import { explainFailure, type PlaceJob } from './pgbackrest.js';

/** A switch fills the segment and syncs it, on a disk that a backup may keep busy. */
const ANSWER_MS: Millis = 30_000;
const LOOK_EVERY_MS: Millis = 100;
/** The archiver tries a file three times before it pauses. */
const FAILURES_MAX = 3;

/** The known write is a comment on Reknit's role, which no publication and no event trigger sees. */
export const READ_KNOWN_WRITE: string = `select shobj_description(to_regrole('${AGENT_USER}'), 'pg_authid')`;

export interface ServerJob extends PlaceJob {
  readonly server: LocalServer;
}

export interface Archiver extends ArchiveState {
  readonly lineage: Lineage;
  /** The end of the WAL before the queue was read. */
  readonly flushed: number;
}

export interface KnownWrite {
  /** Its text, and the name of the restore point after it. */
  readonly name: string;
  readonly timeline: number;
  readonly offset: number;
}

/** Returns undefined unless the instance is a primary. */
export async function readArchiver(job: ServerJob): Promise<Archiver | undefined> {
  const { site, server, call } = job;
  if ((await server.statusIfUp(call, ANSWER_MS))?.isStandby !== false) return undefined;
  const { timeline, xlogpos } = (await server.query<Identity>('IDENTIFY_SYSTEM', call, ANSWER_MS))[0]!;
  const state = await readArchiveState(job, ANSWER_MS);
  return { ...state, lineage: readLineage(site.layout, Number(timeline)), flushed: parseLsn(xlogpos) };
}

/** @throws unless the instance is a primary that archives to the place */
export async function requireArchiver(job: ServerJob): Promise<Archiver> {
  const archiver = await readArchiver(job);
  if (archiver === undefined)
    throw new Error(`${job.site.instance.self.subject} is not the primary now: try again when one serves`);
  const refusal = whyNotArchiving(job, archiver);
  if (refusal !== undefined) throw refusal;
  return archiver;
}

export function whyNotArchiving({ site }: PlaceJob, { mode, command }: Archiver): BackupError | undefined {
  const setting = usersArchiveSetting(chosenSettings(site));
  if (setting !== undefined) return new BackupError('bad-setting', notReplaced(setting));
  if (mode === 'on' && command === archiveCommand(site.layout)) return undefined;
  return new BackupError(
    'bad-setting',
    `the server does not archive its WAL for the backup: undo any ALTER SYSTEM of archive_mode or archive_command, and run  reknit restart ${site.instance.component}`,
  );
}

/** Whether the queue may still lack what a former primary has left. */
const awaitsTakeover = ({ ledger, segmentBytes, lineage }: Archiver): boolean =>
  (decodeLedger(ledger, segmentBytes)?.timeline ?? tipOf(lineage).number) !== tipOf(lineage).number;

/** Whether a file that the place lacks will still arrive. */
export function isUnderWay(archiver: Archiver, name: string): boolean {
  const { lineage, flushed, segmentBytes, queued } = archiver;
  const { number } = tipOf(lineage);
  if (queued.includes(name)) return true;
  return timelineOf(name) === number
    ? name >= segmentName(number, flushed, segmentBytes)
    : awaitsTakeover(archiver) || queued.some((each) => timelineOf(each) < number);
}

const failureOf = ({ site, place }: PlaceJob): Error =>
  explainFailure(place, lastArchiveError(site.layout) || 'archive-push has failed');

const hangOf = ({ place }: PlaceJob): Error =>
  new BackupError(
    'storage-away',
    `${place.to} has taken no WAL for ${formatDuration(HANGS_AFTER_MS)}: check that it can be reached`,
  );

export function stallOf(job: PlaceJob, { failing, stalledMs }: Archiver): Error | undefined {
  if (failing !== null && stalledMs >= FAILS_AFTER_MS) return failureOf(job);
  return stalledMs >= HANGS_AFTER_MS ? hangOf(job) : undefined;
}

/** After a failure it would sleep for a minute. */
export const wakeArchiver = (layout: Layout): void => signalChild(layout, 'archiver', 'SIGUSR1');

/** Commits a known write, and waits until the archiver has passed it. */
export async function storeKnownWrite(job: ServerJob): Promise<KnownWrite> {
  const { server, call } = job;
  const { lineage, segmentBytes } = await requireArchiver(job);
  const name = `reknit-${randomBytes(8).toString('hex')}`;
  // The lock keeps another known write from coming before the restore point. It ends with the session too.
  const lock = `to_regrole('${AGENT_USER}')::oid::int, hashtext('reknit known write')`;
  await server.query(`select pg_advisory_lock(${lock}); comment on role ${AGENT_USER} is '${name}'`, call, ANSWER_MS);
  const [point] = await server.query<{ lsn: string }>(
    `select pg_create_restore_point('${name}') as lsn, pg_advisory_unlock(${lock}), pg_switch_wal()`,
    call,
    ANSWER_MS,
  );
  const write = { name, timeline: tipOf(lineage).number, offset: parseLsn(point!.lsn) };
  await untilArchived(job, segmentName(write.timeline, write.offset - 1, segmentBytes));
  return write;
}

/** It waits for as long as the archiver makes progress. */
async function untilArchived(job: ServerJob, last: string): Promise<void> {
  let progress: { readonly successes: number; readonly failures: number; readonly at: Millis } | undefined;
  for (; ; await sleep(LOOK_EVERY_MS)) {
    if (job.call.signal.aborted) throw new Error('the call was cancelled');
    const archiver = await requireArchiver(job);
    const { successes, failures, queued, failing } = archiver;
    const waiting = queued.filter((name) => isNeededForRecovery(name) && name <= last);
    if (waiting.length === 0 && !awaitsTakeover(archiver)) return;
    if (progress?.successes !== successes) {
      progress = { successes, failures, at: performance.now() };
      if (waiting.length > 1) job.call.onProgress(`archiving WAL: ${waiting.length} files to go`);
    }
    if (failures - progress.failures >= FAILURES_MAX) throw failureOf(job);
    if (performance.now() - progress.at > HANGS_AFTER_MS) throw hangOf(job);
    if (failing !== null) wakeArchiver(job.site.layout);
  }
}
