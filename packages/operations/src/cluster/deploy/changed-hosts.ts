// The hosts that a change is for. Those of a fleet answer through their controller. One host is a fleet of one, and answers by
// itself, so it needs no quorum.

import type { Declaration } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { withReleases } from '@reknit/programs';
import type { FleetAnswer, FleetRequest, WantedShare } from '@reknit/rollout';
import { OperationError } from '../../common/operation-error.js';
import { requestChange } from '../agent/agent-request.js';
import { queryAgent } from '../agent/query-agent.js';
import type { Deployment } from '../deployment/deployment.js';
import { refuseMovedWhileRunning } from '../deployment/moved-directory.js';

export type Share = WantedShare<Declaration>;
export type Answer = Omit<FleetAnswer, 'shares'> & { readonly shares: readonly Share[] };

export interface Hosts extends Deployment {
  /** The name of this host. It is empty outside a fleet. */
  readonly own: string;
  readonly isFleet: boolean;
  /** @throws OperationError */
  ask(request: FleetRequest): Promise<Answer>;
}

/** Nothing was changed, and the hosts have to be changed one after the other. */
export class NoCommonRollout extends OperationError {
  readonly reason: string;

  constructor(reason: string) {
    super('the hosts cannot be changed together', reason);
    this.reason = reason;
  }
}

export const hostsFor = (deployment: Deployment, { fleet = false }: { readonly fleet?: boolean | undefined }): Hosts => ({
  ...deployment,
  own: deployment.config.gossip?.host ?? '',
  isFleet: fleet,
  async ask(request) {
    refuseMovedWhileRunning(deployment.dataDir);
    return await (fleet ? askController(deployment.dataDir, request) : askOwnAgent(deployment, request));
  },
});

function askController(dataDir: string, request: FleetRequest): Promise<Answer> {
  return requestChange(dataDir, async (agent) => {
    const { reply } = await agent.call('fleet-change', { request });
    if ('loop' in reply!) throw new NoCommonRollout(reply.loop);
    // Shares pass through the controller unchanged, so they have the agents' type of component.
    return reply as Answer;
  });
}

async function askOwnAgent({ dataDir, config }: Deployment, request: FleetRequest): Promise<Answer> {
  const host = config.gossip?.host ?? '';
  const { components = [], pages = [], backup, watch } = request.kind === 'apply' ? (request.shares[0] as Share) : config;
  const readsLinks = request.kind === 'apply' && request.readsLinks;
  const declaration = { components: readsLinks ? withReleases(components) : components, pages, backup, watch };
  const { answer: status } = await queryAgent(dataDir, (agent) => agent.status().catch(() => undefined));
  const answer =
    request.kind === 'read'
      ? { revision: config.revision ?? 1, changes: [] }
      : await requestChange(dataDir, (agent) => {
          if (request.kind === 'cancel') return agent.cancelRollout(request.by);
          if (request.kind === 'restart') return agent.restartComponent(request.component, request.by, request.confirm);
          const { shares: _, ...fields } = request;
          return agent.apply({ ...fields, declaration });
        });
  const hosts = [{ host, dataDir, revision: answer.revision, changes: answer.changes }];
  return { ...answer, hosts, behind: [], shares: [{ ...declaration, host }], subjects: status?.subjects ?? [] };
}

/** Returns each component of the fleet once. @throws OperationError */
export async function runningComponents(dataDir: string): Promise<readonly ProcessComponent[]> {
  const present = await askController(dataDir, { kind: 'read' });
  // A host that is away, or has only just started, may be behind.
  const revisionOf = (share: Share): number => present.hosts.find(({ host }) => host === share.host)?.revision ?? 0;
  return componentsIn(present.shares.toSorted((a, b) => revisionOf(a) - revisionOf(b)));
}

export const componentsIn = (shares: readonly Share[]): readonly ProcessComponent[] => [
  ...new Map(shares.flatMap(({ components }) => components.map((each) => [each.name, each] as const))).values(),
];

/** Returns the components that other hosts have in common with this one. */
export const sharedIn = (shares: readonly Share[], host: string): readonly ProcessComponent[] =>
  componentsIn(shares).filter(({ policy }) => policy.hosts?.includes(host));

/** Before the first revision of the fleet, nobody knows all that a host declares while it is down. */
export const withUnknownHosts = (shares: readonly Share[], { behind }: Answer): readonly Share[] => [
  ...shares,
  ...behind
    .filter(({ host }) => !shares.some((share) => share.host === host))
    .map(({ host }) => ({ host, components: sharedIn(shares, host), pages: [], isPartial: true as const })),
];
