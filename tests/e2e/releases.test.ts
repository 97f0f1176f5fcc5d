// Releases behind a link on one host: their names in every view, and the question before a withdrawn one returns.
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { expect } from 'vitest';
import { test } from '../support/apply-site.js';
import { requireShape } from '../support/json-shapes.js';
import { COMMAND_PACE, LAUNCHER } from '../support/reknit-command.js';

test('every view names the release and who deployed it, and a terminal is asked before a withdrawn one returns', async ({
  site,
}) => {
  const link = (name: string): void => {
    mkdirSync(site.path(name));
    site.write(`${name}/settings`, name);
    rmSync(site.path('current'), { force: true });
    symlinkSync(name, site.path('current'));
  };
  const running = async () => (await site.served(1))[0]!;
  const atTerminal = (words: string, answer: string) =>
    site
      .startProgram('sh', '-c', `echo ${answer} | CI= NO_COLOR=1 REKNIT_BY=deployer script -qec '${LAUNCHER} ${words}' /dev/null`)
      .ended();
  const APPLY = 'apply -f reknit.yaml';
  link('r41');
  site.declare({ web: site.web('v1', { cwd: 'current', instances: 1 }) });
  await site.begin();
  link('r42');
  expect((await site.command('status')).output).toMatch(/r42, which the next apply deploys; an instance that restarts/);
  expect(await atTerminal(APPLY, 'n')).toMatchObject({ code: 0, output: expect.stringContaining('web: r42 replaces r41') });

  process.kill((await running()).pid, 'SIGKILL');
  const crash = async () =>
    JSON.parse((await site.command('incidents', '--json')).output).incidents.find(({ diagnosis }) => diagnosis);
  await expect.poll(crash, COMMAND_PACE).toMatchObject({ phase: { kind: 'resolved' }, release: { name: 'r42', by: 'deployer' } });
  expect(await site.change('rollback')).toMatchObject({ code: 0, releases: [{ name: 'r41', from: { name: 'r42' } }] });
  expect((await site.command('incident', (await crash()).id)).output).toMatch(/Release +r42, deployed by deployer/);
  expect((await site.command('status')).output).toMatch(
    /release +web: r41, deployed by .*now leads to the withdrawn \S+r42, to which only apply returns$/m,
  );
  expect((await site.command('history')).output).toMatch(/deployer +applied +r42 \(withdrawn\)/);
  for (const name of ['status', 'history'] as const) requireShape(name, JSON.parse((await site.command(name, '--json')).output));

  expect(await atTerminal(APPLY, 'n')).toMatchObject({
    code: 1,
    output: expect.stringMatching(/withdrawn\s+release\s+r42.*\[y\/N\]/s),
  });
  expect((await running()).settings).toBe('r41');
  expect([(await atTerminal(APPLY, 'y')).code, (await running()).settings]).toEqual([0, 'r42']);
  await site.change('rollback');
  const refused = await site.command(...APPLY.split(' '));
  expect([refused.code, refused.errors, (await running()).settings]).toEqual([2, expect.stringMatching(/apply\s+--yes/), 'r41']);
  expect(await site.command(...APPLY.split(' '), '--yes')).toMatchObject({
    code: 0,
    output: expect.stringContaining('withdrawn release r42'),
  });
});

test('a start keeps a restored release, and a good one deploys after the agent has gone back from a bad one', async ({
  site,
}) => {
  const link = (name: string, settings: string): void => {
    mkdirSync(site.path(name));
    site.write(`${name}/settings`, settings);
    rmSync(site.path('current'), { force: true });
    symlinkSync(name, site.path('current'));
  };
  const running = async () => (await site.served(1))[0]?.settings;
  const up = () => site.command('up', '-d', '-f', 'reknit.yaml');
  const apply = () => site.command('apply', '-f', 'reknit.yaml');
  const kept = { code: 0, output: expect.stringContaining('web keeps release r1') };
  link('r1', 'first');
  site.declare({ web: site.web('v1', { cwd: 'current', instances: 1 }) });
  await site.begin();
  try {
    link('r2', 'second');
    await apply();
    await site.change('rollback');
    expect(await up()).toMatchObject(kept);
    await site.command('down');
    expect([await up(), await running()]).toMatchObject([kept, 'first']);

    await site.command('down');
    link('r3', 'broken');
    await up();
    await expect.poll(running, COMMAND_PACE).toBe('first');
    expect((await site.command('status')).output).toMatch(/release +web: r1, .*instead of r3/);
    expect(await apply()).toMatchObject({ code: 1, output: expect.stringContaining('previous declaration is restored') });
    expect((await site.command('history')).output).toContain('web falls back from revision');
    link('r4', 'fourth');
    expect([(await apply()).code, await running()]).toEqual([0, 'fourth']);
  } finally {
    await site.command('down');
  }
});

test('a restart leaves an instance running whose script is gone', async ({ site }) => {
  site.write('worker.sh', 'echo $$ > pid; exec sleep 1000');
  site.declare({ worker: { driver: 'process', command: 'sh worker.sh', verify: [{ soak: '100ms' }] } });
  await site.begin();
  await expect.poll(() => site.read('pid')).toMatch(/\d/);
  rmSync(site.path('worker.sh'));
  for (const target of ['worker', 'worker-1']) {
    const { code, output, errors } = await site.command('restart', target);
    expect([code, output + errors]).toEqual([1, expect.stringContaining('worker.sh is not there')]);
  }
  expect(process.kill(Number(site.read('pid')), 0)).toBe(true);
});
