// The hosts that a change is for, and the share of the declaration that each runs. Those of a fleet answer through their controller.
// One host is a fleet of one, and answers by itself, so it needs no quorum.
import { say } from '@reknit/base/codes';
import type { SubjectStatus } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import { withReleases } from '@reknit/programs';
import type { FleetAnswer, FleetRequest, WantedShare } from '@reknit/rollout';
import type { AgentConfig } from '../agent-config.js';
import { AgentError } from '../agent-error.js';
import type { AgentStatus } from '../commands/results.js';
import type { FleetReply } from '../desired/fleet-messages.js';
import type { ApplyAnswer, ApplyRequest, Declaration } from '../desired/rollout.js';

export type Share = WantedShare<Declaration>;
export type HostsAnswer = Omit<FleetAnswer, 'shares'> & { readonly shares: readonly Share[] };

/** What runs on one host, or on all. */
export interface Running {
  readonly components: readonly ProcessComponent[];
  readonly subjects: readonly SubjectStatus[];
}

type Call<Kind, Input, Result> = (kind: Kind, input: Input) => Promise<Result>;

/** The agent of this host, with the declaration that is in force there. */
export interface OwnAgent {
  /** An agent of 0.7.0 has all these commands. */
  readonly call: Call<'status', { readonly withEvidence?: boolean }, AgentStatus> &
    Call<'apply', ApplyRequest, ApplyAnswer> &
    Call<'fleet-change', { readonly request: FleetRequest }, { readonly reply?: FleetReply | undefined }> &
    Call<'cancel-rollout', { readonly by: string }, ApplyAnswer> &
    Call<'restart-component', Extract<FleetRequest, { readonly kind: 'restart' }>, ApplyAnswer>;
  readonly config: Pick<AgentConfig, 'dataDir' | 'gossip' | 'roster' | 'revision' | keyof Declaration>;
}

export interface Scope extends OwnAgent {
  readonly isFleet: boolean;
}

/** @throws AgentError, with the code `change.no-common-rollout` if the hosts have to be changed one after the other */
export async function askHosts({ call, config, isFleet }: Scope, request: FleetRequest): Promise<HostsAnswer> {
  if (isFleet) {
    const { reply } = await call('fleet-change', { request });
    if ('loop' in reply!) throw new AgentError('refused', say('change.no-common-rollout', { reason: reply.loop }));
    // Shares pass through the controller unchanged, so they have the agents' type of component.
    return reply as HostsAnswer;
  }
  const { dataDir, gossip: { host = '' } = {} } = config;
  const { components = [], pages = [], backup, watch } = request.kind === 'apply' ? (request.shares[0] as Share) : config;
  const readsLinks = request.kind === 'apply' && request.readsLinks;
  const declaration = { components: readsLinks ? withReleases(components) : components, pages, backup, watch };
  const { subjects } = await call('status', {});
  const askOwn = () => {
    if (request.kind === 'read') return { revision: config.revision ?? 1, changes: [] };
    if (request.kind === 'cancel') return call('cancel-rollout', request);
    if (request.kind === 'restart') return call('restart-component', request);
    const { shares: _, ...fields } = request;
    return call('apply', { ...fields, declaration });
  };
  const answer = await askOwn();
  const hosts = [{ host, dataDir, revision: answer.revision, changes: answer.changes }];
  return { ...answer, hosts, behind: [], shares: [{ ...declaration, host }], subjects };
}

export const componentsIn = (shares: readonly Share[]): readonly ProcessComponent[] => [
  ...new Map(shares.flatMap(({ components }) => components.map((each) => [each.name, each] as const))).values(),
];

/** Returns the components that other hosts have in common with this one. */
export const sharedIn = (shares: readonly Share[], host: string): readonly ProcessComponent[] =>
  componentsIn(shares).filter(({ policy }) => policy.hosts?.includes(host));

/** Before the first revision of the fleet, nobody knows all that a host declares while it is down. */
export const withUnknownHosts = (shares: readonly Share[], { behind }: HostsAnswer): readonly Share[] => [
  ...shares,
  ...behind
    .filter(({ host }) => !shares.some((share) => share.host === host))
    .map(({ host }) => ({ host, components: sharedIn(shares, host), pages: [], isPartial: true as const })),
];

export const hostsOf = ({ replication, policy }: ProcessComponent): readonly string[] =>
  replication?.peers.map(({ name }) => name) ?? policy.hosts ?? [];
