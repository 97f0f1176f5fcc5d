// A component whose command is `docker run`, with a real Docker. Its program ignores SIGTERM, as a first process without a handler does.
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Machine } from './machine.js';

const PACE = { interval: 300 };
/** This user may use Docker's socket, but may not signal the processes of a container. */
const AS_OPERATOR = 'setpriv --reuid operator --regid docker --clear-groups env HOME=/srv/site';

const PAGES = [{ command: ['sh', '-c', 'cat >>/srv/site/pages'] }];

let machine: Machine;
let prefix = '';

beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker'], images: ['app'] });
  await machine.run('useradd --gid docker operator; docker run -d --name stranger --label stranger app sleep 1000');
});
afterAll(() => machine?.stop());

const reknit = (words: string): Promise<string> => machine.run(`cd /srv/site; ${prefix} reknit ${words} 2>&1`);
const declare = (worker: object): Promise<void> =>
  machine.write(
    '/srv/site/reknit.yaml',
    JSON.stringify({ components: { worker: { stop: { grace: '1s' }, ...worker } }, pages: PAGES }),
  );

/** The ids of the containers that Reknit has started. */
async function containers(filter = ''): Promise<string[]> {
  const ids = await machine.run(`docker ps --quiet --filter label=reknit.start ${filter}`);
  return ids.split('\n').filter(Boolean);
}

/** Waits until one container runs that is not `old`, and until the agent knows its processes. */
async function theOneAfter(old?: string): Promise<string> {
  await expect.poll(async () => (await containers()).filter((id) => id !== old), PACE).toHaveLength(1);
  const [id = '', ...others] = await containers();
  expect(others).toEqual([]);
  await expect.poll(() => machine.run('cat $(find /srv/site -name "*.containers.json")'), PACE).toMatch(`docker-${id}`);
  return id;
}

async function up(worker: object, user: 'root' | 'operator' = 'root'): Promise<string> {
  prefix = user === 'root' ? '' : AS_OPERATOR;
  await machine.run(`rm -rf /srv/site; install -d -o ${user} /srv/site`);
  await declare(worker);
  onTestFinished(async () => {
    await machine.try(`cd /srv/site; ${prefix} reknit down; docker ps -aq --filter label=reknit.start | xargs -r docker rm -f`);
  });
  await reknit('up -f reknit.yaml --detach');
  return await theOneAfter();
}

const CLIENT = '$(pgrep -f "^docker run")';
/** The watchdog goes too, or it would start the next agent. */
const AGENTS = '$(pgrep -f "[-]-config /srv/site")';

describe.each(['root', 'operator'] as const)('as %s', (user) => {
  test('one container runs after a crash, a restart and a deploy, and all keep their files', async () => {
    const command = 'docker run --name worker --restart always -v /data app sleep';
    let id = await up({ command: `${command} 1001` }, user);
    const first = id;
    await machine.run(`docker exec ${id} touch /data/kept /notes; kill -KILL ${CLIENT}`);
    id = await theOneAfter(id);
    await reknit('restart worker');
    id = await theOneAfter(id);
    await declare({ command: `${command} 1002` });
    await reknit('apply -f reknit.yaml');
    id = await theOneAfter(id);
    expect(await machine.run(`docker inspect --format '{{.Args}}' ${id}`)).toBe('[1002]');

    expect(await reknit('down')).toContain(`docker cp worker-kept-${id}:PATH`);
    const kept = await containers('--all');
    const format = '{{.Name}} {{.State.Status}} {{.HostConfig.RestartPolicy.Name}}';
    const states = await machine.run(`docker inspect --format '${format}' ${kept.join(' ')}`);
    expect(states.split('\n')).toEqual(kept.map((each) => `/worker-kept-${each} exited no`));
    expect(kept).toHaveLength(4);
    expect(await machine.run(`docker diff worker-kept-${first}`)).toContain('A /notes');
    expect(await machine.run('find /var/lib/docker/volumes -name kept -delete -print')).toContain('kept');
    expect(await machine.run('docker ps --format {{.Names}}')).toBe('stranger');
  });

  test('the fencing watchdog ends the container of a singleton before another host starts one', async () => {
    prefix = `${user === 'root' ? '' : AS_OPERATOR} env REKNIT_WATCHDOG=off`;
    const hosts = { a: '127.0.0.1:7400', b: '127.0.0.2:7400' };
    const fleet = { hosts, secret: 'secret', store: { endpoints: ['127.0.0.1:2379'] } };
    // The operator's agent cannot see the container's files, and would keep it on its host.
    const worker = { command: 'docker run --restart always app sleep 1001', files: 'disposable', stop: { grace: '1s' } };
    await machine.write('/srv/site/reknit.yaml', JSON.stringify({ fleet, components: { worker } }));
    await machine.run(`cd /srv/site; rm -rf .reknit a b; (umask 077; head -c 32 /dev/urandom >secret); chown -R ${user} .`);
    onTestFinished(async () => {
      await machine.try(
        `pkill -KILL -f '/srv/sit[e]|store-dat[a]'; docker ps -aq --filter label=reknit.start | xargs -r docker rm -f`,
      );
    });
    await reknit('node --data-dir $(mktemp -u /tmp/store-data-XXXX) >/dev/null 2>&1 & true');
    await Promise.all(Object.keys(hosts).map((host) => reknit(`up -f reknit.yaml --host ${host} --data ${host} --detach`)));
    const id = await theOneAfter();
    expect(await machine.run(`docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' ${id}`)).toBe('no');
    await machine.run(`kill -STOP $(pgrep -f "[-]-config $(dirname $(dirname $(find /srv/site -name '*.containers.json')))/")`);
    await expect.poll(async () => (await containers()).filter((each) => each !== id), PACE).toHaveLength(1);
    const [next = '', ...others] = await containers();
    expect(others).toEqual([]);
    const times = await machine.run(`docker inspect -f '{{.State.FinishedAt}}' ${id}; docker inspect -f '{{.Created}}' ${next}`);
    const [endedAt, nextAt] = times.split('\n').map(Date.parse);
    expect(endedAt).toBeLessThan(nextAt!);
  });
});

test.each(['--name worker', '--init'])(
  'a crash loop with %s leaves few containers, among them the one with files',
  async (option) => {
    await machine.run('rm -rf /srv/switch; mkdir /srv/switch');
    const script = 'date >/started; mktemp; echo >>/switch/starts; until test -e /switch/crash; do sleep 0.1; done; exit 1';
    const id = await up({
      command: ['docker', 'run', ...option.split(' '), '-v', '/srv/switch:/switch', 'app', 'sh', '-c', script],
    });
    await machine.run(`docker exec ${id} touch /notes; touch /srv/switch/crash`);
    await expect.poll(async () => Number(await machine.run('wc -l </srv/switch/starts')), PACE).toBeGreaterThanOrEqual(5);
    // These are the first, the first failed start, and the present one.
    await expect.poll(async () => (await containers('--all')).length, PACE).toBeLessThanOrEqual(3);
    expect(await machine.run(`docker diff ${id}`)).toContain('A /notes');
  },
);

test('a program that exits well and leaves only scratch files leaves one container', async () => {
  await machine.run('rm -rf /srv/switch; mkdir /srv/switch');
  const script = 'mktemp; date >/app.pid; echo >>/switch/starts; until test -e /switch/exit; do sleep 0.1; done';
  await up({ command: ['docker', 'run', '-v', '/srv/switch:/switch', 'app', 'sh', '-c', script] });
  await machine.run('touch /srv/switch/exit');
  await expect.poll(async () => Number(await machine.run('wc -l </srv/switch/starts')), PACE).toBeGreaterThanOrEqual(4);
  await expect.poll(async () => (await containers('--all')).length, PACE).toBeLessThanOrEqual(2);
});

test('a pile of stopped containers is paged', async () => {
  const id = await up({ command: 'docker run app sleep 1001' });
  await machine.run(`label=$(docker inspect -f '{{index .Config.Labels "reknit.start"}}' ${id})
    seq 19 | xargs -P 4 -I N docker run --network none --label reknit.start=$label-N app true`);
  await reknit('restart worker');
  await expect
    .poll(() => machine.run('cat /srv/site/pages || true'), PACE)
    .toContain('Docker keeps 20 stopped containers of worker-1');
});

test('a container with a terminal gets the stop signal, and stays without --rm and --name', async () => {
  const script = 'trap "echo asked; exit" TERM; while sleep 0.1; do :; done';
  const id = await up({ command: ['docker', 'run', '-t', 'app', 'sh', '-c', script], stop: { grace: '20s' } }, 'operator');
  await reknit('down');
  expect(await containers()).toEqual([]);
  expect(await machine.run(`docker logs ${id}`)).toContain('asked');
});

test('the next agent adopts a container, and ends one whose client has died meanwhile', async () => {
  const id = await up({ command: 'docker run --rm --name worker app sleep 1001' }, 'operator');
  await machine.run(`kill -KILL ${AGENTS}`);
  await reknit('up -f reknit.yaml --detach');
  expect(await containers()).toEqual([id]);

  await machine.run(`kill -KILL ${AGENTS} ${CLIENT}`);
  await reknit('up -f reknit.yaml --detach');
  await theOneAfter(id);

  await machine.run(`kill -KILL ${AGENTS}`);
  await reknit('down');
  expect(await containers('--all')).toEqual([]);
});

test('after a reboot, the stopped container does not keep its name from the next one', async () => {
  const id = await up({ command: 'docker run --name worker app sleep 1001' });
  await machine.run(`kill -KILL ${AGENTS} ${CLIENT}; docker kill ${id}
    find /srv/site -name '*.containers.json' -o -name '*.processes.json' | xargs sed -i 's/"boot":"/&earlier-/'`);
  await reknit('up -f reknit.yaml --detach');
  await theOneAfter(id);
  expect(await reknit('logs worker')).not.toContain('already in use');
});

test('a stopped daemon stays stopped although systemd holds its socket, and the program follows its start', async () => {
  const id = await up({ command: 'docker run --rm --stop-timeout 1 app sleep 1001' });
  await machine.run('systemctl stop docker');
  onTestFinished(async () => void (await machine.run('systemctl start docker; docker start stranger')));
  const status = async (): Promise<string> => (await machine.try('cd /srv/site; reknit status --json')).stdout;
  await expect.poll(status, PACE).toContain('Docker was stopped');
  expect((await machine.try('systemctl is-active docker.socket docker')).stdout).toBe('active\ninactive');
  await machine.run('systemctl start docker');
  await theOneAfter(id);
});

test('a container that outlives the daemon gets no twin, and is replaced once Docker is back', async () => {
  await machine.write('/etc/docker/daemon.json', '{ "live-restore": true }');
  await machine.run('systemctl reload docker');
  const id = await up({ command: 'docker run --rm app sleep 1001' }, 'operator');
  await machine.run('systemctl stop docker.socket docker');
  onTestFinished(async () => void (await machine.run('systemctl start docker')));
  const status = async (): Promise<string> => (await machine.try(`cd /srv/site; ${prefix} reknit status --json`)).stdout;
  await expect.poll(status, PACE).toContain(`its last container ${id} may still run`);
  await machine.run('systemctl start docker');
  await theOneAfter(id);
});

test('a container above limits.memory is replaced', async () => {
  const script = 'setInterval(() => (globalThis.leak ??= fs.existsSync("/leak") ? Buffer.alloc(200e6, 1) : undefined), 100)';
  const id = await up({ command: ['docker', 'run', '--rm', 'app', 'node', '-e', script], limits: { memory: '100MB' } });
  await machine.run(`docker exec ${id} touch /leak`);
  await theOneAfter(id);
  expect(await reknit('incidents')).toContain('out-of-memory');
});

test('a container that only has the name is left alone', async () => {
  await up({ command: 'docker run --rm app sleep 1001' });
  await declare({ command: 'docker run --rm --name stranger app sleep 1001' });
  expect((await machine.try('cd /srv/site; reknit apply -f reknit.yaml')).code).not.toBe(0);
  expect(await reknit('logs worker')).toContain('already in use');
  await reknit('down');
  expect(await machine.run('docker ps --format {{.Names}}')).toBe('stranger');
});

test('config check warns of a socket that its user may not use', async () => {
  await machine.run('rm -rf /srv/site; install -d -o nobody /srv/site');
  await declare({ command: 'docker run --rm app sleep 1001' });
  prefix = '';
  expect(await reknit('config check')).not.toContain('container');
  prefix = 'setpriv --reuid nobody --regid nogroup --clear-groups';
  expect(await reknit('config check')).toContain("worker: this user may not use Docker's socket");
});
