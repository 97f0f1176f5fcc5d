// Decides what a member does when its groups find another history at a peer:
//
//  1. It serves no group in which it differs from a peer, unless a majority is on its side and prevails over any other.
//  2. Once a majority is on the other side, it is *outvoted*. It notes that durably, serves nothing, and no longer votes in that group.
//  3. It stops, so that it can be replaced, as soon as each of its other groups has a majority without it. It asks the leader of
//     `_system` to move its replica of any shard that has none, because the other voters may be leaving too. If no member can take
//     that replica, it stops all the same, and stranded-shards.ts continues the shard.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import type { GroupName } from '../options.js';
import { JOIN_AS_NEW_MEMBER, StartError } from '../start-error.js';
import type { DataDirectory } from '../storage/data-directory.js';
import { describeForks, type Fork, keptForks } from './fork-note.js';
import type { HistoryReport } from './report.js';
import { isIgnored } from './standing.js';
import { StoredConfiguration } from './stored-configuration.js';

const ASK_EVERY: Millis = 200;
/** Each step waits for this many rounds of questions, in which the members on this side can be heard too. */
const ROUNDS_PER_STEP = 4;
/** Another leaving member that can stop has done so long before, even if crossed-forks.ts had to end its vote first. */
const ROUNDS_IN_DEADLOCK = 50;

export interface ForkGuardHost {
  readonly runtime: Runtime;
  readonly self: NodeId;
  readonly directory: DataDirectory;
  readonly groups: GroupSet;
  /** Tells whether the peer is linked and has sent a pulse. */
  isHeard(peer: NodeId): boolean;
  fail(error: StartError): void;
}

export class ForkGuard {
  readonly storedConfiguration: StoredConfiguration;
  readonly #host: ForkGuardHost;
  /** For how many rounds in a row the majority of a group has been on the other side. */
  readonly #lostRounds = new WeakMap<Group, number>();
  #forks: readonly Fork[];
  #kept: readonly string[];
  #isWatching: boolean;
  #askAt: Millis = 0;
  #spareRounds = 0;
  #deadlockRounds = 0;
  #neededBy: string | undefined;
  handsOver: readonly number[] = [];

  constructor(host: ForkGuardHost) {
    const { runtime, directory } = host;
    this.#host = host;
    this.storedConfiguration = new StoredConfiguration(directory);
    this.#forks = directory.forks;
    this.#isWatching = this.isLeaving;
    this.#kept = keptForks(runtime.disk, directory.path);
    for (const path of this.#kept)
      runtime.log.log('warn', 'data of a forked history are kept until you delete them; see docs/damaged-data.md', {
        directory: path,
      });
  }

  get isLeaving(): boolean {
    return this.#forks.length > 0;
  }

  /** A member that is outvoted in `_system` or `default` is heard in neither, so its configuration is outdated. */
  get followsTable(): boolean {
    return !this.isOutvotedIn('_system') && !this.isOutvotedIn('default');
  }

  /** The directories in which this member's predecessors have left a forked history. */
  get kept(): readonly string[] {
    if (this.#kept.length > 0) this.#kept = keptForks(this.#host.runtime.disk, this.#host.directory.path);
    return this.#kept;
  }

  readonly isOutvotedIn = (name: string): boolean => this.#forks.some(({ keyspace }) => keyspace === name);

  /** `_system` plans the epochs of all groups, and `default` shares its epochs. So `_system` goes first, and only where `default` can follow. */
  doubtsPlansOf(peer: NodeId, name: GroupName): boolean {
    const { groups } = this.#host;
    const system = groups.named('_system');
    const { standing, report } = system?.comparison.peers.get(peer) ?? {};
    // A member that leaves only because of a shard may still be needed in both groups.
    if (!this.followsTable || system === undefined) return false;
    if (name === '_system') return groups.named('default')?.comparison.peers.get(peer)?.standing.kind === 'forked';
    if (isIgnored(standing)) return true;
    // A leaving peer may doubt nobody, and so pass on the plan of another history.
    return name === 'default' && report !== undefined && (report.isLeaving || report.epoch > system.status.epoch);
  }

  /** Tells whether `_system` here and at that peer hear each other, so that no doubt about the peer's plans will last. */
  mayFollow(peer: NodeId): boolean {
    const { standing, report } = this.#host.groups.named('_system')?.comparison.peers.get(peer) ?? {};
    return this.followsTable && standing?.kind === 'agrees' && report !== undefined && !report.ignores && !report.isLeaving;
  }

  /** If `_system` and `default` each needed another forked member, neither could ever leave. So both go on with the same majority if there is one. */
  shuns(peer: NodeId, name: GroupName): boolean {
    const { groups } = this.#host;
    if (!this.#isWatching || this.isLeaving || (name !== '_system' && name !== 'default')) return false;
    if (!groups.core.some(({ comparison }) => comparison.peers.get(peer)?.standing.kind === 'forked')) return false;
    const [first = [], second = []] = groups.core.map((group) => agreeingVoters(group, () => false));
    return first.filter((id) => second.includes(id)).length + 1 > groups.named(name)!.status.stage.voters.length / 2;
  }

  /** The peers that are leaving, each with the ids of the shards that it wants to hand over. */
  get leavingPeers(): ReadonlyMap<NodeId, readonly number[]> {
    const peers = this.#host.groups.named('_system')?.comparison.peers ?? [];
    return new Map([...peers].flatMap(([id, { report }]) => (report?.isLeaving ? [[id, report.handsOver] as const] : [])));
  }

  /** Tells whether that member takes part in `_system` and `default` on the majority's history, as far as this one knows. */
  takesPart(member: NodeId): boolean {
    const { self, groups } = this.#host;
    if (member === self) return groups.core.every((group) => !group.comparison.isOutvoted && unbackedFork(group) === undefined);
    return groups.core.every(({ comparison }) => {
      const { standing, report } = comparison.peers.get(member) ?? {};
      // An outvoted member reports that nobody backs it.
      return comparison.isOutvoted ? report !== undefined && report.backed > 0 : !isIgnored(standing);
    });
  }

  /** The shard goes on from that peer's history. */
  concede(group: Group, peer: NodeId): void {
    const { name, space, comparison } = group;
    const standing = comparison.peers.get(peer)?.standing;
    if (standing?.kind === 'forked' && !comparison.isOutvoted)
      this.#outvote(group, { keyspace: name, partsAt: standing.partsAt, revision: space.revision });
  }

  /** A majority has another history. Unless one of it is linked, none of this member's groups can compare or need it. */
  leaveUnlessCompared(): void {
    const { directory, groups } = this.#host;
    const peers = groups.named('_system')?.comparison.peers.values() ?? [];
    if ([...peers].some(({ standing }) => standing.kind === 'forked')) return;
    if (!this.isOutvotedIn('_system'))
      this.#forks = [...this.#forks, { keyspace: '_system', revision: groups.named('_system')?.space.revision ?? 0 }];
    directory.writeForks(this.#forks);
    this.#isWatching = true;
    this.#leave();
  }

  /** A group has begun to ignore a peer. */
  watch(): void {
    this.#isWatching = true;
  }

  /** Returns why this member must not serve that group, or by default some group. */
  whyUnserved(group?: Group): string | undefined {
    if (!this.#isWatching) return undefined;
    if (this.isLeaving)
      return this.#neededBy === undefined
        ? this.#verdict
        : `${this.#verdict}; it stays while keyspace ${this.#neededBy} has no majority without it`;
    // `_system` says which members and shards there are, so a doubt about it concerns every group.
    const groups = [...this.#host.groups].filter((each) => (group ?? each) === each || each.name === '_system');
    const doubts = groups.flatMap((each) => unbackedFork(each) ?? this.#storedFork(each) ?? this.#lostFork(each) ?? []);
    if (doubts.length === 0) return undefined;
    return `the history of this member parts from that of a peer ${describeForks(doubts)}, and no majority is on its side`;
  }

  /** Call this about ten times a second. */
  tick(own: Millis): void {
    this.storedConfiguration.tick(this.#host.groups.named('_system'));
    this.#isWatching ||= this.storedConfiguration.isForked;
    if (!this.#isWatching || own < this.#askAt) return;
    this.#askAt = own + ASK_EVERY;
    const doubtsSystem = this.storedConfiguration.isForked || this.#host.groups.named('default')?.comparison.ignoresAny === true;
    const isDoubted = ({ name, comparison }: Group): boolean => comparison.ignoresAny || (name === '_system' && doubtsSystem);
    const watched = [...this.#host.groups].filter((group) => this.isLeaving || isDoubted(group));
    for (const group of watched) {
      group.comparison.forgetUnlinked();
      group.comparison.askAll();
      if (!group.comparison.isOutvoted) this.#judge(group);
    }
    this.#isWatching = this.isLeaving || watched.length > 0;
    if (this.isLeaving) this.#leaveIfSpare();
  }

  get #verdict(): string {
    return `the history of this member parts from that of the majority ${describeForks(this.#forks)}`;
  }

  #storedFork({ name, space }: Group): Fork | undefined {
    return name === '_system' && this.storedConfiguration.isForked ? { keyspace: name, revision: space.revision } : undefined;
  }

  /**
   * Both sides can have a majority only if one has changed its voters since they parted. The side that stays in the cluster wins then,
   * and otherwise the later configuration.
   */
  #lostFork(group: Group): Fork | undefined {
    const { name, space, status, comparison } = group;
    const system = this.#host.groups.named('_system')!;
    const winsTie = (id: NodeId, { isLeaving, epoch }: HistoryReport): boolean => {
      if (group === system) return epoch > status.epoch;
      if (isLeaving !== this.isLeaving) return this.isLeaving;
      return epoch > status.epoch && (isLeaving || !isIgnored(system.comparison.peers.get(id)?.standing));
    };
    for (const [id, { standing, report }] of comparison.peers) {
      if (standing.kind !== 'forked' || report === undefined || report.backed < standing.provenAt) continue;
      if (comparison.backed < standing.provenAt || winsTie(id, report))
        return { keyspace: name, partsAt: standing.partsAt, revision: space.revision };
    }
    return agreeingVoters(group, () => false).length > status.stage.voters.length / 2 ? this.#storedFork(group) : undefined;
  }

  #judge(group: Group): void {
    const fork = this.#lostFork(group);
    const rounds = fork === undefined ? 0 : (this.#lostRounds.get(group) ?? 0) + 1;
    this.#lostRounds.set(group, rounds);
    if (fork !== undefined && rounds >= ROUNDS_PER_STEP) this.#outvote(group, fork);
  }

  #outvote(group: Group, fork: Fork): void {
    this.#forks = [...this.#forks, fork];
    this.#host.directory.writeForks(this.#forks);
    group.comparison.isOutvoted = true;
    this.#host.runtime.log.log('error', 'the majority has another history, so this member no longer serves', { ...fork });
  }

  /** A linked voter knows nothing of this shard, or no longer, so the majority's table does not have it. */
  #isOnlyInFork({ status, comparison }: Group): boolean {
    const system = this.#host.groups.named('_system')!;
    const { peers } = system.comparison;
    const lacksIt = (id: NodeId): boolean => {
      const { report, unanswered = 0 } = comparison.peers.get(id) ?? {};
      // A peer that hangs answers for `_system` neither.
      const hasClosed = unanswered > (peers.get(id)?.unanswered ?? 0) + 2 * ROUNDS_PER_STEP;
      return this.#host.isHeard(id) && (report === undefined || hasClosed);
    };
    const others = status.stage.voters.filter((id) => id !== this.#host.self);
    const isLeaving = (id: NodeId): boolean => comparison.peers.get(id)?.report?.isLeaving === true;
    // If no voter that stays is linked, the replicas of the majority have no vote, and are the ones to ask.
    const isForsaken = others.every((id) => isLeaving(id) || !this.#host.isHeard(id));
    const asked = isForsaken ? [...comparison.peers].flatMap(([id, { report }]) => (report === undefined ? [] : id)) : others;
    // Other members hold the places of all its voters.
    const linked = [...peers.values()].filter(({ report }) => report !== undefined).length;
    const isUnknown = others.every((id) => !this.#host.isHeard(id)) && linked + 1 >= system.status.stage.voters.length;
    return !this.followsTable && (asked.some(lacksIt) || (isUnknown && others.length > 0));
  }

  #leaveIfSpare(): void {
    const { runtime, groups, self } = this.#host;
    const sound = [...groups].filter(({ comparison }) => !comparison.isOutvoted);
    for (const group of sound) {
      const successor = this.#successorIn(group);
      if (group.status.role === 'leader' && successor !== undefined) group.transfer(successor);
    }
    // Of two leaving members, the one with the lower id may count on the other.
    const needs = (group: Group): boolean =>
      group.status.stage.voters.includes(self) &&
      agreeingVoters(group, (id) => id > self).length <= group.status.stage.voters.length / 2;
    const needing = sound.filter((group) => needs(group) && !goesOnWithout(group) && !this.#isOnlyInFork(group));
    const shards = needing.filter((group) => !groups.core.includes(group)).map(({ address }) => address);
    this.handsOver = shards;
    const isDeadlock = this.handsOver.length > 0 && needing.every((group) => this.#cannotHandOver(group));
    this.#deadlockRounds = isDeadlock ? this.#deadlockRounds + 1 : 0;
    if (this.#deadlockRounds === ROUNDS_IN_DEADLOCK)
      runtime.log.log('warn', 'no member can take over the shards of this forked member, so it stops', { shards: shards.join() });
    const neededBy = this.#deadlockRounds < ROUNDS_IN_DEADLOCK ? needing[0]?.name : undefined;
    if (neededBy !== undefined && neededBy !== this.#neededBy)
      runtime.log.log('warn', 'this forked member stays while a keyspace has no majority without it', { keyspace: neededBy });
    this.#neededBy = neededBy;
    this.#spareRounds = neededBy === undefined ? this.#spareRounds + 1 : 0;
    if (this.#spareRounds === ROUNDS_PER_STEP) this.#leave();
  }

  /** Every member that stays has a vote in this shard already. One of them leads it, and so holds all that it has acknowledged. */
  #cannotHandOver(group: Group): boolean {
    const { self, groups } = this.#host;
    const { leader, stage } = group.status;
    const staying = agreeingVoters(group, () => false);
    if (groups.core.includes(group) || leader === undefined || !staying.includes(leader)) return false;
    const { leavingPeers } = this;
    const linked = [...groups.named('_system')!.comparison.peers].flatMap(([id, { report }]) => (report === undefined ? [] : id));
    return [...stage.voters, ...linked].every((id) => id === self || staying.includes(id) || leavingPeers.has(id));
  }

  /** Only a leader that follows `_system` learns of a move, so any such voter is better than one that does not. */
  #successorIn(group: Group): NodeId | undefined {
    const isBetter = (id: NodeId): boolean => !this.followsTable && this.takesPart(id);
    return agreeingVoters(group, () => false)[0] ?? agreeingVoters(group, isBetter)[0];
  }

  #leave(): void {
    const { runtime, directory } = this.#host;
    const cause = `${this.#verdict}, as after a restore of disks from different moments`;
    const cure = `${directory.path} may hold acknowledged writes that the cluster lacks, so ${JOIN_AS_NEW_MEMBER}`;
    // The host closes the member, which must not happen in the middle of a tick.
    runtime.clock.soon(() => this.#host.fail(new StartError('history-forked', cause, cure)));
  }
}

/** @param counts tells whether a voter counts although it is leaving too */
function agreeingVoters({ comparison, status }: Group, counts: (id: NodeId) => boolean): readonly NodeId[] {
  return status.stage.voters.filter((id) => {
    const { standing, report } = comparison.peers.get(id) ?? {};
    return standing?.kind === 'agrees' && report !== undefined && (!report.isLeaving || counts(id));
  });
}

function unbackedFork({ name, space, comparison }: Group): Fork | undefined {
  for (const { standing } of comparison.peers.values())
    if (standing.kind === 'forked' && comparison.backed < standing.provenAt)
      return { keyspace: name, partsAt: standing.partsAt, revision: space.revision };
  return undefined;
}

/** This replica's voters may be outdated. A peer that ignores it, or is epochs ahead, shows a majority that does not include it. */
function goesOnWithout({ comparison, status }: Group): boolean {
  return [...comparison.peers.values()].some(({ report }) => {
    if (report === undefined || report.isLeaving) return false;
    return report.ignores ? report.backed > 0 : report.epoch > status.epoch && report.backed > status.last;
  });
}
