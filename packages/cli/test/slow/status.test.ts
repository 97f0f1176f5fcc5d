import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http2';
import { join } from 'node:path';
import type { HostEvidence, HostReport, SubjectReport } from '@reknit/health';
import { type AgentStatus, markStopping } from '@reknit/host/agent';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { capture } from '../../../../tests/support/output.js';
import { freePorts } from '../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { rememberUp } from '../../../operations/src/cluster/deployment/last-up.js';
import { writeAgentConfig } from '../../../operations/src/cluster/layout/agent-config.js';
import { LAYOUT_DEFAULTS, nodeLog, planLayout, writeLayout } from '../../../operations/src/cluster/layout/layout.js';
import { status } from '../../src/commands/status.js';
import { startCluster } from '../../src/embed/start-cluster.js';
import { databaseBackupLines } from '../../src/output/backup-status.js';
import { adviceOf, noteOnOtherDirectory } from '../../src/output/status-advice.js';
import { runProgram } from '../../src/program.js';
import { scriptedAgent } from '../scripted-agent.js';

let home: string;
let output: string;
beforeEach(() => {
  home = scratchDirectory();
  vi.stubEnv('XDG_STATE_HOME', home);
  vi.stubEnv('REKNIT_ENDPOINTS', '');
  vi.stubEnv('REKNIT_DATA', '');
  output = '';
  capture('stdout', (text) => (output += text));
  vi.spyOn(console, 'log').mockImplementation((text) => (output += `${text}\n`));
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

test('without any cluster, who asks for JSON gets it beside the error', async () => {
  await expect(status({ json: true })).rejects.toThrow(/no cluster is known here; start one with/);
  expect(JSON.parse(output)).toMatchObject({ format: 1, health: 'unreachable', members: [], agent: null });
});

test('an endpoint where nobody listens is told with the cause and the cure', async () => {
  const [port] = await freePorts(1);
  expect(await status({ endpoints: `127.0.0.1:${port}` })).toBe(3);
  expect(output).toMatch(/unreachable +http:\/\/127\.0\.0\.1:\d+ +connection refused: nothing listens there/);
  expect(output).toMatch(/Start a cluster with {2}reknit up , or name the client URLs/);
});

test.each([404, 503])('another server that answers with HTTP %i is not shown as a member without a leader', async (code) => {
  const [port] = await freePorts(1);
  const server = createServer((_request, response) => response.writeHead(code).end());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  expect(await status({ endpoints: `127.0.0.1:${port}` })).toBe(3);
  expect(output).toContain(code === 404 ? 'something answers there, but not as a member (HTTP status 404)' : 'HTTP status 503');
  expect(output).not.toMatch(/no leader|Start a cluster/);
});

test('without an agent, a member that refused to start is shown with its cause', async () => {
  const dataDir = join(home, 'run');
  const [clientPort] = await freePorts(1);
  const layout = planLayout({ ...LAYOUT_DEFAULTS, nodes: 1, clientPort: clientPort! }, 'cluster');
  writeLayout(dataDir, layout);
  writeAgentConfig(dataDir, layout, {});
  const refusal = { level: 'error', code: 'restore-differs', msg: 'the members were restored from different points' };
  writeFileSync(nodeLog(dataDir, 'n1'), `${JSON.stringify(refusal)}\n`);
  vi.stubEnv('REKNIT_DATA', dataDir);
  expect(await status({})).not.toBe(0);
  expect(output).toContain(`the last start of n1 failed: ${refusal.msg}`);
});

test('what ran without nodes and has been stopped is started again by the same command, not by a cluster', async () => {
  const dataDir = join(home, 'run');
  writeLayout(dataDir, { ...planLayout(LAYOUT_DEFAULTS, 'cluster'), nodes: [] });
  rememberUp({ dataDir, endpoints: [] });
  expect([await status({}), output]).toEqual([3, expect.stringContaining('is not running in')]);
  mkdirSync(join(dataDir, 'agent'), { recursive: true });
  markStopping(dataDir);
  expect(await status({})).toBe(3);
  expect(output).toMatch(/has been stopped in .*: start it again with the same {2}reknit run {2}or {2}reknit up -f {2}command/);
  rmSync(dataDir, { recursive: true });
  output = '';
  expect(await status({})).toBe(3);
  expect(output).toMatch(/is empty or missing: start a cluster/);
});

test('members that came later, and those that are not named, are asked too', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const endpoints = cluster.endpoints.slice(0, 2).map((endpoint) => `http://${endpoint}`);
  rememberUp({ dataDir: home, endpoints });
  expect(await status({ json: true })).toBe(0);
  const namesIn = (text: string): readonly string[] => JSON.parse(text).members.map(({ name }: { name: string }) => name);
  expect(namesIn(output)).toEqual(['n1', 'n2', 'n3']);
  output = '';
  await status({ json: true, endpoints: endpoints.join() });
  expect(namesIn(output)).toEqual(['n1', 'n2', 'n3']);
  output = '';
  await status({ json: true, endpoints: endpoints.join().replaceAll('127.0.0.1', 'localhost') });
  expect(namesIn(output)).toEqual(['n1', 'n2', 'n3']);
});

test('a command that stands still for longer than its time-outs does not call the store down', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const code = status({ json: true, endpoints: cluster.endpoints.join() });
  process.nextTick(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1600));
  expect(await code).toBe(0);
});

const web = (number: number, activity: SubjectReport['activity']): SubjectReport => ({
  subject: `web-${number}`,
  component: 'web',
  activity,
});
const WELL: HostReport = { subjects: [web(1, 'serving'), web(2, 'elsewhere')], store: { ageMs: 0 }, canPage: false, alarms: [] };

test.each<[string, number, number, Partial<HostReport>, Partial<HostEvidence>]>([
  ['nothing wrong', 0, 0, {}, {}],
  ['another host lost', 1, 0, {}, { ageMs: 30_000 }],
  ['a failing instance on another host', 1, 0, {}, { report: { ...WELL, subjects: [web(2, 'failing')] } }],
  ['a failing instance here', 1, 1, { subjects: [web(1, 'failing'), web(2, 'elsewhere')] }, {}],
  ['a store that does not serve this host', 1, 1, { store: { ageMs: 0, failure: 'connection refused' } }, {}],
])('with %s status exits with %i, and with --local with %i', async (_, ofFleet, ofHost, here, there) => {
  const dataDir = join(home, 'run');
  const hosts = [
    { name: 'a', isLocal: true, ageMs: 0, report: { ...WELL, ...here } },
    { name: 'b', ageMs: 0, report: { ...WELL, subjects: [web(2, 'serving')] }, ...there },
  ];
  await scriptedAgent(dataDir, { status: { evidence: { now: Date.now(), hosts } } });
  // The time that a command grants the agent does not run, so a slow machine cannot make it silent.
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const ask = async (...flags: readonly string[]): Promise<readonly unknown[]> => {
    output = '';
    const code = await runProgram(['status', '--json', ...flags]);
    const { conditions }: { conditions: readonly { kind: string; name: string }[] } = JSON.parse(output);
    return [code, conditions.filter(({ kind }) => kind === 'host').map(({ name }) => name)];
  };
  expect(await ask()).toEqual([ofFleet, ['a', 'b']]);
  expect(await ask('--local')).toEqual([ofHost, ['a']]);
});

test('what is still starting is said to be', () => {
  const subject = (name: string, state: AgentStatus['subjects'][number]['state']): AgentStatus['subjects'][number] => ({
    subject: name,
    endpoint: '',
    state,
    restarts: 0,
  });
  const agent: AgentStatus = {
    observer: 'agent',
    since: 0,
    subjects: [subject('n1', 'living'), subject('n2', 'starting')],
    open: [],
    pauses: [],
    modes: [],
    process: { pid: 7, startTime: 0 },
  };
  const asked = { cluster: { endpoints: [], dataDir: home }, layout: undefined, members: [] };
  expect(adviceOf({ ...asked, agent }, 1000)).toBe('Still starting: n2. Ask again in a moment.');
  const unled = { endpoint: '', name: 'n3', role: 'no leader', votes: true } as const;
  expect(adviceOf({ ...asked, agent, members: [unled] }, 1000)).toBe('Still starting: n2, n3. Ask again in a moment.');
  expect(adviceOf({ ...asked, agent: { ...agent, subjects: [] } }, 1000)).toMatch(
    /agent \(pid 7\) has been running for 1 s; no open/,
  );
});

test('one more try of what was given up is not called "still starting"', () => {
  const subjects = [{ subject: 'web-1', state: 'starting' }];
  const open = [{ id: 'web-1-x', subject: 'web-1', phase: { kind: 'escalated' } }];
  const agent = { process: { pid: 1 }, since: 0, subjects, open } as unknown as AgentStatus;
  const asked = { cluster: { endpoints: [], dataDir: home }, layout: undefined, members: [], agent };
  expect(adviceOf(asked, 60_000)).toBe('A human is needed for web-1: see  reknit incident web-1-x');
});

test('several incidents that need a human lead to their list, not to the oldest', () => {
  const open = ['cache', 'backup'].map((subject) => ({ id: `${subject}-x`, subject, phase: { kind: 'escalated' } }));
  const agent = { process: { pid: 1 }, since: 0, subjects: [], open } as unknown as AgentStatus;
  const asked = { cluster: { endpoints: [], dataDir: home }, layout: undefined, members: [], agent };
  expect(adviceOf(asked, 60_000)).toBe('A human is needed for cache, backup: see  reknit incidents');
});

test('the backup of a database without a primary is unconfirmed, and is not said to be useless', () => {
  const backup = { to: '/backups', encrypted: false, lostSeconds: null, activity: null };
  expect(databaseBackupLines({ yellow: String }, [{ name: 'cache', state: 'unknown', backup }])).toEqual([
    '  backup  cache to /backups: it is not confirmed now; to see what is stored:  reknit backup list --component cache',
  ]);
});

test('no human is asked for while all conditions are ok', () => {
  const open = [{ id: 'backup-x', subject: 'backup', phase: { kind: 'escalated' } }];
  const agent = { process: { pid: 1 }, since: 0, subjects: [], open } as unknown as AgentStatus;
  const asked = { cluster: { endpoints: [], dataDir: home }, layout: undefined, members: [], agent, isHealthy: true };
  expect(adviceOf(asked, 60_000)).toBe('The problem is gone. Its incident will close if it does not recur.');
});

test('the status says so if it is not that of the data directory in the current folder', () => {
  const noteOn = (dataDir: string, nearby: string) => noteOnOtherDirectory({ endpoints: [], dataDir }, nearby);
  expect(noteOn('/trial', home)).toBe(`this is the status of /trial; for the one in this folder, set  REKNIT_DATA=${home}`);
  expect(noteOn(`${home}/postgres`, home)).toBeUndefined();
  expect([noteOn(home, home), noteOn('/trial', `${home}/absent`)]).toEqual([undefined, undefined]);
});
