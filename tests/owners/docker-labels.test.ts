// What Docker's labels, its daemon's settings and its slowness mean for a look and a repair.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Machine } from './machine.js';
import { remoteOwner } from './remote-owner.js';
import { conditionsOf, incidentsOf } from './watched.js';

const SOON = { timeout: 60_000, interval: 500 };

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker'], images: ['app'] });
}, 600_000);
afterAll(() => machine.stop());

async function compose(project: string, services: object): Promise<void> {
  await machine.write(`/srv/${project}/docker-compose.yml`, JSON.stringify({ services }));
  await machine.run(`cd /srv/${project}; docker-compose up -d`);
}

async function look(env = ''): Promise<{ code: number; services: Record<string, object> }> {
  const { code, stdout } = await machine.try(`${env} reknit watch --once --json`);
  const containers = JSON.parse(stdout).services.filter(({ kind }) => kind === 'container');
  return { code, services: Object.fromEntries(containers.map((each) => [each.name, each])) };
}

const removeAll = (): Promise<string> => machine.run('docker ps -aq | xargs -r docker rm -f');

it('reports a crashed service of Compose beside a container that was run by hand from its image', async () => {
  await compose('shop', { web: { image: 'app', command: ['sh', '-c', 'echo "Error: no licence"; exit 1'] } });
  await machine.run(`docker wait $(docker ps -aq)
    docker run -d --init --name shell -l com.docker.compose.project=shop -l com.docker.compose.service=web app sleep 1000`);
  expect(await look()).toMatchObject({ code: 1, services: { 'shop/web': { state: 'down' }, shell: { state: 'running' } } });
});

it('waits for a slow daemon, and does not call the machine well if only the list of containers has failed', async () => {
  await machine.write(
    '/srv/slow.cjs',
    `require('http').createServer((asked, answer) => {
      if (asked.url.includes('/containers/json') && require('fs').existsSync('/srv/unlisted')) return answer.writeHead(500).end();
      const pass = () => require('http').get({ socketPath: '/run/docker.sock', path: asked.url }, (got) => {
        answer.writeHead(got.statusCode).flushHeaders();
        got.pipe(answer);
      });
      setTimeout(pass, asked.url.includes('/logs') ? 6000 : 0);
    }).listen('/srv/slow.sock');`,
  );
  await machine.run(`docker rm $(docker ps -aqf status=exited); docker pause shell
    systemd-run -q --unit reknit-slow node /srv/slow.cjs; until [ -S /srv/slow.sock ]; do sleep 0.1; done`);
  const throughSlow = 'DOCKER_HOST=unix:///srv/slow.sock';
  expect(await look(throughSlow)).toMatchObject({ code: 0, services: { shell: { state: 'stopped' } } });
  await machine.run('touch /srv/unlisted');
  expect(await look(throughSlow)).toEqual({ code: 1, services: {} });
  await machine.run('systemctl stop reknit-slow; docker unpause shell');
  await removeAll();
});

it('blames the exit of a container on the stopped one whose name it cannot resolve, also after Docker has forgotten the stop', async () => {
  const waits = ['sh', '-c', 'trap "exit 0" TERM; sleep 1000 & wait'];
  const calls = ['sh', '-c', 'until [ -e /srv/go ]; do sleep 0.1; done; node -e "net.connect(5432, process.env.DB_HOST)"'];
  const caller = { image: 'app', environment: { DB_HOST: 'db' }, volumes: ['/srv:/srv:ro'] };
  await compose('blog', {
    db: { image: 'app', command: waits },
    web: { ...caller, command: calls, init: true, restart: 'always' },
    migrate: { image: 'app', command: ['true'] },
  });
  await machine.run('cd /srv/blog; docker-compose stop db; systemctl restart docker; touch /srv/go');
  await vi.waitFor(async () => {
    const { services } = await look();
    expect(services).toMatchObject({
      'blog/db': { state: 'stopped' },
      'blog/web': { rootCause: { name: 'dependency-down', blamed: { name: 'blog-db' } } },
    });
    expect(services).not.toHaveProperty('blog/migrate');
  }, SOON);
  await removeAll();
});

it("gives a container the daemon's default stop timeout in a repair", async () => {
  // The container needs 12 s, and the usual grace is 10 s. The daemon reads this file only at a reload.
  const slow = `trap "sleep 12; echo saved; exit 0" TERM; echo ready; sleep 1000 & wait`;
  await machine.run(`docker run -d --name slow app sh -c '${slow}'; until docker logs slow | grep -q ready; do sleep 0.1; done
    mkdir -p /etc/docker; echo '{ "default-stop-timeout": 40 }' >/etc/docker/daemon.json`);
  const owner = remoteOwner(machine, 'container');
  expect(await owner.declaration('slow')).toMatchObject({ stopTimeoutMs: 40_000 });
  expect(await owner.restart('slow', (await owner.read('slow')).invocation!)).toEqual({ kind: 'done' });
  await owner.close();
  expect(await machine.run('rm /etc/docker/daemon.json; docker logs slow')).toContain('saved');
  await removeAll();
});

it('takes neither a job that has finished nor a task that Swarm has replaced for a failure', async () => {
  const healthcheck = { test: ['CMD', 'false'], interval: '1h' };
  const job = { image: 'app', command: ['sh', '-c', 'until [ -e /srv/done ]; do sleep 0.1; done'], volumes: ['/srv:/srv:ro'] };
  await compose('jobs', { exposed: { ...job, expose: ['80'] }, checked: { ...job, healthcheck } });
  await machine.run(`docker swarm init --advertise-addr 127.0.0.1
    docker service create --quiet --name web --no-resolve-image --init --restart-delay 1s app sleep 1000; reknit watch -d`);
  await vi.waitFor(async () => expect(await conditionsOf(machine)).toMatchObject({ web1: 'ok', 'jobs-exposed': 'ok' }), SOON);
  await machine.run('touch /srv/done; pkill -SEGV -P $(docker inspect -f {{.State.Pid}} $(docker ps -qf name=web))');
  await vi.waitFor(() => machine.run('[ $(docker ps -aqf name=web | wc -l) = 2 ]; docker ps -qf name=web | grep -q .'), SOON);
  await vi.waitFor(() => machine.run('reknit status'), SOON);
  expect(await incidentsOf(machine)).toEqual(['web1-1']);
  const { code, services } = await look();
  expect([code, Object.keys(services).filter((name) => name.startsWith('web'))]).toEqual([0, ['web.1']]);
});
