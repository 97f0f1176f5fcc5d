// The dashboard of a fleet with TLS. Two agents on this machine stand for two hosts.
import { appendFileSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { createClient } from '@reknit/client';
import { parseAgentConfig, peerAt, readAgentFile } from '@reknit/host/agent';
import { describe, expect, onTestFinished, test } from 'vitest';
import { testAuthority } from '../support/certificates.js';
import { enableUsers } from '../support/clients.js';
import { DashboardClient, type Login } from '../support/dashboard-client.js';
import { freePortBlock } from '../support/ports.js';
import { useBench } from '../support/reknit-command.js';

const TOKEN = 'known-on-b-alone';
const WITHIN = { timeout: 60_000, interval: 100 };

describe('a fleet with TLS', () => {
  const bench = useBench();
  let page: DashboardClient;
  let store: Parameters<typeof createClient>[0];

  test("a named port is served with TLS, unless it is another agent's", async () => {
    const port = await freePortBlock();
    const { caFile: ca, issue } = await testAuthority(bench.directory);
    const { certFile: cert, keyFile: key } = await issue('member', {
      commonName: 'root',
      hosts: ['localhost', '127.0.0.1', '127.0.0.2'],
    });
    store = { endpoints: `https://127.0.0.1:${port}`, tls: { ca, cert, key } };
    bench.writeSecret();
    symlinkSync('/bin/sleep', bench.path('sleep'));
    const file = {
      tls: { ca, cert, key },
      cluster: { nodes: 1, clientPort: port },
      fleet: { hosts: { a: `127.0.0.1:${port + 4}`, b: `127.0.0.2:${port + 5}` }, secret: 'secret', remoteCommands: true },
      components: {
        guarded: {
          driver: 'process',
          command: 'sleep 1000',
          env: { API_TOKEN: TOKEN },
          log: bench.path('guarded.log'),
          hosts: ['b'],
          recover: { mode: 'passive' },
        },
        web: { driver: 'process', command: [bench.path('sleep'), '1000'], hosts: ['b'], verify: [{ soak: '1s' }] },
      },
    };
    bench.write('reknit.yaml', file);
    const start = (host: string, wanted: number): Promise<string> =>
      bench
        .start('up', '-f', 'reknit.yaml', '--host', host, '--data', host, '--dashboard-port', `${wanted}`)
        .said(/Dashboard: +(\S+)/);
    const [urlOfA, urlOfB] = await Promise.all([start('a', port + 5), start('b', port + 6)]);
    expect(urlOfA).not.toContain(`:${port + 5}/`);
    expect(urlOfB).toBe(`https://127.0.0.2:${port + 6}/`);
    page = new DashboardClient(bench.json<Login>('dashboard', '--data', 'a'), readFileSync(ca));
    await expect.poll(async () => (await page.ask('GET /api/overview')).health, WITHIN).toBe('healthy');
    expect(await page.with({ host: 'evil.example' }).outcome('GET /api/overview')).toBe('403 foreign');
  });

  test("another host's plan is shown, approved and restarted from here", async () => {
    using events = await page.follow('GET /api/events');
    const onB = new DashboardClient(bench.json<Login>('dashboard', '--data', 'b'), readFileSync(bench.path('ca.pem')));
    const subjects = (await onB.ask('GET /api/overview')).hosts.flatMap((host) => host.subjects);
    process.kill(subjects.find(({ subject }) => subject === 'guarded-1')!.status!.process!.pid, 'SIGKILL');
    const open = () => events.all('overview').at(-1)?.open;
    await expect.poll(open, WITHIN).toMatchObject([{ subject: 'guarded-1', phase: { kind: 'awaiting-approval' } }]);
    const { id, phase } = open()![0]!;
    await page.act({ kind: 'approve', id, fingerprint: 'fingerprint' in phase ? phase.fingerprint : '' });
    await expect.poll(open, WITHIN).toEqual([]);
    expect((await page.ask('GET /api/incident', { id })).incident).toMatchObject({
      phase: { kind: 'resolved' },
      approval: { by: expect.stringMatching(/\(dashboard\)@a$/) },
    });
    await page.act({ kind: 'restart', target: 'guarded-1' });
    await page.act({ kind: 'pause', target: 'guarded', forMs: 60_000 });
    await expect.poll(async () => (await onB.ask('GET /api/overview')).pauses, WITHIN).toMatchObject([{ subject: 'guarded-1' }]);
    expect((await onB.ask('GET /api/incidents', { subject: 'guarded' })).incidents[0]?.request?.action).toBe('restart');
  });

  test("another host's log lines come once each, without its secrets, also for an incident", async () => {
    appendFileSync(bench.path('guarded.log'), 'earlier\n');
    using log = await page.follow('GET /api/logs', { name: 'guarded' });
    const texts = () => log.all('lines').flatMap((lines) => lines.map(({ text }) => text));
    await expect.poll(texts, WITHIN).toContain('earlier');
    appendFileSync(bench.path('guarded.log'), `later ${TOKEN}\n`);
    await expect
      .poll(() => texts().filter((text) => /^(earlier|later)/.test(text)), WITHIN)
      .toEqual(['earlier', expect.stringMatching(/^later (?!known)/)]);
    const { id } = (await page.ask('GET /api/incidents', { subject: 'guarded' })).incidents[0]!;
    await expect
      .poll(async () => (await page.ask('GET /api/incident', { id })).logs.map(({ text }) => text), WITHIN)
      .toContain('earlier');
  });

  test('another host may ask only for the actions that have a target', async () => {
    const configOf = (host: string) => parseAgentConfig(readFileSync(bench.path(`${host}/agent/config.json`), 'utf8'));
    const peer = peerAt(configOf('a'), configOf('b').gossip!.listen);
    await expect(peer.call('dashboard', { by: 'me', access: 'act' })).rejects.toThrow('not open to the caller "peer"');
    for (const action of [{ kind: 'rollback' }, { kind: 'resume' }, { kind: 'fault', fault: 'kill', member: 'n1' }])
      await expect(peer.call('act', { action, by: 'me' })).rejects.toThrow('cannot be run from another host');
  });

  test('the progress of a restart names its instance once', async () => {
    let { operation } = await page.act({ kind: 'restart', target: 'web-1' });
    while (operation.state === 'running') {
      expect(operation.message).not.toContain('web-1: web-1:');
      operation = await page.ask('GET /api/operation', { id: operation.id, after: operation.sequence });
    }
    expect(operation.state).toBe('succeeded');
  });

  test.each(['web-1', 'web'])('the outcome of the restart of %s is known after the death of both agents', async (target) => {
    const agents = () => ['a', 'b'].map((host) => readAgentFile(bench.path(host))!.process.pid);
    const killed = agents();
    const { operation } = await page.act({ kind: 'restart', target });
    for (const pid of killed) process.kill(pid, 'SIGKILL');
    await expect.poll(() => agents().filter((pid) => killed.includes(pid)), WITHIN).toEqual([]);
    page = new DashboardClient(bench.json<Login>('dashboard', '--data', 'a'), readFileSync(bench.path('ca.pem')));
    await expect
      .poll(async () => (await page.ask('GET /api/actions')).actions[0]?.operation, WITHIN)
      .toMatchObject({ id: operation.id, state: 'succeeded', message: `${target} is restarted and verified` });
    await expect.poll(async () => (await page.ask('GET /api/overview')).health, WITHIN).toBe('healthy');
  });

  test('an action needs no control socket on either host, and its late outcome comes back', async () => {
    for (const host of ['a', 'b']) {
      const socket = readAgentFile(bench.path(host))!.address.replace('unix:', '');
      renameSync(socket, `${socket}~`);
      onTestFinished(() => renameSync(`${socket}~`, socket));
    }
    const restart = { kind: 'restart', target: 'web' } as const;
    expect(await page.complete(restart)).toMatchObject({ state: 'succeeded', message: 'host b: web is restarted and verified' });
    rmSync(bench.path('sleep'));
    const operation = await page.complete(restart);
    expect(operation).toMatchObject({
      state: 'failed',
      message: expect.stringMatching(/^host b: the rollout has failed at web-1/),
    });
    expect((await page.ask('GET /api/actions')).actions.slice(0, 2)).toMatchObject([
      { outcome: 'accepted', operation },
      { operation: { state: 'succeeded' } },
    ]);
    expect(await page.outcome('GET /api/operation', { id: 'none' })).toBe('404 not-found');
  });

  test("a viewer does not get the rights of the agent's certificate", async () => {
    await using client = createClient(store);
    await enableUsers(client, 'pw');
    await client.kv.put({ key: 'written with the certificate alone' });
    for (const viewer of [page, page.with({ 'x-reknit-store': '' })])
      for (const route of ['GET /api/keys', 'GET /api/keys/watch'])
        expect(await viewer.outcome(route), route).toBe('403 store-login');
  });
});
