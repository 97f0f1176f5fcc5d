// The engine's records in Debian's etcd, unchanged: incidents, the controller's election, and what becomes of an incident
// whose agent dies. The patients are real members of Reknit; etcd's own command line is the witness.
import { mkdirSync, writeFileSync } from 'node:fs';
import type { Incident } from '@reknit/model';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { etcdctlAt } from '../support/etcdctl.js';
import { ETCD, planMember } from '../support/members.js';
import { freePorts } from '../support/ports.js';
import { LAUNCHER, type Running, useBenchForEach, type Workbench } from '../support/reknit-command.js';

const POLL = { interval: 100 };

describe('the engine over an existing etcd', async () => {
  const etcd = await planMember(ETCD);
  const etcdctl = etcdctlAt(etcd.endpoint);
  const bench = useBenchForEach();
  beforeEach(() => etcd.start());
  afterEach(() => etcd.kill().then(() => etcd.erase()));

  const keysOf = async (prefix: string): Promise<readonly string[]> =>
    (await etcdctl('get', prefix, '--prefix', '--keys-only')).split('\n').filter((key) => key !== '');
  const valuesOf = async <Value>(prefix: string): Promise<readonly Value[]> =>
    (await etcdctl('get', prefix, '--prefix', '--print-value-only'))
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as Value);

  it('keeps incidents and elects the controller there, and commands read them from there', async () => {
    const [port] = await freePorts(2);
    const up = bench.start('up', '--nodes', '1', '--client-port', String(port), '--store', etcd.endpoint, '--json');
    await up.said(/"kind":"ready"/);
    const { members, agent } = bench.status();
    expect(agent.store).toEqual([`http://${etcd.endpoint}`]);
    await expect.poll(async () => (await keysOf('reknit-')).some((key) => key.endsWith('/reknit/controller')), POLL).toBe(true);
    process.kill(members[0]!.process.pid, 'SIGKILL');
    await up.said(/resolved: /);
    const [prefix] = (await keysOf('reknit-'))[0]!.split('/');
    await expect
      .poll(async () => (await valuesOf<Incident>(`${prefix}/reknit/incidents/`))[0]?.phase.kind, POLL)
      .toBe('resolved');
    const [kept] = await valuesOf<Incident>(`${prefix}/reknit/incidents/`);
    expect(kept).toMatchObject({ subject: 'n1', diagnosis: { verdict: 'crash' } });
    expect(bench.json('incidents')).toMatchObject({ source: 'store', total: 1, incidents: [{ id: kept!.id }] });
    const again = bench.run('up', '--store', '127.0.0.1:1');
    expect([again.code, again.errors]).toEqual([2, expect.stringContaining('other settings for its store')]);
    expect((await up.kill('SIGINT')).code).toBe(0);
  });

  it('keeps those of any program too, where no member of a store runs at all', async () => {
    const [port] = await freePorts(2);
    const program = `require('http').createServer((_, r) => r.end()).listen(${port})`;
    const web = { driver: 'process', command: [process.execPath, '-e', program], verify: [{ soak: '500ms' }] };
    bench.write('reknit.yaml', { components: { web } });
    const up = bench.start('up', '-f', 'reknit.yaml', '--store', etcd.endpoint, '--data', bench.path('c'), '--json');
    await up.said(/"kind":"ready"/);
    await expect.poll(async () => (await keysOf('reknit-')).some((key) => key.endsWith('/reknit/controller')), POLL).toBe(true);
    const { instances } = bench.json<{ readonly instances: readonly { readonly pid: number }[] }>('status');
    process.kill(instances[0]!.pid, 'SIGKILL');
    await up.said(/resolved: /);
    expect(bench.json('incidents')).toMatchObject({ source: 'store', total: 1, incidents: [{ subject: 'web-1' }] });
    expect((await up.kill('SIGINT')).code).toBe(0);
  });

  it('an incident whose agent dies is taken over and finished by another one', async () => {
    const secretFile = bench.path('secret');
    writeFileSync(secretFile, 'a secret that both of them know');
    const startAgent = async (name: string): Promise<{ readonly agent: Running; readonly node: string }> => {
      const config = await agentConfig(bench, name, {
        secretFile,
        store: { endpoints: [`http://${etcd.endpoint}`], prefix: 'shared/' },
      });
      const agent = bench.start('agent', '--config', config, '--json');
      await agent.said(/"kind":"ready"/);
      return { agent, node: `node-of-${name}` };
    };
    const first = await startAgent('first');
    await expect.poll(() => keysOf('shared/reknit/controller'), POLL).toHaveLength(1);
    await startAgent('second');
    await expect.poll(() => keysOf('shared/reknit/agents/'), POLL).toHaveLength(2);
    const incident = async (): Promise<Incident | undefined> => (await valuesOf<Incident>('shared/reknit/incidents/'))[0];
    process.kill(pidOf(bench, first.node), 'SIGKILL');
    await expect.poll(async () => (await incident())?.phase.kind, POLL).toBe('verifying');
    expect(await incident()).toMatchObject({ subject: first.node, owner: 'first' });
    await first.agent.kill();
    await expect.poll(async () => (await incident())?.phase.kind, POLL).toBe('resolved');
    expect((await incident())?.owner).toBe('second');
    const [controller] = await valuesOf<{ readonly agentId: string }>('shared/reknit/controller');
    expect(controller?.agentId).toBe('second');
  });
});

/** An agent with one member of its own. Its soak is long enough to die in. */
async function agentConfig(bench: Workbench, name: string, settings: object): Promise<string> {
  const member = await planMember();
  const directory = bench.path(name);
  const { clientUrl, peerUrl } = member;
  const node = `node-of-${name}`;
  const flags = { name: node, 'data-dir': `${directory}/${node}`, 'initial-cluster': `${node}=${peerUrl}` };
  mkdirSync(directory);
  const spec = {
    name: node,
    command: process.execPath,
    args: [LAUNCHER, 'node', ...member.words({ ...flags, 'secret-file': bench.path('secret') })],
    clientUrl,
    dataDir: flags['data-dir'],
    logFile: `${directory}/${node}.log`,
  };
  const config = `${directory}/config.json`;
  writeFileSync(config, JSON.stringify({ dataDir: directory, observer: name, soakMs: 4000, nodes: [spec], ...settings }));
  return config;
}

function pidOf(bench: Workbench, node: string): number {
  const [pid, ...more] = bench.processes(`--name=${node}`);
  if (pid === undefined || more.length > 0) throw new Error(`${more.length} processes of ${node}`);
  return pid;
}
