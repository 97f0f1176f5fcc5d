// Says what a repository can restore, and on the primary how that compares with the server.
import { BackupError } from '@reknit/backup/files';
import type { BackupFailure, Survey, TimeRange } from '@reknit/failover';
import { historyFile, tipOf } from '../timelines.js';
import { type Archiver, isUnderWay, stallOf, whyNotArchiving } from './archiver.js';
import { type Contents, chainsOn, leadsTo, rivalOf, roomFor, segmentAt } from './chains.js';
import type { PlaceJob } from './pgbackrest.js';
import type { DatedChain, Examined } from './stored-wal.js';

type Assessment = Pick<Survey, 'storedUntil' | 'failures' | 'needsBackup'>;

export const rangeOf = ({ from, lastCommit }: DatedChain): TimeRange | undefined =>
  lastCommit !== undefined && lastCommit.time >= from ? { from, to: lastCommit.time } : undefined;

export const restorable = ({ backups, chains, segmentBytes }: Examined): Pick<Survey, 'backups' | 'ranges'> => ({
  backups: backups.flatMap((backup) => {
    const { id, kind, time, bytes, stamp, damage } = backup;
    const chain = chains.findLast((each) => each.backups.includes(backup));
    return chain === undefined ? [] : { id, kind, time, bytes, stamp, damage, roomBytes: roomFor(chain, backup, segmentBytes) };
  }),
  ranges: chains.flatMap((chain) => rangeOf(chain) ?? []),
});

const failuresOf = (...errors: readonly (Error | undefined)[]): readonly BackupFailure[] =>
  errors.flatMap((error) =>
    error === undefined ? [] : { fault: error instanceof BackupError ? error.fault : 'crashed', message: error.message },
  );

export function rivalError({ place }: PlaceJob, { lineage }: Archiver, repository: Contents): BackupError | undefined {
  const rival = rivalOf(lineage, repository);
  if (rival === undefined) return undefined;
  return new BackupError(
    'competing',
    `another server, such as a restored copy, has archived timeline ${rival} to ${place.to}: stop it, and name a new destination in  to:`,
  );
}

/** @param archiver was read before the repository, so a file that it had passed must be there */
export function assess(job: PlaceJob, archiver: Archiver, repository: Examined): Assessment {
  const refusal = whyNotArchiving(job, archiver) ?? rivalError(job, archiver, repository);
  if (refusal !== undefined) return { failures: failuresOf(refusal) };
  const stall = stallOf(job, archiver);
  if (repository.backups.length === 0) return { failures: failuresOf(stall), needsBackup: true };
  const hole = holeOf(job, archiver, repository);
  if (hole !== undefined) return { failures: failuresOf(stall, hole), needsBackup: true };
  // This is the chain that a restore would take. Just after a promotion it is that of the last timeline.
  const chain = repository.chains.at(-1);
  const isOurs = chain !== undefined && leadsTo(chain.lineage, archiver.lineage);
  return { failures: failuresOf(stall), storedUntil: isOurs ? chain.lastCommit?.time : undefined };
}

function holeOf({ place }: PlaceJob, archiver: Archiver, repository: Examined): BackupError | undefined {
  const { lineage, queued } = archiver;
  const lack = (what: string, fault: 'missing' | 'damaged' = 'missing'): BackupError =>
    new BackupError(fault, `${place.to} lacks ${what}, so the latest writes may not be restorable: Reknit takes a new backup`);
  const { id, hasAllFiles } = repository.backups.at(-1)!;
  if (!hasAllFiles) return lack(`files of the backup ${id}`);
  const { number } = tipOf(lineage);
  if (!repository.histories.has(number) && !queued.includes(historyFile(number))) return lack(historyFile(number));
  const chain = chainsOn(lineage, repository).at(-1);
  if (chain === undefined) return lack('a backup of the present history with all its WAL');
  const next = segmentAt(lineage, chain.end, repository.segmentBytes);
  if (repository.segmentFiles.has(next)) return lack(`an intact copy of the WAL segment ${next}`, 'damaged');
  return isUnderWay(archiver, next) ? undefined : lack(`the WAL segment ${next}`);
}
