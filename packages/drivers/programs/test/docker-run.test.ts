import { hash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ProcessComponent } from '../../kinds/src/component.js';
import { containerClientIn, isDetached, readDockerRun } from '../../owners/src/docker-run-command.js';
import { escapesFencing } from '../src/docker-run/objections.js';
import { containerWarnings } from '../src/docker-run/warnings.js';
import { defaultComponent } from './support/driver-bench.js';

const NO_CONFIG = { HOME: '/nonexistent' };
const read = (line: string, env: Record<string, string> = {}) => readDockerRun(line.split(' '), { ...NO_CONFIG, ...env });

test.each([
  ['docker run image', 2],
  ['/usr/bin/docker container run image', 3],
  ['docker -D --log-level debug --config=/x run image', 6],
  ['docker exec web run', undefined],
  ['docker compose run web', undefined],
  ['sudo docker run image', undefined],
  ['podman run image', undefined],
])('the options of "%s" begin at word %s', (line, at) => {
  expect(read(line)?.optionsAt).toBe(at);
});

test("the program's own arguments are not taken for options of Docker", () => {
  const run = read('docker run -it --rm -p80:80 -e A=b --restart=no image --name web -d')!;
  expect(Object.fromEntries(run.options)).toEqual({ '-it': '', '--rm': '', '-p': '80:80', '-e': 'A=b', '--restart': 'no' });
  expect(isDetached(run)).toBe(false);
  for (const option of ['-d', '-itd', '--detach']) expect(isDetached(read(`docker run ${option} image`)!)).toBe(true);
});

test.each([
  ['docker run image', {}, ''],
  ['docker run image', { DOCKER_HOST: 'unix:///a' }, 'unix:///a'],
  ['docker -H unix:///b run image', { DOCKER_HOST: 'unix:///a' }, 'unix:///b'],
  ['docker run image', { DOCKER_HOST: 'ssh://far.invalid' }, undefined],
  ['docker --tlsverify -H tcp://localhost:1 run image', {}, undefined],
  ['docker --context unknown run image', {}, undefined],
])('"%s" with %j uses the daemon at %j', (line, env, host) => {
  expect(read(line, env)).toMatchObject({ host });
});

test("the current context of the command's user chooses the daemon", () => {
  const DOCKER_CONFIG = mkdtempSync(join(tmpdir(), 'reknit-test-'));
  onTestFinished(() => rmSync(DOCKER_CONFIG, { recursive: true }));
  const context = join(DOCKER_CONFIG, 'contexts/meta', hash('sha256', 'rootless'));
  mkdirSync(context, { recursive: true });
  writeFileSync(join(context, 'meta.json'), JSON.stringify({ Endpoints: { docker: { Host: 'unix:///own' } } }));
  writeFileSync(join(DOCKER_CONFIG, 'config.json'), JSON.stringify({ currentContext: 'rootless' }));
  expect(read('docker run image', { DOCKER_CONFIG })?.host).toBe('unix:///own');
});

test.each([
  ['podman run image', 'podman'],
  ['sh -c cd /srv && exec docker run image', 'docker'],
  ['sudo /usr/bin/nerdctl run image', 'nerdctl'],
  ['docker compose -f a.yaml up', 'docker'],
  ['docker-compose up', 'docker-compose'],
  ['docker logs -f web', undefined],
  ['node docker-stats.js run', undefined],
])('"%s" starts a container with %s', (line, client) => {
  expect(containerClientIn(line.split(' '))).toBe(client);
});

const PLAIN = { ...defaultComponent('/'), command: ['docker', 'run', 'image'], env: { DOCKER_HOST: 'unix:///nonexistent' } };
const onHosts = (whenCutOff: 'stop' | 'run') => ({ policy: { ...PLAIN.policy, hosts: ['a', 'b'], whenCutOff } });

test.each<[Partial<ProcessComponent>, string]>([
  [{ command: ['sh', '-c', 'docker run image'] }, 'it starts a container with docker, and not by a plain  docker run'],
  [{ command: ['podman', 'run', 'image'] }, 'it starts a container with podman'],
  [{ env: { DOCKER_HOST: 'ssh://far.invalid' } }, 'its Docker daemon is not at a socket of this machine'],
  [{ command: ['docker', 'run', '-d', 'image'] }, 'with  --detach  the client exits at once'],
  [{ limits: { cpu: 1 } }, 'limits.cpu does not reach its container'],
  [{ limits: { files: 100 } }, 'limits.files does not reach its container'],
])('%j gets a warning', (fields, warning) => {
  expect(containerWarnings({ ...PLAIN, ...fields })).toEqual([expect.stringContaining(warning)]);
});

test('a plain docker run gets no warning, even as a singleton with a memory limit', () => {
  expect(containerWarnings({ ...PLAIN, ...onHosts('stop'), limits: { memoryBytes: 1e9 } })).toEqual([]);
});

test.each<Partial<ProcessComponent>>([
  { command: ['sh', '-c', 'docker run image'] },
  { command: ['docker', 'compose', 'up'] },
  { env: { DOCKER_HOST: 'ssh://far.invalid' } },
])('%j is refused only as a singleton on several hosts', (fields) => {
  for (const isHere of [true, false]) {
    const refused = (more: Partial<ProcessComponent>) =>
      escapesFencing({ ...PLAIN, ...more }, { isHere, hasRootAgent: true })?.field;
    expect(refused({ ...fields, ...onHosts('stop') })).toBe('command');
    expect([refused(fields), refused({ ...fields, ...onHosts('run') }), refused(onHosts('stop'))]).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  }
});
