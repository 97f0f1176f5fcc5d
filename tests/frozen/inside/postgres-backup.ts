// What the writer and the reader of a frozen backup of PostgreSQL share.
import assert from 'node:assert/strict';
import type { BackupListing } from '@reknit/failover';
import type { Condition } from '@reknit/model';
import { type Deployment, eventually } from './deployment.ts';
import { primary } from './postgres.ts';

export interface Moment {
  /** The flags that make `reknit restore` choose it. */
  readonly flags: readonly string[];
  readonly notes: readonly string[];
}

export interface PostgresBackupContent extends Pick<BackupListing, 'backups' | 'ranges'> {
  /** The names of the histories that follow `main`. */
  readonly laterHistories: readonly string[];
  readonly moments: readonly Moment[];
}

export const ofDatabase = async <Answer>(deployment: Deployment, ...words: readonly string[]): Promise<Answer> =>
  JSON.parse(await deployment.reknit(...words, '--component', 'db', '--json'));

/** The command fails beside a database that does not own the backup, and lists it all the same. */
export const listBackups = (deployment: Deployment): Promise<BackupListing> =>
  eventually(async () => {
    const listing = await deployment.json<BackupListing>('data', 'backup', 'list', '--component', 'db');
    assert.ok(listing.backups, JSON.stringify(listing));
    return listing;
  }, 2000);

/** Waits until the replica streams and the present data have a verified backup. Returns the index of the primary. */
export async function backedUpPrimary(deployment: Deployment): Promise<number> {
  await eventually(async () => {
    const { conditions } = await deployment.json<{ conditions: readonly Condition[] }>('data', 'status');
    const found = conditions.find(({ id }) => id === 'backup/db');
    assert.ok(found?.state === 'ok' && found.backup?.verifiedAt, JSON.stringify(found));
  }, 4000);
  return await primary();
}
