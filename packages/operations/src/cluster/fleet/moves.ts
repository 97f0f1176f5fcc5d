// Drains, undrains and rebalances the hosts of a fleet. The agents do the work, and these functions only ask for it and watch.
import { messageOf } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { MoveStep, MovesReport } from '@reknit/fleet';
import type { AgentConnection } from '@reknit/host/agent';
import { invalidError, OperationError } from '../../common/operation-error.js';
import { sleep, uptimeMs } from '../../common/sleep.js';
import { askAgent } from '../agent/agent-request.js';
import { asLost, follow } from '../agent/follow.js';
import { agentAt, type Site, siteOf } from '../agent/site.js';
import { findCluster } from '../deployment/find-cluster.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { isAnythingRunning } from '../start/supervised-cluster.js';
import { requireHost } from './fleet-commands.js';

export { outlookOfStop } from './stop-outlook.js';

export interface MovesOptions {
  readonly by: string;
  readonly dryRun?: boolean | undefined;
  /** Called whenever an instance has come further. */
  readonly onStep?: (step: MoveStep) => void;
}

export interface MovesOutcome {
  /** Everything that had to move serves on its new host. In a dry run, nothing is known that would prevent that. */
  readonly ok: boolean;
  readonly host?: string | undefined;
  readonly steps: readonly MoveStep[];
}

const LOOK_EVERY_MS = 500;
/** Reports lag behind the store, so a failure must last this long before it is believed. */
const FAILURE_SETTLES_MS = 3000;
const NO_PROGRESS_MS_MAX = 10 * 60_000;

/** @param host is this host by default @throws OperationError */
export async function drainHost(host: string | undefined, options: MovesOptions): Promise<MovesOutcome> {
  const { by, dryRun = false } = options;
  return await followMoves(await askInFleet((agent) => agent.call('drain-host', { host, by, dryRun }), host), options);
}

/** @throws OperationError */
export async function undrainHost(
  host: string | undefined,
  { by, dryRun = false }: MovesOptions,
): Promise<{ readonly ok: true; readonly host: string; readonly wasDrained: boolean }> {
  // The host may have been removed from the file since its drain, so only the agent checks its name.
  return { ok: true, ...(await askInFleet((agent) => agent.call('undrain-host', { host, by, dryRun }))) };
}

/** @throws OperationError */
export async function rebalance(options: MovesOptions): Promise<MovesOutcome> {
  const { by, dryRun = false } = options;
  return await followMoves(await askInFleet((agent) => agent.call('rebalance', { by, dryRun })), options);
}

/** Says what a stop of this host would hand over. @throws OperationError */
export async function planStop(
  site: Site,
  { handsOver }: { readonly handsOver: boolean },
): Promise<{ readonly wasRunning: boolean; readonly moves: readonly MoveStep[] }> {
  using agent = handsOver ? await agentAt(site) : undefined;
  const moves = await agent?.call('plan-stop', {}).catch((error: unknown) => {
    throw new OperationError(`a stop would hand nothing over: ${messageOf(error)}`, 'see  reknit status');
  });
  return { wasRunning: typeof site === 'object' || (await isAnythingRunning(site)), moves: moves ?? [] };
}

function askInFleet<Answer>(ask: (agent: AgentConnection) => Promise<Answer>, host?: string): Promise<Answer> {
  const { dataDir } = findCluster(undefined);
  const config = dataDir === undefined ? undefined : readAgentConfig(dataDir);
  if (config && config.gossip === undefined) throw invalidError(say('command.no-fleet'), 'declare  fleet:  in reknit.yaml');
  if (config?.gossip?.names !== undefined) requireHost(host, Object.values(config.gossip.names));
  return askAgent(undefined, undefined, ask);
}

const isOver = ({ state }: MoveStep): boolean => state === 'moved' || state === 'stays' || state === 'failed';
const isDone = ({ state }: MoveStep): boolean => state === 'moved' || state === 'stays';
const hasFailed = ({ state }: MoveStep): boolean => state === 'failed';

async function followMoves(begun: MovesReport, { dryRun, onStep }: MovesOptions): Promise<MovesOutcome> {
  if (dryRun === true) return { ok: !begun.steps.some(hasFailed), host: begun.host, steps: begun.steps };
  const seen = new Map<string, string>();
  let changedAt = uptimeMs();
  const isFinal = ({ steps }: MovesReport): boolean => {
    for (const step of steps.filter((each) => seen.get(each.subject) !== progressOf(each))) {
      seen.set(step.subject, progressOf(step));
      changedAt = uptimeMs();
      if (!hasFailed(step)) onStep?.(step);
    }
    return steps.every(isDone) || uptimeMs() - changedAt > (steps.every(isOver) ? FAILURE_SETTLES_MS : NO_PROGRESS_MS_MAX);
  };
  async function* watch(agent: AgentConnection, last: MovesReport): AsyncIterable<MovesReport> {
    for (let report = last; ; await sleep(LOOK_EVERY_MS)) {
      // The record is in the store, so an agent that cannot read it is as good as lost.
      report = await agent.call('moves', report).catch(asLost);
      yield report;
      if (isFinal(report)) return;
    }
  }
  const { host, steps } = await follow(siteOf(undefined)!, { name: 'the moves', begun, watch });
  return { ok: steps.every(isDone), host, steps };
}

/** The text of a failure may contain a time that keeps changing. */
const progressOf = ({ state, to, detail }: MoveStep): string => (state === 'failed' ? state : `${state} ${to} ${detail}`);
