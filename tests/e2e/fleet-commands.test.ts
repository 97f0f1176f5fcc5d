// Commands that reach the other hosts of a fleet. Two agents on this machine stand for two hosts.

import { mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { gunzipSync } from 'node:zlib';
import { agentLogPath, connectAgent, readAgentFile } from '@reknit/host/agent';
import { readAgentConfig } from '@reknit/operations/cluster';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { ApplySite } from '../support/apply-site.js';
import { launchBrowser } from '../support/browser.js';
import { button, card, expectAccessible, go, logInLink, visit } from '../support/dashboard-page.js';
import { requireShape } from '../support/json-shapes.js';
import { COMMAND_PACE, type Ended, expectFailure, type Running, useBench } from '../support/reknit-command.js';

const site = useBench(await ApplySite.create());
let hostB: Running;

function declare(version: string, fleet: object = {}, ofNote: object = {}): void {
  const hosts = { a: `127.0.0.1:${site.port + 4}`, b: `127.0.0.1:${site.port + 5}` };
  const note = { driver: 'process', command: ['sh', '-c', 'echo only on b; exec sleep 1000'], hosts: ['b'], ...ofNote };
  site.declare(
    { web: site.web(version, { cwd: 'current', rollout: { pause: '1s' } }), note },
    {
      tls: 'certs/member',
      pages: [{ command: ['sh', '-c', 'cat >> paged'] }],
      fleet: { hosts, secret: 'secret', store: `127.0.0.1:${site.port + 6}`, remoteCommands: true, ...fleet },
    },
  );
}

function release(name: string): void {
  mkdirSync(site.path(name));
  site.write(`${name}/settings`, name);
  rmSync(site.path('current'), { force: true });
  symlinkSync(name, site.path('current'));
}

const releases = async () => (await site.served()).map((each) => each?.settings);
const onA = (...words: readonly string[]): Promise<Ended> => site.command(...words, '--data', 'a');
const apply = (): Promise<Ended> => onA('apply', '-f', 'reknit.yaml', '--fleet');
const pids = async (): Promise<readonly (number | undefined)[]> => (await site.served()).map((each) => each?.pid);

beforeAll(async () => {
  site.writeSecret();
  expect(await site.command('certs', 'init', 'certs')).toMatchObject({ code: 0 });
  await site.startStore(site.port + 6);
  release('r1');
  declare('v1');
  [, hostB] = await site.startHosts(['a', 'b']);
});

test('a command goes to the hosts that have its target', async () => {
  await expect.poll(async () => (await onA('status')).code, COMMAND_PACE).toBe(0);
  const before = await pids();
  expect(await onA('restart', 'web-2')).toMatchObject({
    code: 0,
    output: expect.stringMatching(/^host b\n.*web-2 is restarted/s),
  });
  const between = await pids();
  expect(between.map((pid, at) => pid === before[at])).toEqual([true, false]);
  expect(await onA('restart', 'web')).toMatchObject({ code: 0, output: expect.stringMatching(/verified on a.*verified on b/s) });
  expect((await pids()).map((pid, at) => pid === between[at])).toEqual([false, false]);
  expect(await onA('stop', 'web')).toMatchObject({ code: 0 });
  expect(await site.versions()).toEqual([undefined, undefined]);
  expect(await onA('start', 'web')).toMatchObject({ code: 0 });
  expect(await site.versions()).toEqual(['v1', 'v1']);
  expect(await onA('logs', 'note')).toMatchObject({ code: 0, output: 'note-1 | only on b\n' });
  expect(JSON.parse((await onA('history', '--host', 'b', '--json')).output)).toMatchObject({
    dataDir: site.path('b'),
    revisions: [{ by: 'reknit up' }],
    restarts: [{ component: 'web', by: expect.stringMatching(/@a$/), outcome: 'applied' }],
  });
  expectFailure(await onA('scale', 'note', '0'), 2, /host a has no component "note", only web.*--host NAME/);
  expect((await onA('status')).output).toMatch(/agent +on b +alive/);
  expectFailure(await onA('status', '--host', 'c'), 2, /there are a, b/);
});

test('a command says so if its target runs on a host that it does not reach', async () => {
  expectFailure(await onA('pause', 'web-2', '--for', '1m'), 1, /web-2 runs on b; use --fleet/);
  expect((await onA('pause', 'web-2', '--for', '1m', '--fleet')).output).toContain('reknit resume web-2 --fleet');
  expect(await onA('resume', 'web')).toMatchObject({
    code: 0,
    output: expect.stringContaining('nothing is paused on host a. Other hosts keep their pauses; to end those, use --fleet'),
    errors: expect.stringContaining('web-2 runs on b'),
  });
  expect(await onA('resume', 'web', '--fleet')).toMatchObject({
    code: 0,
    output: expect.not.stringContaining('Other hosts'),
    errors: '',
  });
  expect((await onA('logs', 'web-1', '--host', 'b')).errors).toContain('host b has no matching log lines of web-1');
});

test('another host sends its bundle here, and a test page through its own agent', async () => {
  const fetched = await onA('bundle', '--host', 'b', '--json');
  expect(fetched).toMatchObject({ code: 0, errors: '' });
  const bundle = JSON.parse(fetched.output);
  requireShape('bundle', bundle);
  expect(bundle.file).toMatch(/reknit-bundle-\d+-\d+-b\.tar\.gz$/);
  expect(gunzipSync(readFileSync(bundle.file)).toString()).toContain('only on b\n');
  expect(await onA('bundle', '--host', 'b', '--output', bundle.file)).toMatchObject({ code: 2 });
  for (const file of [[], ['-f', 'reknit.yaml']])
    expect(await onA('pages', 'test', '--host', 'b', ...file)).toMatchObject({
      code: 0,
      output: expect.stringContaining(`Sent by the agent in ${site.path('b')}`),
    });
});

test('apply --fleet deploys a new release behind a link, and a failure or a rollback starts the old one on all hosts', async () => {
  release('r2');
  const { code, output } = await onA('apply', '-f', 'reknit.yaml', '--fleet', '--json');
  const documents = output.split(/^(?=\{)/m).map((text) => JSON.parse(text));
  for (const document of documents) requireShape('apply', document);
  expect(documents).toMatchObject([
    { dataDir: site.path('a'), outcome: 'applied', revision: 2, steps: [{ subject: 'web-1' }] },
    { dataDir: site.path('b'), outcome: 'applied', revision: 2, steps: [{ subject: 'web-2' }] },
  ]);
  expect([code, await releases()]).toEqual([0, ['r2', 'r2']]);
  release('r3');
  site.write('r3/break-v1-web-2');
  expect(await apply()).toMatchObject({ code: 1, output: expect.stringMatching(/verified on a.*failed on b.*is restored/s) });
  expect(await releases()).toEqual(['r2', 'r2']);
  expect(await onA('rollback', '--fleet')).toMatchObject({ code: 0 });
  expect(await releases()).toEqual(['r1', 'r1']);
});

test('the dashboard rolls all hosts back, or only its own', async () => {
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await visit(browser, logInLink(site, '--data', 'b'));
  await go(page, 'web');
  const rollBackTo = async (revision: number, hosts?: string) => {
    await button(
      card(page, 'Revisions')
        .getByRole('listitem')
        .filter({ hasText: `Revision ${revision}` }),
      'Roll back',
    )
      .first()
      .click();
    if (hosts === undefined) await expectAccessible(page);
    else await page.getByRole('dialog').getByRole('combobox').selectOption(hosts);
    await button(page.getByRole('dialog'), 'Roll back').click();
    await page.getByRole('status').getByText('the rollback is complete').waitFor();
    await page.reload();
    return await releases();
  };
  expect(await rollBackTo(2)).toEqual(['r2', 'r2']);
  expect(await rollBackTo(1, 'Only this host')).toEqual(['r2', 'r1']);
});

test('a file that another host lacks is found before anything stops', async () => {
  const before = await pids();
  declare('v2', {}, { envFile: 'missing.env' });
  expectFailure(await apply(), 1, /host b: cannot run note: .*missing.env/);
  expect(await pids()).toEqual(before);
});

test('a rollout goes on after the death of the command and of the controller', async () => {
  site.write('r3/hold-v3-web-1');
  declare('v3');
  const applying = site.start('apply', '-f', 'reknit.yaml', '--fleet', '--data', 'b');
  await applying.said(/web-1 +waiting for its probes/);
  applying.signal('SIGKILL');
  for (const host of ['a', 'b']) process.kill(readAgentFile(site.path(host))!.process.pid, 'SIGKILL');
  rmSync(site.path('r3/hold-v3-web-1'));
  const phases = () => ['a', 'b'].map((host) => readAgentConfig(site.path(host))?.rollout?.phase);
  await expect.poll(phases, { timeout: 60_000 }).toEqual(['applied', 'applied']);
  expect(await site.versions()).toEqual(['v3', 'v3']);
});

test("a program's command is forwarded to the host that has its subject or incident", async () => {
  await expect.poll(async () => (await onA('status')).code, COMMAND_PACE).toBe(0);
  const agent = await connectAgent(site.path('a'));
  const { id, request } = await agent.restart('web-2', { by: 'ada' });
  expect(request?.by).toBe('ada@a');
  await expect.poll(async () => (await agent.incident(id)).phase.kind, COMMAND_PACE).toBe('resolved');
  agent.close();
});

test.each(['web-2', 'web'])('the restart of %s on another host is followed across the death of its agent', async (target) => {
  const [, before] = await pids();
  // Only the new process may fail its probe, so an unfinished request keeps the old one from exiting until the file exists.
  const unfinished = connect(site.port + 1, '127.0.0.1').on('error', () => undefined);
  unfinished.write('GET / HTTP/1.1\r\n');
  const restarting = onA('restart', target, '--host', 'b');
  await expect.poll(async () => (await pids())[1], { timeout: 60_000 }).toBeUndefined();
  site.write('r3/hold-v3-web-2');
  unfinished.destroy();
  await expect.poll(async () => (await pids())[1] ?? before, { timeout: 60_000 }).not.toBe(before);
  process.kill(readAgentFile(site.path('b'))!.process.pid, 'SIGKILL');
  rmSync(site.path('r3/hold-v3-web-2'));
  expect(await restarting).toMatchObject({ code: 0, errors: '', output: expect.stringMatching(/web-2 .*verified/) });
});

test('a host is stopped from another, and takes no command while it is down or has not allowed it', async () => {
  const stopped = await onA('down', '--host', 'b');
  expect(stopped).toMatchObject({ code: 0, output: expect.stringMatching(/Stopped.*reknit up +on that host/s) });
  expect(stopped.output).not.toContain('web-1: stays down');
  expect(await hostB.ended()).toMatchObject({ code: 0, output: expect.stringContaining('stopped by another command') });
  await expect.poll(() => site.processes(site.path('b/agent'))).toEqual([]);
  expect(readFileSync(agentLogPath(site.path('b')), 'utf8'), 'no command has come as arguments').not.toContain('runs \\"reknit');
  expectFailure(await onA('history', '--host', 'b'), 3, /host b .*does not answer/);
  expect(await apply()).toMatchObject({ code: 1, errors: expect.stringContaining('host b is left out') });
  declare('v3', { remoteCommands: false });
  await site.startHost('b');
  expectFailure(await onA('history', '--host', 'b'), 1, /fleet.remoteCommands/);
  await expect
    .poll(async () => (await onA('scale', 'web', '2', '--fleet', '--dry-run')).output, COMMAND_PACE)
    .toMatch(/changed separately.*host a\n.*host b\n/s);
  expect(await site.command('history', '--host', 'a', '--data', 'b')).toMatchObject({ code: 2 });
});
