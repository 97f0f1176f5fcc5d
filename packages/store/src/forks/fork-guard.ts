// Decides what a member does when its groups find another history at a peer:
//
//  1. It serves no group in which it differs from a peer, unless a majority is on its side.
//  2. Once a majority is on the other side, it is *outvoted*. It notes that durably, serves nothing, and no longer votes in that group.
//  3. It stops, so that it can be replaced, as soon as each of its other groups has a majority without it.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import { JOIN_AS_NEW_MEMBER, StartError } from '../start-error.js';
import type { DataDirectory } from '../storage/data-directory.js';
import { describeForks, type Fork, keptForks } from './fork-note.js';
import { isIgnored } from './standing.js';

const ASK_EVERY: Millis = 200;
/** Each step waits for this many rounds of questions, in which the members on this side can be heard too. */
const ROUNDS_PER_STEP = 4;

export interface ForkGuardHost {
  readonly runtime: Runtime;
  readonly self: NodeId;
  readonly directory: DataDirectory;
  readonly groups: GroupSet;
  /** Returns the level that a peer speaks, if it has said so. */
  levelOf(peer: NodeId): number | undefined;
  fail(error: StartError): void;
}

export class ForkGuard {
  readonly #host: ForkGuardHost;
  /** For how many rounds in a row the majority of a group has been on the other side. */
  readonly #lostRounds = new WeakMap<Group, number>();
  #forks: readonly Fork[];
  #kept: readonly string[];
  #isWatching: boolean;
  #askAt: Millis = 0;
  #spareRounds = 0;
  #neededBy: string | undefined;

  constructor(host: ForkGuardHost) {
    const { runtime, directory } = host;
    this.#host = host;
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

  /** The directories in which this member's predecessors have left a forked history. */
  get kept(): readonly string[] {
    if (this.#kept.length > 0) this.#kept = keptForks(this.#host.runtime.disk, this.#host.directory.path);
    return this.#kept;
  }

  readonly levelOf = (peer: NodeId): number | undefined => this.#host.levelOf(peer);
  readonly isOutvotedIn = (name: string): boolean => this.#forks.some(({ keyspace }) => keyspace === name);

  doubtsPlansOf(peer: NodeId): boolean {
    return !this.isLeaving && isIgnored(this.#host.groups.named('_system')?.comparison.peers.get(peer)?.standing);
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
    const doubts = [...(group === undefined ? this.#host.groups : [group])].flatMap((each) => unbackedFork(each) ?? []);
    if (doubts.length === 0) return undefined;
    return `the history of this member parts from that of a peer ${describeForks(doubts)}, and no majority is on its side`;
  }

  /** Call this about ten times a second. */
  tick(own: Millis): void {
    if (!this.#isWatching || own < this.#askAt) return;
    this.#askAt = own + ASK_EVERY;
    const watched = [...this.#host.groups].filter(({ comparison }) => this.isLeaving || comparison.ignoresAny);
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

  #judge(group: Group): void {
    const fork = lostFork(group);
    const rounds = fork === undefined ? 0 : (this.#lostRounds.get(group) ?? 0) + 1;
    this.#lostRounds.set(group, rounds);
    if (fork === undefined || rounds < ROUNDS_PER_STEP) return;
    this.#forks = [...this.#forks, fork];
    this.#host.directory.writeForks(this.#forks);
    group.comparison.isOutvoted = true;
    this.#host.runtime.log.log('error', 'the majority has another history, so this member no longer serves', { ...fork });
  }

  /** A linked voter knows nothing of this shard, so the majority's table does not have it. */
  #isOnlyInFork({ status, comparison }: Group): boolean {
    const lacksIt = (id: NodeId): boolean => this.levelOf(id) !== undefined && comparison.peers.get(id)?.report === undefined;
    return this.isOutvotedIn('_system') && status.stage.voters.some((id) => id !== this.#host.self && lacksIt(id));
  }

  #leaveIfSpare(): void {
    const { runtime, directory, groups, self } = this.#host;
    const sound = [...groups].filter(({ comparison }) => !comparison.isOutvoted);
    for (const group of sound) {
      const successor = agreeingVoters(group, () => false)[0];
      if (group.status.role === 'leader' && successor !== undefined) group.transfer(successor);
    }
    // Of two leaving members, the one with the lower id may count on the other.
    const needs = (group: Group): boolean =>
      group.status.stage.voters.includes(self) &&
      agreeingVoters(group, (id) => id > self).length <= group.status.stage.voters.length / 2;
    const neededBy = sound.find((group) => needs(group) && !this.#isOnlyInFork(group))?.name;
    if (neededBy !== undefined && neededBy !== this.#neededBy)
      runtime.log.log('warn', 'this forked member stays while a keyspace has no majority without it', { keyspace: neededBy });
    this.#neededBy = neededBy;
    this.#spareRounds = neededBy === undefined ? this.#spareRounds + 1 : 0;
    if (this.#spareRounds !== ROUNDS_PER_STEP) return;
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

/** Both sides can have a majority only if one has changed its voters since they parted. The later configuration wins then. */
function lostFork({ name, space, status, comparison }: Group): Fork | undefined {
  for (const { standing, report } of comparison.peers.values()) {
    if (standing.kind !== 'forked' || report === undefined || report.backed < standing.provenAt) continue;
    if (comparison.backed < standing.provenAt || report.epoch > status.epoch)
      return { keyspace: name, partsAt: standing.partsAt, revision: space.revision };
  }
  return undefined;
}
