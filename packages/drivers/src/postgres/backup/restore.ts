// Restores a moment into a side copy, or into data that can take the place of the instance's own.
import { join, relative } from 'node:path';
import { BackupError } from '@reknit/backup/files';
import { attempt, shellWord } from '@reknit/base';
import { type Restored, type RestoreOrder, withGeneration } from '@reknit/recovery';
import { guardedFs as fs } from '../../files/guarded-fs.js';
import { isClosedTo, withAncestors } from '../../process/start-obstacle.js';
import { writingLedger } from '../archive/ledger.js';
import { SOCKET_DIRECTORY_BYTES_MAX } from '../configuration.js';
import { refuseMountPoint, writeGeneration } from '../data-directory.js';
import { roleStatements } from '../initialize.js';
import { OWN_SUFFIX, removeTree } from '../layout.js';
import { backupFor } from './chains.js';
import { restoredDirectory } from './directories.js';
import type { PlaceJob } from './pgbackrest.js';
import { type Plan, recover } from './recover.js';
import { runScript } from './scratch-server.js';
import type { Examined } from './stored-wal.js';
import { rangeOf, restorable } from './survey.js';

type Source = Omit<Plan, 'data' | 'purpose'> & { readonly time: number };

export function restore(job: PlaceJob, repository: Examined, { to, target }: RestoreOrder): Promise<Restored> {
  const source = sourceOf(job, repository, to);
  if ('into' in target) return restoreSideCopy(job, source, target.into);
  return stage(job, source, withGeneration(repository.origin, target.generation, target.history ?? job.place.history));
}

function sourceOf({ place }: PlaceJob, repository: Examined, to: number | undefined): Source {
  const newest = repository.chains.at(-1);
  if (newest === undefined)
    throw new BackupError('empty', `${place.to} holds no complete backup: put its files back, or take a backup`);
  if (to === undefined) {
    const backup = newest.backups.at(-1)!;
    const { time = backup.time, offset = 0 } = newest.lastCommit ?? {};
    return { repository, chain: newest, backup, time, target: { beyond: offset } };
  }
  // Recovery stops before the first commit at or after its target, so it needs such a commit.
  const chain = repository.chains.find((each) => each.from <= to && to <= (rangeOf(each)?.to ?? 0));
  if (chain !== undefined) return { repository, chain, backup: backupFor(chain, to), time: to, target: { time: to } };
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

async function stage(job: PlaceJob, source: Source, dataset: string): Promise<Restored> {
  const { site, call } = job;
  const data = restoredDirectory(site.layout);
  refuseMountPoint(site.layout);
  await removeTree(data);
  site.layout.makeDirectory(data);
  try {
    // The replicas log in with the password of today.
    await recover(job, { ...source, data, purpose: 'a restore in place' }, async (scratch) => {
      await runScript(scratch, roleStatements(site, data, call).join(';\n'));
    });
    // This comes last, and marks the data as complete.
    writeGeneration(site.layout, data, dataset);
  } catch (error) {
    await removeTree(data);
    throw error;
  }
  return { time: source.time, dataset };
}

async function restoreSideCopy(job: PlaceJob, source: Source, data: string): Promise<Restored> {
  requireFree(job, data);
  const existed = fs.existsSync(data);
  job.site.layout.makeDirectory(data);
  try {
    await recover(
      job,
      { ...source, data, purpose: 'a side copy' },
      async (scratch) => void (await runScript(scratch, writingLedger(null))),
    );
  } catch (error) {
    for (const path of existed ? fs.readdirSync(data).map((name) => join(data, name)) : [data]) await removeTree(path);
    throw error;
  }
  return { time: source.time, dataset: source.repository.origin, startCommand: startCommand(job, source, data) };
}

function requireFree({ site: { layout }, place }: PlaceJob, path: string): void {
  const refuse = (why: string): BackupError =>
    new BackupError('bad-setting', `${why}: name another new or empty directory in  --into`);
  const holder = [layout.data, layout.own, place.root].find((each) => !/^\.\.(\/|$)/.test(relative(each, path)));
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
function startCommand({ site, call }: PlaceJob, { repository }: Source, data: string): string {
  const sockets = Buffer.byteLength(data) > SOCKET_DIRECTORY_BYTES_MAX ? '/tmp' : data;
  const options = ['-k', sockets, '-p', '5432', '--listen_addresses=', '--archive_mode=off', '--max_worker_processes=0'];
  const program = join(site.tools(call, repository.major).directory, 'pg_ctl');
  const asUser = site.layout.ids === undefined ? [] : ['runuser', '-u', site.instance.launch().env.USER ?? 'postgres', '--'];
  return [...asUser, program, 'start', '-D', data, '-l', join(data, 'server.log'), '-o', options.map(shellWord).join(' ')]
    .map(shellWord)
    .join(' ');
}
