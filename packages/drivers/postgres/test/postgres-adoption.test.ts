import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { adoptConfiguration, findConfiguration } from '../src/adoption.js';
import { Layout } from '../src/layout.js';

test('data that are adopted again after an upgrade keep their rules, and not those from before the first adoption', () => {
  const cwd = scratchDirectory();
  const layout = new Layout('db', { cwd, env: {} });
  for (const path of [layout.data, layout.own]) mkdirSync(path);
  writeFileSync(join(cwd, 'original'), 'host all all all trust\n');
  const files = {
    'postgresql.conf': `hba_file = '${cwd}/original'\n`,
    'pg_hba.conf': 'host all all all reject\n',
    'postmaster.opts': `postgres "-c" "config_file=${layout.own}/standalone/postgresql.conf"\n`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(layout.inData(name), text);
  adoptConfiguration(layout, findConfiguration(layout));
  expect(readFileSync(layout.inData('pg_hba.conf'), 'utf8')).toBe(files['pg_hba.conf']);
});
