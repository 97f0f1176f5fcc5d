// What a start refuses in the copy of a project, and for a backup that cannot work.
import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { writeAgentConfig } from '../src/cluster/layout/agent-config.js';
import { readSettings } from '../src/cluster/layout/settings.js';
import { judgeStart } from '../src/cluster/start/judge-start.js';
import { planUp } from '../src/cluster/start/plan-up.js';

const store = (to: string): object => ({ cluster: { nodes: 1 }, backup: { to } });
const database = (fields: object): object => ({
  components: { db: { driver: 'postgres', ports: 7481, data: `var/\${subject}`, ...fields } },
});

function machine() {
  const root = scratchDirectory();
  const path = (...names: readonly string[]): string => join(root, ...names);
  const read = async (project: string, declared: object) => {
    mkdirSync(path(project), { recursive: true });
    writeFileSync(path(project, 'reknit.yaml'), JSON.stringify(declared));
    const settings = await readSettings(path(project, 'reknit.yaml'), '');
    return { settings, plan: planUp(settings.file, { data: path(project, '.reknit') }) };
  };
  return {
    path,
    read,
    copy: (from: string, to: string) => cpSync(path(from), path(to), { recursive: true }),
    async start(project: string, declared: object, more: { readonly isMoved?: true } = {}): Promise<void> {
      const { settings, plan } = await read(project, declared);
      writeAgentConfig(plan.dataDir, plan.layout, { components: plan.components, backup: settings.file.backup, ...more });
    },
  };
}

test("a copy gets its original's destination only if it is declared as moved", async () => {
  const { path, copy, start } = machine();
  const original = store(path('vault'));
  await start('shop', original);
  copy('shop', 'copy');
  await expect(start('copy', original)).rejects.toThrow(/is a copy.*change or remove {2}backup\.to.*--moved/s);
  await start('copy', store(path('other')));
  await expect(start('copy', original)).rejects.toThrow('is a copy');
  await start('copy', original, { isMoved: true });
  await start('copy', original);
});

test('a renamed project, a new disk and a destination that was copied along are not refused', async () => {
  const { path, copy, start } = machine();
  const original = store(path('vault'));
  await start('shop', original);
  renameSync(path('shop'), path('renamed'));
  await start('renamed', original);
  renameSync(path('renamed'), path('old disk'));
  copy('old disk', 'renamed');
  await start('renamed', original);
  await start('small', store('vault'));
  copy('small', 'copy');
  await start('copy', store('vault'));
});

test('a copy of a directory that an older version has written is recognised by its path', async () => {
  const { path, copy, start } = machine();
  await start('shop', store(path('vault')));
  rmSync(path('shop/.reknit/agent/home.json'));
  copy('shop', 'copy');
  await expect(start('copy', store(path('vault')))).rejects.toThrow('is a copy');
  await start('shop', store(path('vault')));
});

test('a copy of several instances needs its own destination, and a first start without jobs', async () => {
  const { path, copy, start } = machine();
  const original = { instances: 2, backup: { to: path('vault') } };
  await start('shop', database(original));
  copy('shop', 'copy');
  await expect(start('copy', database(original))).rejects.toThrow(/components\.db\.backup\.to.*runJobs: false/s);
  await start('copy', { cluster: { nodes: 1 } });
  await expect(start('copy', database({ instances: 2 }))).rejects.toThrow('runJobs: false');
  await start('copy', database({ instances: 2, runJobs: false }));
  await start('copy', database({ instances: 2 }));
});

test('a copy of an only instance keeps its destination only if it has the data', async () => {
  const { path, copy, start } = machine();
  const original = database({ data: 'var/db', backup: { to: path('vault') } });
  await start('shop', original);
  copy('shop', 'copy');
  await expect(start('copy', original)).rejects.toThrow('components.db.backup.to');
  mkdirSync(path('copy/var/db/base'), { recursive: true });
  await start('copy', original);
});

test('a backup without its key is refused unless it is deployed', async () => {
  const { path, read, start } = machine();
  const declared = { cluster: { nodes: 1 }, backup: { to: path('vault'), keyFile: 'absent.key' } };
  const refused = async (): Promise<readonly string[]> => {
    const { settings, plan } = await read('shop', declared);
    return (await judgeStart(settings, plan, 'start')).refused.map(({ text }) => text);
  };
  expect(await refused()).toEqual([expect.stringMatching(/would run without its backup.*keyFile/)]);
  await start('shop', declared);
  expect(await refused()).toEqual([]);
});
