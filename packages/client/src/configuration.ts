// Reads and changes the cluster's members and protocol. These calls are Reknit's own and use JSON. A change carries an id, so it
// takes effect once, however often it is sent.
import { utf8Decode, utf8Encode } from '@reknit/base';
import type { Caller, CallOptions, Operation } from './caller.js';

export type ProtocolName = 'raft' | 'paxos' | 'zab';

export interface ConfiguredMember {
  /** The id has 16 hexadecimal digits. */
  readonly id: string;
  /** The name is empty until the member's first start. */
  readonly name: string;
  /** The URLs at which the other members reach it. */
  readonly peerUrls: readonly string[];
  /** A `pending` member becomes a voter once it runs and has caught up. */
  readonly role: 'voter' | 'learner' | 'pending';
  /** Whether it has ever started. It need not be running now. */
  readonly started: boolean;
}

export interface PlanUnderWay {
  /** The id of the change that began it. */
  readonly id: string;
  /** A description for people. */
  readonly what: string;
  /** While it is `stopping` it may be too late to cancel it. */
  readonly phase: 'planned' | 'catching up' | 'stopping';
  /** What the plan waits for, if the member that answers knows it. */
  readonly missing: readonly string[];
}

export interface ClusterConfiguration {
  /** The configuration epoch rises by one with each change of members or protocol that is carried out. */
  readonly epoch: number;
  /** The consensus protocol that the cluster runs. */
  readonly protocol: ProtocolName;
  /** All members, including learners and those that have not started yet. */
  readonly members: readonly ConfiguredMember[];
  /** It is present while a change is under way. */
  readonly plan?: PlanUnderWay;
  /** The state of `_system` and `default`, as the member that answers sees it. */
  readonly keyspaces: readonly {
    readonly name: string;
    readonly epoch: number;
    readonly protocol: ProtocolName;
    /** The phase of the change from one configuration to the next. */
    readonly phase: string;
    readonly leader?: string;
    readonly voters: readonly string[];
  }[];
  /** The level of the formats and features that the cluster uses. It is absent until the cluster has one. */
  readonly level?: number;
  /** It is present while a member or agent supports a higher level than the cluster uses. */
  readonly upgrade?: UpgradeUnderWay;
}

export interface UpgradeUnderWay {
  /** The level that the cluster has once it is finished. */
  readonly to: number;
  /** Those that run an older version, or have no level because they cannot be reached. If there are none, the upgrade can finish. */
  readonly waitsFor: readonly { readonly kind: 'member' | 'agent'; readonly name: string; readonly level?: number }[];
}

export type ConfigurationChange =
  | { readonly kind: 'add'; readonly peerUrls: readonly string[]; readonly learner?: boolean }
  | { readonly kind: 'promote' | 'remove'; readonly member: string }
  /**
   * Also announces a successor at the same address. `if-vouched` first needs a read from a majority of
   * each keyspace and shard that the member holds.
   */
  | { readonly kind: 'remove'; readonly member: string; readonly renew: 'if-vouched' | 'always' }
  | { readonly kind: 'update' | 'replace'; readonly member: string; readonly peerUrls: readonly string[] }
  | { readonly kind: 'switch'; readonly protocol: ProtocolName }
  | { readonly kind: 'cancel'; readonly plan?: string }
  | { readonly kind: 'finish-upgrade' };

export interface ChangeOptions extends CallOptions {
  /** Use the same id for each attempt at the same change. */
  readonly id: string;
  /** The change is refused unless the configuration has this epoch. */
  readonly epoch?: number;
}

/**
 * The cluster's members and protocol.
 *
 * @example
 * ```ts
 * import { startCluster } from 'reknit';
 *
 * await using cluster = await startCluster({ nodes: 1 });
 * const { configuration } = cluster.client();
 * await configuration.change({ kind: 'switch', protocol: 'paxos' }, { id: 'to paxos' });
 * const { protocol, epoch } = await configuration.show();
 * console.log(protocol, epoch);
 * ```
 */
export interface ConfigurationClient {
  /** Returns the configuration that the answering member has applied. */
  show(options?: CallOptions): Promise<ClusterConfiguration>;
  /** Resolves when the change is in force. A change that needs a member to be started resolves when it is announced. */
  change(change: ConfigurationChange, options: ChangeOptions): Promise<ClusterConfiguration>;
}

const SHOW: Operation = { path: '/reknit.v1.Configuration/Show', effect: 'read' };
const CHANGE: Operation = { path: '/reknit.v1.Configuration/Change', effect: 'idempotent-write' };

export function configurationClient(caller: Caller): ConfigurationClient {
  return {
    async show(options = {}) {
      return read(await caller.call(SHOW, utf8Encode('{}'), options));
    },
    async change(change, { id, epoch, ...options }) {
      return read(await caller.call(CHANGE, utf8Encode(JSON.stringify({ id, epoch, change })), options));
    },
  };
}

/** A later version may add fields. */
const read = (message: Uint8Array): ClusterConfiguration => JSON.parse(utf8Decode(message));
