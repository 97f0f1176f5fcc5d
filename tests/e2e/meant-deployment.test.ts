// Which deployment a command reaches after a failed `up`, and after its directory was moved, linked or copied, on real processes.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect } from 'vitest';
import { type ApplySite, test } from '../support/apply-site.js';
import { COMMAND_PACE, type Ended, expectFailure, killQuietly, LAUNCHER } from '../support/reknit-command.js';

const UP = 'up -d -f reknit.yaml';

function inside(site: ApplySite, folder: string, line: string): Promise<Ended> {
  mkdirSync(site.path(folder), { recursive: true });
  const shell = ['-c', 'cd "$0" && exec "$@"', site.path(folder)];
  return site.startProgram('sh', ...shell, process.execPath, LAUNCHER, ...line.split(' ')).ended();
}

async function succeed(site: ApplySite, folder: string, line: string): Promise<string> {
  const { code, output, errors } = await inside(site, folder, line);
  expect(code, `${line} in ${folder}: ${output}${errors}`).toBe(0);
  return output;
}

function declare(site: ApplySite, folder: string, web: object = {}, more: object = {}): void {
  mkdirSync(site.path(folder), { recursive: true });
  site.write(`${folder}/reknit.yaml`, { components: { web: site.web(folder, { instances: 1, ...web }) }, ...more });
}

async function startShop(site: ApplySite, more: object = {}): Promise<void> {
  declare(site, 'shop', {}, more);
  await succeed(site, 'shop', UP);
}

test('after a failed up, commands in its folder and below leave another project alone', async ({ site }) => {
  await startShop(site);
  const mistakes = { file: { comand: 'x' }, program: { command: ['./missing'], ports: site.port + 1 }, port: {} };
  for (const [folder, web] of Object.entries(mistakes)) {
    declare(site, folder, web);
    expect((await inside(site, folder, UP)).code, folder).not.toBe(0);
    for (const place of [folder, `${folder}/src`]) expectFailure(await inside(site, place, 'stop web'), 3, 'has failed in');
  }
  for (const line of ['status', 'why', 'logs web', 'exec web touch seeded', 'restart web', 'scale web 0', 'rollback', 'down'])
    expectFailure(await inside(site, 'port', line), 3, `--data ${site.path('shop/.reknit')}`);
  expect([await site.versions(1), existsSync(site.path('shop/seeded'))]).toEqual([['shop'], false]);

  declare(site, 'release');
  for (const folder of ['release', 'elsewhere']) await succeed(site, folder, 'status');
  declare(site, 'port', { ports: site.port + 1 });
  await succeed(site, 'port', UP);
  await succeed(site, 'shop/src', 'stop web');
  expect(await site.versions()).toEqual([undefined, 'port']);
});

test('a failed up does not hide the running deployment of its folder', async ({ site }) => {
  declare(site, 'shop');
  await succeed(site, 'shop', `${UP} --data ../data`);
  for (const line of [UP, 'up -d -f rekint.yaml']) {
    expect((await inside(site, 'shop', line)).code).not.toBe(0);
    await succeed(site, 'shop', 'status');
  }
});

test.for(['store', `far/${'away'.repeat(30)}`])(
  'a project that is moved while it runs can be stopped (%#)',
  async (to, { site }) => {
    await startShop(site, { cluster: { nodes: 1, clientPort: site.port + 4 } });
    mkdirSync(dirname(site.path(to)), { recursive: true });
    renameSync(site.path('shop'), site.path(to));
    for (const folder of [to, 'elsewhere']) {
      const status = async (): Promise<string> => (await inside(site, folder, 'status')).output.replace(/\s+/g, ' ');
      await expect.poll(status, COMMAND_PACE).toMatch(/(?=.*was moved or removed)(?=.*web-1 \d+ running)/);
    }
    expect(await succeed(site, to, 'logs agent')).toContain('agent ready');
    for (const line of [UP, 'apply', 'restart web']) expectFailure(await inside(site, to, line), 2, 'was moved from');
    expect(await succeed(site, to, 'down')).toContain('Stopped.');
    expect(await site.versions(1)).toEqual([undefined]);
    await expect.poll(() => site.processes(site.path('shop'))).toEqual([]);
    await succeed(site, to, UP);
    await succeed(site, to, 'status');
  },
);

test('down stops everything after a move that has copied the files, as between file systems', async ({ site }) => {
  await startShop(site, { cluster: { nodes: 1, clientPort: site.port + 4 } });
  execFileSync('cp', ['-a', site.path('shop'), site.path('store')]);
  rmSync(site.path('shop'), { recursive: true });
  expectFailure(await inside(site, 'store', UP), 2, 'was moved from');
  expect(await succeed(site, 'store', 'down')).toContain('Stopped.');
  await expect.poll(() => site.processes(site.path('shop'))).toEqual([]);
  expect(await site.versions(1)).toEqual([undefined]);
});

test.for(['moved', 'linked'])('down finds the programs of a dead agent in a directory that is %s', async (how, { site }) => {
  declare(site, 'shop');
  const running = site.start('up', '-f', 'shop/reknit.yaml', '--data', 'data');
  await running.said(/Ctrl-C stops/);
  await running.kill();
  killQuietly(site.agent('data'));
  (how === 'moved' ? renameSync : symlinkSync)(site.path('data'), site.path(how));
  expect(await succeed(site, '.', `down --data ${how}`)).toContain('Stopped.');
  expect(await site.versions(1)).toEqual([undefined]);
});

test('a link leads to the running deployment, and a copy does not', async ({ site }) => {
  await startShop(site);
  const before = await site.served(1);
  symlinkSync(site.path('shop/.reknit'), site.path('link'));
  for (const line of ['status', 'logs web', UP, 'apply']) await succeed(site, 'shop', `${line} --data ../link`);
  execFileSync('cp', ['-a', site.path('shop'), site.path('copy')]);
  expect((await inside(site, 'copy', 'status --data .reknit')).code).toBe(3);
  expectFailure(await inside(site, 'copy', UP), 2, 'is a copy of');
  for (const line of ['apply', 'stop web']) expectFailure(await inside(site, 'copy', line), 3, 'no agent runs');
  expect(await succeed(site, 'copy', 'down')).toContain('Nothing runs');
  expect(await site.served(1)).toEqual(before);
  expect(await succeed(site, '.', 'down --data link')).toContain('Stopped.');
});
