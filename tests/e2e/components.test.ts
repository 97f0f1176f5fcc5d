// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// Components from the command line, as real processes: run, observed, checked, and beside nodes of the store.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { beforeEach, expect, test } from 'vitest';
import { requireShape } from '../support/json-shapes.js';
import { freePortBlock } from '../support/ports.js';
import { expectCleanStop, expectFailure, isAlive, useBenchForEach } from '../support/reknit-command.js';

const SERVER = `
import http from 'node:http';
process.on('SIGTERM', () => process.exit(0));
http.createServer((_, response) => response.end(String(process.pid))).listen(Number(process.env.PORT), '127.0.0.1');
`;

/** A loaded machine takes seconds to start a program. */
const PATIENT = { timeout: 50_000 };

const bench = useBenchForEach();
let port: number;
beforeEach(async () => {
  port = await freePortBlock();
  bench.write('server.mjs', SERVER);
});

const pidAt = async (where: number): Promise<number> => Number(await (await fetch(`http://127.0.0.1:${where}/`)).text());

function expectRefused(words: readonly string[], reason: RegExp): void {
  expect(bench.run(...words)).toMatchObject({ code: 2, output: '', errors: expect.stringMatching(reason) });
}

test('a program is run without any file: killed, it is back; stopped, nothing is left', async () => {
  const probe = 'http://127.0.0.1:${port}/';
  const running = bench.start('run', '--port', `${port}`, '--probe', probe, '--', process.execPath, bench.path('server.mjs'));
  await running.said(/Ctrl-C stops everything on this host/);
  const before = await pidAt(port);
  expect(bench.run('status').output).toMatch(/healthy: every instance is running[\s\S]*app-1 +\d+ +running +http:/);
  process.kill(before, 'SIGKILL');
  await running.said(/resolved +app-1/);
  const after = await pidAt(port);
  expect(after).not.toBe(before);
  expect(bench.run('incidents').output).toMatch(/app-1 .*crash/);
  expectFailure(bench.run('restart', 'app-2'), 2, /there is no component "app-2"; there are app-1/);
  const output = await expectCleanStop(running);
  expect(output).toMatch(/diagnose +app-1 +crash/);
  expect(isAlive(after)).toBe(false);
  expect(bench.processes()).toEqual([]);
  expectRefused(
    ['up', '--data', '.reknit/run/app'],
    /run\/app has no nodes, and none of its components is running; start them with the original command/,
  );
});

test('whoever types another program under a name that is taken is told so, and not shown the first one', async () => {
  const program = (word: string): readonly string[] => [
    ...['run', '--port', `${port}`, '--', process.execPath, bench.path('server.mjs')],
    word,
  ];
  const first = bench.start(...program('first'));
  await first.said(/Ctrl-C stops everything on this host/);
  expectRefused(program('second'), /^reknit: another "reknit run" is running in .*; give this one another name with --name/);
  await first.kill();
  expectRefused(
    program('second'),
    /^reknit: app runs already: .* first; give this one another name with --name, or stop that one:/,
  );
  for (const agent of bench.processes('agent')) process.kill(agent, 'SIGKILL');
  await expect.poll(() => bench.processes('agent'), PATIENT).toEqual([]);
  expectRefused(program('second'), /^reknit: app runs already: .* first; .* end that one: {2}kill \d+$/m);
  const again = bench.start(...program('first'));
  await again.said(/Ctrl-C stops everything on this host/);
  await expectCleanStop(again);
  expect(bench.processes()).toEqual([]);
});

test('what was given up can still be stopped from another command, and is tried again by the next one', async () => {
  const program = "if (!fs.existsSync('mended')) process.exit(3); setInterval(() => undefined, 1000)";
  const words = ['run', '--', process.execPath, '-e', program, bench.path('here')];
  const first = bench.start(...words);
  await first.said(/escalated +app-1/);
  await first.kill();
  const second = bench.start(...words);
  await second.said(/app-1 cannot start: .*crash loop[\s\S]*Ctrl-C stops everything on this host/);
  await second.kill();
  for (const agent of bench.processes('agent')) process.kill(agent, 'SIGKILL');
  await expect.poll(() => bench.processes('agent'), PATIENT).toEqual([]);
  bench.write('mended');
  const third = bench.start(...words);
  await third.said(/app-1 +\d+ +running[\s\S]*Ctrl-C stops everything on this host/);
  await expectCleanStop(third);
  expect(bench.processes()).toEqual([]);
});

test('a process that runs already is observed: what would be done is told, and nothing is done', async () => {
  const child = spawn(process.execPath, [bench.path('server.mjs')], {
    env: { ...process.env, PORT: `${port}` },
    stdio: 'ignore',
  });
  await expect.poll(() => pidAt(port).catch(() => undefined), PATIENT).toBe(child.pid);
  const first = bench.start('run', '--observe', `${child.pid}`, '--name', 'db', '--probe', `tcp://127.0.0.1:${port}`);
  await first.said(/Ctrl-C stops monitoring/);
  await expectCleanStop(first);
  expect(await pidAt(port)).toBe(child.pid);
  const second = bench.start('run', '--observe', `${child.pid}`, '--name', 'db', '--probe', `tcp://127.0.0.1:${port}`);
  await second.said(/Ctrl-C stops monitoring/);
  const ended = once(child, 'exit');
  child.kill('SIGKILL');
  await ended;
  await second.said(/diagnose +db-1/);
  await second.said(/db-1 .*(only observing|observe)/);
  await expectCleanStop(second);
  await expect(pidAt(port)).rejects.toThrow();
});

test('a process that lives and does not answer is observed all the same', async () => {
  const child = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)'], { stdio: 'ignore' });
  const running = bench.start('run', '--observe', `${child.pid}`, '--probe', `tcp://127.0.0.1:${port}`);
  await running.said(new RegExp(`found running process ${child.pid}`));
  expect(await running.said(/(Ctrl-C stops monitoring)/)).toBeDefined();
  expect(await expectCleanStop(running)).toMatch(/the process is still running/);
  expect(isAlive(child.pid!)).toBe(true);
  child.kill('SIGKILL');
});

test('nodes of the store and components stand under one agent', async () => {
  const file = [
    `cluster: { nodes: 1, clientPort: ${port + 10} }`,
    'components:',
    '  web:',
    '    driver: process',
    `    command: [${JSON.stringify(process.execPath)}, server.mjs]`,
    '    instances: 2',
    `    ports: ${port}`,
    '    detect: [{ http: "http://127.0.0.1:${port}/", every: 200ms }]',
  ].join('\n');
  bench.write('reknit.yaml', file);
  expect(bench.run('config', 'check')).toMatchObject({
    code: 0,
    output: expect.stringMatching(/is valid: 1 node, 1 component\n {2}web × 2/),
  });
  const running = await bench.begin();
  const report = bench.json<{ health: string; members: unknown[]; instances: { name: string; state: string }[] }>('status');
  expect(report.health).toBe('healthy');
  expect(report.members).toHaveLength(1);
  expect(report.instances.map(({ name, state }) => [name, state])).toEqual([
    ['web-1', 'living'],
    ['web-2', 'living'],
  ]);
  bench.write('other.yaml', file.replace('instances: 2', 'instances: 1'));
  expectFailure(bench.run('up', '-f', 'other.yaml'), 2, /is in use with different components; change what runs there/);
  process.kill(await pidAt(port + 1), 'SIGKILL');
  await running.said(/resolved +web-2/);
  // Its record is in the store, as that of any node.
  expect(bench.json<{ source: string; incidents: { subject: string }[] }>('incidents')).toMatchObject({
    source: 'store',
    incidents: [{ subject: 'web-2' }],
  });
  await expectCleanStop(running);
  expect(bench.processes()).toEqual([]);
});

test('a file with mistakes starts nothing, and all of them are told', () => {
  bench.write('reknit.yaml', 'components:\n  web: { driver: process, command: node a | tee b, instances: 0 }\n');
  const checked = bench.run('config', 'check');
  expect(checked.code).toBe(2);
  expect(checked.errors.split('\n')).toEqual([
    expect.stringMatching(/^reknit\.yaml:2:36 {2}components\.web\.command has "\|", which only a shell understands/),
    expect.stringMatching(/^reknit\.yaml:2:63 {2}components\.web\.instances is 0: expected a whole number from 1 to 100/),
    '2 mistakes in reknit.yaml',
    '',
  ]);
  requireShape('config', bench.json('config', 'check'));
  const up = bench.run('up', '-f', 'reknit.yaml');
  expect(up.code).toBe(2);
  expect(up.errors).toMatch(/has 2 mistakes\n.*2:36[\s\S]*2:63[\s\S]*nothing was started/);
  expect(bench.processes()).toEqual([]);
  expectFailure(bench.run('run', '--probe', 'http://', '--', 'a'), 2, /--probe is "http:\/\/": expected a URL/);
  expectFailure(bench.run('run'), 2, /there is nothing to run; put the command after two dashes/);
});
