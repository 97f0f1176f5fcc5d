// Repairs never fight the owner: what somebody stops stays stopped, and what somebody starts is left running.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { OwnerKind } from '../../packages/drivers/owners/src/owner.js';
import { Deployment, KINDS, SOON } from '../owners/deployment.js';
import { Machine } from '../owners/machine.js';
import { WORDS } from '../owners/remote-owner.js';
import { searchSize } from '../support/search-size.js';

/** Twenty races pair each fault with each aim. */
const RACES = searchSize({ short: 20, long: 50 });
/** More failures at once would count as having a common cause, and their repairs would be held back. */
const LANES = 2;
const FAULTS = [
  { fault: 'ill', policy: 'always' },
  { fault: 'hung', policy: 'no' },
  { fault: 'hung', policy: 'on-failure' },
  { fault: 'ill', policy: 'no' },
] as const;
/** A stop comes within so many seconds after a moment of the repair. Most aim at the gap between the exit and the new start. */
const AIMS = [
  { after: 'decision', withinS: 0.3 },
  { after: 'exit', withinS: 0.15 },
  { after: 'decision', withinS: 3.5 },
  { after: 'exit', withinS: 0.6 },
  { after: 'start', withinS: 0.2 },
] as const;

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker'], images: ['app'] });
}, 600_000);
afterAll(() => machine.stop());

const racesOf = (kind: OwnerKind) =>
  Array.from({ length: RACES }, (_, at) => {
    const { after, withinS } = AIMS[at % AIMS.length]!;
    return { name: `${kind}${at}`, ...FAULTS[at % FAULTS.length]!, after, delayS: (withinS * at) / RACES };
  });

it.concurrent.each(KINDS)(
  `${RACES} stops of a %s that race against its repair all stay stopped`,
  async (kind) => {
    const watched = new Deployment(machine, `/root/${kind}`);
    const races = racesOf(kind);
    const inLanes = (work: (race: (typeof races)[number]) => Promise<unknown>): Promise<unknown> => {
      const left = races.values();
      return Promise.all(
        Array.from({ length: LANES }, async () => {
          for (const race of left) await work(race);
        }),
      );
    };
    await inLanes(({ name, policy }) => watched.create(kind, name, policy));
    const repaired = { detect: [{ log: 'FATAL' }], recover: { mode: 'active' } };
    await watched.declare(Object.fromEntries(races.map(({ name }) => [name, { [kind]: name, ...repaired }])));
    await watched.reknit('up -f reknit.yaml --detach');
    await vi.waitFor(async () => expect(await watched.reknit('status')).toMatch(/^ *ok: /), SOON);
    await inLanes(({ name, fault, after, delayS }) => {
      const moments = {
        decision: '',
        exit: 'timeout 60 tail --pid $pid -s 0.005 -f /dev/null',
        start: `timeout 60 sh -c 'until [ $(wc -l </srv/${name}.starts) = 2 ]; do sleep 0.02; done'`,
      };
      // Docker's own client takes longer to start than the gap lasts.
      const stop =
        kind === 'container' && after === 'exit'
          ? `curl -fsS -X POST --unix-socket /run/docker.sock 'http://docker/containers/${name}/stop?t=3'`
          : WORDS[kind].stop(name);
      return machine.run(`pid=$(${WORDS[kind].pid(name)})
${after === 'decision' ? `touch /srv/${name}.slow` : ''}
${fault === 'hung' ? 'kill -STOP $pid' : `echo FATAL >/srv/${name}.pipe`}
${watched.untilRestart(name)}
${moments[after]}
sleep ${delayS}; ${stop}; cp /srv/${name}.starts /srv/${name}.stopped`);
    });
    // A start that has been put off would come within this time.
    await sleep(20_000);
    const running =
      kind === 'unit'
        ? `systemctl list-units --state=active --plain --no-legend 'unit*'`
        : `docker ps -f name=container --format '{{.Names}}'`;
    expect(await machine.run(running)).toBe('');
    // None has run even for a moment after its stop had returned.
    await machine.run(`for file in /srv/${kind}*.starts; do cmp $file \${file%.starts}.stopped; done`);
    const components = (await watched.conditions()).filter(({ id }) => id.startsWith('component/'));
    expect(components).toHaveLength(RACES);
    for (const { id, reason } of components) {
      const story = await machine.run(`grep -F '"${id.split('/')[1]}-1: ' /root/${kind}/.reknit/agent/agent.log | cut -c-300`);
      expect(reason, story).toMatch(/stopped/);
    }
    const starts = (await machine.run(`for at in {0..${RACES - 1}}; do wc -l </srv/${kind}$at.starts; done`)).split('\n');
    const outcomesBy = (key: 'fault' | 'after'): readonly string[] => races.map((race, at) => `${race[key]} ${starts[at]}`);
    console.info(kind, outcomesBy('after').toSorted().join());
    // Both sides have won some of the races, and some stops have come in Docker's gap.
    expect(new Set(outcomesBy('fault'))).toEqual(new Set(['ill 1', 'ill 2', 'hung 1', 'hung 2']));
    if (kind === 'container') expect(outcomesBy('after')).toContain('exit 1');
    await watched.reknit('down');
  },
  1_200_000,
);

const serve = (port: number): string => `require('http').createServer((_, answer) => answer.end()).listen(${port})`;
const probed = (port: number): object => ({ detect: [{ http: `http://127.0.0.1:${port}/` }], recover: { mode: 'active' } });

/** @param before a script that runs just before `compose up` */
function compose(project: string, port: number, version: number, before = ''): Promise<string> {
  const web = {
    image: 'app',
    command: ['node', '-e', serve(80)],
    ports: [`${port}:80`],
    environment: { VERSION: `${version}` },
    restart: 'always',
    stop_grace_period: '3s',
  };
  return machine.run(
    `mkdir -p /srv/${project}; cd /srv/${project}; cat >docker-compose.yml\n${before}\ndocker-compose up -d`,
    JSON.stringify({ version: '3', services: { web } }),
  );
}

it.concurrent('a compose up during the repair of a hung container succeeds, and only its container runs', async () => {
  const watched = new Deployment(machine, '/root/blog');
  // Compose takes about a second to begin, so its stop comes during the grace, around the exit, and after the new start.
  const projects = [0, 1.5, 2, 2.5, 4].map((delayS, at) => ({ project: `blog${at}`, port: 8100 + at, delayS }));
  for (const { project, port } of projects) await compose(project, port, 0);
  await watched.declare(
    Object.fromEntries(projects.map(({ project, port }) => [project, { container: `${project}/web`, ...probed(port) }])),
  );
  await watched.reknit('up -f reknit.yaml --detach');
  const isHealthy = (): Promise<void> =>
    vi.waitFor(async () => expect(await watched.reknit('status')).toMatch(/^ *healthy/), SOON);
  const containers = (project: string): Promise<string> =>
    machine.run(`docker inspect -f '{{.State.Status}} {{.RestartCount}} {{.Config.Env}}' $(docker ps -aq -f name=${project}_)`);
  for (const { project, port, delayS } of projects) {
    await isHealthy();
    const hang = `kill -STOP $(${WORDS.container.pid(`${project}_web_1`)})`;
    await compose(project, port, 1, `${hang}\n${watched.untilRestart(project)}\nsleep ${delayS}`);
  }
  await isHealthy();
  for (const { project } of projects) expect(await containers(project)).toMatch(/^running 0 \[.*VERSION=1.*$/);
  await watched.reknit('down');
}, 1_200_000);

it.concurrent('the stop and start of a package upgrade, and a compose up, are never undone', async () => {
  const watched = new Deployment(machine, '/root/upgrade');
  await machine.write('/srv/package.cjs', serve(8001));
  await machine.write('/etc/systemd/system/package.service', '[Service]\nExecStart=/usr/local/bin/node /srv/package.cjs\n');
  await Promise.all([machine.run('systemctl start package'), compose('shop', 8002, 0)]);
  await watched.declare({ package: { unit: 'package', ...probed(8001) }, web: { container: 'shop/web', ...probed(8002) } });
  await watched.reknit('up -f reknit.yaml --detach');
  const invocations = (): Promise<string> =>
    machine.run(`systemctl show -P InvocationID package; docker inspect -f '{{.Id}} {{.State.StartedAt}}' shop_web_1`);
  for (const [version, pauseMs] of [0, 2000, 20_000].entries()) {
    await Promise.all([machine.run('systemctl stop package'), compose('shop', 8002, version + 1)]);
    await sleep(pauseMs);
    expect((await machine.try('systemctl is-active package')).stdout).toBe('inactive');
    await machine.run('systemctl start package');
    const started = await invocations();
    await vi.waitFor(async () => expect(await watched.reknit('status')).toMatch(/^ *healthy/), SOON);
    await sleep(5000);
    expect(await invocations()).toBe(started);
  }
  expect([await watched.pagesAbout('package'), await watched.pagesAbout('web')]).toEqual(['', '']);
}, 600_000);
