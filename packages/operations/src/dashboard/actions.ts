// Carries out the page's actions with the operations that the commands use. Each returns as soon as its work has begun.
import { unreachable } from '@reknit/base';
import type { DashboardSources } from '@reknit/host/agent';
import * as v from 'valibot';
import { askAgent, changeRestraints } from '../cluster/agent-request.js';
import { type ChangeOptions, cancelRollout, directoryOfComponent, restartComponent, rollBack } from '../cluster/apply.js';
import type { FoundCluster } from '../cluster/find-cluster.js';
import { approvePlan, giveOrder } from '../cluster/orders.js';
import type { Action, ActionResult } from './api.js';
import { beginSwitchover } from './begin-switchover.js';
import { causeFault } from './demo-faults.js';
import { forwardAction } from './forward-action.js';

/** It may become a word of a command on another host, so it must not look like a flag. */
export const NAME: v.GenericSchema<string> = v.pipe(v.string(), v.regex(/^\w[\w./@:-]{0,255}$/));
const whole = (max: number) => v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(max));
/** A pause that is forgotten must not leave a cluster unhealed for long. */
const PAUSE_MS_MAX = 24 * 3_600_000;

export const ACTION: v.GenericSchema<Action> = v.variant('kind', [
  v.object({ kind: v.literal('approve'), id: NAME, fingerprint: NAME }),
  v.object({ kind: v.literal('reject'), id: NAME, reason: v.pipe(v.string(), v.regex(/^[^\0]{1,1000}$/)) }),
  v.object({ kind: v.literal('acknowledge'), id: NAME }),
  v.object({ kind: v.literal('restart'), target: NAME }),
  v.object({ kind: v.literal('pause'), target: v.exactOptional(NAME), forMs: whole(PAUSE_MS_MAX) }),
  v.object({ kind: v.literal('resume'), target: v.exactOptional(NAME) }),
  v.object({ kind: v.literal('rollback'), revision: v.exactOptional(whole(Number.MAX_SAFE_INTEGER)) }),
  v.object({ kind: v.literal('cancel-rollout') }),
  v.object({ kind: v.literal('switchover'), component: NAME, to: v.exactOptional(NAME) }),
  v.object({ kind: v.literal('fault'), fault: v.picklist(['kill', 'freeze', 'cut-off']), member: NAME }),
]);

export interface Actor {
  readonly sources: DashboardSources;
  readonly cluster: FoundCluster;
  readonly by: string;
}

const ignore = (): void => undefined;

export async function carryOut(action: Action, { sources, cluster, by }: Actor): Promise<ActionResult> {
  const forwarded = await forwardAction(action, sources, by);
  if (forwarded !== undefined) return forwarded;
  const order = { endpoints: cluster, by, wait: false, onEvent: ignore };
  const change = { data: sources.config.dataDir, by, onPlanned: ignore, onProgress: ignore, onAgentLost: ignore };
  switch (action.kind) {
    case 'approve': {
      const { incident } = await approvePlan(action.id, { ...order, plan: action.fingerprint, onApproved: ignore });
      return { message: `the plan for ${incident.subject} is approved`, incident: incident.id };
    }
    case 'reject': {
      const { id, subject } = await askAgent(cluster, undefined, (agent) =>
        agent.reject(action.id, { by, reason: action.reason }),
      );
      return { message: `the plan for ${subject} is rejected`, incident: id };
    }
    case 'acknowledge': {
      const { id } = await askAgent(cluster, undefined, (agent) => agent.acknowledge(action.id, by));
      return { message: 'nobody is paged for this incident any more', incident: id };
    }
    case 'restart': {
      const message = `${action.target} is being restarted`;
      if (directoryOfComponent(action.target, cluster) === undefined)
        return { message, incident: (await giveOrder('restart', action.target, order)).incident.id };
      await restartComponent(change.data, action.target, { ...change, wait: false });
      return { message };
    }
    case 'pause':
    case 'resume': {
      const { shortfall } = await changeRestraints(cluster, action.target, (agent, scope) =>
        action.kind === 'pause' ? agent.pause(action.forMs, { ...scope, by }) : agent.resume({ ...scope, by }),
      );
      const done = `the pause of ${action.target ?? 'this host'} has ${action.kind === 'pause' ? 'begun' : 'ended'}`;
      return { message: shortfall === undefined ? done : `${done}, but ${shortfall}` };
    }
    case 'rollback':
      return await onceBegun((options) => rollBack(action.revision, options), change, 'the rollback has begun');
    case 'cancel-rollout':
      return await onceBegun((options) => cancelRollout(undefined, options), change, 'the rollout is being cancelled');
    case 'switchover':
      return await beginSwitchover(action, { sources, cluster, by });
    case 'fault':
      return await causeFault(sources, action);
    default:
      return unreachable(action);
  }
}

/** These operations follow their rollout to its end, which the page sees in the overview. */
const onceBegun = (
  run: (options: ChangeOptions) => Promise<unknown>,
  options: ChangeOptions,
  message: string,
): Promise<ActionResult> =>
  new Promise((resolve, reject) => {
    run({ ...options, onProgress: () => resolve({ message }) }).then(() => resolve({ message: 'nothing had to change' }), reject);
  });
