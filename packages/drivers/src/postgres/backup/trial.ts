// A trial restore: the newest backup is brought up to a known write, which is read back. Then the data are checked.
import { join } from 'node:path';
import { BackupError } from '@reknit/backup/files';
import { guardedFs as fs } from '../../files/guarded-fs.js';
import { removeTree } from '../layout.js';
import { tipOf } from '../timelines.js';
import { ToolFailure } from '../tools.js';
import { type KnownWrite, READ_KNOWN_WRITE } from './archiver.js';
import { chainsOn } from './chains.js';
import { trialDirectory } from './directories.js';
import type { PlaceJob } from './pgbackrest.js';
import { recover } from './recover.js';
import type { Repository } from './repository.js';
import { runClient, runScript, type Scratch } from './scratch-server.js';

const REPORT_CHARACTERS_MAX = 300;

export const tokenOf = ({ name, timeline, offset }: KnownWrite): string => `${name}.${timeline}.${offset}`;

/** @returns the id of the backup */
export async function runTrial(
  job: PlaceJob,
  repository: Repository,
  { token, query }: { readonly token: string; readonly query: string | undefined },
): Promise<string> {
  const { layout, instance } = job.site;
  const [name = '', timeline, offset] = token.split('.');
  const lineage = repository.lineages.find((each) => tipOf(each).number === Number(timeline));
  const chain = lineage && chainsOn(lineage, repository).find(({ end }) => end >= Number(offset));
  const backup = chain?.backups.findLast(({ stop }) => stop < Number(offset));
  if (chain === undefined || backup === undefined)
    throw new BackupError(
      'missing',
      `${instance.self.subject} finds no backup in ${job.place.to} that leads to the primary's latest write: check that all hosts share that place, and take a new backup`,
    );
  const data = trialDirectory(layout);
  await removeTree(data);
  layout.makeDirectory(data);
  try {
    await recover(job, { repository, chain, backup, data, purpose: 'a trial restore', target: { name } }, async (scratch) => {
      if ((await runScript(scratch, READ_KNOWN_WRITE)) !== name)
        throw new BackupError('damaged', `a restore of ${backup.id} lacks the known write: take a new backup`);
      await checkStructure(scratch);
      if (query !== undefined) await checkQuery(scratch, query);
    });
  } finally {
    await removeTree(data);
  }
  return backup.id;
}

/** PostgreSQL 13 has no pg_amcheck, and some systems package its extension separately. */
async function checkStructure(scratch: Scratch): Promise<void> {
  if (!fs.existsSync(join(scratch.binaries, 'pg_amcheck'))) return;
  if ((await runScript(scratch, "select 1 from pg_catalog.pg_available_extensions where name = 'amcheck'")) === '') return;
  scratch.call.onProgress('checking tables and indexes');
  const { code, output, errors } = await runClient(scratch, 'pg_amcheck', [
    '--all',
    '--install-missing',
    '--exclude-database=template1',
  ]);
  if (code === 0) return;
  const report = (output || errors).replace(/\s+/g, ' ').trim().slice(0, REPORT_CHARACTERS_MAX);
  throw new BackupError('damaged', `pg_amcheck finds damage in the restored data (${report}): run it on the primary too`);
}

/** A new backup would not help, so this does not count as damage. */
async function checkQuery(scratch: Scratch, query: string): Promise<void> {
  const refusal = (why: string): BackupError =>
    new BackupError('bad-setting', `the restored data do not pass  verifyQuery:  (${why}): check the query and the data`);
  const rows = await runScript(scratch, query).catch((error: unknown) => {
    throw error instanceof ToolFailure ? refusal(error.message) : error;
  });
  if (rows === '' || rows.split('\n').includes('f')) throw refusal(rows === '' ? 'it returns nothing' : 'it returns false');
}
