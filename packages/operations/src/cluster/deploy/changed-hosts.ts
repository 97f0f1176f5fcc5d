// Carries the requests of a command to the hosts that a change is for.

import { means, type Said } from '@reknit/base/codes';
import {
  askHosts,
  type ChangePlan,
  componentsIn,
  detailOf,
  type HostsAnswer,
  type PlanRequest,
  planChange,
  type Share,
} from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import type { FleetRequest } from '@reknit/rollout';
import { OperationError } from '../../common/operation-error.js';
import { requestChange } from '../agent/agent-request.js';
import { type Deployment, deploymentIn } from '../deployment/deployment.js';
import { refuseMovedWhileRunning } from '../deployment/moved-directory.js';

export interface Hosts extends Deployment {
  /** The name of this host. It is empty outside a fleet. */
  readonly own: string;
  readonly isFleet: boolean;
  /** @throws OperationError */
  ask(request: FleetRequest): Promise<HostsAnswer>;
  /** A refusal is part of the plan. @throws OperationError if no agent answers */
  plan(request: Omit<PlanRequest, 'fleet'>, aim: 'show' | 'begin'): Promise<ChangePlan>;
}

/** Nothing was changed, and the hosts have to be changed one after the other. */
export class NoCommonRollout extends OperationError {
  readonly reason: string;

  constructor(reason: string) {
    super('the hosts cannot be changed together', reason);
    this.reason = reason;
  }
}

/** @throws NoCommonRollout */
export function requireCommonRollout(refusal: Said): void {
  if (means(refusal, 'change.no-common-rollout')) throw new NoCommonRollout(String(refusal.values?.reason));
}

export function hostsFor(deployment: Deployment, { fleet = false }: { readonly fleet?: boolean | undefined }): Hosts {
  const { dataDir, config } = deployment;
  const send: typeof requestChange = async (...request) => {
    refuseMovedWhileRunning(dataDir);
    return await requestChange(...request);
  };
  return {
    ...deployment,
    own: config.gossip?.host ?? '',
    isFleet: fleet,
    ask: (request) =>
      send(dataDir, ({ call }) =>
        askHosts({ call, config: { ...config, dataDir }, isFleet: fleet }, request).catch((error: unknown) => {
          requireCommonRollout(detailOf(error));
          throw error;
        }),
      ),
    plan: (request, aim) =>
      send(dataDir, ({ call }) =>
        call(aim === 'show' ? 'plan' : 'change', { ...request, fleet }).catch((error: unknown) => {
          if (!means(detailOf(error), 'command.unknown')) throw error;
          // An agent of 0.7.0 has no planner, but it takes the commands that the planner sends.
          return planChange({ call, config: { ...config, dataDir } }, { ...request, fleet }, aim);
        }),
      ),
  };
}

/** Returns each component of the fleet once. @throws OperationError */
export async function runningComponents(dataDir: string): Promise<readonly ProcessComponent[]> {
  const present = await hostsFor(deploymentIn(dataDir), { fleet: true }).ask({ kind: 'read' });
  // A host that is away, or has only just started, may be behind.
  const revisionOf = (share: Share): number => present.hosts.find(({ host }) => host === share.host)?.revision ?? 0;
  return componentsIn(present.shares.toSorted((a, b) => revisionOf(a) - revisionOf(b)));
}
