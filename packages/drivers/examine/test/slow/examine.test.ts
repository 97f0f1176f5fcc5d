// Examines real processes. The benchmark of root causes covers the catalogue; these tests cover what a collector must not do.
import { once } from 'node:events';
import { appendFileSync, renameSync, rmSync, truncateSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { LOG_DEFAULTS } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import { expect, onTestFinished, test } from 'vitest';
import { Lane } from '../../../linux/src/files/lanes.js';
import { askTcp } from '../../../linux/src/probes/ask-tcp.js';
import { callKind } from '../../../programs/src/kinds/run-kind.js';
import { tellingLine } from '../../../programs/src/process/last-output.js';
import { DriverBench, SUBJECT } from '../../../programs/test/support/driver-bench.js';
import { WaitingWork } from '../../src/waiting-work.js';

function running(declared: Partial<ProcessComponent> = {}) {
  const bench = new DriverBench();
  const driver = bench.driver(declared);
  bench.start(driver);
  const log = bench.path(`agent/${SUBJECT}.log`);
  const causeAfter = async (output: string | Buffer) => {
    appendFileSync(log, output);
    return (await driver.examine(SUBJECT, { onset: 0 }))?.rootCause;
  };
  return { log, driver, causeAfter };
}

async function examineExit(bench: DriverBench, script: string, declared: Partial<ProcessComponent> = {}) {
  bench.write('run.sh', script);
  const driver = bench.driver({ command: ['sh', 'run.sh'], ...declared });
  return await driver.examine(SUBJECT, await bench.start(driver).ended);
}

test('an address is contacted only if it is declared, and the cause ends when it accepts again', async () => {
  const server = createServer((socket) => socket.destroy());
  const listen = (port: number) => new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  await listen(0);
  const { port } = server.address() as AddressInfo;
  const error = `Error: connect ECONNREFUSED 127.0.0.1:${port}\n`;
  let contacts = 0;
  server.on('connection', () => contacts++);
  expect(await running().causeAfter(error)).toMatchObject({ name: 'dependency-down', confidence: 'likely' });
  await new Promise((resolve) => server.close(resolve));
  expect(contacts).toBe(0);
  const { causeAfter } = running({ env: { API: `http://localhost:${port}/v1` } });
  expect(await causeAfter(error)).toMatchObject({ confidence: 'confirmed', blamed: { name: `127.0.0.1:${port}` } });
  await listen(port);
  expect((await causeAfter(''))?.name).not.toBe('dependency-down');
});

test('an error is found after a line of 100 MB and binary output', async () => {
  const { log, causeAfter } = running();
  truncateSync(log, 100e6);
  appendFileSync(log, Buffer.from(Array.from({ length: 50_000 }, (_, at) => (at * 31) % 256)));
  expect((await causeAfter("\nError: Cannot find module 'prices'\n"))?.summary).toBe('the module prices is missing');
});

test('no part of a secret is shown, even if it looks like a path', async () => {
  const { causeAfter } = running({ env: { KEY: 'first/half+second/half', PLACE: '/hidden/place' } });
  const cause = await causeAfter(
    'error: first/half+second/half /hidden/place: no such file, password=opensesame, -u admin:sesame2\n',
  );
  expect(cause?.name).toBe('missing-file');
  expect(JSON.stringify(cause)).not.toMatch(/half|hidden|sesame/);
});

test('an exit is explained by the output of that process, while the next one runs', async () => {
  const bench = new DriverBench();
  const driver = bench.driver({
    command: ['sh', '-c', '[ -f bad ] && exec absent-tool; echo "error: out of memory"; exec sleep 600'],
  });
  bench.write('bad');
  const { exit } = await bench.start(driver).ended;
  rmSync(bench.path('bad'));
  const before = driver.examine(SUBJECT, { exit });
  bench.start(driver);
  for (const examination of await Promise.all([before, driver.examine(SUBJECT, { exit })]))
    expect(examination?.rootCause).toMatchObject({ summary: 'the program absent-tool is missing', confidence: 'confirmed' });
});

test('the next agent explains an exit by the output of that process alone', async () => {
  const bench = new DriverBench();
  const causeUnderNextAgent = async (script: string) => {
    await examineExit(bench, script);
    return (await bench.driver({ command: ['sh', 'run.sh'] }).examine(SUBJECT, { exit: {} }))?.rootCause?.summary ?? '';
  };
  expect(await causeUnderNextAgent('echo "Error: boom"; exit 1')).toContain('boom');
  expect(await causeUnderNextAgent('kill -9 $$')).not.toContain('boom');
});

test('a kill is a cause only if the agent did not send it', async () => {
  const bench = new DriverBench();
  const driver = bench.driver({});
  const fenced = bench.start(driver);
  await driver.fence(SUBJECT, fenced.process, 60_000);
  expect((await driver.examine(SUBJECT, await fenced.ended))?.rootCause).toBeUndefined();
  const killed = bench.start(driver);
  process.kill(killed.process.pid, 'SIGKILL');
  expect((await driver.examine(SUBJECT, await killed.ended))?.rootCause?.name).toBe('signalled');
});

test('a program that turns itself into a daemon is told to stay in the foreground', async () => {
  const bench = new DriverBench();
  const driver = bench.driver({ command: ['sh', '-c', 'sleep 600 &'] });
  expect((await driver.examine(SUBJECT, await bench.start(driver).ended))?.rootCause?.nextStep).toContain('foreground');
});

test.each([
  ['echo starting', {}, 'early-exit'],
  ['echo error: no licence', {}, 'new-error'],
  ['echo starting', { oneShot: true }, undefined],
  ['echo starting', { restart: 'on-failure' }, undefined],
] as const)('exit code 0 after "%s" with the policy %j has the cause %s', async (script, declared, name) => {
  const bench = new DriverBench();
  const policy = { ...bench.component({}).policy, ...declared };
  expect((await examineExit(bench, script, { policy }))?.rootCause?.name).toBe(name);
});

test('a wrapper that redirects its output is told of log.file, with which its cause is found', async () => {
  const bench = new DriverBench();
  const script = 'exec cat absent.txt >>app.log 2>&1';
  const remark = expect.stringMatching(/printed no message.*log\.file/);
  expect((await examineExit(bench, script))?.unavailable).toContainEqual(remark);
  const declared = await examineExit(bench, script, { log: { ...LOG_DEFAULTS, file: bench.path('app.log') } });
  expect(declared?.rootCause?.name).toBe('missing-file');
  expect(declared?.unavailable).not.toContainEqual(remark);
});

test.each(['prices.txt', 'other.txt'])('a wrapper that leaves a directory with %s misses the same file', async (name) => {
  const bench = new DriverBench();
  bench.write(name);
  const examination = await examineExit(bench, 'mkdir sub; cd sub; exec cat prices.txt');
  expect(examination?.rootCause).toMatchObject({ summary: 'the file or directory prices.txt is missing', confidence: 'likely' });
});

test('a single new error of a program that is well is shown without secrets, and is no cause', async () => {
  const { log, driver } = running({ env: { PLACE: '/hidden/place' } });
  appendFileSync(log, 'WARNING: cannot use huge pages\n');
  expect(await driver.examine(SUBJECT, {})).not.toHaveProperty('newErrors');
  appendFileSync(log, 'Failed saving to /hidden/place\n');
  const examination = await driver.examine(SUBJECT, {});
  expect(examination?.newErrors).toEqual([expect.stringMatching(/^Failed saving to \(\$PLACE\) \(once in the last /)]);
  expect(examination?.rootCause).toBeUndefined();
});

test('a call that hangs is given up, and no other one begins beside it', async () => {
  const lane = new Lane();
  let release = (): void => undefined;
  let calls = 0;
  const hung = new Promise<void>((resolve) => (release = resolve));
  expect(await Promise.all([lane.run('/nfs', () => hung), lane.run('/other', async () => ++calls)])).toEqual([
    undefined,
    undefined,
  ]);
  await expect.poll(() => lane.stuckOn).toBe('/nfs');
  release();
  await expect.poll(() => lane.run('/other', async () => ++calls)).toBe(1);
});

test("a kind's probe may name a cause, and a malformed one does not hide the failure", async () => {
  const target = { driver: 'x', subject: SUBJECT, settings: {}, cwd: '/', env: {} };
  const ask = (name: string) =>
    callKind(
      { fields: {}, process: () => ({}), probe: () => ({ ok: false, cause: { name, summary: 's', nextStep: 'n' } }) },
      { call: 'probe', target, timeoutMs: 60_000 },
    );
  expect((await ask('license-expired')).cause).toMatchObject({ name: 'license-expired', confidence: 'likely' });
  expect(await ask('No Name')).toEqual({ outcome: 'bad', detail: expect.stringContaining('its cause is ignored') });
});

test.each([
  [['[Error: ENOSPC: no space left] {', ...Array(20).fill('  detail: undefined,'), '}', 'Node.js v20.0.0'], 0],
  [['nginx: [emerg] bind() failed (98: Address already in use)', 'nginx: [emerg] still could not bind()'], 0],
  [['starting', 'no licence', '}', 'Node.js v20.0.0'], 1],
])('the quoted line gives the reason (%#)', (lines, at) => expect(tellingLine(lines)).toBe(lines[at]));

test('a banner is quoted with the reason that follows it', () => {
  const banner = '*** FATAL CONFIG FILE ERROR (Redis 7.0.15) ***';
  const lines = [banner, 'Reading the configuration file, at line 4', ">>> 'a b'", 'Bad directive or wrong number of arguments'];
  expect(tellingLine(lines)).toBe(`${banner} ${lines[3]}`);
  expect(tellingLine([banner])).toBe(banner);
});

test.each([
  ['app.pid', 'echo $$', 'app.pid exists', 'stale-lock-file', true],
  ['app.pid', 'echo $PPID', 'app.pid exists', 'lock-held', false],
  ['postmaster.pid', 'echo $$', 'postmaster.pid exists', 'stale-lock-file', false],
  ['app.lock', 'true', 'app.lock exists', 'stale-lock-file', false],
  ['app.pid', 'echo $$', 'cannot lock app.pid: Resource temporarily unavailable', 'new-error', false],
  ['blocks.db', 'echo data', 'blocks.db is locked', 'new-error', false],
  ['uv.lock', 'echo version = 1', 'the lockfile uv.lock is out of date', 'new-error', false],
])('%s from "%s" with the error "%s" is %s, and rm is advised: %s', async (file, writer, error, name, isRemoved) => {
  const cause = (await examineExit(new DriverBench(), `${writer} > ${file}; echo 'error: ${error}'; exit 1`))?.rootCause;
  expect([cause?.name, cause?.nextStep.includes(' rm ')]).toEqual([name, isRemoved]);
});

test('a socket on which another process listens is not called stale', async () => {
  const bench = new DriverBench();
  const server = createServer().listen(bench.path('api.sock'));
  onTestFinished(() => void server.close());
  const examination = await examineExit(bench, `echo 'Error: listen EADDRINUSE: ${bench.path('api.sock')}'; exit 1`);
  expect(examination?.rootCause?.summary).toContain('another process listens on the socket');
});

test('a changed env file counts as new settings', async () => {
  const bench = new DriverBench();
  bench.write('web.env', 'A=1');
  const driver = bench.driver({ envFiles: [bench.path('web.env')] });
  bench.start(driver);
  const isNew = async () => (await driver.examine(SUBJECT, { onset: 0 }))?.hasNewSettings;
  expect(await isNew()).toBeUndefined();
  // The clock of files is coarse, so the first write may still seem older than the start.
  await expect.poll(() => Promise.resolve(bench.write('web.env', 'A=2')).then(isNew), { timeout: 30_000 }).toBe(true);
});

test('a path is examined as it is, and the value in it is shown as its variable', async () => {
  const script = 'echo $$ > $NODE_ENV.pid; echo "error: $NODE_ENV.pid exists"; exit 1';
  const cause = (await examineExit(new DriverBench(), script, { env: { NODE_ENV: 'production' } }))?.rootCause;
  expect(cause).toMatchObject({ confidence: 'confirmed', summary: expect.stringContaining('/($NODE_ENV).pid') });
  expect(JSON.stringify(cause)).not.toContain('production');
});

test.each(['token=open/sesame', 'a:b/sesame4711=='])(
  'a cause that takes a part of %s for a path does not show it',
  async (text) => {
    const cause = await running({ env: { KEY: 'a:b/sesame4711==' } }).causeAfter(`error: no such file, ${text}\n`);
    expect(cause?.name).toBe('missing-file');
    expect(JSON.stringify(cause)).not.toContain('sesame');
  },
);

test.each([
  ['Traceback (most recent call last):\n  File "a.py", line 1\nKeyError: 7\nshutting down', true],
  ['CRITICAL cannot go on', true],
  ['error: job 7 has failed\n100 jobs are done', undefined],
])('exit code 0 after %j hides a crash: %s', async (output, expected) => {
  expect((await examineExit(new DriverBench(), `echo '${output}'`))?.hidesCrash).toBe(expected);
});

test('does not take a call for hung because the agent itself has stood still', async () => {
  const lane = new Lane();
  const blamed = await lane.run('/', async () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
    await new Promise((resolve) => setTimeout(resolve));
    return lane.stuckOn ?? 'nothing';
  });
  expect(blamed).toBe('nothing');
});

test('a file that the program writes at its start does not count as new settings', async () => {
  const bench = new DriverBench();
  const probe = { kind: 'command', name: 'ready', command: 'true', args: [] } as const;
  const driver = bench.driver({
    command: ['sh', '-c', 'sleep 0.1; echo a > web.conf; sleep 0.1; echo done > ready; exec sleep 600'],
    detect: [{ kind: 'probe', probe, everyMs: 60_000, timeoutMs: 60_000, failures: 1 }],
    config: [bench.path('web.conf')],
  });
  bench.write('web.conf');
  bench.start(driver);
  await expect.poll(() => bench.read('ready'), { timeout: 30_000 }).toBe('done\n');
  expect(await driver.identify(SUBJECT, 60_000)).toBeDefined();
  expect((await driver.examine(SUBJECT, { onset: 0 }))?.hasNewSettings).toBeUndefined();
});

test('work waits once data have stayed unread for two looks', async () => {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [accepted] = await once(server, 'connection');
  onTestFinished(() => void [client.destroy(), accepted.destroy(), server.close()]);
  await new Promise((resolve) => client.write('job', resolve));
  const work = new WaitingWork();
  expect([await work.check([process.pid], 0), await work.check([process.pid], 60_000)]).toEqual([false, true]);
});

test('the calls of a proxy are read from the files that its configuration includes', async () => {
  const bench = new DriverBench();
  bench.write('proxy.conf', 'http {\n  include up*.conf;\n}');
  bench.write('upstream.conf', 'server 127.0.0.1:81; # server 127.0.0.1:82;');
  const driver = bench.driver({ config: [bench.path('proxy.conf')] });
  bench.start(driver);
  expect((await driver.examine(SUBJECT, { onset: 0 }))?.outlook?.calls).toMatchObject([
    { address: expect.stringContaining(':81@'), isKnown: true },
  ]);
});

async function listening() {
  const server = createServer((socket) => socket.on('error', () => undefined)).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

test('a peer is not called silent because the agent itself has stood still', async () => {
  const { port } = await listening();
  await new Promise(setImmediate);
  const answer = askTcp(`127.0.0.1:${port}`, 5);
  process.nextTick(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30));
  expect((await answer).outcome).toBe('good');
});

test('a connection that has just been opened is listed with its local port', async () => {
  const { server, port } = await listening();
  const { driver } = running({ command: [process.execPath, '-e', `require('net').connect(${port}, '127.0.0.1')`] });
  const [{ remotePort }] = await once(server, 'connection');
  expect(await driver.connections(SUBJECT)).toEqual([{ address: expect.stringContaining(`:${port}@`), port: remotePort }]);
});

test('a stale socket is not taken for one of the same name in another directory', async () => {
  const bench = new DriverBench();
  const [first, stale, other] = [bench.path('first'), bench.path('twin.sock'), new DriverBench().path('twin.sock')];
  const servers = [first, other].map((path) => createServer().listen(path));
  onTestFinished(() => void servers[1]!.close());
  renameSync(first, stale);
  await once(servers[0]!.close(), 'close');
  const examination = await examineExit(bench, `echo "Error: listen EADDRINUSE: address already in use ${stale}"; exit 1`);
  expect(examination?.rootCause?.name).toBe('stale-lock-file');
});

test('a measured excess over limits.memory is the cause, and memory is not ruled out', async () => {
  const examination = await running().driver.examine(SUBJECT, { onset: 0, excessiveBytes: 2e8 });
  expect(examination?.rootCause).toMatchObject({ name: 'out-of-memory', confidence: 'confirmed', restartCures: true });
  expect(examination?.ruledOut).toBeUndefined();
});

/** Listens on a free port, and never answers. `asked` resolves once it has read that many requests. */
async function mutePeer(requests: number) {
  const server = createServer((socket) =>
    socket.on('error', () => undefined).on('data', () => --requests === 0 && server.emit('asked')),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, asked: once(server, 'asked') };
}

test('a full pool is followed to the server that owes the answers, and not to the one with most connections', async () => {
  const [idle, stalled] = await Promise.all([mutePeer(0), mutePeer(3)]);
  const script = `const open = (port) => require('net').connect(port, '127.0.0.1');
for (let count = 0; count < 8; count++) open(${idle.port});
for (let count = 0; count < 3; count++) open(${stalled.port}).write('ask');`;
  const { causeAfter } = running({ command: [process.execPath, '-e', script] });
  await stalled.asked;
  await expect
    .poll(() => causeAfter('Error: the connection pool is exhausted\n'), { timeout: 30_000 })
    .toMatchObject({ name: 'dependency-slow', blamed: { name: `127.0.0.1:${stalled.port}` } });
});

test('a peer that was blamed is asked again after a restart', async () => {
  const server = createServer((socket) => socket.destroy());
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  const bench = new DriverBench();
  const driver = bench.driver({ env: { GATEWAY: `127.0.0.1:${port}` } });
  const first = bench.start(driver);
  appendFileSync(bench.path(`agent/${SUBJECT}.log`), `Error: connect ECONNREFUSED 127.0.0.1:${port}\n`);
  expect((await driver.examine(SUBJECT, { onset: 0 }))?.rootCause?.confidence).toBe('confirmed');
  await driver.fence(SUBJECT, first.process, 60_000);
  await first.ended;
  bench.start(driver);
  expect((await driver.examine(SUBJECT, { isAfterRestart: true }))?.causeLasts).toBe(true);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  expect((await driver.examine(SUBJECT, { isAfterRestart: true }))?.causeLasts).toBeUndefined();
});
