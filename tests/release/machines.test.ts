// The files of `reknit init` at work: machines at addresses of the loopback, started and stopped by their units' commands.
import { appendFileSync, chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { expectFailure, killQuietly, useBenchForEach } from '../support/reknit-command.js';
import { Machine, type Service } from '../support/units.js';

const HOSTS = 'a=127.0.0.1,b=127.0.0.2,c=127.0.0.3';

const bench = useBenchForEach();
let port: number;
beforeEach(async () => {
  port = await freePortBlock(4);
});

function init(hosts: string, ...words: readonly string[]): void {
  const ports = ['--client-port', `${port}`, '--agent-port', `${port + 2}`];
  expect(bench.run('init', '--hosts', hosts, ...ports, ...words)).toMatchObject({ code: 0 });
}

async function startAll(machines: readonly Machine[], unit?: string): Promise<readonly Service[]> {
  const services: Service[] = [];
  for (const machine of machines) services.push(await machine.start(unit));
  for (const { notices } of services) await notices.said(/READY=1/);
  return services;
}

const healthy = (machine: Machine) => expect.poll(() => machine.run('status'), { interval: 1000 }).toMatchObject({ code: 0 });

function etcdctl({ etc }: Machine, ...words: readonly string[]) {
  const tls = [`--cacert=${etc}/certs/ca.pem`, `--cert=${etc}/certs/cert.pem`, `--key=${etc}/certs/key.pem`];
  return bench
    .startProgram('etcdctl', `--endpoints=https://127.0.0.1:${port}`, '--command-timeout=60s', ...tls, ...words)
    .ended();
}

/** `db` would end at once, so it is recorded after the slow `web` only if it is signalled after it. */
function addComponents(machine: Machine): void {
  const program = (name: string, seconds: number): string =>
    JSON.stringify([
      'sh',
      '-c',
      `trap 'sleep ${seconds}; echo ${name} >> $0; exit' TERM; while :; do sleep 0.2; done`,
      `${machine.etc}/stops`,
    ]);
  appendFileSync(
    `${machine.etc}/reknit.yaml`,
    `components:
  db: { driver: process, hosts: [a], command: ${program('db', 0)} }
  web: { driver: process, hosts: [a], command: ${program('web', 1)}, stop: { grace: 10m }, recover: { dependsOn: [db] } }
`,
  );
}

test('children survive the agent and the main process, stop in order, and are back after a reboot', async () => {
  init(HOSTS);
  const machines = ['a', 'b', 'c'].map((name) => new Machine(bench, name));
  const a = machines[0]!;
  machines.forEach(addComponents);
  const [first] = await startAll(machines);
  await healthy(a);
  expect(await etcdctl(a, 'put', 'kept', 'yes')).toMatchObject({ code: 0 });
  await first!.notices.said(/(WATCHDOG=1[\s\S]*){3}/);

  const agents = () => bench.processes(`--config ${a.data}/`);
  const children = () => [
    ...bench.processes(`--data-dir=${a.data}/a`),
    ...bench.processes(`${a.etc}/stops`).filter(leadsSession),
  ];
  await expect.poll(children).toHaveLength(3);
  const before = children();
  for (const pid of [...before, ...agents()])
    expect(readFileSync(`/proc/${pid}/environ`, 'utf8')).not.toMatch(/NOTIFY_SOCKET|\0WATCHDOG_/);

  killQuietly(agents()[0]!);
  await first!.main.said(/the agent is back/);
  await first!.main.kill();
  killQuietly(agents()[0]!);
  expect(await first!.execStop('ended')).toMatchObject({ code: 0 });
  const yaml = readFileSync(`${a.etc}/reknit.yaml`, 'utf8');
  a.install('reknit.yaml', `${yaml}comonents: 1\n`);
  const [mistaken] = await startAll([a]);
  expect(mistaken!.main.output).toMatch(/keeps running with its old settings.*comonents/s);
  await mistaken!.main.kill();
  a.install('reknit.yaml', yaml.replace('grace: 10m', 'grace: 1m'));
  const [second] = await startAll([a]);
  expect(second!.main.output).toContain('keeps its components');
  a.install('reknit.yaml', yaml);
  await healthy(a);
  expect(children()).toEqual(before);

  expect(await second!.execStop('alive')).toMatchObject({ code: 0 });
  expect(await second!.main.ended()).toMatchObject({ code: 0, errors: '' });
  expect(readFileSync(`${a.etc}/stops`, 'utf8')).toBe('web\ndb\n');
  expect([...children(), ...agents()]).toEqual([]);
  const extension = await second!.notices.said(/STOPPING=1\s+EXTEND_TIMEOUT_USEC=(\d+)/);
  expect(Number(extension)).toBeGreaterThan(600e6);

  // The other two lose their power. Then the first machine boots alone.
  for (let left = bench.processes(); left.length > 0; left = bench.processes()) left.map((pid) => killQuietly(pid));
  expect(existsSync(`${a.data}/agent/stopping`)).toBe(true);
  chmodSync(`${a.etc}/secret`, 0o644);
  const [alone] = await startAll([a]);
  await alone!.notices.said(/READY=1[\s\S]*WATCHDOG=1/);
  expect(alone!.main.output).toContain(`chmod 600 ${a.etc}/secret`);
  expect(a.run('status')).toMatchObject({ code: 1 });
  await startAll(machines.slice(1));
  await healthy(a);
  expect(children()).toHaveLength(3);
  expect(await etcdctl(a, 'get', 'kept', '--print-value-only')).toMatchObject({ output: 'yes\n' });

  // This is how systemd stops a service that is still starting.
  alone!.main.signal('SIGTERM');
  expect(await alone!.main.ended()).toMatchObject({ code: 0 });
  await alone!.notices.said(/STOPPING=1/);
  expect([...children(), ...agents()]).toEqual([]);
});

/** A shell's fork has the same command line for a moment. */
function leadsSession(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ')[5] === `${pid}`;
  } catch {
    return false;
  }
}

/** Starts `a` with a wrong address for `c`, corrects the address, and does what the messages say. */
async function initAfterMistake(): Promise<void> {
  init(HOSTS.replace('127.0.0.3', '127.0.0.9'), '--insecure');
  const first = new Machine(bench, 'a');
  const mistaken = await first.start();
  await expect.poll(() => existsSync(`${first.data}/a/bootstrap.json`)).toBe(true);
  await mistaken.execStop('alive');
  await mistaken.main.ended();
  expectFailure(bench.run('init', '--hosts', HOSTS), 2, 'rm -r fleet ');
  rmSync(bench.path('fleet'), { recursive: true });
  init(HOSTS, '--insecure');
  const a = new Machine(bench, 'a');
  const cause = /c=http:\/\/127\.0\.0\.9:\d+ became c=http:\/\/127\.0\.0\.3:/;
  const checked = a.run('config', 'check', '--strict', `${a.etc}/reknit.yaml`, '--host', 'a');
  expect(checked).toMatchObject({ code: 2, errors: expect.stringMatching(cause) });
  const { code, output, errors } = await (await a.start()).main.ended();
  expect({ code, errors }).toEqual({ code: 1, errors: expect.stringMatching(cause) });
  expect(output + errors).not.toMatch(/disk-lost|--initial-/);
  const remedy = / {2}(mv .+?) {2}and start a again/.exec(errors)![1]!;
  expect(await bench.startProgram('sh', '-c', remedy).ended()).toMatchObject({ code: 0 });
}

test('a mistyped address is corrected, a machine is added by a later init and another is removed, without TLS', async () => {
  await initAfterMistake();
  const [a, b, c] = ['a', 'b', 'c'].map((name) => new Machine(bench, name));
  const [onA, onB] = await startAll([a!, b!, c!]);
  await healthy(a!);
  init('a=127.0.0.1,c=127.0.0.3,d=127.0.0.4');
  expect(a!.run('member', 'add', 'd', '--peer-urls', `http://127.0.0.4:${port + 1}`)).toMatchObject({ code: 0 });
  const d = new Machine(bench, 'd');
  await startAll([d]);
  const members = () =>
    JSON.parse(a!.run('member', 'list', '--json').output)
      .members.map(({ name, role }: Record<string, string>) => `${name} ${role}`)
      .sort();
  await expect.poll(members, { interval: 1000 }).toContain('d voter');
  expect(d.run('member', 'remove', 'b')).toMatchObject({ code: 0 });
  expect(await onB!.execStop('alive')).toMatchObject({ code: 0 });

  await onA!.execStop('alive');
  a!.install('reknit.yaml', bench.read('fleet/machines/d/reknit.yaml'));
  await startAll([a!]);
  await healthy(a!);
  await healthy(d);
  expect(members()).toEqual(['a voter', 'c voter', 'd voter']);
  expect(readFileSync(`${a!.data}/cluster.json`, 'utf8')).not.toContain('127.0.0.2');
  expect(await (await fetch(`http://127.0.0.4:${port + 3}/metrics`)).text()).toContain('subject="d"');
});

test('reknit-node@ is ready with a majority, feeds the watchdog while it runs, and leaves its data to an agent', async () => {
  init('a=127.0.0.1,b=127.0.0.2');
  const [a, b] = ['a', 'b'].map((name) => new Machine(bench, name));
  const first = await a!.start('reknit-node@.service');
  await first.notices.said(/(WATCHDOG=1[\s\S]*){3}/);
  expect(first.notices.output).not.toContain('READY=1');
  await startAll([b!], 'reknit-node@.service');
  await first.notices.said(/READY=1/);
  expect(await etcdctl(a!, 'put', 'kept', 'yes')).toMatchObject({ code: 0 });

  const [shell] = readFileSync(`/proc/${first.pid}/task/${first.pid}/children`, 'utf8').split(' ').map(Number);
  killQuietly(shell!);
  await first.notices.said(/(WATCHDOG=1[\s\S]*){2}/, first.notices.output.length);

  first.main.signal('SIGTERM');
  expect(await first.main.ended()).toMatchObject({ code: 0 });
  await first.notices.said(/STOPPING=1/);
  await startAll([a!]);
  expect(await etcdctl(a!, 'get', 'kept', '--print-value-only')).toMatchObject({ output: 'yes\n' });
});
