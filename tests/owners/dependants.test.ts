// Services that depend on the process of another one: units that are bound together, and containers that share a namespace.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Deployment, SOON } from './deployment.js';
import { Machine } from './machine.js';
import { type RemoteOwner, remoteOwner, WORDS } from './remote-owner.js';

const ACTIVE = { recover: { mode: 'active' } };

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker'], images: ['app'] });
}, 600_000);
afterAll(() => machine.stop());

const until = (script: string): Promise<string> => vi.waitFor(() => machine.run(script), SOON);

/** Its own lines go under `[Service]`, or under `[Unit]` if they name another unit. */
async function startUnit(name: string, ...lines: string[]): Promise<void> {
  const ofUnit = lines.filter((line) => /\.(?:service|mount|socket)$/.test(line));
  const after = ofUnit.map((line) => line.replace(/^\w+/, 'After'));
  const ofService = lines.filter((line) => !ofUnit.includes(line));
  const text = ['[Unit]', ...ofUnit, ...after, '[Service]', 'ExecStart=/bin/sleep 1000', ...ofService].join('\n');
  await machine.run(`cat >/etc/systemd/system/${name}.service; systemctl start ${name}`, text);
}

const startContainer = (name: string, options: string): Promise<string> =>
  machine.run(`docker run -d --name ${name} --init --restart always --stop-timeout 1 ${options} app sleep 1000`);
const networkOf = (name: string): string => `$(readlink /proc/$(${WORDS.container.pid(name)})/ns/net)`;

async function deploy(name: string, components: Readonly<Record<string, object>>): Promise<Deployment> {
  const deployment = new Deployment(machine, `/root/${name}`);
  await deployment.declare(components);
  await deployment.reknit('up -d -f reknit.yaml');
  for (const component of Object.keys(components)) await deployment.shows(component, { state: 'ok' });
  return deployment;
}

const approvalIn = (deployment: Deployment, name: string, reason: string): Promise<string> =>
  vi.waitFor(async () => {
    const text = await deployment.reknit(`why ${name}`);
    expect(text).toContain(reason);
    expect(text).toMatch(/approve \S+ --plan/);
    return /approve \S+ --plan \w+/.exec(text)![0];
  }, SOON);

const isPaged = (deployment: Deployment, name: string, text: string): Promise<void> =>
  vi.waitFor(async () => expect(await deployment.pagesAbout(name)).toContain(text), { ...SOON, timeout: 120_000 });

/** A verification that has failed is repeated after a minute. */
const isVerifiedAgain = (deployment: Deployment, name: string): Promise<void> =>
  vi.waitFor(() => deployment.shows(name, { state: 'ok' }), { timeout: 150_000 });

it('shows a container that is cut off in a single look at the machine', async () => {
  await startContainer('proxy', '');
  await startContainer('wiki', '--network container:proxy');
  await machine.run('docker restart proxy');
  const { code, stdout } = await machine.try('reknit watch --once');
  await machine.run('docker rm -f wiki proxy');
  expect(stdout).toMatch(/wiki: it is cut off.*docker restart wiki/s);
  expect(code).toBe(1);
});

describe('the adapter for systemd', () => {
  let owner: RemoteOwner;
  beforeAll(() => {
    owner = remoteOwner(machine, 'unit');
  });
  afterAll(() => owner.close());

  const endOf = async (name: string): Promise<unknown> => {
    await until(`systemctl show -P ActiveState ${name} | grep -x inactive; journalctl --sync`);
    return (await owner.read(name)).end;
  };
  const failedWith = (name: string): object => ({ reason: 'failure', dependency: { name, hasFailed: true } });

  it.each([
    ['bound', 'BindsTo', 'no'],
    ['outlived', 'BindsTo', 'always'],
    ['propagated', 'StopPropagatedFrom', 'no'],
  ])('blames the crash of its helper for the stop of the unit %s (%s, Restart=%s)', async (name, binding, restart) => {
    await startUnit(`${name}-helper`, `Restart=${restart}`, 'RestartSec=1');
    await startUnit(name, `${binding}=${name}-helper.service`);
    await machine.run(`systemctl kill -s KILL ${name}-helper`);
    if (restart === 'always') await until(`systemctl is-active ${name}-helper`);
    expect(await endOf(name)).toMatchObject(failedWith(`${name}-helper`));
  });

  it.each(['Requires', 'PartOf'])('follows a stop through %s= to the unit that has crashed', async (binding) => {
    const name = binding.toLowerCase();
    await startUnit(`${name}-root`);
    await startUnit(`${name}-middle`, `BindsTo=${name}-root.service`);
    await startUnit(name, `${binding}=${name}-middle.service`);
    expect(await owner.dependantsOf(`${name}-root`)).toEqual([`${name}-middle`, name]);
    await machine.run(`systemctl kill -s KILL ${name}-root`);
    expect(await endOf(name)).toMatchObject(failedWith(`${name}-root`));
    expect(await owner.dependantsOf(`${name}-root`)).toEqual([]);
  });

  it('blames a required unit that has not come back from its restart', async () => {
    await startUnit('picky', 'ExecStartPre=/bin/test ! -e /srv/picky.broken');
    await startUnit('needy', 'Requires=picky.service');
    await machine.run('touch /srv/picky.broken; ! systemctl restart picky');
    expect(await endOf('needy')).toMatchObject(failedWith('picky'));
  });

  it('blames a helper that has exited cleanly, even while its stop command runs, and a mount that has vanished', async () => {
    await startUnit('tidy', 'ExecStop=/bin/sleep 3');
    await machine.run('mkdir /srv/disk; mount -t tmpfs none /srv/disk');
    await startUnit('on-tidy', 'BindsTo=tidy.service');
    await startUnit('on-disk', 'BindsTo=srv-disk.mount');
    await machine.run('systemctl kill tidy; umount /srv/disk');
    expect(await endOf('on-tidy')).toMatchObject({ reason: 'exit', dependency: { name: 'tidy' } });
    expect(await endOf('on-disk')).toMatchObject({ reason: 'exit', dependency: { name: 'srv-disk.mount' } });
  });

  it.each([
    ['its helper is stopped', 'BindsTo', [], 'systemctl stop $helper'],
    ['a helper that fails at its stop is stopped', 'BindsTo', ['KillSignal=SIGQUIT'], 'systemctl stop $helper'],
    [
      'a helper without a process is stopped',
      'BindsTo',
      ['RemainAfterExit=yes'],
      'systemctl kill $helper; sleep 0.5; systemctl stop $helper',
    ],
    ['it is stopped before its helper crashes', 'BindsTo', [], 'systemctl stop $site; sleep 0.5; systemctl kill -s KILL $helper'],
    [
      'it is stopped after it has survived a crash',
      'Requires',
      [],
      'systemctl kill -s KILL $helper; sleep 0.5; systemctl stop $site',
    ],
  ])('takes a stop for requested if %s', async (title, binding, lines, script) => {
    const site = title.replaceAll(' ', '-');
    await startUnit(`${site}-helper`, ...lines);
    await startUnit(site, `${binding}=${site}-helper.service`);
    await machine.run(`site=${site} helper=${site}-helper; ${script}`);
    expect(await endOf(site)).toMatchObject({ reason: 'request' });
  });
});

describe('the adapter for Docker', () => {
  let owner: RemoteOwner;
  beforeAll(() => {
    owner = remoteOwner(machine, 'container');
  });
  afterAll(() => owner.close());

  it('finds the containers in each namespace of another, and tells which its restart has cut off', async () => {
    await startContainer('pod', '--ipc shareable');
    for (const kind of ['network', 'ipc', 'pid']) await startContainer(`in-${kind}`, `--${kind} container:pod`);
    await startContainer('nested', '--network container:in-network');
    expect(await owner.dependantsOf('pod')).toEqual(['in-ipc', 'in-network', 'in-pid', 'nested']);
    expect(await owner.dependantsOf('in-network')).toEqual([]);
    const lostBy = async (name: string): Promise<unknown> => (await owner.read(name)).lostNamespace;
    expect(await lostBy('in-network')).toBeUndefined();
    await machine.run('docker rm -f in-pid; docker restart pod');
    expect(await lostBy('in-network')).toEqual({ namespace: 'network', holder: 'pod', canRejoin: true });
    expect(await lostBy('in-ipc')).toEqual({ namespace: 'IPC', holder: 'pod', canRejoin: true });
    expect(await lostBy('nested')).toEqual({ namespace: 'network', holder: 'pod', canRejoin: false });
    await machine.run('docker restart in-network');
    expect(await lostBy('in-network')).toBeUndefined();
    expect(await lostBy('nested')).toMatchObject({ canRejoin: true });
  });

  it('leaves a container running that could not be started again without the holder of its network', async () => {
    await startContainer('absent', '');
    await startContainer('lonely', '--network container:absent');
    await machine.run('docker stop absent');
    const { invocation, lostNamespace } = await owner.read('lonely');
    expect(lostNamespace).toEqual({ namespace: 'network', holder: 'absent', canRejoin: false });
    expect(await owner.restart('lonely', invocation!)).toEqual({ kind: 'skipped', detail: expect.stringContaining('absent') });
    expect(await owner.read('lonely')).toMatchObject({ phase: 'running', invocation });
  });

  it("sees no loss if the shared network is the machine's own", async () => {
    await startContainer('hosted', '--network host');
    await startContainer('guest', '--network container:hosted');
    expect(await owner.dependantsOf('hosted')).toEqual([]);
    await machine.run('docker restart hosted');
    expect((await owner.read('guest')).lostNamespace).toBeUndefined();
  });
});

describe.concurrent('an agent', { timeout: 300_000 }, () => {
  it('pages a unit that systemd has stopped for the crash of its helper, and starts both after an approval', async () => {
    await startUnit('tunnel');
    await startUnit('site', 'BindsTo=tunnel.service', 'Restart=always');
    const agent = await deploy('site', { site: { unit: 'site', ...ACTIVE } });
    await machine.run('systemctl kill -s KILL tunnel');
    await agent.shows('site', { state: 'down', rootCause: { name: 'bound-service' } });
    await isPaged(agent, 'site', 'it needs tunnel, which has failed');
    await agent.reknit(await approvalIn(agent, 'site', 'tunnel'));
    await agent.shows('site', { state: 'ok' });
    await machine.run('systemctl is-active tunnel');
    await agent.reknit('down');
  });

  it('reports a unit that has not come back after the restart of the one it requires', async () => {
    await startUnit('base');
    await startUnit('upper', 'Requires=base.service', 'ExecStartPre=/bin/test ! -e /srv/upper.broken');
    const agent = await deploy('base', { base: { unit: 'base', ...ACTIVE } });
    await machine.run(`touch /srv/upper.broken; kill -STOP $(${WORDS.unit.pid('base')})`);
    await isPaged(agent, 'base', 'upper depends on it, and has not come back');
    await agent.shows('base', { state: 'degraded' });
    await machine.run('rm /srv/upper.broken; systemctl start upper');
    await isVerifiedAgain(agent, 'base');
    await agent.reknit('down');
  });

  it('asks before it cuts off a container, and restarts that one afterwards if it is declared', async () => {
    await startContainer('vpn', `--health-cmd 'test ! -e /dev/shm/stuck' --health-interval 2s --health-retries 1`);
    await startContainer('shop', '--network container:vpn');
    const agent = await deploy('vpn', { vpn: { container: 'vpn', ...ACTIVE }, shop: { container: 'shop', ...ACTIVE } });
    const before = await machine.run(
      `echo ${networkOf('vpn')} $(${WORDS.container.pid('shop')}); docker exec vpn touch /dev/shm/stuck`,
    );
    const approval = await approvalIn(agent, 'vpn', 'its restart would cut off shop');
    expect(await machine.run(`echo ${networkOf('vpn')} $(${WORDS.container.pid('shop')})`)).toBe(before);
    await agent.reknit(approval);
    await until(`[ $(docker inspect -f {{.RestartCount}} shop) = 1 ]; [ "${networkOf('vpn')}" = "${networkOf('shop')}" ]`);
    for (const name of ['vpn', 'shop']) await agent.shows(name, { state: 'ok' });
    await agent.reknit('down');
  });

  it('reports an undeclared container that a restart has cut off, and so does the next agent', async () => {
    const agent = new Deployment(machine, '/root/gateway');
    await agent.create('container', 'gateway', 'always', 1);
    await startContainer('rider', '--network container:gateway');
    await deploy('gateway', { gateway: { container: 'gateway', ...ACTIVE } });
    await machine.run(`kill -STOP $(${WORDS.container.pid('gateway')})`);
    await isPaged(agent, 'gateway', 'docker restart rider');
    const killed = await agent.agentPid();
    await machine.run(`kill -KILL ${killed}`);
    await vi.waitFor(async () => expect(await agent.agentPid()).not.toBe(killed), SOON);
    await agent.shows('gateway', { state: 'degraded', reason: expect.stringContaining('has cut off rider') });
    expect(await machine.run('docker inspect -f {{.RestartCount}} rider; docker restart rider')).toBe('0\nrider');
    await isVerifiedAgain(agent, 'gateway');
    await agent.reknit('down');
  });

  it('pages a container that it only observes when somebody else cuts it off', async () => {
    await startContainer('mesh', '');
    await startContainer('blog', '--network container:mesh');
    const agent = await deploy('blog', { blog: { container: 'blog' } });
    await machine.run('docker restart mesh');
    await agent.shows('blog', { rootCause: { name: 'bound-service' } });
    await isPaged(agent, 'blog', 'docker restart blog');
    await machine.run('docker restart blog');
    await agent.shows('blog', { state: 'ok' });
    await agent.reknit('down');
  });
});
