// Runs the same programs directly and under Reknit, and compares what they, their clients and their logs see. A difference that is
// allowed here must be listed in the manual.
import { chmodSync, cpSync, mkdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { type ApplySite, test } from '../support/apply-site.js';
import { COMMAND_PACE, LAUNCHER } from '../support/reknit-command.js';

const FIXTURES = fileURLToPath(new URL('../support/transparency', import.meta.url));
const MANUAL = /## Differences from a direct start\n(.*?)\n## /s.exec(
  readFileSync(new URL('../../docs/daily.md', import.meta.url), 'utf8'),
)![1]!;
const PYTHON = '/usr/bin/python3';
const SHELL_SETTINGS = 'umask 027; ulimit -Sn 1000; ulimit -Hn 4000; ulimit -Ss 4096; ulimit -c 0';

const inShell = (site: ApplySite, script: string, words: readonly string[]) =>
  site.startProgram('nice', '-n', '1', 'sh', '-c', `${SHELL_SETTINGS}; ${script}`, 'sh', ...words);
const directly = (site: ApplySite, name: string, words: readonly string[], variables = '') =>
  inShell(site, `export SEEN=${name} ${variables}; exec "$@" >> ${name}.log 2>&1`, words);
const up = (site: ApplySite, before = ':') =>
  inShell(site, `${before}; exec "$@"`, [process.execPath, LAUNCHER, 'up', '-d', '-f', 'reknit.yaml']).ended();
const logOf = (site: ApplySite, name: string): string =>
  site
    .lines(`${name}.log`)
    .map((line) => line.replace(/(.)\1{99,}/g, (run) => `${run[0]} × ${run.length}`))
    .join('\n');

/** Each variable, limit and attribute that a process has inherited. */
function inheritedBy(site: ApplySite, name: string): Record<string, string> {
  const variables = site
    .read(`${name}.environ`)
    .split('\0')
    .map((entry) => entry.split(/=(.*)/s, 2));
  const limits = site.lines(`${name}.limits`).map((line) => line.trim().split(/ {2,}(.*)/, 2));
  const status = [
    ...site.read(`${name}.status`).matchAll(/^(Umask|Uid|Gid|Groups|SigIgn|Cap\w+|NoNewPrivs|Cpus_allowed):(.*)/gm),
  ];
  const { SEEN: _, ...all } = Object.fromEntries([...variables, ...limits, ...status.map((found) => found.slice(1))]);
  return all;
}

const OWN_VARIABLES = ['PYTHONUNBUFFERED', 'REKNIT_INSTANCE', 'REKNIT_LAUNCH', 'REKNIT_WAY'];
/** With the differences that each may see beside those variables. Node.js raises its own limit on open files. */
const PROGRAMS = {
  node: { words: [process.execPath, 'observer.cjs'], differs: [] },
  python: { words: [PYTHON, 'observer.py'], differs: ['Max open files'] },
  shell: { words: ['sh', 'observer.sh'], differs: ['Max open files'] },
  'script-and-node': { words: ['sh', 'start.sh'], differs: ['NODE_OPTIONS'] },
};

test('programs inherit, log, stop and exit as they do directly', async ({ site }) => {
  cpSync(FIXTURES, site.directory, { recursive: true });
  site.write('start.sh', `echo starting >> /dev/stderr; exec '${process.execPath}' observer.cjs "$1"`);
  site.environment = { PYTHONUNBUFFERED: undefined, NODE_OPTIONS: undefined, 'odd.name': 'kept' };
  const runs = Object.entries(PROGRAMS).flatMap(([program, { words, differs }]) =>
    ['wait', '7'].map((end) => ({
      name: `${program}-${end === 'wait' ? 'stopped' : 'failing'}`,
      words: [...words, end],
      differs,
      waits: end === 'wait',
    })),
  );
  site.declare(
    Object.fromEntries(
      runs.map(({ name, words }) => [name, { command: words, env: { SEEN: name }, log: `${name}.log`, restart: 'never' }]),
    ),
  );
  expect(await up(site)).toMatchObject({ code: 1 });
  for (const { name, words, differs, waits } of runs) {
    const direct = directly(site, `direct-${name}`, words);
    if (waits) {
      for (const each of [name, `direct-${name}`]) await expect.poll(() => site.lines(`${each}.log`).at(-1)).toBe('waiting');
      expect(await site.command('stop', name)).toMatchObject({ code: 0 });
    }
    const { code } = await (waits ? direct.kill('SIGTERM') : direct.ended());
    expect(code).toBe(waits ? 0 : 7);
    if (!waits) await expect.poll(async () => (await site.command('why', name)).output, COMMAND_PACE).toMatch(/code 7/);
    await expect.poll(() => logOf(site, name)).toBe(logOf(site, `direct-${name}`));
    expect(readFileSync(site.path(`${name}.log`)).equals(readFileSync(site.path(`direct-${name}.log`))), name).toBe(true);

    const [seen, expected] = [inheritedBy(site, name), inheritedBy(site, `direct-${name}`)];
    const changed = Object.keys({ ...seen, ...expected }).filter((key) => seen[key] !== expected[key]);
    expect(changed.sort(), name).toEqual([...OWN_VARIABLES, ...differs].sort());
    for (const key of changed) expect(MANUAL).toContain(key.replace('Max ', ''));
  }
});

test('each side of the proxy sees a connection end as it does directly', async ({ site }) => {
  cpSync(FIXTURES, site.directory, { recursive: true });
  const [port, proxy, own] = [site.port, site.port + 1, site.port + 2];
  site.declare({ ends: { command: [PYTHON, 'ends.py', `${proxy}`], ports: port, proxy, log: 'ends.log' } });
  directly(site, 'direct', [PYTHON, 'ends.py', `${own}`], `PORT=${own}`);
  expect(await up(site)).toMatchObject({ code: 0 });
  site.write('go');
  for (const name of ['direct', 'ends']) await expect.poll(() => site.lines(`${name}.log`)).not.toEqual([]);
  const direct = JSON.parse(site.read('direct.log'));
  expect(direct['early_answer by the server']).toEqual(['too large', 'ECONNRESET']);
  expect(JSON.parse(site.read('ends.log'))).toEqual(direct);
});

test('clients of nginx get the same answers through the proxy, and its log has the same lines', async ({ site }) => {
  chmodSync(site.directory, 0o755);
  const [port, proxy, own] = [site.port, site.port + 1, site.port + 2];
  site.write('large', Array.from({ length: 500_000 }, (_, at) => at).join('\n'));
  const nginx = (name: string, listen: number): readonly string[] => {
    mkdirSync(site.path(name));
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((each) => `${each}_temp_path ${each};`);
    site.write(
      `${name}/nginx.conf`,
      `daemon off; pid nginx.pid; events {} http { ${temporary.join(' ')}
       log_format short '$request $status $body_bytes_sent'; access_log /dev/stdout short; error_log /dev/null;
       server { listen 127.0.0.1:${listen}; root ${site.directory}; client_max_body_size 1k;
         location /dropped { return 444; } location /reset { reset_timedout_connection on; return 444; } } }`,
    );
    return ['/usr/sbin/nginx', '-p', site.path(name), '-e', 'stderr', '-c', 'nginx.conf'];
  };
  site.declare({
    web: { command: nginx('web', port), ports: port, proxy, log: 'web.log', detect: [{ tcp: `127.0.0.1:${port}` }] },
  });
  const direct = directly(site, 'direct', nginx('direct', own));
  expect(await up(site)).toMatchObject({ code: 0 });
  const upload = ['/', '-H', 'Expect:', '--data-binary', '@large'];
  const seenAt = async (to: number): Promise<readonly unknown[]> => {
    const seen: unknown[] = [];
    for (const [path, ...more] of [['/large'], ['/large', '--http1.0'], ['/dropped'], ['/reset'], ...Array(10).fill(upload)]) {
      const flags = ['-s', '--noproxy', '*', '-o', '/dev/null', '-w', '%{http_code} %{size_download}'];
      const { code, output } = await site.startProgram('curl', ...flags, ...more, `http://127.0.0.1:${to}${path}`).ended();
      seen.push([code, output]);
    }
    return seen;
  };
  const expected = await seenAt(own);
  expect(expected.slice(2, 5)).toEqual([
    [52, '000 0'],
    [56, '000 0'],
    [0, expect.stringMatching(/^413/)],
  ]);
  expect(await seenAt(proxy)).toEqual(expected);
  expect([await direct.kill('SIGTERM'), await site.command('down')]).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect(site.lines('web.log')).toEqual(site.lines('direct.log'));
});

test('at its limit of descriptors the proxy says so, keeps its connections, and admits others later', async ({ site }) => {
  const proxy = site.port + 2;
  site.declare({ web: site.web('v1', { instances: 1, proxy }) });
  expect(await up(site, 'ulimit -n 200')).toMatchObject({ code: 0 });
  const ask = (socket): Promise<string> =>
    new Promise((resolve) => {
      socket.once('data', () => resolve('answered')).once('error', ({ code }) => resolve(code));
      socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
    });
  const open = () => connect(proxy, '127.0.0.1').on('error', () => undefined);
  const clients = Array.from({ length: 150 }, open);
  const outcomes = await Promise.all(clients.map(ask));
  expect(new Set(outcomes)).toEqual(new Set(['answered', 'ECONNRESET']));
  expect((await site.command('logs', 'web-proxy')).output).toMatch(
    /refused 1 connection: too many open files for its limit of 200/,
  );
  for (const client of clients) client.destroy();
  await expect.poll(() => fetch(`http://127.0.0.1:${proxy}/`).then(({ status }) => status)).toBe(200);
});

test('a command probe gets the variables that its program was started with, and shows no secret', async ({ site }) => {
  site.write('app.env', 'FROM_FILE=first-secret\n');
  site.environment = { OF_AGENT: 'agent' };
  const script = 'echo $PORT $DECLARED $FROM_FILE $OF_AGENT $OWN >> probes; echo "no login with $FROM_FILE"; [ ! -e ill ]';
  const detect = [{ command: ['sh', '-c', script], env: { OWN: 'probe' }, every: '200ms' }];
  const env = { DECLARED: 'declared', OF_AGENT: 'program', OWN: 'program' };
  site.declare({
    app: { command: 'sleep 600', ports: site.port, env, envFile: 'app.env', detect, recover: { mode: 'passive' } },
  });
  expect(await up(site)).toMatchObject({ code: 0 });
  await expect.poll(() => site.lines('probes').length).toBeGreaterThan(5);
  site.write('app.env', 'FROM_FILE=second-secret\n');
  site.write('ill');
  await expect
    .poll(async () => (await site.command('incidents', '--json')).output, COMMAND_PACE)
    .toContain('no login with ($FROM_FILE)');
  expect(new Set(site.lines('probes'))).toEqual(new Set([`${site.port} declared first-secret agent probe`]));
});
