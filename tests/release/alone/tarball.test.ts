// Builds the tarball and runs it without Node.js in PATH. No container engine is needed: the Containerfile's own ADD, RUN and entry
// command run below a scratch root and in a new pid namespace. Its FROM and apt-get are not run, and tini is this machine's.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync, symlinkSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { registryEnvironment } from '../../support/environment.js';
import { deadLinksIn } from '../../support/links.js';
import { installOneHost } from '../../support/machines/one-host.js';
import { freePortBlock } from '../../support/ports.js';
import { killQuietly, type Running, useBench } from '../../support/reknit-command.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** The build downloads and compresses Node.js, which has taken over five minutes on a busy machine. */
const BUILT_WITHIN_MS = 1_200_000;
const bench = useBench();
const image = bench.path('image');
const PATH = `${image}/usr/local/bin`;

const steps = readFileSync(`${ROOT}/Containerfile`, 'utf8').replace(/(?<=[ "])\/(?=opt|usr|etc|var)/g, `${image}/`);
const step = (name: string): string => [...steps.matchAll(new RegExp(`^${name} (.*)$`, 'gm'))].at(-1)![1]!;
const located = (program: string): string => execFileSync('sh', ['-c', `command -v ${program}`], { encoding: 'utf8' }).trim();
const ENVIRONMENT = ['-i', `PATH=${PATH}`, `HOME=${image}`];
const reknit = (...words: string[]) => spawnSync('env', [...ENVIRONMENT, 'reknit', ...words], { cwd: image, encoding: 'utf8' });
const buildTarball = (...words: string[]) =>
  execFileSync(process.execPath, [`${ROOT}/scripts/build-tarball.mjs`, ...words], { env: registryEnvironment() });

let port: number;
beforeAll(async () => {
  const [source, target] = step('ADD').split(' ') as [string, string];
  buildTarball(bench.path(source));
  for (const folder of [target, PATH, step('WORKDIR')]) mkdirSync(folder, { recursive: true });
  execFileSync('tar', ['-xzf', bench.path(source), '-C', target]);
  execFileSync('sh', ['-c', step('RUN')]);
  symlinkSync(located('tini'), `${PATH}/tini`);
  port = await freePortBlock(4);
  const settings = ['--client-port', `${port}`, '--agent-port', `${port + 2}`, '--data', step('WORKDIR')];
  expect(reknit('init', '--hosts', 'a=127.0.0.1', '--program', `${PATH}/reknit`, ...settings)).toMatchObject({ status: 0 });
  cpSync(`${image}/fleet/machines/a`, `${image}/etc/reknit`, { recursive: true });
}, BUILT_WITHIN_MS);

test('it carries the units, the monitoring files, completion and the licences', () => {
  const home = `${image}/opt/reknit`;
  expect(readdirSync(`${home}/deploy`)).toEqual(readdirSync(`${ROOT}/packages/cli/deploy`));
  expect(readFileSync(`${home}/completion/reknit.bash`, 'utf8')).toContain('--config-dir');
  const licences = ['LICENSE', 'node/LICENSE', 'node_modules/lmdb/LICENSE', 'dist/package/THIRD-PARTY-LICENSES.txt'];
  expect(licences.filter((file) => !existsSync(`${home}/${file}`))).toEqual([]);
});

test('its manual has no dead link', () => {
  expect(existsSync(`${image}/opt/reknit/docs/runbooks/crash.md`)).toBe(true);
  expect(deadLinksIn(`${image}/opt/reknit`)).toEqual([]);
});

test('systemd-analyze finds nothing wrong with the units that it writes', () => {
  const units = ['reknit.service', 'reknit-node@.service'].map((unit) => `${image}/etc/reknit/${unit}`);
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', ...units], { encoding: 'utf8' });
  // It also speaks of this machine's own units.
  expect([status, stderr.split('\n').filter((line) => /reknit/.test(line))]).toEqual([0, []]);
});

test('it installs itself over ssh on a host without Node.js', () => installOneHost(`${PATH}/reknit`));

async function startContainer(): Promise<Running> {
  const entry: string[] = [...JSON.parse(step('ENTRYPOINT')), ...JSON.parse(step('CMD')), '--host', 'a'];
  const namespace = ['--pid', '--mount-proc', '--kill-child', `--wd=${step('WORKDIR')}`];
  const container = bench.startProgram('unshare', ...namespace, 'env', ...ENVIRONMENT, ...entry);
  await container.said(/Ctrl-C stops/);
  return container;
}

const initOfContainer = (): number =>
  bench.processes('tini --').find((pid) => readFileSync(`/proc/${pid}/comm`, 'utf8') === 'tini\n')!;

function etcdctl(...words: string[]) {
  const certs = `${image}/fleet/clients/root`;
  const tls = [`--cacert=${certs}/ca.pem`, `--cert=${certs}/cert.pem`, `--key=${certs}/key.pem`];
  return bench
    .startProgram('etcdctl', `--endpoints=https://127.0.0.1:${port}`, '--command-timeout=60s', ...tls, ...words)
    .ended();
}

test("the container's command reaps orphans, comes back among reused pids, and stops in order at SIGTERM", async () => {
  const first = await startContainer();
  expect(await etcdctl('put', 'kept', 'yes')).toMatchObject({ code: 0 });
  const [member] = bench.processes('--name=a');
  expect(readlinkSync(`/proc/${member}/exe`)).toBe(`${image}/opt/reknit/node/bin/node`);
  killQuietly(bench.processes('agent --config')[0]!);
  await first.said(/the agent is back/);
  killQuietly(member!);
  // A zombie would stay in /proc.
  await expect.poll(() => existsSync(`/proc/${member}`)).toBe(false);
  // A dying process loses its command line before its ports and locks. The init exits only after all others, and unshare after it.
  killQuietly(initOfContainer());
  await first.ended();
  expect(bench.processes()).toEqual([]);

  const second = await startContainer();
  expect(await etcdctl('get', 'kept', '--print-value-only')).toMatchObject({ output: 'yes\n' });
  process.kill(initOfContainer(), 'SIGTERM');
  expect(await second.ended()).toMatchObject({ code: 0, errors: '', output: expect.stringContaining('Stopped.') });
});

test('the tarball for arm64 runs a member under qemu-user, with its own native libraries', async () => {
  buildTarball('--arch', 'arm64', bench.path('arm64.tar.gz'));
  execFileSync('tar', ['-xzf', bench.path('arm64.tar.gz'), '-C', bench.directory]);
  expect(readdirSync(bench.path('reknit/node_modules/@lmdb'))).toEqual(['lmdb-linux-arm64']);
  // qemu-user refuses LMDB's map of 64 GiB with ENOMEM, so this copy gets a smaller one.
  const shrink = "sed -i 's/MAP_BYTES_MAX = .*;/MAP_BYTES_MAX = 2 ** 28;/' *.js";
  execFileSync('sh', ['-c', shrink], { cwd: bench.path('reknit/dist/package') });
  const first = await freePortBlock(2);
  const [client, peer] = [first, first + 1].map((each) => `http://127.0.0.1:${each}`);
  const member = bench.startProgram(
    ...(['qemu-aarch64', '-L', '/usr/aarch64-linux-gnu', 'reknit/node/bin/node', 'reknit/dist/package/main.js'] as const),
    ...['node', '--log-outputs=stdout', `--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
    ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`, `--initial-cluster=default=${peer}`],
  );
  await member.said(/ready to serve client requests/);
  const put = bench.startProgram('etcdctl', `--endpoints=${client}`, '--command-timeout=60s', 'put', 'on', 'arm64');
  expect(await put.ended()).toMatchObject({ code: 0, output: 'OK\n' });
  expect(await member.kill('SIGTERM')).toMatchObject({ code: 0 });
});
