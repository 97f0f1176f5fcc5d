// The kernel kills a program at its memory limit, under Reknit itself, under systemd and under Docker. This is the one fault that
// tests/release/alone/owners-faults.test.ts cannot have, because its machine has no memory limits.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Incident } from '@reknit/model';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { buildImage } from './image.js';
import { buildTarball } from './tarballs.js';
import { VirtualMachine } from './virtual-machine.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const LOG = '/srv/data/agent/agent.log';

/** After a line in its pipe it fills 200 MiB. */
const HOG = 'read word <"/srv/$1"; exec dd if=/dev/zero of=/dev/null bs=200M count=1';

/** The machine lacks the tools of AppArmor. */
const DOCKER_RUN = 'docker run -d --network none --security-opt apparmor=unconfined';

const unit = (name: string, policy: string) => ({
  name,
  start: `systemd-run --unit ${name} -p MemoryMax=32M -p Restart=${policy} sh /srv/hog.sh ${name}`,
  fields: { unit: name },
});
const container = (name: string, policy: string) => ({
  name,
  start: `${DOCKER_RUN} --name ${name} --memory 32m --restart ${policy} -v /srv:/srv tiny sh /srv/hog.sh ${name}`,
  fields: { container: name },
});

/** An owner forgets the kill when it starts the service again. */
const SERVICES = [
  { name: 'program', start: '', fields: { command: ['sh', '/srv/hog.sh', 'program'], limits: { memory: '32MiB' } } },
  unit('unit', 'no'),
  unit('restarted-unit', 'always'),
  container('container', 'no'),
  container('restarted-container', 'always'),
];

const scratch = mkdtempSync(join(tmpdir(), 'reknit-systemd-'));
let machine: VirtualMachine;

/** Emulation makes each start of a command cost many seconds, so the test waits by the agent's log. */
const untilLogged = (name: string, words: string): string =>
  `timeout 120 sh -c 'until grep -qs "\\"${name}-1: ${words}" ${LOG}; do sleep 1; done' || { tail -n 30 ${LOG}; exit 1; }`;

let incidents: readonly Incident[];

beforeAll(async () => {
  execFileSync('tar', ['-xzf', buildTarball(ROOT, join(scratch, 'new.tar.gz')), '-C', scratch]);
  machine = new VirtualMachine(buildImage(scratch, [join(scratch, 'reknit')], 'docker.io,busybox-static'));
  const components = Object.fromEntries(SERVICES.map(({ name, fields }) => [name, fields]));
  await machine.run(`
    mkdir -p /root/tiny/bin; cd /root/tiny; cp /bin/busybox bin/sh; ln -s sh bin/dd; tar -c . | docker import - tiny
    echo '${HOG}' >/srv/hog.sh
    ${SERVICES.map(({ name, start }) => `mkfifo /srv/${name}; ${start}`).join('\n')}
    echo '${JSON.stringify({ data: '/srv/data', components })}' >/srv/reknit.yaml
    systemd-run --unit reknit -p Delegate=yes /root/reknit/bin/reknit up -f /srv/reknit.yaml
    ${SERVICES.map(({ name }) => untilLogged(name, 'serves')).join('\n')}`);
  for (const { name } of SERVICES) await machine.run(`echo >/srv/${name}; ${untilLogged(name, 'root cause')}`);
  ({ incidents } = JSON.parse(await machine.run('/root/reknit/bin/reknit incidents --data /srv/data --json')));
}, 3_600_000);

afterAll(async () => {
  await machine?.powerOff();
  rmSync(scratch, { recursive: true, force: true });
});

test.each(SERVICES)('the kill of the $name at its memory limit is out-of-memory', ({ name }) => {
  const { rootCause } = incidents.find(({ subject }) => subject === `${name}-1`)!;
  expect(rootCause, rootCause?.summary).toMatchObject({ name: 'out-of-memory', confidence: 'confirmed' });
});
