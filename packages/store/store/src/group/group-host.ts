// The interface between a group and the member that hosts it.
import type { Millis } from '@reknit/base';
import type { ConfigurationEpoch, EngineMessage, Epoch, NodeId, ReconfigurableEffects, StoreEffect } from '@reknit/consensus';
import type { KeySpace } from '@reknit/mvcc';
import type { Runtime } from '@reknit/runtime';
import type { GroupId, LogAppend, Wal, WalGroupLog } from '@reknit/wal';
import type { EpochAtStart } from '../configuration/epoch-at-start.js';
import type { Configuration } from '../configuration/record.js';
import type { DiskSpace } from '../health/disk-space.js';
import type { GroupName, MemberOptions } from '../options.js';
import type { PeerLinks } from '../peers/peer-links.js';
import type { BudgetShare } from '../shards/budget.js';
import type { DataDirectory } from '../storage/data-directory.js';
import type { OpenStateOptions } from '../storage/open-state.js';
import type { CopyLimit } from './copy-pace.js';
import type { LeaseClock } from './leases/lessor.js';
import type { DamageReports } from './state-damage.js';

/** What a group's comparison needs from forks/fork-guard.ts. */
interface MemberForks {
  /** The member is outvoted in some group. */
  readonly isLeaving: boolean;
  /** The ids of the shards that cannot do without this leaving member. */
  readonly handsOver: readonly number[];
  /** The peers that are leaving, each with the ids of the shards that it wants to hand over. */
  readonly leavingPeers: ReadonlyMap<NodeId, readonly number[]>;
  isOutvotedIn(name: GroupName): boolean;
  /** Tells whether that group must not follow the peer into a later epoch, while this member is not known to be the one that is wrong. */
  doubtsPlansOf(peer: NodeId, name: GroupName): boolean;
  /** Tells whether `_system` has no objection to following that peer, once it has caught up. */
  mayFollow(peer: NodeId): boolean;
  /** Tells whether that group must ignore the peer because of a fork in another. */
  shuns(peer: NodeId, name: GroupName): boolean;
  watch(): void;
}

/** Everything that a group needs from its member. The member builds it, and the group and its parts share that one object. */
export interface GroupHost {
  readonly runtime: Runtime;
  readonly options: MemberOptions;
  readonly self: NodeId;
  /** A random number for each opened group, which marks the entries that it proposed. */
  readonly origin: number;
  readonly directory: DataDirectory;
  readonly wal: Wal;
  readonly states: { open(options: OpenStateOptions): KeySpace };
  readonly links: Pick<PeerLinks, 'writer' | 'unsentTo' | 'flush' | 'openCopy' | 'isUp' | 'bootOf'>;
  readonly forks: MemberForks;
  readonly copyPace: CopyLimit;
  readonly diskSpace: Pick<DiskSpace, 'admits' | 'takes' | 'spareBytes' | 'permit'>;
  readonly damage: DamageReports;
  /** The shards of a member share their limits. `default` and `_system` have their own. */
  readonly budget?: BudgetShare | undefined;
  /** The shards of a member share it too. */
  readonly leaseClock?: LeaseClock | undefined;
  /** Returns the clock minus the time in which this member did not run. Time-outs use it, so that a stall expires nothing. */
  ownTime(): Millis;
  /** Tells whether the peer is known to use all features of the floor. */
  usesFloor(peer: NodeId): boolean;
  /** Asks for a turn of this group soon. Call it before the replica gets an input, because a shard may be asleep. */
  wake(): void;
  /** A stop-sign or a snapshot has moved the group to another epoch. */
  epochChanged(): void;
  /** An entry or a snapshot of `_system` has changed the cluster's configuration. */
  configurationChanged(configuration: Configuration): void;
}

export type SharedByGroups = Omit<GroupHost, 'origin' | 'wake' | 'epochChanged' | 'configurationChanged'>;

/** A group's name and what `openGroup` found for it on disk. */
export interface GroupOptions {
  readonly name: GroupName;
  /** Names the group's directory and notes. */
  readonly storageName: string;
  readonly shard: ShardOptions | undefined;
  readonly log: WalGroupLog;
  readonly space: KeySpace;
  /** The log's epoch, and how far the state is beyond it. */
  readonly at: EpochAtStart;
}

export interface ShardOptions {
  /** The shard's id, which addresses its messages. The log knows the group by the id of the replica instead. */
  readonly address: GroupId;
  /** The shard's first epoch. */
  readonly first: ConfigurationEpoch;
  /** The revision at which a shard that is being filled opens to clients. */
  readonly opensAt?: number | undefined;
  /** The epoch in which a move added this replica, or undefined if it is one of the first. */
  readonly addedIn: Pick<ConfigurationEpoch, 'epoch' | 'voters'> | undefined;
}

/** A store effect on its way to the disk: give it back to `onStored`. */
export interface Storing {
  readonly appends: readonly LogAppend[];
  readonly effect: StoreEffect<EngineMessage>;
  readonly epoch: Epoch;
}

/** `beginTurn` returns this, and `finishTurn` takes it. */
export interface BegunTurn {
  readonly storing: Storing | undefined;
  readonly effects: ReconfigurableEffects;
}
