// `backup:` is added to the running example, changed and removed, with the commands of an operator.
import fs from 'node:fs';
import { expect, test } from 'vitest';
import { DATA, openSite, PATIENCE } from '../support/postgres-example.js';

const ALL = [7481, 7482, 7483];

test('a running database gets a backup, moves it, comes back from it after the loss of everything, and gives it up', async () => {
  const { site, data, command, declare, sql, condition, up } = await openSite();
  const succeed = async (...words: readonly string[]): Promise<void> => {
    const { code, output, errors } = await command(...words);
    expect(code, output + errors).toBe(0);
  };
  const change = (line: string): void => declare('32MB }', `32MB }\n    verify: [{ soak: 1s }]\n    ${line}`);
  const untilHealthy = () => expect.poll(condition, { ...PATIENCE, interval: 2000 }).toMatchObject({ state: 'ok' });
  const [apply, ofDatabase] = [
    ['apply', '-f', 'reknit.yaml'],
    ['--component', 'db', ...DATA],
  ];
  change('');
  await up();
  await untilHealthy();
  await sql(ALL, "create table notes as select 'hello' as note");
  change('backup: { to: first, verifyQuery: select pg_sleep(600) }');
  await sql([7481], "alter system set archive_command = 'true'", 'any');
  expect(await command(...apply)).toMatchObject({ errors: expect.stringContaining('does not replace yours') });
  await sql([7481], 'alter system reset archive_command', 'any');
  await succeed(...apply);
  // The latest moment can be restored while a trial is under way.
  await expect.poll(() => fs.readdirSync(data).join(), PATIENCE).toContain('reknit-trial');
  await succeed('restore', '--to', new Date().toISOString(), '--into', 'copy', ...ofDatabase);

  const started = await sql(ALL, 'select pg_postmaster_start_time()');
  change('backup: { to: first, pgbackrest: { compress-level: 99 } }');
  expect(await command(...apply)).toMatchObject({ errors: expect.stringContaining('out of range') });
  site.write('db.key', 'k'.repeat(32));
  change('backup: { to: first, keyFile: db.key }');
  const refused = await command(...apply);
  expect([refused.code, refused.output + refused.errors]).toEqual([
    1,
    expect.stringContaining('use the new key with a new destination'),
  ]);
  change('backup: { to: second, keyFile: db.key }');
  await succeed(...apply);
  await succeed('backup', 'now', ...ofDatabase);
  expect(await sql(ALL, 'select pg_postmaster_start_time()')).toBe(started);

  await succeed('down', ...DATA);
  for (const path of [site.path('.reknit'), ...fs.readdirSync(data).map((name) => `${data}/${name}`)])
    fs.rmSync(path, { recursive: true });
  await up();
  await untilHealthy();
  await succeed('restore', '--confirm', 'db', '--force', ...ofDatabase);
  expect(await sql([7490], 'table notes')).toBe('hello');

  await untilHealthy();
  change('');
  await succeed(...apply);
  expect([await sql(ALL, 'show archive_mode'), await sql(ALL, 'table notes')]).toEqual(['off', 'hello']);
});
