// Restores a moment into a side copy, or into data that can take the place of the instance's own.
import { join, relative } from 'node:path';
import { BackupError } from '@reknit/backup/files';
import { attempt, shellWord } from '@reknit/base';
import { describeRoute } from '@reknit/databases';
import { generationOf, originOf, type Restored, type RestoreOrder, type RestoreOutlook, withGeneration } from '@reknit/failover';
import { isClosedTo, withAncestors } from '@reknit/launch';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { writingLedger } from '../archive/ledger.js';
import { readSettings, type Values } from '../config-file.js';
import { addStandaloneSettings, SOCKET_DIRECTORY_BYTES_MAX, userSettings, valuesOf } from '../configuration.js';
import { refuseMountPoint, writeGeneration } from '../data-directory.js';
import {
  areJobsHeld,
  describeHeld,
  ENABLED_SUBSCRIPTIONS,
  holdJobs,
  keepHold,
  releaseJobs,
  WITHOUT_WORKERS,
} from '../held-jobs.js';
import { roleStatements } from '../initialize.js';
import { OWN_SUFFIX, removeTree } from '../layout.js';
import { CLONE_MARGIN } from '../resync.js';
import type { Site } from '../site.js';
import type { ServerJob } from './archiver.js';
import { backupFor, roomFor } from './chains.js';
import { whyUnusable } from './checks.js';
import { restoredDirectory, routeFor, routeOfStaged } from './directories.js';
import { keepConfiguration, keepsConfiguration } from './keep-configuration.js';
import { holdPgAgentJobs } from './pgagent.js';
import type { PlaceJob } from './pgbackrest.js';
import { type Plan, recover } from './recover.js';
import { describeTablespaces } from './restored-tablespaces.js';
import { DATABASES, type Database, listDatabases, runScript } from './scratch-client.js';
import { originLimitOf, type Scratch } from './scratch-server.js';
import type { Examined } from './stored-wal.js';
import { rangeOf, restorable } from './survey.js';

type Source = Omit<Plan, 'data' | 'purpose'> & { readonly time: number };

type Check = (scratch: Scratch) => Promise<void>;

export async function restore(job: ServerJob, repository: Examined, order: RestoreOrder): Promise<Restored> {
  const { to, target } = order;
  const source = sourceOf(job, repository, to);
  const { damage } = source.backup;
  const warnings = damage === undefined ? [] : [`${damage}, and no clean backup leads to this moment`];
  const check: Check = async (scratch) => {
    const unusable = await checkDatabases(job, scratch, order);
    warnings.push(...unusable.values());
    if ('into' in target || target.jobs === 'hold') warnings.push(...(await holdPgAgentJobs(scratch, [...unusable.keys()])));
  };
  if ('into' in target) return { ...(await restoreSideCopy(job, source, target.into, check)), warnings };
  const dataset = withGeneration(repository.origin, target.generation, target.history ?? job.place.history);
  const staged = await stage(job, source, { dataset, jobs: target.jobs }, check);
  return { ...staged, warnings: [...warnings, ...(staged.warnings ?? [])] };
}

const FATE_OF_JOBS = {
  hold: 'The data are a copy, so their subscriptions and scheduled jobs do not run. A restore with  --run-jobs  replaces a lost original.',
  run: 'The subscriptions and scheduled jobs of the data run, so their original must be gone.',
} as const;

export async function previewRestore(
  { layout, instance }: Site,
  { as, bytes, origin, jobs }: RestoreOutlook,
): Promise<readonly string[]> {
  const need = as === 'replica' ? { bytes: bytes * (1 + CLONE_MARGIN.share), stagedBytes: 0 } : { bytes, stagedBytes: bytes };
  const route = await routeFor(layout, need);
  const fate = keepsConfiguration(layout, origin) ? `stay as ${instance.self.subject} has them now` : 'are those of the backup';
  return [
    `postgresql.conf, pg_hba.conf, ALTER SYSTEM and the certificates in the data ${fate}.`,
    'Roles, their passwords and their privileges are data, so they go back to that moment.',
    'Unlogged tables come back empty, and replication slots do not come back.',
    ...(jobs === undefined ? [] : [FATE_OF_JOBS[jobs]]),
    ...describeRoute(layout, route, bytes),
  ];
}

/** @returns warnings about the databases that do not stop the restore, by their names */
async function checkDatabases(
  { server, call }: ServerJob,
  scratch: Scratch,
  { to, allowUnusable }: RestoreOrder,
): Promise<ReadonlyMap<string, string>> {
  // An interrupted DROP DATABASE may have left one long ago.
  const isStillInvalid = async ({ oid }: Database): Promise<boolean> =>
    to === undefined ||
    (await server.query<Database>(DATABASES, call).catch(() => [])).some((now) => now.oid === oid && now.isInvalid);
  const warnings = new Map<string, string>();
  call.onProgress('connecting to each database');
  for (const database of await listDatabases(scratch)) {
    const why = await whyUnusable(scratch, database);
    if (why === undefined) continue;
    const finding = `the restored database ${database.name} takes no connection (${why})`;
    if (allowUnusable !== true && !(database.isInvalid && (await isStillInvalid(database))))
      throw new Error(
        `${finding}, so nothing was changed: choose an earlier moment with  --to , or accept that with  --allow-unusable`,
      );
    warnings.set(database.name, finding);
  }
  return warnings;
}

const countOrigins = async (scratch: Scratch): Promise<number> =>
  Number((await runScript(scratch, 'select count(*) from pg_replication_origin_status'))[0]);

function settingsForStart({ layout, instance }: Site, data: string): Values {
  const inFiles = [
    ...userSettings(layout, join(data, 'postgresql.conf')),
    ...readSettings(layout, join(data, 'postgresql.auto.conf')),
  ];
  return new Map([...inFiles, ...valuesOf(instance.settings)]);
}

/** A server does not start with more replication origins than its limit, which would only show once the primary has stopped. */
function requireOriginLimit(site: Site, data: string, origins: number): void {
  const name = originLimitOf(data);
  const limit = settingsForStart(site, data).get(name) ?? (name === 'max_replication_slots' ? 20 : 10);
  if (origins > Number(limit))
    throw new BackupError(
      'bad-setting',
      `the restored data have ${origins} replication origins, and ${name} is ${limit}: raise it in  settings:`,
    );
}

function sourceOf({ place }: PlaceJob, repository: Examined, to: number | undefined): Source {
  const newest = repository.chains.at(-1);
  if (newest === undefined)
    throw new BackupError('empty', `${place.to} holds no complete backup: put its files back, or take a backup`);
  if (to === undefined) {
    const backup = backupFor(newest, Number.POSITIVE_INFINITY);
    const { time = backup.time, offset = 0 } = newest.lastCommit ?? {};
    return { repository, chain: newest, backup, time, target: { beyond: offset } };
  }
  // Only a commit at or after the moment proves that all earlier ones are stored.
  const chain = repository.chains.find((each) => each.from <= to && to <= (rangeOf(each)?.to ?? 0));
  if (chain !== undefined) return { repository, chain, backup: backupFor(chain, to), time: Math.floor(to), target: { time: to } };
  const { ranges } = restorable(repository);
  const [before, after] = [ranges.findLast((each) => each.to < to)?.to, ranges.find((each) => each.from > to)?.from];
  const text = (time: number): string => new Date(time).toISOString();
  const cures = [
    ...(before === undefined ? [] : [`choose ${text(before)} or earlier`]),
    after === undefined ? 'leave out  --to  to get all that is stored' : `choose ${text(after)} or later`,
  ];
  throw new BackupError(
    'out-of-range',
    `${place.to} does not hold the database as it was at ${text(to)}: ${cures.join(', or ')}`,
  );
}

interface Staging extends Pick<RestoreOutlook, 'jobs'> {
  readonly dataset: string;
}

/** A backup has the mark of its own day, so the database's present data know better. */
function markJobs({ layout }: Site, data: string, { dataset, jobs }: Staging): void {
  if (jobs === 'hold') holdJobs(layout, data, dataset);
  else if (jobs === 'run') releaseJobs(layout, data);
  else if (keepsConfiguration(layout, originOf(dataset))) keepHold(layout, data);
}

async function stage(job: PlaceJob, source: Source, staging: Staging, check: Check): Promise<Restored> {
  const { site } = job;
  const { layout } = site;
  const { dataset } = staging;
  refuseMountPoint(layout);
  for (const route of ['beside the data', 'through scratch'] as const) await removeTree(restoredDirectory(layout, route));
  const bytes = roomFor(source.chain, source.backup, source.repository.segmentBytes);
  const data = restoredDirectory(layout, await routeFor(layout, { bytes, stagedBytes: bytes }));
  layout.makeDirectory(data);
  try {
    let origins = 0;
    let subscriptions: readonly string[] = [];
    await recover(job, { ...source, data, purpose: 'a restore in place' }, async (scratch) => {
      await check(scratch);
      subscriptions = await runScript(scratch, ENABLED_SUBSCRIPTIONS);
      origins = await countOrigins(scratch);
      // The replicas log in with the password of today.
      await runScript(scratch, (await roleStatements(site, data)).join(';\n'));
    });
    await keepConfiguration(site, data);
    requireOriginLimit(site, data, origins);
    markJobs(site, data, staging);
    // Replay may have made the data larger than their backup.
    if (data !== restoredDirectory(layout, 'beside the data')) await routeOfStaged(layout);
    // This comes last, and marks the data as complete.
    writeGeneration(site.layout, data, dataset);
    const libraries = settingsForStart(site, data).get('shared_preload_libraries') ?? '';
    const heldJobs = areJobsHeld(site, data) ? describeHeld(site, data, { subscriptions, libraries }) : [];
    return { time: source.time, dataset, heldJobs, warnings: describeTablespaces(layout, data, generationOf(dataset)) };
  } catch (error) {
    await removeTree(data);
    throw error;
  }
}

async function restoreSideCopy(job: PlaceJob, source: Source, data: string, check: Check): Promise<Restored> {
  let origins = 0;
  requireFree(job, data);
  const existed = fs.existsSync(data);
  job.site.layout.makeDirectory(data);
  try {
    await recover(job, { ...source, data, purpose: 'a side copy' }, async (scratch) => {
      await check(scratch);
      origins = await countOrigins(scratch);
      await runScript(scratch, writingLedger(null));
    });
    addStandaloneSettings(job.site.layout, data, WITHOUT_WORKERS);
  } catch (error) {
    for (const path of existed ? fs.readdirSync(data).map((name) => join(data, name)) : [data]) await removeTree(path);
    throw error;
  }
  return { time: source.time, dataset: source.repository.origin, startCommand: startCommand(job, source, data, origins) };
}

function requireFree({ site: { layout }, place }: PlaceJob, path: string): void {
  const refuse = (why: string): BackupError =>
    new BackupError('bad-setting', `${why}: name another new or empty directory in  --into`);
  const holder = [layout.data, layout.own, layout.scratch ?? layout.own, place.root].find(
    (each) => !/^\.\.(\/|$)/.test(relative(each, path)),
  );
  if (holder !== undefined || path.startsWith(`${layout.data}${OWN_SUFFIX}`))
    throw refuse(`${path} belongs to ${holder ?? layout.data}`);
  if (fs.existsSync(path) && attempt(() => fs.readdirSync(path).length) !== 0) throw refuse(`${path} is not empty`);
  const closed = withAncestors(path)
    .slice(1)
    .find((each) =>
      isClosedTo(
        layout.uid,
        attempt(() => fs.statSync(each)),
      ),
    );
  if (closed !== undefined) throw refuse(`the server's user (uid ${layout.uid}) may not enter ${closed}`);
}

/** Like a scratch server, the copy gets neither a TCP port nor background workers. */
function startCommand({ site, call }: PlaceJob, { repository }: Source, data: string, origins: number): string {
  const sockets = Buffer.byteLength(data) > SOCKET_DIRECTORY_BYTES_MAX ? '/tmp' : data;
  const options = ['-k', sockets, '-p', '5432', '--listen_addresses=', '--archive_mode=off', '--max_worker_processes=0'];
  if (origins > 0) options.push(`--${originLimitOf(data)}=${origins}`);
  const program = join(site.tools(call, repository.major).directory, 'pg_ctl');
  const asUser = site.layout.ids === undefined ? [] : ['runuser', '-u', site.instance.launch().env.USER ?? 'postgres', '--'];
  return [...asUser, program, 'start', '-D', data, '-l', join(data, 'server.log'), '-o', options.map(shellWord).join(' ')]
    .map(shellWord)
    .join(' ');
}
