// Ordinary first mistakes in one of three components. `up -d` ends by itself, fails, and says in a few lines what is wrong.
import { describe, expect, vi } from 'vitest';
import { type ApplySite, test } from '../support/apply-site.js';
import { COMMAND_PACE } from '../support/reknit-command.js';

const LINES_MAX = 15;
const NODE = process.execPath;
const probeOf = (port: number | string, path = '') => [{ http: `http://127.0.0.1:${port}/${path}` }];
const server = (port: number, afterMs = 0) =>
  `setTimeout(() => require('http').createServer((_, answer) => answer.end()).listen(${port}, '127.0.0.1'), ${afterMs}); console.log('go')`;

async function holdPort(site: ApplySite, port: number, ...words: readonly string[]): Promise<void> {
  site.write('old.cjs', server(port));
  site.startProgram(NODE, ...(words.length > 0 ? words : ['old.cjs']));
  await expect.poll(() => fetch(`http://127.0.0.1:${port}/`).then(({ status }) => status)).toBe(200);
}

/** Each returns the declaration of `api`, which `web` depends on. */
const MISTAKES: Record<string, readonly [declare: (site: ApplySite, port: number) => object | Promise<object>, says: RegExp]> = {
  'a program that is not installed': [() => ({ command: 'nod server.js' }), /nod.*\n.*to fix|no program "nod"/s],
  'a script that is missing': [() => ({ command: [NODE, 'absent.js'] }), /absent\.js/],
  'a module that is missing': [() => ({ command: [NODE, '-e', 'require("express-absent")'] }), /express-absent/],
  'a variable that is not set': [
    () => ({ command: ['sh', '-c', 'echo "Error: DATABASE_URL is not set" >&2; exit 1'] }),
    /DATABASE_URL/,
  ],
  'an env file that is missing': [() => ({ command: 'sleep 600', envFile: 'absent.env' }), /absent\.env/],
  'a program that goes to the background': [() => ({ command: ['sh', '-c', 'sleep 600 &'] }), /foreground/],
  'a port that is taken': [
    (site, port) =>
      holdPort(site, port).then(() => ({ command: [NODE, '-e', server(port)], ports: port, detect: probeOf(port) })),
    /port \d+ is in use by/,
  ],
  'a probe of the wrong port': [
    (_, port) => ({ command: [NODE, '-e', server(port)], detect: probeOf(port + 1), start: { within: '3s' } }),
    /listens on|connection refused/,
  ],
  'a probe of the wrong path': [
    (site, port) => site.web('v1', { instances: 1, ports: port, detect: probeOf(port, 'missing'), start: { within: '3s' } }),
    /503/,
  ],
  'a stranger that answers the probe': [
    (site, port) => holdPort(site, port).then(() => ({ command: 'sleep 600', detect: probeOf(port), start: { within: '3s' } })),
    /another process answers on its port \d+: node \(pid \d+\)/,
  ],
  'a wrong probe in passive mode': [
    (_, port) => ({ command: 'sleep 600', detect: probeOf(port), start: { within: '3s' }, recover: { mode: 'passive' } }),
    /connection refused|listens on no/,
  ],
};

describe.concurrent('up -d', () => {
  test.for(Object.keys(MISTAKES))('fails briefly for %s', async (name, { site, expect }) => {
    const [declare, says] = MISTAKES[name]!;
    const api = { detect: probeOf(site.port + 4), ...(await declare(site, site.port + 4)) };
    site.declare({ api, web: site.web('v1', { recover: { dependsOn: 'api' } }), worker: { command: 'sleep 600' } });
    const { code, output, errors } = await site.command('up', '-d', '-f', 'reknit.yaml');
    expect([code, output], errors).toEqual([1, expect.stringMatching(says)]);
    expect(output).toMatch(
      /✗ api +down: .*next: {2}reknit why api-1\n.*– web +down × 2: it depends on api.*✔ worker +running\n/s,
    );
    expect(`${output}${errors}`.trimEnd().split('\n').length, output).toBeLessThanOrEqual(LINES_MAX);
    expect(output).not.toMatch(/halted|held|parked|Everything else/);
  });

  test('accepts a probe that goes through a proxy, or asks another component', async ({ site, expect }) => {
    const [front, own] = [site.port + 4, site.port + 5];
    await holdPort(site, front);
    site.write('app.cjs', server(own));
    const behind = { command: [NODE, 'app.cjs'], detect: probeOf(front) };
    const worker = { command: 'sleep 600', detect: probeOf(site.port), recover: { dependsOn: 'web' } };
    site.declare({ behind, web: site.web('v1'), worker });
    const { code, output } = await site.command('up', '-d', '-f', 'reknit.yaml');
    expect([code, output]).toEqual([0, expect.stringMatching(/✔ behind +running\n.*✔ web +running × 2 on http:.*✔ worker/s)]);
    expect(output).not.toContain('serves as pid');
    await site.command('down');
    expect((await site.command('up', '-d', '--verbose', '-f', 'reknit.yaml')).output).toMatch(/serves as pid.*instance +pid/s);
  });

  test('takes an old copy for a stranger although the program listens elsewhere, and so does apply', async ({ site, expect }) => {
    const [port, debug] = [site.port + 4, site.port + 5];
    site.write('app.cjs', `if (process.env.RELEASE) ${server(debug)}; if (!process.env.RELEASE) ${server(port)}`);
    await holdPort(site, port, 'app.cjs');
    const declare = (RELEASE: string) =>
      site.declare({ app: { command: [NODE, 'app.cjs'], env: { RELEASE }, detect: probeOf(port), start: { within: '3s' } } });
    declare('1');
    const refused = { code: 1, output: expect.stringContaining('another process answers') };
    expect(await site.command('up', '-d', '-f', 'reknit.yaml')).toMatchObject(refused);
    declare('2');
    expect(await site.command('apply')).toMatchObject(refused);
  });

  test('does not say that anything else runs when nothing does', async ({ site, expect }) => {
    site.declare({
      api: { command: 'false' },
      web: { command: 'sleep 600', recover: { dependsOn: 'api' }, detect: [{ command: 'true' }] },
    });
    const running = site.start('up', '-f', 'reknit.yaml');
    await running.said(/still waiting for web-1.*Ctrl-C/s);
    expect(running.output).not.toContain('Everything else');
  });
});

test('a stopped instance has one word in status, why and the table', async ({ site }) => {
  site.declare({ worker: { command: 'sleep 600' } });
  await site.command('up', '-d', '-f', 'reknit.yaml');
  await site.command('stop', 'worker');
  for (const words of [['status'], ['why', 'worker'], ['up', '-d', '-f', 'reknit.yaml']]) {
    const { output } = await site.command(...words);
    expect(output).toContain('stopped');
    expect(output.replace('reknit down', '')).not.toMatch(/\b(down|parked|halted|held)\b/);
  }
  expect(site.status().instances).toMatchObject([{ state: 'parked' }]);
});

test('apply fails while a corrected probe is still wrong, and succeeds once it is right', async ({ site }) => {
  const declare = (port: number) =>
    site.declare({
      app: {
        command: [NODE, '-e', server(site.port)],
        detect: probeOf(port),
        start: { within: '4s' },
        recover: { mode: 'passive' },
      },
    });
  declare(site.port + 1);
  expect(await site.command('up', '-d', '-f', 'reknit.yaml')).toMatchObject({ code: 1 });
  declare(site.port + 2);
  expect(await site.command('apply')).toMatchObject({
    code: 1,
    output: expect.stringMatching(/✗ Revision 2 .*\n +But app-1 has failed/),
  });
  declare(site.port + 3);
  const { code, output } = await site.command('apply', '--json');
  const closing = { subject: 'app-1', isClosing: true, outcome: 'failed' };
  expect([code, JSON.parse(output)]).toMatchObject([1, { revision: 3, outcome: 'failed', steps: [closing] }]);
  declare(site.port);
  expect(await site.command('apply')).toMatchObject({ code: 0 });
});

test('a failed restart and a failed apply are short too', async ({ site }) => {
  site.write('app.cjs', server(site.port));
  const declare = (RELEASE: string) =>
    site.declare({ app: { command: [NODE, 'app.cjs'], env: { RELEASE }, detect: probeOf(site.port) } });
  declare('good');
  await site.command('up', '-d', '-f', 'reknit.yaml');
  site.write(
    'app.cjs',
    `if (process.env.RELEASE === 'bad' || require('fs').existsSync('bad')) require('express-absent'); ${server(site.port)}`,
  );
  declare('bad');
  const applied = await site.command('apply');
  site.write('bad');
  const restarted = await site.command('restart', 'app');
  // The agent tries again by itself, and refuses a start meanwhile.
  const started = await vi.waitFor(
    async () => {
      const ended = await site.command('start', 'app');
      expect(ended.output).not.toContain('is under repair already');
      return ended;
    },
    { timeout: 120_000, interval: 500 },
  );
  for (const { code, output } of [applied, restarted, started]) {
    expect([code, output]).toEqual([1, expect.stringMatching(/express-absent.*[Ss]ee {2}reknit /s)]);
    expect(output.trimEnd().split('\n').length, output).toBeLessThanOrEqual(LINES_MAX);
  }
});

test('an instance that is scaled away and back has not crashed', async ({ site }) => {
  site.declare({ app: { command: ['sh', '-c', 'sleep 600 & wait'], verify: [{ soak: '100ms' }], recover: { mode: 'passive' } } });
  await site.command('up', '-d', '-f', 'reknit.yaml');
  for (const count of [0, 1, 0, 1, 0, 1]) expect(await site.command('scale', 'app', `${count}`)).toMatchObject({ code: 0 });
  expect(site.incidents()).toEqual([]);
});

test.runIf(process.geteuid?.() === 0)('a database that cannot run as root fails the start with its cure', async ({ site }) => {
  const env = { POSTGRES_PASSWORD: 'first-secret', REPLICATION_PASSWORD: 'second-secret' };
  site.declare({ db: { driver: 'postgres', data: 'db', ports: site.port, env }, worker: { command: 'sleep 600' } });
  const { code, output } = await site.command('up', '-d', '-f', 'reknit.yaml');
  expect([code, output]).toEqual([1, expect.stringMatching(/✗ db +down: .*add {2}user: postgres/)]);
  expect(output).not.toContain('still waiting');
  // The cause stays in view during the pause before the next attempt.
  await expect
    .poll(async () => (await site.command('why')).output, { ...COMMAND_PACE, timeout: 60_000 })
    .toMatch(/tried again.*user: postgres/);
});

test('apply names a probe of the wrong port, and a dependency that is stopped', async ({ site }) => {
  const declare = (port: number, env = {}) =>
    site.declare({
      cache: { command: 'sleep 600' },
      app: { command: [NODE, '-e', server(site.port)], env, detect: probeOf(port), recover: { dependsOn: ['cache'] } },
    });
  declare(site.port);
  await site.command('up', '-d', '-f', 'reknit.yaml');
  await expect.poll(async () => (await site.command('status', '--json')).output, COMMAND_PACE).toMatch(/"uptimeMs": ?\d{5}/);
  declare(site.port + 1);
  const wrong = `it listens on port ${site.port}, but port ${site.port + 1} is probed`;
  expect(await site.command('apply')).toMatchObject({ code: 1, output: expect.stringContaining(wrong) });
  await site.command('stop', 'cache');
  declare(site.port, { RELEASE: '2' });
  expect((await site.command('apply', '--dry-run')).output).toContain('app may fail, because cache is stopped');
});
