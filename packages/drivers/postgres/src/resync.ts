// Makes stopped data a copy of the primary's: by pg_rewind in place, or by pg_basebackup into a new directory.
import { randomBytes } from 'node:crypto';
import { basename, join } from 'node:path';
import type { Millis } from '@reknit/base';
import { describeSavedTail, hasOtherDisk, hasRoomForTail, moveAsidesOut, pathTo, shortage } from '@reknit/databases';
import { isClearedBy } from '@reknit/failover';
import { guardedFs as fs, listDirectory, readText } from '@reknit/linux/guarded-fs';
import type { Call, Peer } from '@reknit/model';
import { saveUnarchived } from './archive/queue.js';
import { cleanAlterSystem, parametersFor, passwordFile, writePasswords, writeSettings } from './configuration.js';
import {
  datasetOf,
  incarnationOf,
  majorOf,
  readControl,
  refuseMountPoint,
  renewIncarnation,
  rewindMark,
} from './data-directory.js';
import { describeSetAside, hasDoubtfulCommit } from './doubtful-tail.js';
import { type Layout, removeTree, sizeText } from './layout.js';
import { missingWalFile } from './missing-wal.js';
import { connectionString, REPLICATION_USER, type User } from './names.js';
import { askSource, fileReaderAt, type Source, withRemote } from './remote.js';
import { hasRoomFor, removeData, replaceData } from './replace-data.js';
import { checkpointStatement } from './roles.js';
import { runSingleUser } from './single-user.js';
import type { Site } from './site.js';
import {
  hasLinkedTablespace,
  isPlaced,
  placedTablespaces,
  requireUnusedPaths,
  sharesMachine,
  TABLESPACES,
  type Tablespace,
} from './tablespaces.js';
import {
  contains,
  deadEnds,
  findTimeline,
  forgetTimeline,
  hasClash,
  type Lineage,
  readLineage,
  segmentStart,
  tipOf,
} from './timelines.js';
import { type ControlData, readControlData, ToolFailure, type ToolOptions } from './tools.js';
import { isWritten, readRecords, UnreadWal } from './wal-dump.js';
import { settleWalVolume, withWalVolume } from './wal-volume.js';

const CHECKPOINT_MS: Millis = 30 * 60_000;
const MEASURE_MS: Millis = 60_000;
/** A clone also needs room for the WAL that is written meanwhile. */
export const CLONE_MARGIN = { share: 0.1, segments: 4 } as const;

export interface Resync {
  readonly site: Site;
  readonly from: Peer;
  readonly dataset: string;
  readonly call: Call;
}

async function begin({ site, from, dataset, call }: Resync): Promise<Source> {
  const { layout } = site;
  refuseMountPoint(layout);
  await site.claim();
  const own = fs.existsSync(rewindMark(layout)) ? dataset : (datasetOf(layout.data) ?? dataset);
  if (own !== dataset)
    throw new Error(`${layout.data} holds another cluster (${own}, not ${dataset}): move it away, or correct  data:`);
  requireCleared(layout, call);
  writePasswords(site);
  await settleWalVolume(layout);
  const source = await askSource(site, from, dataset, call);
  await saveUnarchived(layout, source, call);
  return source;
}

/** A volume may be mounted at any moment of a long copy. */
function requireCleared(layout: Layout, { clearance }: Call): void {
  const dataset = fs.existsSync(rewindMark(layout)) ? undefined : datasetOf(layout.data);
  if (clearance && dataset && !isClearedBy(clearance, { data: 'present', dataset, incarnation: incarnationOf(layout) }))
    throw new Error(`other data have appeared in ${layout.data}, and are compared with the primary's first`);
}

/**
 * The source gives up on a copy that is silent for a minute. The replicas' shorter limit would throw hours of work away for one
 * stall of a saturated link or disk. The sender of the files minds only the limit of TCP.
 */
const SESSION_SETTINGS = [
  'synchronous_commit=local',
  'default_transaction_read_only=off',
  'wal_sender_timeout=60s',
  'tcp_user_timeout=60s',
];
/** The source's request for an answer waits behind all WAL that is on its way, so the copy must answer unasked. */
const ANSWER_OFTEN = '--status-interval=1';

const loginAs = (user: User, { site, from }: Resync): string =>
  connectionString({
    ...parametersFor(from, pathTo(site.instance, from)),
    user,
    dbname: 'postgres',
    passfile: passwordFile(site.layout),
    connect_timeout: 10,
    // These find a source whose machine is gone within half a minute.
    keepalives_idle: 10,
    keepalives_interval: 5,
    keepalives_count: 3,
    tcp_user_timeout: 30_000,
    options: SESSION_SETTINGS.map((setting) => `-c ${setting}`).join(' '),
  });

const reportingTo = ({ onProgress }: Call): ToolOptions => ({
  onOutput(text) {
    const [, done, total] = [...text.matchAll(/(\d+)\/(\d+) kB/g)].at(-1) ?? [];
    if (total !== undefined) onProgress(`copied ${sizeText(Number(done) * 1024)} of ${sizeText(Number(total) * 1024)}`);
  },
});

export async function clone(resync: Resync): Promise<'done' | 'keep'> {
  const { site, from, call } = resync;
  const { layout } = site;
  const source = await begin(resync);
  const tools = site.tools(call, source.major);
  const { bytes, placed } = await withRemote(site, from, { user: REPLICATION_USER, as: 'wal-sender', call }, async (session) => {
    const limit = { signal: call.signal, withinMs: MEASURE_MS };
    const tablespaces = await session.query<Tablespace>(TABLESPACES, limit);
    requireUnusedPaths(
      layout,
      tablespaces.filter((each) => !isPlaced(each)),
    );
    const size = await session.one<{ bytes: number }>(
      'select sum(pg_database_size(oid))::float8 as bytes from pg_database',
      limit,
    );
    return { ...size, placed: tablespaces.filter(isPlaced) };
  });
  const need = {
    bytes: bytes * (1 + CLONE_MARGIN.share) + CLONE_MARGIN.segments * source.segmentBytes,
    purpose: `a clone of ${from.name}`,
  };
  const options = ['--wal-method=stream', '--checkpoint=fast', '--no-manifest', '--no-password', '--progress', ANSWER_OFTEN];
  await removeTree(layout.staging);
  const replaced = layout.asides('replaced');
  if (replaced.length > 0 && hasOtherDisk(layout) && shortage(layout.data, need.bytes) !== undefined)
    await moveAsidesOut(layout, replaced, call);
  const kept = (await hasDoubtfulCommit(site, call)) ? layout.newAside('kept') : undefined;
  if (!hasRoomFor(layout, need)) {
    if (kept !== undefined) return 'keep';
    if (call.clearance?.isDiscarded === true && fs.existsSync(layout.data)) {
      requireCleared(layout, call);
      await removeData(layout);
    }
  }
  const copy = async (staging: string): Promise<void> => {
    const args = ['-D', staging, '-d', loginAs(REPLICATION_USER, resync), ...options];
    await withOwnTablespaces(layout, placed, (mappings) =>
      withWalVolume(layout, (forWal) => tools.run('pg_basebackup', [...args, ...mappings, ...forWal], reportingTo(call))),
    );
    if (datasetOf(staging) !== resync.dataset) throw new Error(`${from.name} has become another cluster`);
    requireCleared(layout, call);
    if (kept !== undefined) call.page?.(describeSetAside(kept));
  };
  await replaceData(layout, need, copy, kept);
  await settleWalVolume(layout);
  return 'done';
}

/** Gives a clone its own directory for the tablespaces that a restore has placed. @param copy gets the options of pg_basebackup */
async function withOwnTablespaces(
  layout: Layout,
  placed: readonly Tablespace[],
  copy: (mappings: readonly string[]) => Promise<void>,
): Promise<void> {
  if (placed.length === 0) return await copy([]);
  const own = placedTablespaces(layout, randomBytes(4).toString('hex'));
  const escaped = (path: string): string => path.replaceAll('=', '\\=');
  layout.makeDirectory(own);
  try {
    await copy(placed.map(({ path }) => `--tablespace-mapping=${escaped(path)}=${escaped(join(own, basename(path)))}`));
  } catch (error) {
    await removeTree(own);
    throw error;
  }
}

export async function rewind(resync: Resync): Promise<'done' | 'needs-clone'> {
  const { site, call } = resync;
  const { layout } = site;
  const source = await begin(resync);
  const isUnfinished = [rewindMark(layout), layout.inData('backup_label')].some((file) => fs.existsSync(file));
  if (isUnfinished || readControl(layout.data) === undefined || majorOf(layout.data) !== source.major) return 'needs-clone';
  if (await hasDoubtfulCommit(site, call)) return 'needs-clone';
  const tools = site.tools(call);
  const control = await readControlData(tools, layout.data);
  const { reached } = control;
  const own = readLineage(layout, reached.timeline);
  const fork = forkBetween(own, source.lineage);
  await saveWal(resync, { from: fork, to: reached.offset, segmentBytes: source.segmentBytes });
  if (hasClash(own, source.lineage) || control.field('wal_log_hints setting') !== 'on') return 'needs-clone';
  if (fork < source.oldest) return 'needs-clone';
  if (contains(source.lineage, tipOf(own), reached.offset) && (await endsBefore(resync, control, fork))) {
    if (reached.offset < source.oldest || reached.offset > source.flushed) return 'needs-clone';
    if (missingWalFile(reached, listDirectory(layout.wal), source) !== undefined) return 'needs-clone';
    // The data have not diverged. They only headed for a timeline that was given up.
    renewIncarnation(layout);
    for (const number of deadEnds(layout, reached.timeline, source.lineage)) forgetTimeline(layout, number);
    return 'done';
  }
  if (await wouldChangeTablespaces(resync)) return 'needs-clone';
  const user = await fileReaderAt(site, resync.from, call);
  writePasswords(site, user);
  await checkpointSource(resync, source, user);
  requireCleared(layout, call);
  renewIncarnation(layout);
  layout.write(rewindMark(layout), '');
  try {
    call.onProgress('finishing recovery');
    layout.remove(layout.inData('standby.signal'));
    cleanAlterSystem(site);
    writeSettings(site, { data: layout.data, control });
    // This ends with a checkpoint on the last timeline, which is where pg_rewind looks. It must remove no WAL.
    await runSingleUser(tools, layout, { data: layout.data, statements: [], settings: ['wal_keep_size=1TB'] });
    const options = ['--source-server', loginAs(user, resync), '--no-ensure-shutdown', '--progress'];
    await tools.run('pg_rewind', ['-D', layout.data, ...options], reportingTo(call));
  } catch (error) {
    if (!(error instanceof ToolFailure)) throw error;
    call.onProgress(error.message);
    return 'needs-clone';
  }
  if (!canReplay(layout)) return 'needs-clone';
  layout.remove(rewindMark(layout));
  return 'done';
}

/** A rewind changes the files of the tablespaces of both sides in place, and on one machine they are those of the primary. */
async function wouldChangeTablespaces({ site, from, call }: Resync): Promise<boolean> {
  if (!sharesMachine(site)) return false;
  const ofSource = await withRemote(site, from, { user: REPLICATION_USER, as: 'wal-sender', call }, (session) =>
    session.query(TABLESPACES, { signal: call.signal, withinMs: MEASURE_MS }),
  );
  return ofSource.length > 0 || hasLinkedTablespace(site.layout);
}

/** Returns where the last common timeline ends for one of them. That is infinite if both are still on it. */
function forkBetween(own: Lineage, other: Lineage): number {
  const common = own.findLast((timeline) => findTimeline(other, timeline) !== undefined);
  if (common === undefined) return 0;
  return Math.min(...[common, findTimeline(other, common)].map((each) => each?.end ?? Number.POSITIVE_INFINITY));
}

/** Whether the WAL is proven to have no record from this offset on. pg_control does not say where it ends. */
async function endsBefore(job: Resync, { reached: { timeline }, segmentBytes }: ControlData, from: number): Promise<boolean> {
  if (!Number.isFinite(from)) return true;
  let hasRecord = false;
  try {
    await readRecords(job, { timeline, from, segmentBytes, recordsMax: 1 }, () => (hasRecord = true));
    return !hasRecord;
  } catch (error) {
    if (error instanceof UnreadWal) return false;
    throw error;
  }
}

/** pg_rewind reads the source's timeline from its last checkpoint, which may be older than the promotion. */
function checkpointSource({ site, from, call }: Resync, { lineage, major }: Source, user: User): Promise<void> {
  const limit = { signal: call.signal, withinMs: CHECKPOINT_MS };
  return withRemote(site, from, { user, as: 'wal-sender', call }, async (session) => {
    const { timeline } = await session.one<{ timeline: number }>(
      'select timeline_id as timeline from pg_control_checkpoint()',
      limit,
    );
    if (timeline === tipOf(lineage).number) return;
    call.onProgress(`waiting for a checkpoint of ${from.name}`);
    await session.query(checkpointStatement(major), limit);
  });
}

export const savedWal = (layout: Layout): string => layout.inOwn('rewound-wal');

/** Keeps the WAL that the rewind removes and nobody else has: that after the fork, and what waits for the archive. */
async function saveWal(
  { site: { layout }, call }: Resync,
  { from, to, segmentBytes }: Record<'from' | 'to' | 'segmentBytes', number>,
): Promise<void> {
  const segments = listDirectory(layout.wal).filter((name) => /^[0-9A-F]{24}$/.test(name));
  const isAfterFork = (name: string): boolean => {
    const start = segmentStart(name, segmentBytes);
    return start + segmentBytes > from && (start <= to || isWritten(join(layout.wal, name), start));
  };
  const names = segments.filter(
    (name) => isAfterFork(name) || fs.existsSync(join(layout.wal, 'archive_status', `${name}.ready`)),
  );
  if (!names.some(isAfterFork)) return;
  const saved = savedWal(layout);
  await removeTree(saved);
  if (!hasRoomForTail(saved, names.length * segmentBytes)) return;
  layout.makeDirectory(saved);
  for (const name of names) await fs.promises.copyFile(join(layout.wal, name), join(saved, name), layout.ids);
  call.tell?.(describeSavedTail(saved));
}

/** Recovery begins at the last common checkpoint. Without a label, pg_rewind has changed nothing. */
function canReplay(layout: Layout): boolean {
  const first = /^START WAL LOCATION: .*\(file [0-9A-F]{8}(\w+)\)/m.exec(readText(layout.inData('backup_label')))?.[1];
  return first !== undefined && listDirectory(layout.wal).some((name) => name.endsWith(first));
}
