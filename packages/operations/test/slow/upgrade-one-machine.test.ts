// The restarts of the members of one machine. Its agent is new already, and each restart ends as the test says.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { noteOlderCommand } from '@reknit/host/agent';
import { frontComponentsOf, PATHS_VARIABLE } from '@reknit/proxy';
import { createNodeProcesses } from '@reknit/runtime/node';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { scriptedAgent } from '../../../cli/test/scripted-agent.js';
import { LAYOUT_DEFAULTS, planLayout } from '../../src/cluster/layout/layout.js';
import { giveOrder } from '../../src/cluster/orders/orders.js';
import { upgradeMachine } from '../../src/upgrade/one-machine.js';
import type { Host } from '../../src/upgrade/order.js';
import { isCurrent } from '../../src/upgrade/replace-agent.js';
import { rollUpgrade } from '../../src/upgrade/roll.js';
import { healedIncident } from '../support.js';

vi.mock('../../src/cluster/orders/orders.js', () => ({ giveOrder: vi.fn() }));
vi.mock('../../src/upgrade/roll.js', () => ({ rollUpgrade: vi.fn(), TIMEOUT_MS: 1000 }));
vi.mock('../../src/upgrade/replace-agent.js', () => ({ isCurrent: vi.fn(() => true) }));
afterEach(() => void vi.unstubAllEnvs());

const [OLD, NEW] = [{ knows: 1 }, { knows: 2 }];
const member = (name: string, ...leads: string[]) => ({ name, id: 0n, endpoint: '', votes: true, version: OLD, leads });
const HOST: Host = { name: 'here', address: '', agentLevels: [], members: [member('n1', 'default'), member('n2'), member('n3')] };

/** @param lost the member that does not come back */
async function upgrade(lost?: string) {
  const dataDir = join(scratchDirectory(), 'run');
  await scriptedAgent(dataDir, { layout: planLayout({ ...LAYOUT_DEFAULTS, nodes: 3 }, 'cluster') });
  const restarted: string[] = [];
  vi.mocked(giveOrder).mockImplementation(async (_kind, name) => {
    restarted.push(name);
    return { ok: name !== lost, incident: healedIncident() };
  });
  vi.mocked(rollUpgrade).mockImplementation(async ({ changeOnlyHost }) => {
    await changeOnlyHost!(HOST, NEW);
    return { direction: 'forward', snapshot: null, changed: [HOST.name], remaining: [] };
  });
  const outcome = await upgradeMachine(dataDir, { release: '9.9.9', onStep: () => undefined }).catch((error: unknown) => error);
  return { restarted, outcome };
}

test('an upgrade restarts every member, and the leader last', async () => {
  expect(await upgrade()).toMatchObject({ restarted: ['n2', 'n3', 'n1'], outcome: { changed: ['here'] } });
});

test.each([
  ['n2', ['n2']],
  ['n1', ['n2', 'n3', 'n1']],
])('an upgrade fails and restarts no further member when %s does not come back', async (lost, restarted) => {
  const message = `${lost} has not come back, so no further member is changed; see  reknit incident ${healedIncident().id}`;
  expect(await upgrade(lost)).toMatchObject({ restarted, outcome: { code: 'failed', message } });
});

test('an upgrade names a  reknit up  from before 0.7.0 that still runs, and changes nothing', async () => {
  const dataDir = join(scratchDirectory(), 'run');
  await scriptedAgent(dataDir, {});
  noteOlderCommand(dataDir, { process: createNodeProcesses().self, knows: 9 });
  vi.mocked(isCurrent).mockReturnValueOnce(false);
  const upgrading = upgradeMachine(dataDir, { release: '9.9.9', onStep: () => undefined });
  await expect(upgrading).rejects.toThrow(new RegExp(`nothing was changed.*older than 0.7.0.*kill -9 ${process.pid} `));
});

test('an upgrade names the proxies that a version before 0.7.0 has started, and no other process', async () => {
  const runningWith = async (subject: string, variables: object) => {
    const child = spawn('sleep', ['600'], { env: { PATH: process.env.PATH, ...variables } });
    onTestFinished(() => void child.kill());
    await once(child, 'spawn');
    return { subject, state: 'living', process: { pid: child.pid } };
  };
  const replication = { proxyPort: 5000, routePort: 5001, peers: [] };
  const components = ['db', 'cache'].flatMap((name) => frontComponentsOf({ name, replication }, undefined));
  const subjects = [
    await runningWith('db-proxy-1', {}),
    await runningWith('cache-proxy-1', { [PATHS_VARIABLE]: 'paths.json' }),
    await runningWith('web-1', {}),
  ];
  const dataDir = join(scratchDirectory(), 'run');
  await scriptedAgent(dataDir, { settings: { components }, status: { subjects } });
  const upgrading = upgradeMachine(dataDir, { release: '9.9.9', onStep: () => undefined });
  await expect(upgrading).rejects.toThrow(
    /beside db-proxy-1, which a version before 0.7.0.* run {2}reknit restart db-proxy-1 {2}on/,
  );
});
