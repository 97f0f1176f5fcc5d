// Starts this version with an empty PostgreSQL beside a frozen backup, restores each recorded moment, and prints what it finds.
import type { BackupListing, DatabaseRestore } from '@reknit/failover';
import { recordedIn } from '../sets.ts';
import { Deployment, execute } from './deployment.ts';
import { asClient, primary, readNotes } from './postgres.ts';
import { backedUpPrimary, listBackups, type Moment, ofDatabase, type PostgresBackupContent } from './postgres-backup.ts';

export interface PostgresBackupFindings {
  readonly listing: BackupListing;
  /** The notes of each moment, in a side copy. */
  readonly copies: readonly (readonly string[])[];
  /** What the primary and the replica hold after a restore in place of all that the last history has stored. */
  readonly instances: readonly (readonly string[])[];
}

const [name, launcher] = process.argv.slice(2) as [string, string];
const deployment = new Deployment(name, launcher);
const { moments, laterHistories } = recordedIn<PostgresBackupContent>(name);

async function readSideCopy({ flags }: Moment, number: number): Promise<readonly string[]> {
  const directory = `/srv/tmp/copy-${number}`;
  const { startCommand } = await ofDatabase<DatabaseRestore>(deployment, 'restore', ...flags, '--into', directory);
  await execute('sh', '-c', startCommand!);
  return (await asClient('psql', '-XAtc', 'select note from notes order by id', '-h', directory, '-U', 'postgres')).split('\n');
}

await deployment.report(async (): Promise<PostgresBackupFindings> => {
  await deployment.up();
  await primary();
  const listing = await listBackups(deployment);
  const copies = await Array.fromAsync(moments, readSideCopy);
  await ofDatabase(deployment, 'restore', '--history', laterHistories.at(-1) ?? 'main', '--confirm', 'db', '--force');
  const index = await backedUpPrimary(deployment);
  return { listing, copies, instances: [await readNotes(index), await readNotes(1 - index)] };
});
