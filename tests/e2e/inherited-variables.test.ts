// Which of the agent's variables reach a program that runs as another user, its hook, its probe and `reknit exec`.
import { chmodSync } from 'node:fs';
import { describe, expect } from 'vitest';
import { type ApplySite, test } from '../support/apply-site.js';
import { COMMAND_PACE } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { RELEASES } from '../support/releases.js';

const OF_THE_AGENT = { PAGER_URL: 'http://127.0.0.1:1/page', SHOP_MODE: 'inherited', TZ: 'Asia/Tokyo' };
const WRITERS = ['program', 'hook', 'probe'];
const UP = ['up', '-d', '-f', 'reknit.yaml'];

const report = (name: string, then = 'true') => ['sh', '-c', `env > ${name}.new && mv ${name}.new ${name}.env && ${then}`];
const worker = (version: string) => ({
  command: report('program', 'exec sleep 600'),
  user: 'nobody',
  env: { VERSION: version },
  hooks: { beforeStart: report('hook') },
  detect: [{ command: report('probe'), every: '200ms', timeout: '20s' }],
  verify: [{ soak: '200ms' }],
});
const pages = [{ webhook: { env: 'PAGER_URL' } }];

function prepare(site: ApplySite): void {
  chmodSync(site.directory, 0o777);
  site.environment = OF_THE_AGENT;
  site.declare({ worker: worker('1'), own: { command: report('own', 'exec sleep 600') } }, { pages });
}

const inheritedIn = (text: string) => Object.keys(OF_THE_AGENT).filter((name) => text.includes(`${name}=`));

async function expectInherited(site: ApplySite, names: readonly string[]): Promise<void> {
  for (const writer of WRITERS) await expect.poll(() => inheritedIn(site.read(`${writer}.env`)), COMMAND_PACE).toEqual(names);
  expect(inheritedIn((await site.command('exec', 'worker', '--', 'env')).output)).toEqual(names);
}

describe.skipIf(process.geteuid?.() !== 0)('a program of another user', () => {
  test("gets the machine's variables, and none of the agent's others", async ({ site }) => {
    prepare(site);
    expect(await site.command(...UP)).toMatchObject({ code: 0 });
    await expectInherited(site, ['TZ']);
    expect(site.read('program.env')).toMatch(/^VERSION=1$/m);
    expect(inheritedIn(site.read('own.env'))).toEqual(Object.keys(OF_THE_AGENT));
  });

  test("that 0.7.0 has deployed loses only Reknit's secrets, until its declaration changes", async ({ site, skip }) => {
    const released = releasedLauncher(RELEASES['0.7.0']) ?? skip();
    prepare(site);
    expect(await site.startScript(released, ...UP).ended()).toMatchObject({ code: 0 });
    expect(inheritedIn(site.read('program.env'))).toEqual(Object.keys(OF_THE_AGENT));
    for (const words of [['down'], UP]) expect(await site.command(...words)).toMatchObject({ code: 0 });
    await expectInherited(site, ['SHOP_MODE', 'TZ']);

    expect(await site.apply({ worker: worker('2') }, { pages })).toMatchObject({ code: 0 });
    await expectInherited(site, ['TZ']);
    expect(await site.command('rollback')).toMatchObject({ code: 0 });
    await expectInherited(site, ['SHOP_MODE', 'TZ']);
  });
});
