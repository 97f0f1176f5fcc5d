// What a change does to its callers, to a process that is only reloaded and to the number of exits, and what a new agent still knows.
import { mkdirSync } from 'node:fs';
import { expect } from 'vitest';
import { test } from '../support/apply-site.js';
import { COMMAND_PACE } from '../support/reknit-command.js';

const PATIENCE = { ...COMMAND_PACE, timeout: 120_000 };
const serve = (answer: string, more = ''): string =>
  `${more};require('http').createServer((_, answer) => { ${answer} }).listen(process.env.PORT, '127.0.0.1')`;
const API = serve('answer.end(JSON.stringify({ [process.env.FIELD]: [] }))');
const WORKER = `setInterval(() => fetch(process.env.API).then((answer) => answer.json()).then(({ total }) => total.length).catch(console.error), 300)`;
const SITE = serve(
  'answer.statusCode = status; answer.end()',
  `const read = () => Number(require('fs').readFileSync('status')); let status = read(); process.on('SIGHUP', () => (status = read()))`,
);
const MAILER = 'setTimeout(() => process.exit(3), Number(process.env.LIFE))';

test('a failing caller, a reloaded site and a crashing worker are paged once each, also across a new agent', {
  timeout: 400_000,
}, async ({ site }) => {
  const program = (source: string, more: object) => ({ command: [process.execPath, '-e', source], ...more });
  const probed = (port: number) => ({ ports: port, detect: [{ http: `http://127.0.0.1:${port}/` }] });
  const declare = (FIELD: string, LIFE: string) =>
    site.declare(
      {
        api: program(API, { env: { FIELD }, ...probed(site.port) }),
        worker: program(WORKER, { env: { API: `http://127.0.0.1:${site.port}/` } }),
        pages: program(SITE, { config: ['status'], reload: { signal: 'SIGHUP' }, ...probed(site.port + 1) }),
        mailer: program(MAILER, { env: { LIFE }, verify: [{ soak: '1s' }] }),
      },
      { pages: [{ command: ['sh', '-c', `cat >> ${site.path('paged')}; echo >> ${site.path('paged')}`] }] },
    );
  const pages = (): readonly string[] =>
    site
      .read('paged')
      .split('\n')
      .flatMap((line) => (line === '' ? [] : JSON.parse(line).text));
  const status = async () => JSON.parse((await site.command('status', '--json')).output);
  const unwell = async () => (await status()).conditions.flatMap(({ name, state }) => (state === 'ok' ? [] : name)).sort();
  site.write('paged');
  site.write('status', '200');
  declare('total', '1e9');
  expect(await site.command('up', '-d', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  await expect
    .poll(async () => Math.min(...(await status()).instances.map(({ uptimeMs }) => uptimeMs)), PATIENCE)
    .toBeGreaterThan(12_000);

  site.write('status', '302');
  declare('amount', '14000');
  const applied = await site.command('apply');
  expect([applied.code, applied.output]).toEqual([
    0,
    expect.stringMatching(/warning: worker: it is worse since revision 2 of api/),
  ]);
  await expect
    .poll(() => pages().toSorted(), PATIENCE)
    .toEqual([
      expect.stringMatching(/^api .*its caller worker: .*revision 2 of api \(env.FIELD\).*TypeError.*reknit rollback/s),
      expect.stringMatching(/^mailer .*revision 2 \(env.LIFE\)\n.*it has exited \d times in .*, against 0 before/s),
      expect.stringMatching(/^pages .*revision 2 .*answered with 302, and was with 200 before/s),
    ]);
  expect((await site.command('why', 'pages')).output).toMatch(/302,\s+and\s+was\s+with\s+200/);

  const { pid } = (await status()).agent;
  process.kill(pid, 'SIGKILL');
  await site.command('up', '-d', '-f', 'reknit.yaml');
  await expect.poll(async () => (await status()).agent?.pid ?? pid, PATIENCE).not.toBe(pid);
  await expect.poll(unwell, PATIENCE).toEqual(['api', 'mailer', 'pages', 'worker']);

  site.write('status', '200');
  declare('total', '1e9');
  expect(pages().filter((text) => /^resolved: (api|pages)/.test(text))).toEqual([]);
  expect(await site.command('apply')).toMatchObject({ code: 0, output: expect.not.stringMatching(/warning/) });
  await expect.poll(unwell, PATIENCE).toEqual([]);
  expect((await site.command('history')).output).toMatch(/2: pages: .*302,\s+and\s+was\s+with\s+200/);
});

test('a program is degraded while a detector cannot read its log, its metric or its disk', { timeout: 200_000 }, async ({
  site,
}) => {
  const url = `http://127.0.0.1:${site.port}/`;
  const watched = (entry: object) => ({ command: ['sleep', '1000'], detect: [entry] });
  site.write('metrics', 'other 1\n');
  site.declare({
    exporter: { command: [process.execPath, '-e', serve(`answer.end(require('fs').readFileSync('metrics'))`)], ports: site.port },
    log: watched({ log: 'panic', file: 'later/app.log' }),
    metric: watched({ metric: 'jobs_failed_total > 5', url, every: '1s' }),
    disk: watched({ disk: 'later', every: '1s' }),
  });
  const reasons = async () =>
    JSON.parse((await site.command('status', '--json')).output).conditions.flatMap(({ state, reason }) =>
      state === 'ok' ? [] : reason,
    );
  expect(await site.command('up', '-d', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  await expect
    .poll(reasons, PATIENCE)
    .toEqual(
      [/cannot read .*later\/app.log/, /no reading of jobs_failed_total/, /cannot measure the disk/].map((text) =>
        expect.stringMatching(text),
      ),
    );
  mkdirSync(site.path('later'));
  site.write('later/app.log');
  site.write('metrics', '# TYPE jobs_failed counter\n');
  await expect.poll(reasons, PATIENCE).toEqual([]);
});
