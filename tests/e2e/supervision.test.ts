// What reknit.yaml offers beside a command and its probes, through the command line: hooks, check, reload, run, user, env files,
// limits, restart and one-shot jobs.
import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type { HealthCondition } from '@reknit/health';
import { limitWarnings } from '@reknit/launch';
import type { HumanPage, Incident } from '@reknit/model';
import { expect, onTestFinished, test } from 'vitest';
import { DAY_MS, datedCertificate } from '../support/dated-certificate.js';
import { freePorts } from '../support/ports.js';
import { COMMAND_PACE, killQuietly, Workbench } from '../support/reknit-command.js';

class SupervisionSite extends Workbench {
  /** With the directory among its arguments, by which it is found and ended after the test. */
  sh(script: string): readonly string[] {
    return ['sh', '-c', script, this.path('script')];
  }

  declare(components: Readonly<Record<string, object>>): void {
    const entries = Object.entries(components).map(([name, each]) => [name, { driver: 'process', ...each }]);
    const pages = [{ command: this.sh(`{ cat; echo; } >> ${this.path('pages')}`) }];
    this.write('reknit.yaml', { pages, components: Object.fromEntries(entries) });
    onTestFinished(() => this.close());
  }

  pageOf(subject: string): HumanPage | undefined {
    return this.lines('pages')
      .map((line): HumanPage => JSON.parse(line))
      .find((page) => page.subject === subject);
  }
}

const FOR_EVER = 'while :; do sleep 0.05; done';
const QUICK = { verify: [{ soak: '100ms' }] };

test('hooks surround each life, and a failing check keeps a process from a restart and a reload', async () => {
  const site = new SupervisionSite();
  site.declare({
    web: {
      ...QUICK,
      command: site.sh(`trap "echo reloaded >> events" HUP; echo $$ >> pids; echo started >> events; ${FOR_EVER}`),
      check: site.sh('test ! -e broken || { echo "line 3 is wrong"; exit 1; }'),
      reload: 'SIGHUP',
      hooks: {
        beforeStart: site.sh('echo before >> events'),
        afterStop: site.sh('echo after >> events'),
        onIncident: site.sh('cat >> incidents'),
      },
    },
  });
  const running = await site.begin();
  await expect.poll(() => site.lines('events')).toEqual(['before', 'started']);
  killQuietly(Number(site.lines('pids')[0]));
  await running.said(/resolved/i);
  await expect.poll(() => site.lines('incidents').map((line) => JSON.parse(line).diagnosis.verdict)).toEqual(['crash']);

  site.write('broken');
  for (const order of ['restart', 'reload']) {
    const { code, output, errors } = site.run(order, 'web-1');
    expect({ code, said: output + errors }).toEqual({ code: 1, said: expect.stringContaining('line 3 is wrong') });
  }
  rmSync(site.path('broken'));
  expect(site.run('reload', 'web-1')).toMatchObject({ code: 0 });
  await expect.poll(() => site.lines('events')).toContain('reloaded');
  await running.kill('SIGTERM');
  expect(site.lines('events')).toEqual(['before', 'started', 'after', 'before', 'started', 'reloaded', 'after']);
});

test('a ladder goes on after a failed command, and runs the next one once although the agent is killed in it', async () => {
  const site = new SupervisionSite();
  const repair = 'cat >> repairs; until [ -e go ]; do sleep 0.05; done; echo still here; rm sick';
  site.declare({
    web: {
      ...QUICK,
      command: site.sh(`echo $$ >> pids; ${FOR_EVER}`),
      detect: [{ command: ['test', '!', '-e', site.path('sick')], every: '200ms', failures: 2 }],
      recover: { ladder: [{ run: site.sh('echo >> failures; exit 1') }, { run: site.sh(repair), timeout: '10m' }, 'page'] },
    },
  });
  const running = await site.begin();
  site.write('sick');
  await expect.poll(() => site.lines('repairs').length).toBe(1);
  const { id }: Incident = JSON.parse(site.lines('repairs')[0]!);
  const agents = site.processes(' agent --config ');
  expect(agents).not.toEqual([]);
  for (const pid of agents) killQuietly(pid);
  site.write('go');
  await running.said(/resolved/i);
  expect(site.run('incident', id, '--evidence').output).toContain('its exit code is unknown');
  expect(['failures', 'repairs', 'pids', 'pages'].map((file) => site.lines(file).length)).toEqual([1, 1, 1, 0]);
});

test('a reload that takes a moment is not taken for futile, and one that does not help is', async () => {
  const site = new SupervisionSite();
  const reloading = (sick: string, onReload: string, timeout: string): object => ({
    ...QUICK,
    command: site.sh(`trap "${onReload}" HUP; echo >> starts; ${FOR_EVER}`),
    detect: [{ command: ['test', '!', '-e', site.path(sick)], every: '200ms', failures: 2, timeout }],
    reload: 'SIGHUP',
    recover: { ladder: ['reload', 'page'] },
  });
  site.declare({
    helped: reloading('sick', 'until [ -e pages ]; do sleep 0.05; done; rm sick', '1m'),
    stuck: reloading('very-sick', 'echo >> reloads', '1s'),
  });
  const running = await site.begin();
  await expect.poll(() => site.lines('starts')).toHaveLength(2);
  for (const file of ['sick', 'very-sick']) writeFileSync(site.path(file), '');
  await running.said(/resolved +helped-1/);
  expect(site.pageOf('helped-1')).toBeUndefined();
  expect(site.pageOf('stuck-1')).toMatchObject({ verdict: 'unhealthy' });
  expect(site.lines('reloads')).toHaveLength(1);
});

test('a one-shot job is retried until it succeeds and then lets its dependant start; restart decides what stays down', async () => {
  const site = new SupervisionSite();
  site.declare({
    migrate: { ...QUICK, oneShot: true, command: site.sh('echo migrate >> events; test -e tried || { echo > tried; exit 1; }') },
    api: { command: site.sh(`echo api >> events; ${FOR_EVER}`), recover: { dependsOn: 'migrate' } },
    batch: { restart: 'on-failure', command: site.sh('echo >> batches') },
    fragile: { restart: 'never', command: site.sh('echo >> fragile; echo "cannot go on"; exit 3') },
    hooked: {
      command: site.sh('echo >> hooked'),
      hooks: { beforeStart: site.sh('echo "no volume"; exit 1') },
      recover: { budget: '1 per 10m' },
    },
  });
  const running = await site.begin();
  await expect.poll(() => site.lines('events')).toEqual(['migrate', 'migrate', 'api']);
  await expect.poll(() => site.pageOf('fragile-1')).toMatchObject({ lastWords: 'cannot go on' });
  await expect.poll(() => JSON.stringify(site.pageOf('hooked-1') ?? '')).toContain('no volume');
  expect(site.run('status').output).toMatch(/batch-1 .*finished/);
  const incidents = site.incidents();
  expect(incidents.map(({ subject }) => subject)).not.toContain('batch-1');
  expect(incidents.find(({ subject }) => subject === 'migrate-1')?.phase.kind).toBe('resolved');
  expect(['batches', 'fragile', 'hooked'].map((file) => site.lines(file).length)).toEqual([1, 1, 0]);
  expect(site.run('restart', 'batch-1')).toMatchObject({ code: 0 });
  expect(site.lines('batches')).toHaveLength(2);

  await running.kill('SIGTERM');
  await site.begin();
  await expect.poll(() => ['batches', 'fragile'].map((file) => site.lines(file).length)).toEqual([3, 2]);
  expect(site.lines('events').slice(3, 4)).toEqual(['migrate']);
});

test('a program runs with its user, env file and limits; its page names an OOM kill and no secret', async () => {
  const site = new SupervisionSite();
  chmodSync(site.directory, 0o755);
  const [uid, gid] = process.geteuid?.() === 0 ? [65_534, 65_534] : [process.geteuid?.(), process.getegid?.()];
  writeFileSync(site.path('.env'), '\ufeffexport GREETING="violet-horse"\r\n', { mode: 0o600 });
  site.declare({
    hog: {
      command: site.sh(
        'echo "$(id -u) $(ulimit -n) $GREETING"; head -c 300000000 /dev/zero | tail -n 1 > /dev/null || exit; exit 1',
      ),
      user: uid,
      group: gid,
      envFile: '.env',
      limits: { memory: '32MB', files: 99 },
      restart: 'never',
    },
    idle: { command: site.sh(FOR_EVER) },
  });
  const running = await site.begin();
  await expect.poll(() => site.pageOf('hog-1')).toBeDefined();
  const page = site.pageOf('hog-1')!;
  expect(site.run('bundle', '--output', 'bundle.tar.gz')).toMatchObject({ code: 0 });
  const told = gunzipSync(readFileSync(site.path('bundle.tar.gz'))).toString() + JSON.stringify(page);
  expect(told).toContain(`${uid} 99 (left out)`);
  expect(told).not.toContain('violet-horse');
  if (limitWarnings({ memoryBytes: 1 }).length > 0) return expect(running.output).toContain('hog: limits.memory is not enforced');
  expect(page.text).toContain('out of memory');
  expect(site.run('incident', page.incident).output).toContain('out of memory');
  expect(site.incidents()[0]?.patient.exit).toMatchObject({ oomKilled: true });
});

test('a worker that is killed for memory and the certificate of an https probe are warnings', async () => {
  const site = new SupervisionSite();
  const [port] = await freePorts(1);
  site.write('site.pem', await datedCertificate('shop.test', { leftMs: 9 * DAY_MS }));
  const server = `const pem = fs.readFileSync('site.pem'); https.createServer({ cert: pem, key: pem }, (_, answer) => answer.end()).listen(${port})`;
  site.declare({
    pool: {
      command: site.sh(`while :; do rm grow 2>/dev/null && head -c 300000000 /dev/zero | tail -n 1 >/dev/null; sleep 0.2; done`),
      limits: { memory: '32MB' },
    },
    shop: { command: [process.execPath, '-e', server, site.path('script')], detect: [{ http: `https://127.0.0.1:${port}/` }] },
  });
  const running = await site.begin();
  const codes = (): Record<string, string | undefined> =>
    Object.fromEntries(site.json<{ conditions: HealthCondition[] }>('status').conditions.map(({ id, code }) => [id, code]));
  await expect.poll(codes, COMMAND_PACE).toMatchObject({ 'tls/shop.test': 'tls.expiring', 'component/shop': 'component.ok' });
  expect(codes()).not.toHaveProperty('memory/pool');
  if (limitWarnings({ memoryBytes: 1 }).length > 0)
    return expect(running.output).toContain('pool: limits.memory is not enforced');
  site.write('grow');
  await expect.poll(codes, COMMAND_PACE).toMatchObject({ 'memory/pool': 'memory.killed', 'component/pool': 'component.ok' });
  expect(site.run('why', 'pool').output).toContain('the kernel killed one of its processes');
});
