// The member's part in its cluster, apart from replication: the genesis, admitting new members, following configuration changes,
// quarantining peers that lost writes, and leaving after a removal. None of it is on the path of a request.
import { type ByteReader, type Millis, toHex } from '@reknit/base';
import type { NodeId, ReconfigurableStatus } from '@reknit/consensus';
import { addressOfUrl, type Runtime } from '@reknit/runtime';
import { metMembers } from '../configuration/epoch-at-start.js';
import { voterIds } from '../configuration/plans.js';
import { Reconfiguration } from '../configuration/reconfiguration.js';
import type { Configuration } from '../configuration/record.js';
import { CrossedForks } from '../forks/crossed-forks.js';
import { ForkGuard } from '../forks/fork-guard.js';
import { StrandedShards } from '../forks/stranded-shards.js';
import type { GroupSet } from '../group/group-set.js';
import type { DiskSpace } from '../health/disk-space.js';
import type { MemberOptions } from '../options.js';
import { DUPLICATE_SEEN } from '../peers/duplicates.js';
import { beginPart, endPart, PartKind } from '../peers/frames.js';
import type { News, RefusalReason } from '../peers/handshake.js';
import type { AdmissionAnswer, Applicant } from '../peers/incoming-link.js';
import type { PeerLinks } from '../peers/peer-links.js';
import type { StartError } from '../start-error.js';
import type { DataDirectory, Tombstone } from '../storage/data-directory.js';
import { abandonedError, removedError } from '../storage/exclusions.js';
import { type AdmissionContext, admit } from './admission.js';
import { GenesisRound } from './genesis.js';
import { type ClusterMember, nodeIdOf } from './identity.js';
import { hasReachedFloor, olderPeersError } from './level.js';
import type { Membership } from './membership.js';
import { Quarantine } from './quarantine.js';
import { RemovalCheck } from './removal-check.js';
import { readContents } from './self-heal/directory.js';
import { encodeReport, type PeerReport } from './self-heal/messages.js';
import { neededMembers } from './self-heal/return.js';
import { type CheckedMember, SelfChecks } from './self-heal/self-checks.js';
import { UpgradeSnapshot } from './upgrade-snapshot.js';
import { vouch } from './vouch.js';

/** An applicant must get its answer before its session times out. The change itself continues. */
const JOIN_STEP_WITHIN: Millis = 3000;
/** A member that has told news can link and compare its history within this time. */
const NEWS_LAST: Millis = 5000;
/** Founders that are started together have linked by then. */
const FOUNDERS_AWAITED_FOR: Millis = 5000;

export interface CoordinatorHost {
  readonly runtime: Runtime;
  readonly options: Pick<MemberOptions, 'protocol' | 'learnersMax' | 'selfHeals' | 'leavesQuarantine' | 'saveSnapshot'>;
  readonly self: ClusterMember;
  readonly directory: DataDirectory;
  readonly membership: Membership;
  readonly groups: GroupSet;
  readonly links: PeerLinks;
  readonly diskSpace: Pick<DiskSpace, 'spareBytes'>;
  /** Returns the level that a member speaks, or undefined while it is not linked. */
  levelOf(node: NodeId): number | undefined;
  /** It is complete only once it has been started. */
  readonly member: CheckedMember;
  ownTime(): Millis;
  closed(): boolean;
  /** Asks for a turn, at whose end the parts written for peers are sent. */
  wake(): void;
  /** The genesis is complete, so the groups may start. It is called once. */
  startGroups(branch: string): void;
  /** A newer configuration is durable here. */
  configurationStored(): void;
  failed(error: StartError): void;
}

export class ClusterCoordinator {
  readonly reconfiguration: Reconfiguration;
  readonly quarantine: Quarantine;
  readonly forks: ForkGuard;
  readonly #host: CoordinatorHost;
  readonly #genesis: GenesisRound;
  readonly #removal: RemovalCheck;
  readonly #stranded: StrandedShards;
  readonly #crossed: CrossedForks;
  readonly #selfChecks: SelfChecks | undefined;
  /** The peers that ran an older version when they were last dialled. */
  readonly #olderPeers = new Set<NodeId>();
  #checkNewsAt: Millis = 0;
  #foundersDueAt: Millis | undefined;

  constructor(host: CoordinatorHost) {
    const { runtime, self, directory, membership, groups, links, failed } = host;
    this.#host = host;
    this.#removal = new RemovalCheck(host.member, {
      removed: (reason) => this.#leave(reason),
      abandoned: (branch) => this.#giveWay(branch),
      forked: () => this.forks.leaveUnlessCompared(),
    });
    this.#selfChecks =
      host.options.selfHeals === true
        ? new SelfChecks(host.member, { isEmpty: this.#isEmpty, askIfRemoved: (peer) => this.#removal.ask(peer) })
        : undefined;
    this.#genesis = new GenesisRound(directory, membership.cluster.members, self, host.options.protocol, {
      announce: () => {
        for (const { nodeId } of this.#others()) this.#sendGenesis(nodeId);
      },
      tell: (peer) => this.#sendGenesis(peer),
      started: host.startGroups,
      failed,
    });
    const writer = links.writer.bind(links);
    const upgradeSnapshot = new UpgradeSnapshot(host);
    const reconfiguration = new Reconfiguration({
      self: self.nodeId,
      learnersMax: host.options.learnersMax,
      group: (keyspace) => groups.named(keyspace),
      known: () => membership.configuration,
      levelOf: host.levelOf,
      hasWayBack: (level) => upgradeSnapshot.isSaved(level),
      reportOf: (node) => host.member.shards.reportOf(node),
      reaches: (node) => node === self.nodeId || links.isUp(node),
      writer,
      upPeers: () => links.upPeers,
      now: host.ownTime,
    });
    this.reconfiguration = reconfiguration;
    const [{ log }, hasReturned] = [runtime, host.options.leavesQuarantine === true];
    this.quarantine = new Quarantine({ log, directory, hasReturned, membership, groups, writer, failed });
    const fail = (error: StartError): void => host.member.fail(error);
    const isHeard = (peer: NodeId): boolean => host.levelOf(peer) !== undefined;
    this.forks = new ForkGuard({ runtime, self: self.nodeId, directory, groups, isHeard, fail });
    this.#stranded = new StrandedShards(host.member, this.forks);
    this.#crossed = new CrossedForks(host.member, this.forks);
    this.#connect();
  }

  /** Dials the peers and begins the genesis. A member that has run before starts its groups at once. */
  start(): void {
    this.#host.links.dialAll();
    this.#genesis.begin();
  }

  /** Call this about ten times a second. */
  tick(own: Millis): void {
    this.#genesis.remind();
    this.forks.tick(own);
    this.#followVerdict();
    this.#stranded.tick(own);
    this.#crossed.tick(own);
    this.#checkNews(own);
    this.#removal.tick(own);
    this.#nameMissingFounders(own);
    this.#selfChecks?.tick(own);
  }

  /** The removals of a forked history do not count, so an outvoted member may have more peers to link with. */
  #followVerdict(): void {
    const { membership } = this.#host;
    if (membership.isOutvoted || this.forks.followsTable) return;
    membership.isOutvoted = true;
    this.#connect();
  }

  #nameMissingFounders(own: Millis): void {
    const { groups, links, runtime } = this.#host;
    this.#foundersDueAt ??= own + FOUNDERS_AWAITED_FOR;
    if (groups.started || own < this.#foundersDueAt) return;
    this.#foundersDueAt = Number.POSITIVE_INFINITY;
    const missing = this.#others().flatMap(({ nodeId, name }) => (links.isUp(nodeId) ? [] : name));
    if (missing.length > 0)
      runtime.log.log('info', 'the first start of a new or restored cluster needs all its members', { missing: missing.join() });
  }

  /** A member that is quarantined or has another history is linked, but its vote counts nowhere. */
  get voters(): { readonly all: readonly NodeId[]; readonly voting: readonly NodeId[] } {
    const { directory, membership, member } = this.#host;
    const founders = (): readonly NodeId[] => membership.cluster.members.map(({ nodeId }) => nodeId);
    const all = directory.configuration === undefined ? founders() : voterIds(directory.configuration.members);
    return { all, voting: all.filter((id) => member.shards.answers(id) && !this.quarantine.has(id) && this.forks.takesPart(id)) };
  }

  readonly #isEmpty = (): boolean => {
    const { runtime, directory } = this.#host;
    return directory.genesis?.started !== true && readContents(runtime.disk, directory.path).held === undefined;
  };

  #report(): PeerReport {
    const { membership, directory, member } = this.#host;
    const { records, removed } = membership;
    const answers = (id: NodeId): boolean => member.shards.answers(id);
    const living = records.filter(({ id }) => answers(id)).map(({ name }) => name);
    const incarnations = records.flatMap(({ incarnation }) => incarnation ?? []);
    const hasReturned = this.#host.options.leavesQuarantine;
    const needed = neededMembers(directory.configuration, answers, (shard) => this.#stranded.has(shard));
    return { isEmpty: this.#isEmpty(), genesis: directory.genesis, living, incarnations, removed, needed, hasReturned };
  }

  /** Returns true if the part was consumed or must be ignored, and false if it is for the peer monitor or a group. */
  onPart(from: NodeId, kind: number, reader: ByteReader, fresh: boolean): boolean {
    if (this.quarantine.onPart(from, kind, reader, fresh)) return true;
    if (kind === PartKind.progress) this.reconfiguration.onProgress(from, reader);
    else if (kind !== PartKind.genesis) return false;
    else if (fresh) this.#genesis.onNotice(from, reader.bytesView());
    return true;
  }

  onPeerUp(peer: NodeId): void {
    this.#olderPeers.delete(peer);
    this.#sendGenesis(peer);
    this.quarantine.onPeerUp(peer);
  }

  onApplicant(applicant: Applicant, answer: (answer: AdmissionAnswer) => void): void {
    const { groups, membership, directory, runtime, member, links, self } = this.#host;
    if (member.closed) return answer({ kind: 'refused', reason: 'not-ready', detail: 'it has stopped' });
    if (applicant.inquires && applicant.incarnation === directory.identity.incarnation)
      runtime.log.log('warn', DUPLICATE_SEEN, { peer: self.nodeId, from: applicant.peerUrls.join() });
    if (applicant.inquires) return answer({ kind: 'report', report: encodeReport(this.#report()) });
    const randomId = (): string => toHex(runtime.random.bytes(8));
    const context: AdmissionContext = {
      reaches: (node) => node === self.nodeId || links.isUp(node),
      answers: (node) => member.shards.answers(node),
      // The applicant asks the members in turn, so at least one sound state remains for its successor.
      vouch: (givenUp, done) =>
        member.scrubber.stateDamaged ? done({ why: 'its own state is damaged' }) : vouch(member, givenUp, done),
      newNodeId: () => nodeIdOf(BigInt(`0x${randomId()}`)),
      request: (change, epoch, done) => {
        const waiter = { done: () => done(undefined), failed: done };
        this.reconfiguration.request({ id: randomId(), epoch, change }, JOIN_STEP_WITHIN, waiter);
      },
      system: () => groups.named('_system'),
      votes: () => membership.votes,
      applied: () => this.reconfiguration.applied,
      propose: (change, done) => this.reconfiguration.propose(change, done),
      cluster: () => ({ clusterId: directory.identity.clusterId, genesis: directory.genesis }),
    };
    admit(applicant, context, answer);
  }

  onNews(news: News): void {
    if (!this.#host.membership.told(news)) return;
    this.#checkNewsAt = this.#host.ownTime() + NEWS_LAST;
    this.#connect();
    this.#followMembers();
  }

  /** News that a read barrier does not confirm are of another history. They stay while their sender has yet to learn of the fork. */
  #checkNews(own: Millis): void {
    const { membership, groups } = this.#host;
    const [told, system] = [membership.unconfirmed, groups.named('_system')];
    if (told === undefined || own < this.#checkNewsAt || system?.comparison.ignoresAny !== false) return;
    this.#checkNewsAt = own + NEWS_LAST;
    const ready = (): void => {
      if (membership.unconfirmed !== told) return;
      membership.forgetNews();
      this.#connect();
      this.#followMembers();
    };
    system.read({ ready, failed: () => undefined });
  }

  onRefused(peer: NodeId, reason: RefusalReason, detail: string): void {
    this.#host.runtime.log.log('warn', 'a peer refused the session', { peer, reason, detail });
    if (reason === 'incarnation' || reason === 'not-me') this.#genesis.onRefused(detail);
    if (reason === 'not-me') this.#removal.onDisplaced(peer);
    if (reason === 'removed') this.#removal.onTold(peer, detail);
    if (reason === 'older') this.#onOlderPeer(peer);
  }

  /** A rolling upgrade from below the floor fails at its first member, while the others still serve and nothing new is written. */
  #onOlderPeer(peer: NodeId): void {
    const { directory, member } = this.#host;
    if (hasReachedFloor(directory.configuration)) return;
    this.#olderPeers.add(peer);
    const { all } = this.voters;
    if (all.filter((id) => !this.#olderPeers.has(id)).length > all.length / 2) return;
    const names = this.#others().flatMap(({ nodeId, name }) => (this.#olderPeers.has(nodeId) ? name || nodeId : []));
    member.fail(olderPeersError(directory.configuration, names.toSorted()));
  }

  /** A configuration has come from an entry of `_system` or from a snapshot. */
  onConfiguration(configuration: Configuration): void {
    this.forks.storedConfiguration.onApplied(configuration);
    if (this.#host.membership.learn(configuration)) {
      this.#connect();
      this.#host.configurationStored();
    }
    this.#followMembers();
  }

  #followMembers(): void {
    const { membership, self } = this.#host;
    if (!membership.isRemoved(self.nodeId)) return this.onEpochChanged();
    // A client that asked this very member for its removal gets its answer before the member ends.
    this.reconfiguration.onChange();
    this.#leave('it was removed');
  }

  onEpochChanged(): void {
    const { configuration } = this.#host.membership;
    if (configuration === undefined) return;
    for (const group of this.#host.groups.core) group.epochs.setMembers(metMembers(configuration));
    this.reconfiguration.onChange();
  }

  #others(): readonly ClusterMember[] {
    return this.#host.membership.linkable.filter(({ nodeId }) => nodeId !== this.#host.self.nodeId);
  }

  #connect(): void {
    this.#host.links.connect(new Map(this.#others().map(({ nodeId, peerUrls }) => [nodeId, addressOfUrl(peerUrls[0]!)])));
  }

  #sendGenesis(peer: NodeId): void {
    const writer = this.#host.links.writer(peer);
    if (writer === undefined) return;
    const lengthAt = beginPart(writer, PartKind.genesis);
    writer.bytes(this.#genesis.notice());
    endPart(writer, lengthAt);
    this.#host.wake();
  }

  #giveWay(branch: string): void {
    const { directory } = this.#host;
    directory.noteAbandoned(branch);
    this.#host.failed(abandonedError(directory.path, branch));
  }

  /** Ends this member for good. The tombstone keeps its directory from being used again. */
  #leave(reason: string): void {
    if (this.#host.closed()) return;
    const { membership, directory, groups } = this.#host;
    const epoch = membership.configuration?.epoch ?? 0;
    directory.writeTombstone({ reason, ...firstEpochWithoutSelf(groups.named('_system')?.status, epoch) });
    this.#host.failed(removedError(directory.path, reason));
  }
}

/**
 * A leaving member keeps learning until it hears of its removal, so it has usually begun that epoch itself.
 * @param status the status of `_system` @param epoch the epoch of the newest configuration that this member knows
 */
function firstEpochWithoutSelf(status: ReconfigurableStatus | undefined, epoch: number): Omit<Tombstone, 'reason'> {
  if (status?.handOver.kind === 'retired') {
    const { next, index } = status.handOver.end;
    return { epoch: next.epoch, index };
  }
  return { epoch, index: status?.epoch === epoch ? status.start : 0 };
}
