import { expect, test } from 'vitest';
import type { PostgresFindings } from '../frozen/inside/open-postgres.js';
import type { PostgresContent } from '../frozen/inside/postgres.js';
import { expectUnbroken } from '../frozen/opens-whole.js';
import { Sandbox } from '../frozen/sandbox.js';
import { POSTGRES, recordedIn, unpack } from '../frozen/sets.js';
import { LAUNCHER } from '../support/reknit-command.js';

test.for(POSTGRES.map(({ name }) => name))('%s keeps its role record, its data and its clients', async (name) => {
  const { notes } = recordedIn<PostgresContent>(name);
  using sandbox = new Sandbox();
  unpack(name, sandbox.project);
  const { roles, ...found }: PostgresFindings = JSON.parse(await sandbox.run('open-postgres.ts', name, LAUNCHER));
  expect(found).toEqual({
    notes,
    refusal: expect.stringContaining('pg_hba.conf rejects'),
    afterSwitchover: [...notes, 'after the upgrade'],
    isCopiedAgain: false,
  });
  expectUnbroken(roles);
});
