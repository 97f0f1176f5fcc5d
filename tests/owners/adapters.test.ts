// The contract of `Owner`, which the adapters for systemd and for Docker both have to keep.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { ServiceState } from '../../packages/drivers/owners/src/owner.js';
import { Machine } from './machine.js';
import { AS_NOBODY, type Policy, READ_WORDS, type RemoteOwner, remoteOwner, TOKEN, WORDS } from './remote-owner.js';

const SOON = { timeout: 25_000, interval: 100 };
/** It prints what is written into its pipe, and exits with 3 at the word `crash`. */
const SERVE = `echo ready; exec 3<>"\${0%.sh}.pipe"; ${READ_WORDS}`;
const POLITE = `trap 'exit 0' TERM; ${SERVE}`;
const DEAF = `trap 'echo asked' TERM; ${SERVE}`;

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker'], images: ['app'] });
}, 600_000);
afterAll(() => machine.stop());

describe.each(['unit', 'container'] as const)('the owner of a %s', (kind) => {
  const words = WORDS[kind];
  let owner: RemoteOwner;
  beforeAll(() => {
    owner = remoteOwner(machine, kind);
  });
  afterAll(() => owner.close());

  async function create(role: string, script: string, restart: Policy = 'no'): Promise<string> {
    const name = `${kind}-${role}`;
    await machine.write(`/srv/${name}.sh`, script);
    await machine.run(`mkfifo /srv/${name}.pipe\n${words.create(name, restart)}`);
    await vi.waitFor(async () => expect(await printed(name)).toContain('ready'), SOON);
    return name;
  }
  const printed = async (name: string, after?: string): Promise<readonly string[]> =>
    (await owner.output(name, { linesMax: 50, ...(after && { after }) }))
      .filter((line) => !line.isFromOwner)
      .map(({ text }) => text);
  const tell = (name: string, word: string): Promise<string> => machine.run(`echo ${word} >/srv/${name}.pipe`);
  const hears = (name: string, state: object, from = owner): Promise<ServiceState> =>
    vi.waitFor(async () => {
      const last = (await from.heard(name)).states.at(-1)!;
      expect(last).toMatchObject(state);
      return last;
    }, SOON);

  it('lists, reads and describes a running service, and finds it by its pid', async () => {
    const name = await create('plain', POLITE);
    const [state, ...missing] = await Promise.all([name, 'nothing', '*', 'getty@', '--help'].map((each) => owner.read(each)));
    expect(await owner.list()).toContainEqual({ name, phase: 'running', hasFailed: false });
    expect(state).toMatchObject({ phase: 'running', restarts: 0, invocation: expect.any(String) });
    expect(Math.abs(state!.since! - Date.now())).toBeLessThan(60_000);
    expect(missing.map(({ phase }) => phase)).toEqual(Array(4).fill('missing'));
    expect(await owner.declaration(name)).toMatchObject({
      command: ['/bin/bash', `/srv/${name}.sh`],
      cwd: '/srv',
      env: { TOKEN },
      isRestartedByOwner: false,
      stopTimeoutMs: 3000,
    });
    expect(await owner.declaration('nothing')).toBeUndefined();
    expect([await owner.serviceOf(state!.pid!), await owner.serviceOf(1)]).toEqual([name, undefined]);
    expect(await owner.lacks()).toEqual([]);
  });

  it('gives a follower each line once, from a cursor on and across a restart', async () => {
    const name = await create('talker', POLITE);
    const { cursor } = (await owner.output(name, { linesMax: 1 }))[0]!;
    await tell(name, 'missed');
    await vi.waitFor(async () => expect(await printed(name, cursor)).toEqual(['missed']), SOON);
    await owner.follow(name, cursor);
    await tell(name, 'live');
    await vi.waitFor(async () => expect((await owner.heard(name)).lines).toEqual(['missed', 'live']), SOON);
    await machine.run(words.restart(name));
    await vi.waitFor(async () => expect((await owner.heard(name)).lines).toEqual(['missed', 'live', 'ready']), SOON);
  });

  it('tells a crash from a requested stop, and starts only the crashed service', async () => {
    const name = await create('crasher', POLITE);
    await owner.follow(name);
    await hears(name, { phase: 'running' });
    await tell(name, 'crash');
    await hears(name, { phase: 'down', end: { reason: 'failure', exit: { code: 3 } } });
    const exit = expect.objectContaining({ kind: 'exit', exit: { code: 3 } });
    await vi.waitFor(async () => expect((await owner.heard(name)).events).toContainEqual(exit), SOON);
    expect(await owner.list()).toContainEqual({ name, phase: 'down', hasFailed: true });
    expect(await owner.start(name)).toEqual({ kind: 'done' });
    const { invocation } = await hears(name, { phase: 'running' });
    await machine.run(words.stop(name));
    await hears(name, { phase: 'down', end: { reason: 'request' } });
    expect([await owner.start(name), await owner.restart(name, invocation!)]).toMatchObject([
      { kind: 'skipped' },
      { kind: 'skipped' },
    ]);
    expect((await owner.read(name)).phase).toBe('down');
  });

  it('reports a crash loop that the owner has given up as a failure, and starts it again', async () => {
    const name = await create('loop', `[ -e "$0.mended" ] || { echo ready; exit 3; }; ${POLITE}`, 'on-failure');
    await owner.follow(name);
    const { restarts } = await hears(name, { phase: 'down', end: { reason: 'failure', exit: { code: 3 } } });
    expect(restarts).toBeGreaterThan(3);
    await machine.run(`touch /srv/${name}.sh.mended`);
    expect(await owner.start(name)).toEqual({ kind: 'done' });
    await hears(name, { phase: 'running' });
  });

  it('restarts only the invocation that it was given', async () => {
    const name = await create('restarted', POLITE);
    const { invocation } = await owner.read(name);
    expect(await owner.restart(name, invocation!)).toEqual({ kind: 'done' });
    const next = await owner.read(name);
    expect(next).toMatchObject({ phase: 'running', invocation: expect.not.stringContaining(invocation!) });
    expect(await owner.restart(name, invocation!)).toMatchObject({ kind: 'skipped' });
    expect(await owner.read(name)).toEqual(next);
  });

  it('shows a stop during its grace, and still calls it requested after the kill', async () => {
    const name = await create('deaf', DEAF);
    const { invocation } = await owner.read(name);
    const stopped = machine.run(words.stop(name));
    await vi.waitFor(async () => expect(await owner.read(name)).toMatchObject({ phase: 'stopping', job: 'stop' }), SOON);
    expect(await owner.restart(name, invocation!)).toMatchObject({ kind: 'skipped' });
    await stopped;
    expect(await owner.read(name)).toMatchObject({ phase: 'down', end: { reason: 'request' } });
  });

  it.each(['no', 'always'] as const)(
    'never starts a service with the policy %s whose stop came during the restart',
    async (policy) => {
      const name = await create(`raced-${policy}`, DEAF, policy);
      const restarted = owner.restart(name, (await owner.read(name)).invocation!);
      await vi.waitFor(async () => expect(await printed(name)).toContain('asked'), SOON);
      await machine.run(words.stop(name));
      expect(await restarted).toMatchObject({ kind: 'skipped' });
      expect(await owner.read(name)).toMatchObject({ phase: 'down', end: { reason: 'request' } });
      expect((await printed(name)).filter((line) => line === 'ready')).toHaveLength(1);
    },
  );

  it('notices a new service', async () => {
    await owner.followList();
    const before = await owner.listChanges();
    await create('new', POLITE);
    await vi.waitFor(async () => expect(await owner.listChanges()).toBeGreaterThan(before), SOON);
  });

  it('says what a user without rights cannot read', async () => {
    const user = remoteOwner(machine, kind, AS_NOBODY);
    expect(await user.lacks()).toMatchObject([{ what: kind === 'unit' ? 'journal' : 'docker', isFault: false }]);
    if (kind === 'container') await expect(user.list()).rejects.toThrow(/^denied/);
    else {
      await user.follow('unit-plain');
      await hears('unit-plain', { phase: 'running' }, user);
      await tell('unit-plain', 'crash');
      await hears('unit-plain', { phase: 'down', end: { reason: 'failure', exit: { code: 3 } } }, user);
    }
    await user.close();
  });

  it('goes on with states and output after a restart of the daemon', async () => {
    const name = await create('survivor', POLITE);
    await owner.follow(name);
    await hears(name, { phase: 'running' });
    await machine.run(`${words.restartDaemon}; ${words.start(name)}`);
    await tell(name, 'afterwards');
    await vi.waitFor(async () => expect((await owner.heard(name)).lines).toContain('afterwards'), SOON);
    await tell(name, 'crash');
    await hears(name, { phase: 'down', end: { reason: 'failure' } });
  });
});

describe('Docker', () => {
  it.each([
    ['nobody', 'true', { uid: 65534, gid: 65534 }],
    ['daemon:7', 'true', { uid: 1, gid: 7 }],
    ['4321', 'true', { uid: 4321 }],
    ['mail', 'sleep 1000', { uid: 8, gid: 8 }],
    ['root', 'true', undefined],
  ])('reports the ids of the user %s of a container that runs "%s"', async (user, command, account) => {
    const owner = remoteOwner(machine, 'container');
    const name = `as-${user.replace(':', '')}`;
    await machine.run(
      `docker run ${command === 'true' ? '' : '-d'} --init --network none --name ${name} --user ${user} app ${command}`,
    );
    expect((await owner.declaration(name))!.account).toEqual(account);
    await owner.close();
  });

  it('keeps the name of a service when Compose replaces its container, and reports its port and its health', async () => {
    const owner = remoteOwner(machine, 'container');
    const web = {
      image: 'app',
      init: true,
      command: 'sleep 1000',
      ports: ['8080:80'],
      healthcheck: { test: 'echo sick; false', interval: '1s', retries: 1 },
    };
    await machine.write('/srv/shop/docker-compose.yml', JSON.stringify({ services: { web } }));
    await machine.run('cd /srv/shop; docker-compose up -d');
    const { invocation } = await owner.read('shop/web');
    await owner.follow('shop/web');
    await machine.run('cd /srv/shop; docker-compose up -d --force-recreate');
    const expected = { invocation: expect.not.stringContaining(invocation!), health: { status: 'unhealthy', output: 'sick' } };
    await vi.waitFor(async () => expect((await owner.heard('shop/web')).states.at(-1)).toMatchObject(expected), SOON);
    expect(await owner.declaration('shop/web')).toMatchObject({
      ports: [{ port: 80, published: { port: 8080 } }],
      files: ['/srv/shop/docker-compose.yml'],
      aliases: expect.arrayContaining(['web']),
    });
    await owner.close();
  });

  it('is not started by a follower after "systemctl stop docker", although its socket would', async () => {
    const owner = remoteOwner(machine, 'container');
    await owner.follow('shop/web');
    await vi.waitFor(async () => expect((await owner.heard('shop/web')).states).not.toEqual([]), SOON);
    await machine.run('systemctl stop docker');
    await vi.waitFor(async () => expect((await owner.heard('shop/web')).states.at(-1)).toEqual({ phase: 'unknown' }), SOON);
    expect(await owner.lacks()).toMatchObject([{ text: expect.stringContaining('Docker is not running') }]);
    expect((await machine.try('systemctl is-active docker.socket docker.service')).stdout).toBe('active\ninactive');
    await machine.run('systemctl start docker');
    await vi.waitFor(async () => expect((await owner.heard('shop/web')).states.at(-1)?.phase).toBe('down'), SOON);
    await owner.close();
  });
});
