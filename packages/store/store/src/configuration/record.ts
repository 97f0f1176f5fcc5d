// The configuration of the cluster: one record that `_system` replicates beside its keys. An entry carries the version that
// it expects and the whole next record, so applying it is a comparison, and it is the same bytes on every member. Version 0
// is the genesis and is nowhere stored: every member computes it from what it began with.
import { FLOOR_LEVEL, FORMATS, formatAt, utf8Decode, utf8Encode } from '@reknit/base';
import type { NodeId, ProtocolName } from '@reknit/consensus';
import type { ShardTable } from '../shards/table.js';
import { readTable } from '../shards/table-format.js';
import { fields, list, malformed, nodeOf, protocolOf, text, whole } from './record-fields.js';

/** A `pending` member will vote once it has caught up. Like a learner, it receives the log and is in no quorum. */
export type MemberRole = 'voter' | 'learner' | 'pending';

export interface MemberRecord {
  readonly id: NodeId;
  /** The name is empty until the member's first contact. */
  readonly name: string;
  /** The list is sorted and never empty. */
  readonly peerUrls: readonly string[];
  readonly role: MemberRole;
  /** Identifies the member's data directory. It is pinned at first contact. */
  readonly incarnation?: string | undefined;
  /** This pending member has a forked history, so only its successor gets its vote back. */
  readonly isSuspended?: true;
}

/** A requested change that needs a stop-sign. */
export type PlannedChange =
  | { readonly kind: 'add'; readonly member: NodeId }
  | { readonly kind: 'promote'; readonly member: NodeId }
  | { readonly kind: 'remove'; readonly member: NodeId }
  | { readonly kind: 'replace'; readonly member: NodeId; readonly by: NodeId }
  | { readonly kind: 'switch'; readonly protocol: ProtocolName }
  /** These voters stay members without a vote. See forks/crossed-forks.ts. */
  | { readonly kind: 'suspend'; readonly members: readonly NodeId[] };

export interface Plan {
  /** The request's id. */
  readonly id: string;
  readonly change: PlannedChange;
  readonly voters: readonly NodeId[];
  readonly protocol: ProtocolName;
  /** `stopping`: leaders append stop-signs. */
  readonly phase: 'catching-up' | 'stopping';
  /** The id of the request that withdrew the plan while it was stopping. Leaders then append stop-signs that change nothing. */
  readonly withdrawal?: string | undefined;
}

export interface Configuration {
  readonly version: number;
  /** The epoch of every group, while no plan is stopping. */
  readonly epoch: number;
  readonly protocol: ProtocolName;
  /** The members are sorted by id. */
  readonly members: readonly MemberRecord[];
  /** Ids are never given twice, and what they belonged to never comes back. */
  readonly removed: readonly NodeId[];
  readonly plan?: Plan | undefined;
  /** The level of the formats and features in use. It is absent in the first moments of a new cluster. See cluster/level.ts. */
  readonly level?: number | undefined;
  /** The ids of the latest requests, newest last. Repeating one changes nothing. */
  readonly requests: readonly string[];
  /** The ids of the latest cancelled plans, newest last. Repeating one does not start it again. */
  readonly cancelled?: readonly string[] | undefined;
  /** It is absent until the first request that concerns sharded keyspaces. */
  readonly shards?: ShardTable | undefined;
}

/** One compare-and-set, as it stands in the log. */
export interface ConfigurationEntry {
  readonly expected: number;
  readonly next: Configuration;
}

/** Returns the form for logs, states, files and messages, in the format of the configuration's own level. */
export const storedConfiguration = (configuration: Configuration): object => ({
  format: formatAt('configuration', configuration.level ?? FLOOR_LEVEL),
  ...configuration,
});

export const encodeConfiguration = (configuration: Configuration): Uint8Array =>
  utf8Encode(JSON.stringify(storedConfiguration(configuration)));

/** Throws MalformedBytesError. */
export const decodeConfiguration = (bytes: Uint8Array): Configuration => configurationOf(parse(bytes));

export const encodeEntry = ({ expected, next }: ConfigurationEntry): Uint8Array =>
  utf8Encode(JSON.stringify({ expected, next: storedConfiguration(next) }));

/** Throws MalformedBytesError. */
export function decodeEntry(bytes: Uint8Array): ConfigurationEntry {
  const { expected, next } = fields(parse(bytes));
  return { expected: whole(expected), next: configurationOf(next) };
}

/** Throws MalformedBytesError unless it is a record of this shape. */
export function configurationOf(value: unknown): Configuration {
  const { format, version, epoch, protocol, members, removed, plan, level, requests, shards } = fields(value);
  if (!FORMATS.configuration.some((known) => known.format === format)) malformed(`a configuration of format ${String(format)}`);
  return {
    version: whole(version),
    epoch: whole(epoch),
    protocol: protocolOf(protocol),
    members: list(members, memberOf),
    removed: list(removed, nodeOf),
    ...(plan === undefined ? {} : { plan: planOf(plan) }),
    ...(level === undefined ? {} : { level: whole(level) }),
    requests: list(requests, text),
    ...cancelledOf(fields(value)),
    ...(shards === undefined ? {} : { shards: readTable(shards) }),
  };
}

const cancelledOf = ({ cancelled }: Readonly<Record<string, unknown>>): Pick<Configuration, 'cancelled'> =>
  cancelled === undefined ? {} : { cancelled: list(cancelled, text) };

function memberOf(value: unknown): MemberRecord {
  const { id, name, peerUrls, role, incarnation, isSuspended } = fields(value);
  if (role !== 'voter' && role !== 'learner' && role !== 'pending') return malformed(`a member of role ${String(role)}`);
  const known = incarnation === undefined ? {} : { incarnation: text(incarnation) };
  return {
    id: nodeOf(id),
    name: text(name),
    peerUrls: list(peerUrls, text),
    role,
    ...known,
    ...(isSuspended === true && { isSuspended }),
  };
}

function planOf(value: unknown): Plan {
  const { id, change, voters, protocol, phase, withdrawal } = fields(value);
  if (phase !== 'catching-up' && phase !== 'stopping') return malformed(`a plan in phase ${String(phase)}`);
  return {
    id: text(id),
    change: changeOf(change),
    voters: list(voters, nodeOf),
    protocol: protocolOf(protocol),
    phase,
    ...(withdrawal === undefined ? {} : { withdrawal: text(withdrawal) }),
  };
}

function changeOf(value: unknown): PlannedChange {
  const { kind, member, members, by, protocol } = fields(value);
  switch (kind) {
    case 'add':
    case 'promote':
    case 'remove':
      return { kind, member: nodeOf(member) };
    case 'replace':
      return { kind, member: nodeOf(member), by: nodeOf(by) };
    case 'switch':
      return { kind, protocol: protocolOf(protocol) };
    case 'suspend':
      return { kind, members: list(members, nodeOf) };
    default:
      return malformed(`a change of kind ${String(kind)}`);
  }
}

function parse(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(utf8Decode(bytes));
  } catch {
    return malformed('no configuration');
  }
}
