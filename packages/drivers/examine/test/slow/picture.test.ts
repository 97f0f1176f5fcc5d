// Takes the picture of real processes, and compares it at a failure.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import type { Driver } from '@reknit/model';
import { expect, onTestFinished, test } from 'vitest';
import { DriverBench, SUBJECT } from '../../../programs/test/support/driver-bench.js';

const PATIENCE = { timeout: 60_000, interval: 200 };
const PICTURE = `agent/${SUBJECT}.picture.json`;
const SERVER = "require('node:net').createServer(() => {}).listen(process.argv[1], () => console.log('ready'))";

async function examined(driver: Driver, onset: number = Date.now()) {
  const { rootCause, facts = [] } = (await driver.examine(SUBJECT, { onset })) ?? {};
  return { cause: rootCause?.summary, differences: facts.flatMap(({ kind, text }) => (kind === 'difference' ? text : [])) };
}

async function listening(server: Server, host: string): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, host), 'listening');
  return (server.address() as AddressInfo).port;
}

function failingWith(line: string, env: Record<string, string> = {}, bench = new DriverBench()): Driver {
  const driver = bench.driver({ env });
  bench.start(driver);
  appendFileSync(bench.path(`agent/${SUBJECT}.log`), `${line}\n`);
  return driver;
}

test('the next agent compares with the stored picture, which holds no value of a variable', async () => {
  const bench = new DriverBench();
  const serverAt = (name: string, env: Record<string, string>) =>
    bench.driver({ command: [process.execPath, '-e', `process.on('SIGTERM', () => {}); ${SERVER}`, bench.path(name)], env });
  const first = serverAt('a.sock', { TOKEN: 'opensesame' });
  const { process: old } = bench.start(first);
  await expect.poll(() => bench.read(PICTURE), PATIENCE).toMatch(/^(?=.*a\.sock)(?=.*\$TOKEN)/);
  first.end();
  process.kill(old.pid, 'SIGKILL');
  expect(bench.read(PICTURE)).not.toContain('opensesame');
  const next = serverAt('b.sock', {});
  const { process: started } = bench.start(next);
  await expect.poll(() => bench.read(`agent/${SUBJECT}.log`), PATIENCE).toMatch(/ready.*ready/s);
  expect((await examined(next)).differences.slice(0, 2)).toEqual([
    expect.stringMatching(/^it now listens on \S+b\.sock in place of \S+a\.sock$/),
    'its environment no longer has TOKEN',
  ]);
  // A process that the agent is stopping is not compared.
  const stopped = next.stop(SUBJECT, started, 60_000);
  expect((await examined(next)).differences).toEqual([]);
  process.kill(started.pid, 'SIGKILL');
  await stopped;
  next.end();
  expect(bench.read(PICTURE)).not.toContain('b.sock');
});

test('a damaged picture counts as no past', async () => {
  const bench = new DriverBench();
  execFileSync('mkdir', ['-p', bench.path('agent')]);
  bench.write(PICTURE, '{"savedAt":1,"looks":[{"at":1,"listeners":7}]');
  expect(await examined(failingWith('TypeError: x is not a function', {}, bench))).toEqual({
    cause: expect.stringContaining('TypeError'),
    differences: [],
  });
});

test('a call that is refused tells where its server listens, without a connection to it', async () => {
  const server = createServer(() => expect.unreachable());
  const port = await listening(server, '127.0.0.2');
  const { cause } = await examined(failingWith(`Error: connect ECONNREFUSED 127.0.0.1:${port}`, { PGHOST: '127.0.0.1' }));
  expect(cause).toContain(`listens on 127.0.0.2:${port}, but is called at 127.0.0.1:${port}`);
});

test('the runs of a job that hold the connections of a server are counted', async () => {
  const bench = new DriverBench();
  const server = SERVER.replace('process.argv[1]', "0, '127.0.0.1'").replace(
    "() => console.log('ready')",
    'function () { console.log(this.address().port) }',
  );
  const driver = bench.driver({ command: [process.execPath, '-e', server] });
  bench.start(driver);
  await expect.poll(() => bench.read(`agent/${SUBJECT}.log`), PATIENCE).toMatch(/^\d+$/m);
  const [port] = /^\d+$/m.exec(bench.read(`agent/${SUBJECT}.log`))!;
  bench.write('report.sh', `exec 3<>/dev/tcp/127.0.0.1/${port}; echo; read`);
  // With a later onset, a survey could take these connections for usual.
  const onset = Date.now();
  const runs = Array.from({ length: 6 }, () => spawn('bash', [bench.path('report.sh')]));
  onTestFinished(() => runs.forEach((run) => void run.kill()));
  await Promise.all(runs.map(({ stdout }) => once(stdout, 'data')));
  await expect
    .poll(async () => (await examined(driver, onset)).differences[0], PATIENCE)
    .toMatch(/^6 of its connections are held by 6 runs of bash report\.sh/);
});

test('a provider that is called only briefly is caught while the failure lasts', async () => {
  const provider = createServer((socket) => setTimeout(() => socket.end('<html>'), 100));
  const port = await listening(provider, '127.0.0.1');
  const bench = new DriverBench();
  const call = `require('node:net').connect(${port}).on('data', (page) => { try { JSON.parse(page) } catch (error) { console.error(error) } })`;
  const driver = bench.driver({ command: [process.execPath, '-e', `setInterval(() => ${call}, 700)`] });
  bench.start(driver);
  await expect
    .poll(async () => (await examined(driver, 0)).cause, { ...PATIENCE, interval: 1500 })
    .toBe(`a service answers it with a web page instead of data (it uses 127.0.0.1:${port})`);
});

test('a declared server that lacks its intermediate certificate is named', async () => {
  const bench = new DriverBench();
  const issue = (name: string, ...signer: string[]) =>
    execFileSync(
      'openssl',
      `req -x509 -newkey ed25519 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.pem`.split(' ').concat(signer),
      { cwd: bench.directory, stdio: 'ignore' },
    );
  issue('middle');
  issue('localhost', '-CA', 'middle.pem', '-CAkey', 'middle.key');
  const server = createTlsServer({ key: bench.read('localhost.key'), cert: bench.read('localhost.pem') }, (socket) =>
    socket.resume(),
  );
  const port = await listening(server, '127.0.0.1');
  const driver = failingWith('Error: unable to verify the first certificate', { PAY: `https://localhost:${port}/v1` }, bench);
  expect((await examined(driver)).cause).toMatch(
    new RegExp(`:${port} fails: it does not send the intermediate certificate of its issuer, middle`),
  );
});
