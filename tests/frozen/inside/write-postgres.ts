// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// Lets a release create PostgreSQL with a replica, switch it over, and stop it.
import { writeFileSync } from 'node:fs';
import { Deployment, eventually, PASSWORD, PORTS } from './deployment.ts';
import { type PostgresContent, primary, readNotes, removeOwnFiles, saveDump, sql } from './postgres.ts';

const deployment = new Deployment(process.argv[2]!, process.argv[3]!);

const db = {
  driver: 'postgres',
  instances: 2,
  ports: PORTS.db,
  data: 'pg/${subject}',
  user: 'postgres',
  envFile: 'db.env',
  hba: ['host all report all reject'],
  settings: { shared_buffers: '16MB' },
};

await deployment.report(async (): Promise<PostgresContent> => {
  writeFileSync('db.env', `POSTGRES_PASSWORD=${PASSWORD}\nREPLICATION_PASSWORD=${PASSWORD}\n`, { mode: 0o600 });
  writeFileSync(
    'reknit.yaml',
    JSON.stringify({ cluster: { nodes: 1, clientPort: PORTS.store }, components: { db } }, undefined, 2),
  );
  await deployment.up();
  const first = await primary();
  for (const user of ['app', 'report']) await sql(first, `create user ${user} password '${PASSWORD}'`);
  await sql(
    first,
    "create table notes (id serial, note text); grant select on notes to app; insert into notes (note) values ('before')",
  );
  await eventually(() => deployment.reknit('switchover', 'db'), 2000);
  const second = await primary();
  await sql(second, "insert into notes (note) values ('after the switchover')");
  await saveDump(second);
  const content = {
    systemIdentifier: await sql(second, 'select system_identifier from pg_control_system()'),
    segment: await sql(second, 'select pg_walfile_name(pg_current_wal_lsn())'),
    notes: await readNotes(second),
  };
  await deployment.down();
  removeOwnFiles();
  return content;
});
