// Starts this version on a frozen PostgreSQL, and prints what it finds.
import { readFileSync, statSync } from 'node:fs';
import type { RoleRecord } from '@reknit/failover';
import { recordedIn } from '../sets.ts';
import { readRoleRecords } from './content.ts';
import { Deployment, eventually } from './deployment.ts';
import { makeOwnFiles, primary, readNotes, sql } from './postgres.ts';

export interface PostgresFindings {
  readonly notes: readonly string[];
  readonly roles: readonly RoleRecord[];
  /** The answer to a user whom the declared `hba` rejects. */
  readonly refusal: string;
  /** What the first primary holds once it is the primary again. */
  readonly afterSwitchover: readonly string[];
  readonly isCopiedAgain: boolean;
}

const [name, launcher] = process.argv.slice(2) as [string, string];
const deployment = new Deployment(name, launcher);
const inodes = (): string => [1, 2].map((number) => statSync(`pg/db-${number}`).ino).join();

await deployment.report(async (): Promise<PostgresFindings> => {
  await makeOwnFiles(recordedIn(name));
  const before = inodes();
  await deployment.up();
  // New files count as restored ones, which may lack writes.
  await deployment.reknit(...(await deployment.terminal.said(/reknit (approve \S+ --plan \w+)/)).split(' '));
  const first = await primary();
  const found = { notes: await readNotes(first), roles: await readRoleRecords(deployment, 'db') };
  await deployment.finishUpgrade();
  // The agent replaces the logins of 0.2.0 by its own roles.
  for (const number of [1, 2])
    await eventually(async () => {
      const { isLegacy, lacksAgentRole } = JSON.parse(readFileSync(`pg/db-${number}.reknit/access.json`, 'utf8'));
      if (isLegacy || lacksAgentRole) throw new Error(`db-${number} is not converted`);
    });
  await sql(first, "insert into notes (note) values ('after the upgrade')");
  await eventually(() => deployment.reknit('switchover', 'db'), 2000);
  await eventually(() => deployment.reknit('status'), 2000);
  return {
    ...found,
    refusal: await sql(await primary(), 'select', 'report').catch(({ stderr }) => stderr),
    afterSwitchover: await readNotes(1 - first),
    isCopiedAgain: inodes() !== before,
  };
});
