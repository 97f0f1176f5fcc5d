// How a container is restarted, and what the status says after Docker, the journal or the agent itself has been restarted.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Deployment, KINDS, SOON } from './deployment.js';
import { Machine } from './machine.js';
import { type Policy, type RemoteOwner, remoteOwner, WORDS } from './remote-owner.js';

const AS_DOCKER_USER = 'setpriv --reuid nobody --regid docker --clear-groups';
const REPAIRED = { detect: [{ log: 'FATAL' }], recover: { mode: 'active' } };

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker'], images: ['app'] });
}, 600_000);
afterAll(() => machine.stop());

const hang = (name: string): Promise<string> => machine.run(`kill -STOP $(${WORDS.container.pid(name)})`);
/** Kills the agent of this deployment, and all that would replace it. */
const killAllOf = (name: string): string =>
  `kill -KILL $(for p in /proc/[0-9]*; do if [[ $(readlink $p/cwd) == /root/${name}* ]] || grep -qs '/roo[t]/${name}/' $p/cmdline; then echo \${p#/proc/}; fi; done) || true`;
const statusAtDocker = (name: string): Promise<string> => machine.run(`docker inspect -f '{{.State.Status}}' ${name}`);
const settingsAtDocker = (name: string): Promise<string> => machine.run(`docker inspect -f '{{json .HostConfig}}' ${name}`);
const policyAtDocker = async (name: string): Promise<string> => JSON.parse(await settingsAtDocker(name)).RestartPolicy.Name;

describe.concurrent('the adapter for Docker', () => {
  let root: RemoteOwner;
  beforeAll(() => {
    root = remoteOwner(machine, 'container');
  });
  afterAll(() => root.close());

  /** It answers only its stop signal, and exits with 0 then. */
  async function create(name: string, options: string, signal = 'TERM'): Promise<void> {
    const script = `trap "echo asked; exit 0" ${signal}; trap : HUP; echo ready; while :; do sleep 0.2; done`;
    await machine.run(`docker run -d --name ${name} --network none ${options} app bash -c '${script}'`);
    await vi.waitFor(async () => expect(await machine.run(`docker logs ${name}`)).toBe('ready'), SOON);
  }

  it.each([
    { name: 'kept', policy: 'unless-stopped --stop-signal QUIT', signal: 'QUIT' },
    { name: 'exited', policy: 'on-failure:3', signal: 'TERM' },
    { name: 'plain', policy: 'no --memory 100m --cpu-shares 512', signal: 'TERM' },
  ])('has Docker restart a container with the policy $policy, and leaves its settings as they were', async (row) => {
    const { name, policy, signal } = row;
    await create(name, `--restart ${policy}`, signal);
    const settings = await settingsAtDocker(name);
    expect(await root.restart(name, (await root.read(name)).invocation!)).toEqual({ kind: 'done' });
    expect(await root.read(name)).toMatchObject({ phase: 'running', restarts: 1 });
    await vi.waitFor(async () => expect(await machine.run(`docker logs ${name}`)).toBe('ready\nasked\nready'), SOON);
    expect(await settingsAtDocker(name)).toBe(settings);
  });

  it('restarts a container that was stopped and started before', async () => {
    await create('used', '--restart no');
    await machine.run('docker stop used; docker start used');
    expect(await root.restart('used', (await root.read('used')).invocation!)).toEqual({ kind: 'done' });
  });

  /** Each of these makes an event, and Docker keeps 256. */
  const FORGET = `for at in {1..260}; do curl -fs -X POST --unix-socket /run/docker.sock 'http://docker/images/app/tag?repo=app'; done`;

  it.each([
    { name: 'fleeting', options: '--rm', as: 'root', before: ':', why: /--rm/ },
    {
      name: 'reloaded',
      options: '--restart always',
      as: 'root',
      before: `docker kill -s HUP reloaded; ${FORGET}; ! docker events --since 1 --until 0s | grep "kill.*name=reloaded"`,
      why: /docker kill has suspended.*docker restart reloaded/,
    },
    { name: 'foreign', options: '--restart always', as: 'user', before: ':', why: /only root.*docker restart foreign/ },
  ] as const)('leaves the container $name running, because no policy would start it again', async (row) => {
    const { name, options, as, before, why } = row;
    await create(name, options);
    await machine.run(before);
    // A new adapter has seen no event.
    const owner = remoteOwner(machine, 'container', as === 'user' ? AS_DOCKER_USER : '');
    const { invocation } = await owner.read(name);
    expect(await owner.restart(name, invocation!)).toEqual({ kind: 'failed', detail: expect.stringMatching(why) });
    expect(await owner.read(name)).toMatchObject({ phase: 'running', invocation });
    await owner.close();
  });
});

describe.concurrent('an agent that repairs a container', () => {
  async function watch(name: string, policy: Policy): Promise<Deployment> {
    const watched = new Deployment(machine, `/root/${name}`);
    await watched.create('container', name, policy);
    await watched.declare({ [name]: { container: name, ...REPAIRED } });
    await watched.reknit('up -f reknit.yaml --detach');
    await watched.shows(name, { state: 'ok' });
    return watched;
  }

  /** Returns once the agent has sent the stop signal. The service lingers until NAME.slow is removed. */
  async function beginSlowRestart(name: string): Promise<Deployment> {
    const watched = new Deployment(machine, `/root/${name}`);
    await watched.create('container', name, 'no', 60);
    await watched.declare({ [name]: { container: name, ...REPAIRED } });
    await watched.reknit('up -f reknit.yaml --detach');
    await watched.shows(name, { state: 'ok' });
    await machine.run(`touch /srv/${name}.slow`);
    await watched.tell(name, 'FATAL');
    await machine.run(`timeout 60 sh -c 'until [ -e /srv/${name}.asked ]; do sleep 0.05; done'`);
    return watched;
  }

  it('restarts one without a policy that hangs', async () => {
    const watched = await watch('wary', 'no');
    await hang('wary');
    await vi.waitFor(async () => expect(await watched.reknit('incidents')).toContain('resolved'), SOON);
    // The exit that it has caused is no crash.
    // A slow restart is also paged as an outage, whose incident is about the component.
    const { incidents } = JSON.parse(await watched.reknit('incidents --json'));
    expect(incidents.filter(({ subject }) => subject === 'wary-1')).toMatchObject([{ diagnosis: { verdict: 'hang' } }]);
    expect([await watched.starts('wary'), await policyAtDocker('wary')]).toEqual([2, 'no']);
    await watched.reknit('down');
  });

  it('pages with the command to type if it may not restart one', async () => {
    const watched = await watch('signalled', 'always');
    await machine.run('docker kill -s WINCH signalled');
    await hang('signalled');
    await vi.waitFor(async () => expect(await watched.pagesAbout('signalled')).toContain('docker restart signalled'), SOON);
    expect([await watched.starts('signalled'), await statusAtDocker('signalled')]).toEqual([1, 'running']);
    await watched.reknit('down');
  });

  it('leaves a healthy one running after a pause, and restarts it once its checks really fail', async () => {
    const watched = new Deployment(machine, '/root/napping');
    const check = `--health-cmd 'test ! -e /sick' --health-interval 5s --health-retries 2`;
    await machine.run(`docker run -d --name napping --network none --init --restart always ${check} app sleep 1000`);
    await watched.declare({ napping: { container: 'napping', recover: { mode: 'active' } } });
    await watched.reknit('up -f reknit.yaml --detach');
    await watched.shows('napping', { state: 'ok' });
    const inspect = (): Promise<string> => machine.run(`docker inspect -f '{{.RestartCount}} {{.State.Health.Status}}' napping`);
    const nap = 'docker pause napping; sleep 1; docker unpause napping';
    await vi.waitFor(async () => expect(await inspect()).toBe('0 healthy'), SOON);
    await machine.run(nap);
    expect(await inspect()).toBe('0 unhealthy');
    await vi.waitFor(async () => expect(await inspect()).toMatch(/ healthy$/), SOON);
    expect(await inspect()).toBe('0 healthy');
    expect(JSON.parse(await watched.reknit('incidents --json')).incidents).toEqual([]);
    // Docker's verdict stays the same from this pause on, so no event tells of the failures.
    await machine.run(`${nap}; docker exec napping touch /sick`);
    await vi.waitFor(async () => expect(await inspect()).not.toMatch(/^0 /), SOON);
    await watched.reknit('down');
  });

  it('completes a restart before down, and gives the policy back', async () => {
    const watched = await beginSlowRestart('bare');
    await Promise.all([watched.reknit('down'), machine.run('sleep 2; rm /srv/bare.slow')]);
    await vi.waitFor(async () => expect(await watched.starts('bare')).toBe(2), SOON);
    expect([await statusAtDocker('bare'), await policyAtDocker('bare')]).toEqual(['running', 'no']);
  });

  it('gives the policy back when a signal ends the agent during a restart', async () => {
    const watched = await beginSlowRestart('term');
    // With its keeper stopped, no next agent could do it.
    const agent = await watched.agentPid();
    await machine.run(`kill -STOP $(ps -o ppid= ${agent}); kill -TERM ${agent}`);
    await vi.waitFor(async () => expect(await policyAtDocker('term')).toBe('no'), SOON);
    await machine.run(`${killAllOf('term')}; docker rm -f term`);
  });

  it('gives the policy back at a down without an agent, and names the unfinished repair', async () => {
    const watched = await beginSlowRestart('deserted');
    await machine.run(killAllOf('deserted'));
    expect(await policyAtDocker('deserted')).toBe('unless-stopped');
    expect(await watched.reknit('down')).toContain('docker restart deserted');
    expect(await policyAtDocker('deserted')).toBe('no');
    await machine.run('docker rm -f deserted');
  });

  it('gives back the policy that a killed agent has lent', async () => {
    const watched = await beginSlowRestart('orphan');
    const agent = await watched.agentPid();
    await machine.run(`kill -STOP ${agent}; rm /srv/orphan.slow`);
    await vi.waitFor(async () => expect(await watched.starts('orphan')).toBe(2), SOON);
    expect(await policyAtDocker('orphan')).toBe('unless-stopped');
    await machine.run(`kill -KILL ${agent}`);
    await vi.waitFor(async () => expect(await policyAtDocker('orphan')).toBe('no'), SOON);
    await watched.reknit('down');
  });

  it.each([
    ['lapsed', 'its agent', false],
    ['cut', 'the next agent', true],
  ])('%s is paged by %s, and not started, if Docker does not start it after the exit', async (name, _, isKilled) => {
    const watched = await beginSlowRestart(name);
    const agent = await watched.agentPid();
    const exit = `docker kill -s WINCH ${name}; rm /srv/${name}.slow; docker wait ${name}`;
    await machine.run(isKilled ? `kill -STOP ${agent}; ${exit}; kill -KILL ${agent}` : exit);
    const page = new RegExp(`its restart was not completed.*docker start ${name}`, 's');
    await vi.waitFor(async () => expect(await watched.pagesAbout(name)).toMatch(page), SOON);
    await vi.waitFor(async () => expect(await policyAtDocker(name)).toBe('no'), SOON);
    expect(await statusAtDocker(name)).toBe('exited');
    await machine.run(`docker start ${name}`);
    await watched.shows(name, { state: 'ok' });
    await watched.reknit('down');
  });
});

it.each([
  ['its reader', 'journalctl'],
  ['journald', 'systemd-journal'],
])('names the cause of a failed unit whose last lines %s has held back', async (_, program) => {
  const name = `late-${program.slice(-3)}`;
  const watched = new Deployment(machine, `/root/${name}`);
  await watched.create('unit', name);
  await watched.declare({ [name]: { unit: name } });
  await watched.reknit('up -f reknit.yaml --detach');
  await watched.shows(name, { state: 'ok' });
  await machine.run(`kill -STOP $(pgrep -x ${program}); touch /srv/${name}.broken`);
  try {
    await watched.tell(name, 'crash');
    await vi.waitFor(async () => expect(await watched.pagesAbout(name)).toContain('does not start it again'), SOON);
  } finally {
    await machine.run(`kill -CONT $(pgrep -x ${program})`);
  }
  await watched.shows(name, { rootCause: { name: 'missing-file' } });
  await watched.reknit('down');
});

describe('the status', () => {
  let watched: Deployment;
  const names = KINDS.flatMap((kind) =>
    ['running', 'stopped', 'failed'].map((role) => ({ kind, role, name: `${kind}-${role}` })),
  );
  const WANTED: Readonly<Record<string, object>> = {
    running: { state: 'ok', reason: 'running, not probed' },
    stopped: { reason: expect.stringMatching(/stopped/) },
    failed: { state: 'down' },
  };

  const isTrue = (): Promise<void> =>
    vi.waitFor(async () => {
      const conditions = await watched.conditions();
      for (const { name, role } of names)
        expect(conditions.find(({ id }) => id === `component/${name}`)).toMatchObject(WANTED[role]!);
    }, SOON);

  /** The agent knows the present process of each running service, and gets its output. */
  async function isFollowing(word: string): Promise<void> {
    for (const kind of KINDS) {
      const name = `${kind}-running`;
      const row = new RegExp(`${name}-1 +${await machine.run(WORDS[kind].pid(name))} `);
      await vi.waitFor(async () => expect(await watched.reknit('status')).toMatch(row), SOON);
      await watched.tell(name, word);
      await vi.waitFor(async () => expect(await watched.reknit(`logs ${name}`)).toContain(word), SOON);
    }
  }

  beforeAll(async () => {
    watched = new Deployment(machine, '/root/status');
    await machine.run('docker rm -f $(docker ps -aq) || true');
    for (const { kind, name, role } of names) await watched.create(kind, name, role === 'failed' ? 'no' : 'unless-stopped');
    await watched.declare(Object.fromEntries(names.map(({ kind, name }) => [name, { [kind]: name, ...REPAIRED }])));
    await watched.reknit('up -f reknit.yaml --detach');
    for (const kind of KINDS) {
      await machine.run(WORDS[kind].stop(`${kind}-stopped`));
      await watched.tell(`${kind}-failed`, 'crash');
    }
    await isTrue();
  }, 300_000);

  it.each([
    ['Docker', async () => machine.run('systemctl restart docker')],
    ['journald', async () => machine.run('systemctl restart systemd-journald')],
    ['the agent', async () => machine.run(`kill -KILL ${await watched.agentPid()}`)],
  ])('is true after a restart of %s, and nothing is started or paged for it', async (what, restart) => {
    await restart();
    await isFollowing(`after-${what.slice(-5)}`);
    await isTrue();
    // Docker restarts its running containers together with itself.
    expect(await Promise.all(names.map(({ name }) => watched.starts(name)))).toEqual([1, 1, 1, 2, 1, 1]);
    for (const { name, role } of names) if (role !== 'failed') expect(await watched.pagesAbout(name)).toBe('');
  });
});
