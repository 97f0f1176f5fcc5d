// A member reports what it holds without needing a quorum, so that an operator can choose a survivor when the majority is lost
// for good. The fingerprint names exactly this state, so an order that quotes it is void once anything has changed.

import { sha256 } from '@noble/hashes/sha2.js';
import { type ClusterSecret, toHex, utf8Encode } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import type { ClusterMember } from '../cluster/identity.js';
import type { Configuration } from '../configuration/record.js';
import type { Group } from '../group/group.js';
import type { StartError } from '../start-error.js';
import type { DataDirectory } from '../storage/data-directory.js';
import { describeShardLoss, type HeldShards, heldShards } from './surviving-shards.js';

/** The part of a member that reports its holdings and takes a recovery order. */
export interface RecoveryMember {
  readonly runtime: Runtime;
  readonly options: { readonly secret: ClusterSecret };
  readonly self: ClusterMember;
  readonly directory: DataDirectory;
  readonly started: boolean;
  readonly groups: Iterable<Group>;
  readonly reconfiguration: { readonly applied: Configuration | undefined };
  reaches(node: NodeId): boolean;
  fail(error: StartError): void;
}

export interface HeldKeyspace {
  readonly keyspace: string;
  readonly epoch: number;
  /** The index of the last entry in the log, decided or not. */
  readonly lastIndex: number;
  readonly lastRound: number;
  /** The last index that this member knows to be decided. */
  readonly decidedIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
}

export interface HoldingsReport {
  readonly name: string;
  readonly id: string;
  readonly incarnation: string;
  readonly branch: string;
  /** The cluster has a leader, so an unsafe recovery is neither needed nor allowed. */
  readonly hasQuorum: boolean;
  readonly members: readonly { readonly id: string; readonly name: string; readonly role: string; readonly linked: boolean }[];
  readonly keyspaces: readonly HeldKeyspace[];
  /** It is absent if the cluster has never had a sharded keyspace. */
  readonly shards?: readonly HeldShards[] | undefined;
  readonly fingerprint: string;
}

/** Returns undefined before the genesis, when there is nothing to recover. */
export function holdingsOf(member: RecoveryMember): HoldingsReport | undefined {
  const configuration = member.reconfiguration.applied;
  const branch = member.directory.genesis?.branch;
  if (!member.started || configuration === undefined || branch === undefined) return undefined;
  const keyspaces = [...member.groups].map(({ name, status, log, space }): HeldKeyspace => {
    const { lastIndex } = log;
    return {
      keyspace: name,
      epoch: status.epoch,
      lastIndex,
      lastRound: log.roundAt(lastIndex) ?? 0,
      decidedIndex: status.commit,
      appliedIndex: space.applied.index,
      revision: space.revision,
    };
  });
  const table = member.directory.configuration?.shards;
  const { incarnation } = member.directory.identity;
  const held = keyspaces.map(({ epoch, lastIndex, lastRound }) => `${epoch}.${lastRound}.${lastIndex}`);
  const text = [incarnation, branch, configuration.version, ...held].join('|');
  return {
    name: member.self.name,
    id: member.self.nodeId,
    incarnation,
    branch,
    hasQuorum: [...member.groups].some(({ hasLeader }) => hasLeader),
    members: configuration.members.map(({ id, name, role }) => ({ id, name, role, linked: member.reaches(id) })),
    keyspaces,
    shards: table && heldShards(table, member.self.nodeId),
    fingerprint: toHex(sha256(utf8Encode(text))).slice(0, 32),
  };
}

export interface Choice {
  /** The member that holds most. */
  readonly survivor: HoldingsReport;
  /** Describes for people what each keyspace may lose. */
  readonly losses: readonly string[];
}

/** Ranks the remaining members as an election would. Returns undefined if there is none. */
export function chooseSurvivor(reports: readonly HoldingsReport[]): Choice | undefined {
  const [survivor] = [...reports].sort(
    (left, right) => compareIn('default', right, left) || compareIn('_system', right, left) || (left.id < right.id ? -1 : 1),
  );
  if (survivor === undefined) return undefined;
  const ofShards = (survivor.shards ?? []).map((held) => describeShardLoss(held, survivor.name));
  return { survivor, losses: [...survivor.keyspaces.map((held) => lossIn(held, survivor, reports)), ...ofShards] };
}

function lossIn(
  { keyspace, lastIndex, revision }: HeldKeyspace,
  survivor: HoldingsReport,
  reports: readonly HoldingsReport[],
): string {
  const gone = survivor.members.filter(({ id, role }) => role === 'voter' && !reports.some((report) => report.id === id));
  const names = gone
    .map(({ name, id }) => name || id)
    .sort()
    .join(', ');
  const more = reports.filter((report) => report !== survivor && compareIn(keyspace, report, survivor) > 0);
  const elsewhere =
    more.length === 0 ? '' : `; ${more.map(({ name }) => name).join(', ')} hold entries of it that ${survivor.name} does not`;
  return `${keyspace}: kept up to entry ${lastIndex} (revision ${revision}); what only ${names || 'others'} held after it is lost${elsewhere}`;
}

function compareIn(keyspace: string, left: HoldingsReport, right: HoldingsReport): number {
  const [one, two] = [left, right].map(({ keyspaces }) => keyspaces.find((held) => held.keyspace === keyspace));
  if (one === undefined || two === undefined) return (one === undefined ? 0 : 1) - (two === undefined ? 0 : 1);
  return one.epoch - two.epoch || one.lastRound - two.lastRound || one.lastIndex - two.lastIndex;
}
