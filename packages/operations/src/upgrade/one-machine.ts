// Upgrades a deployment that has one machine: replaces its agent, and restarts the members of its store in turn. No program restarts.
// Each run looks at what runs, so it can be interrupted and repeated.

import { hostname } from 'node:os';
import { FLOOR_LEVEL } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import { isReady } from '@reknit/health';
import { type AgentStatus, readOlderCommand } from '@reknit/host/agent';
import { createNodeProcesses } from '@reknit/runtime/node';
import { type AgentProcess, readAgentProcess, requireOwner } from '../cluster/agent/agent-process.js';
import { askAgent } from '../cluster/agent/agent-request.js';
import { clusterIn, findCluster } from '../cluster/deployment/find-cluster.js';
import { hasLivingAgent } from '../cluster/deployment/last-up.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { privateMemberIn } from '../cluster/layout/layout.js';
import { giveOrder } from '../cluster/orders/orders.js';
import { accessOf } from '../cluster/store/own-store.js';
import { orElse } from '../common/files.js';
import { plural } from '../common/format.js';
import { OperationError } from '../common/operation-error.js';
import { operatorName } from '../common/operator-name.js';
import { requireFloorOfExternalAgents } from './floor.js';
import { requireRecentProxies } from './old-proxies.js';
import { compareVersions, type Host, type ProgramVersion } from './order.js';
import {
  isCurrent,
  isOfThisPath,
  mainOf,
  noteCommandOf,
  ownerOf,
  replaceRunningAgent,
  requireQuiet,
  requireReplaceable,
} from './replace-agent.js';
import { type Rolled, rollUpgrade, TIMEOUT_MS, type UpgradeOptions } from './roll.js';

/** Returns the data directory if the default deployment runs here, and is no host of a fleet. */
export function singleMachine(): string | undefined {
  const dataDir = orElse(() => findCluster(undefined).dataDir, undefined);
  const config = dataDir === undefined ? undefined : readAgentConfig(dataDir);
  return config !== undefined && config.gossip === undefined && hasLivingAgent(dataDir!) ? dataDir : undefined;
}

export async function upgradeMachine(dataDir: string, options: UpgradeOptions): Promise<Rolled> {
  const { release, onStep } = options;
  const before = await statusOf(dataDir);
  const agent = inspect(dataDir);
  const isOutdated = !isCurrent(dataDir, agent, release);
  if (isOutdated) {
    requireOwner(dataDir);
    requireRecentCommand(dataDir);
    await requireFloorOfExternalAgents(clusterIn(dataDir));
    requireReplaceable(dataDir, agent);
    requireQuiet(dataDir, before);
  }
  const changeOnlyHost = async (host: Host, own: ProgramVersion): Promise<void> => {
    await renewAgent(dataDir, options);
    await restartMembers(dataDir, host, own, options);
  };
  const hasMembers = (readAgentConfig(dataDir)?.nodes.length ?? 0) > 0;
  // With members, the roll checks them, once it knows that the agent is not as old.
  if (!hasMembers) await requireRecentProxies(dataDir);
  const rolled = hasMembers ? await rollUpgrade({ ...options, changeOnlyHost }) : NOTHING;
  if (rolled.remaining.length > 0) return rolled;
  // The members tell an older agent only by its level.
  await renewAgent(dataDir, options);
  await closePrivateStore(dataDir, options);
  if (!isOutdated && !hasMembers) onStep('done', `the agent runs ${release} already`);
  if (!isOutdated && rolled.changed.length === 0) return rolled;
  reportPrograms(dataDir, before, await statusOf(dataDir), options);
  return { ...rolled, changed: rolled.changed.length > 0 ? rolled.changed : [hostname()] };
}

const NOTHING: Rolled = { direction: 'forward', snapshot: null, changed: [], remaining: [] };

const statusOf = (dataDir: string): Promise<AgentStatus> => askAgent(clusterIn(dataDir), undefined, (agent) => agent.status());

/** A `reknit up` in the foreground may have outlasted the upgrade to 0.7.0. @throws OperationError */
function requireRecentCommand(dataDir: string): void {
  const older = readOlderCommand(dataDir, createNodeProcesses());
  if (older === undefined || older.knows >= FLOOR_LEVEL) return;
  throw new OperationError(
    'nothing was changed, because the running  reknit up  is older than 0.7.0, and would replace a dead agent by its own version',
    `end it with  kill -9 ${older.process.pid} , which leaves the programs running; then start the new  reknit up , and upgrade again`,
  );
}

function inspect(dataDir: string): AgentProcess {
  const agent = readAgentProcess(dataDir);
  if (agent !== undefined) return agent;
  throw new OperationError('the process of the agent cannot be inspected', 'run the command as its user, and in its container');
}

async function renewAgent(dataDir: string, { release, onStep, timeout = TIMEOUT_MS }: UpgradeOptions): Promise<void> {
  const old = inspect(dataDir);
  if (isCurrent(dataDir, old, release)) return;
  const owner = ownerOf(dataDir, old);
  const isLeftBehind = owner === 'command' && !isOfThisPath(old);
  if (isLeftBehind) noteCommandOf(dataDir, old);
  onStep('begun', `replacing the agent (pid ${old.process.pid}); its programs keep running`);
  await replaceRunningAgent(dataDir, old, timeout);
  const agent = inspect(dataDir);
  if (!isCurrent(dataDir, agent, release))
    throw new OperationError(`the agent was started from ${mainOf(agent)} again`, 'see  reknit logs agent');
  onStep('done', `the agent (pid ${agent.process.pid}) runs ${release}`);
  if (isLeftBehind)
    onStep(
      'note',
      `warning: the running  reknit up  would replace a dead agent from ${mainOf(old)}; start the new one next time`,
    );
}

/** Followers come first. With fewer than three voters the store pauses for each, which no order of restarts could avoid. */
async function restartMembers(dataDir: string, { members }: Host, own: ProgramVersion, options: UpgradeOptions): Promise<void> {
  const force = members.filter(({ votes }) => votes).length < 3;
  const older = members.filter(({ version }) => compareVersions(version, own) < 0);
  for (const { name } of older.toSorted((left, right) => left.leads.length - right.leads.length))
    await restartMember(dataDir, { name, force }, options);
}

/** Whatever version its member claims, no upgrade ends while the private store serves callers without the secret. */
async function closePrivateStore(dataDir: string, options: UpgradeOptions): Promise<void> {
  const name = privateMemberIn(dataDir);
  if (name !== undefined && (await accessOf(clusterIn(dataDir).endpoints[0]!)) === 'open')
    await restartMember(dataDir, { name, force: true }, options);
}

async function restartMember(
  dataDir: string,
  { name, force }: { readonly name: string; readonly force: boolean },
  { onStep }: UpgradeOptions,
): Promise<void> {
  onStep('begun', name === privateMemberIn(dataDir) ? 'restarting the private store' : `restarting the member ${name}`);
  const order = { endpoints: clusterIn(dataDir), by: `reknit upgrade (${operatorName()})`, force, onEvent: () => undefined };
  const { ok, incident } = await giveOrder('restart', name, order);
  if (!ok)
    throw new OperationError(`${name} has not come back, so no further member is changed`, `see  reknit incident ${incident.id}`);
}

/** @throws OperationError unless each program that ran before still has its process */
function reportPrograms(dataDir: string, before: AgentStatus, after: AgentStatus, { onStep }: UpgradeOptions): void {
  const programs = readAgentConfig(dataDir)?.components?.flatMap(subjectsOf) ?? [];
  const ran = before.subjects.filter((each) => isReady(each) && programs.includes(each.subject));
  const pidOf = (name: string): number | undefined => after.subjects.find(({ subject }) => subject === name)?.process?.pid;
  const lost = ran.filter(({ subject, process }) => pidOf(subject) !== process?.pid).map(({ subject }) => subject);
  if (lost.length > 0)
    throw new OperationError(`Reknit is upgraded, but ${lost.join(', ')} did not keep running`, 'see  reknit incidents');
  if (ran.length > 0) onStep('done', `${plural(ran.length, 'instance')} kept running`);
}
