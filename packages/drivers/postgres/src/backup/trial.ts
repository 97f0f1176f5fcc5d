// A test restore: the newest backup is brought up to a known write, which is read back. Then the data are checked.
import { BackupError } from '@reknit/backup/files';
import { createScratch } from '@reknit/databases';
import { removeTree } from '../layout.js';
import { tipOf } from '../timelines.js';
import { type KnownWrite, READ_KNOWN_WRITE } from './archiver.js';
import { chainsOn } from './chains.js';
import { checkQuery, checkStructure } from './checks.js';
import { trialDirectory } from './directories.js';
import type { PlaceJob } from './pgbackrest.js';
import { recover } from './recover.js';
import type { Repository } from './repository.js';
import { listDatabases, runScript } from './scratch-client.js';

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
      `${instance.self.subject} finds no backup in ${job.place.to} that leads to the primary's latest write: check that all hosts share that destination, and take a new backup`,
    );
  if (backup.damage !== undefined) throw new BackupError('damaged', backup.damage);
  createScratch(layout);
  const data = trialDirectory(layout);
  await removeTree(data);
  layout.makeDirectory(data);
  try {
    await recover(job, { repository, chain, backup, data, purpose: 'a test restore', target: { name } }, async (scratch) => {
      if ((await runScript(scratch, READ_KNOWN_WRITE))[0] !== name)
        throw new BackupError('damaged', `a restore of ${backup.id} lacks the known write: take a new backup`);
      await checkStructure(scratch, await listDatabases(scratch));
      if (query !== undefined) await checkQuery(scratch, query);
    });
  } finally {
    await removeTree(data);
  }
  return backup.id;
}
