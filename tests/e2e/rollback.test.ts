// A rollback after edits of files, which no revision holds, on real processes.
import { expect } from 'vitest';
import { type ApplySite, test } from '../support/apply-site.js';
import { expectFailure } from '../support/reknit-command.js';

function declare(site: ApplySite, version: string): void {
  const api = site.web('api', { instances: 1, ports: site.port + 1, envFile: 'api.env', config: 'api.ini' });
  site.declare({ shop: site.web(version, { instances: 1 }), api });
}

async function deployShop(site: ApplySite): Promise<void> {
  for (const file of ['api.env', 'api.ini']) site.write(file, 'EDIT=0\n');
  declare(site, 'v1');
  await site.begin();
  declare(site, 'v2');
  expect(await site.change('apply')).toMatchObject({ code: 0, revision: 2 });
}

test('after an edit of only files, a rollback names them and leaves the earlier release', async ({ site }) => {
  await deployShop(site);
  const edits = [
    { files: ['api.env'], command: ['apply'] },
    { files: ['api.ini'], command: ['apply'] },
    { files: ['api.env', 'api.ini'], command: ['apply'] },
    { files: ['api.env'], command: ['restart', 'api'] },
  ];
  for (const [at, { files, command }] of edits.entries()) {
    for (const file of files) site.write(file, `EDIT=${at + 1}\n`);
    expect(await site.change(...command)).toMatchObject({ code: 0 });
    const named = files.map((file) => `\\S+/${file}`).join(', ');
    const refusal = new RegExp(`revision ${at + 3} has deployed an edit of ${named}, and .*shop back, run {2}reknit rollback 1`);
    expectFailure(await site.command('rollback'), 1, refusal);
  }
  expectFailure(await site.command('rollback', '2'), 1, 'api.env');
  expect(await site.versions()).toEqual(['v2', 'api']);
  expect(await site.change('rollback', '1')).toMatchObject({ code: 0 });
  expect(await site.versions()).toEqual(['v1', 'api']);
});

test('a rollback of a release and an edit says that the edit stays', async ({ site }) => {
  await deployShop(site);
  site.write('api.env', 'EDIT=1\n');
  declare(site, 'v3');
  await site.change('apply');
  const { code, output } = await site.command('rollback');
  expect([code, output.replace(/\s+/g, ' ')]).toEqual([0, expect.stringMatching(/the edit of \S+api.env stays/)]);
  expect(await site.versions()).toEqual(['v2', 'api']);
});
