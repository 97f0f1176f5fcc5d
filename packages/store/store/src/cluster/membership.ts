// The cluster's members as this member knows them: the configuration that it applied last or was told, whichever is newer. A file
// keeps the applied one for the start, when `_system` cannot be read yet. One that was only told is never stored, because it may
// belong to a forked history. For the same reason it only adds peers, and removes nobody.

import type { NodeId } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import {
  type Configuration,
  decodeConfiguration,
  encodeConfiguration,
  type MemberRecord,
  type MemberRole,
} from '../configuration/record.js';
import type { MemberOptions } from '../options.js';
import type { News } from '../peers/handshake.js';
import { StartError } from '../start-error.js';
import { DataDirectory } from '../storage/data-directory.js';
import { removedError } from '../storage/exclusions.js';
import { changedFounders } from './bootstrap.js';
import { type Cluster, type ClusterId, type ClusterMember, deriveCluster, findSelf, memberOf, nodeIdOf } from './identity.js';
import { checkLevel } from './level.js';
import { checkProtocol } from './protocol.js';

/** The reason why a peer's session is refused. */
export interface Objection {
  readonly reason: 'incarnation' | 'removed';
  readonly detail: string;
}

/** Opens the data directory and finds this member in its cluster. Throws StartError if the flags or this version do not fit it. */
export function openMembership(
  runtime: Runtime,
  options: MemberOptions,
  level: number,
): { readonly directory: DataDirectory; readonly membership: Membership; readonly self: ClusterMember } {
  const described = deriveCluster(options.initialCluster, options.token);
  const self = findSelf(described, options.name);
  const directory = openDirectory(runtime, options, described, self);
  const { genesis, configuration } = directory;
  checkLevel(configuration, level);
  const membership = new Membership(directory, described);
  if (genesis !== undefined) checkProtocol(options.protocol, genesis.protocol, configuration?.protocol ?? genesis.protocol);
  return { directory, membership, self: membership.self(self) };
}

function openDirectory(runtime: Runtime, options: MemberOptions, described: Cluster, self: ClusterMember): DataDirectory {
  try {
    return DataDirectory.open(runtime, options.dataDirectory, described, self);
  } catch (error) {
    const isForeign = error instanceof StartError && error.code === 'data-directory-foreign';
    throw (isForeign ? changedFounders(runtime.disk, options) : undefined) ?? error;
  }
}

export class Membership {
  /** The majority has another history. This member then links with anyone who tells it news, because its shards may need them. */
  isOutvoted = false;
  readonly #directory: DataDirectory;
  readonly #token: string;
  readonly #id: ClusterId;
  #configuration: Configuration | undefined;
  readonly #self: NodeId;
  readonly #founders: Cluster['members'];
  #cluster: Cluster;
  #role: MemberRole | undefined = 'voter';

  /** Throws StartError for a removed member. @param described the cluster of the flags, which counts until the first change */
  constructor(directory: DataDirectory, described: Cluster) {
    this.#directory = directory;
    this.#token = described.token;
    this.#id = BigInt(`0x${directory.identity.clusterId}`) as ClusterId;
    this.#self = nodeIdOf(BigInt(`0x${directory.identity.memberId}`));
    this.#founders = described.members;
    this.#cluster = { ...described, id: this.#id };
    this.#configuration = directory.configuration;
    if (this.#configuration !== undefined) this.#show(this.#configuration);
    if (this.isRemoved(this.#self)) throw removedError(directory.path, 'as its peers report');
  }

  /** Returns this member as the configuration has it, or `described` if it is no longer in there. */
  self(described: ClusterMember): ClusterMember {
    return this.#cluster.members.find(({ nodeId }) => nodeId === this.#self) ?? described;
  }

  /** Tells whether this member is a voter. */
  get votes(): boolean {
    return this.#role === 'voter';
  }

  /** Tells whether this member was added as a voter and is still catching up. It refuses most requests until then. */
  get isPending(): boolean {
    return this.#role === 'pending';
  }

  /** It is a voter or a learner, and so neither pending nor removed. */
  get isAdmitted(): boolean {
    return this.#role !== undefined && !this.isPending;
  }

  /** The object is replaced as a whole when it changes. */
  get cluster(): Cluster {
    return this.#cluster;
  }

  /** It is undefined before the genesis. */
  get configuration(): Configuration | undefined {
    return this.#configuration ?? this.#atGenesis();
  }

  /** Stores a newer configuration durably. Returns false if it was known already. */
  learn(configuration: Configuration): boolean {
    if (configuration.version <= (this.#directory.configuration?.version ?? 0)) return false;
    this.#directory.writeConfiguration(configuration);
    if (configuration.version >= (this.#configuration?.version ?? 0)) this.forgetNews();
    return true;
  }

  /** A configuration that a peer has told, and that this member has yet to apply. */
  get unconfirmed(): Configuration | undefined {
    return this.#configuration === this.#directory.configuration ? undefined : this.#configuration;
  }

  forgetNews(): void {
    this.#configuration = this.#directory.configuration;
    this.#show(this.configuration!);
  }

  /** The membership to tell peers that missed this member's admission. It is undefined before the first change. */
  get news(): News | undefined {
    const { genesis } = this.#directory;
    if (genesis === undefined || this.#configuration === undefined) return undefined;
    return { branch: genesis.branch, configuration: encodeConfiguration(this.#configuration) };
  }

  /** Takes a peer's configuration, and returns true, if it is of this branch, is newer, and has this member. Throws MalformedBytesError. */
  told({ branch, configuration }: News): boolean {
    if (branch !== this.#directory.genesis?.branch) return false;
    const told = decodeConfiguration(configuration);
    const isNews = this.isOutvoted || told.version > (this.#configuration?.version ?? 0);
    if (!isNews || !told.members.some(({ id }) => id === this.#self)) return false;
    this.#configuration = told;
    this.#show(told);
    return true;
  }

  /** The members to link with: those of the applied configuration, and those of a told one. */
  get linkable(): Cluster['members'] {
    return this.unconfirmed === undefined ? this.#cluster.members : this.records.map((member) => memberOf(member));
  }

  /** The records of those members. There are none before the genesis. */
  get records(): readonly MemberRecord[] {
    const applied = (this.#directory.configuration ?? this.#atGenesis())?.members ?? [];
    const told = this.unconfirmed?.members.filter(({ id }) => !this.isRemoved(id)) ?? [];
    return [...told, ...applied.filter(({ id }) => !told.some((member) => member.id === id))];
  }

  /** The ids whose removal this member has applied. */
  get removed(): readonly NodeId[] {
    return this.isOutvoted ? [] : (this.#directory.configuration?.removed ?? []);
  }

  knows(node: NodeId): boolean {
    return this.isRemoved(node) || this.linkable.some(({ nodeId }) => nodeId === node);
  }

  isRemoved(node: NodeId): boolean {
    return this.removed.includes(node);
  }

  /**
   * Returns undefined if this incarnation may act as that member. If no incarnation is known yet, any is accepted: a peer that is
   * not an applicant was admitted by an entry that this member has yet to learn, perhaps from that very peer, and only one
   * incarnation is ever admitted.
   */
  objection(from: NodeId, incarnation: string): Objection | undefined {
    if (this.isRemoved(from)) return { reason: 'removed', detail: `member ${from} was removed from this cluster` };
    const member = this.records.find(({ id }) => id === from);
    if (member?.incarnation === undefined || member.incarnation === incarnation) return undefined;
    const began = `member ${member.name || from} began with data directory ${member.incarnation}`;
    return { reason: 'incarnation', detail: `${began}, and now shows ${incarnation}` };
  }

  #show({ members }: Configuration): void {
    this.#cluster = { id: this.#id, token: this.#token, members: members.map((member) => memberOf(member)) };
    this.#role = members.find(({ id }) => id === this.#self)?.role;
  }

  /** Computes version 0, which is never stored. */
  #atGenesis(): Configuration | undefined {
    const { genesis } = this.#directory;
    if (genesis === undefined) return undefined;
    const members = this.#founders.map(({ nodeId, name, peerUrls }): MemberRecord => {
      return { id: nodeId, name, peerUrls, role: 'voter', incarnation: genesis.voters[nodeId] };
    });
    return { version: 0, epoch: 1, protocol: genesis.protocol, members, removed: [], requests: [] };
  }
}
