import { expect, test } from 'vitest';
import type { PostgresBackupFindings } from '../frozen/inside/open-postgres-backup.js';
import type { PostgresBackupContent } from '../frozen/inside/postgres-backup.js';
import { Sandbox } from '../frozen/sandbox.js';
import { POSTGRES_BACKUPS, recordedIn, unpack } from '../frozen/sets.js';
import { LAUNCHER } from '../support/reknit-command.js';

test.for(POSTGRES_BACKUPS.map(({ name }) => name))(
  '%s is listed as its release has listed it, and restores every recorded moment',
  async (name) => {
    const { backups, ranges, laterHistories, moments } = recordedIn<PostgresBackupContent>(name);
    using sandbox = new Sandbox();
    unpack(name, sandbox.project);

    const found: PostgresBackupFindings = JSON.parse(await sandbox.run('open-postgres-backup.ts', name, LAUNCHER));

    expect(found.listing).toMatchObject({ history: 'main', backups, ranges });
    expect(found.listing.otherHistories).toEqual(
      laterHistories.map((history) => ({ name: history, from: expect.any(Number), to: expect.any(Number) })),
    );
    expect(found.copies).toEqual(moments.map(({ notes }) => notes));
    expect(found.instances).toEqual([moments.at(-1)!.notes, moments.at(-1)!.notes]);
  },
);
