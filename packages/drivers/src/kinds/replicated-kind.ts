// A built-in kind whose instances are a primary and its replicas.
import type { Millis } from '@reknit/base';
import type { Peer, ReplicationDriver, ReplicationMode } from '@reknit/recovery';
import type { Launch } from '../process/launch.js';
import type { ComponentKind } from './kind.js';

export interface ReplicatedInstance<Settings> {
  readonly component: string;
  readonly mode: ReplicationMode;
  readonly self: Peer;
  /** All peers, including this one. */
  readonly peers: readonly Peer[];
  /** The kind's own fields, with `${port}` and the other variables filled in. */
  readonly settings: Settings;
  /**
   * Returns the directory, user and environment of its process, with the variables of its env files as they are now.
   * @throws with cause and cure
   */
  readonly launch: () => Launch['options'];
}

export interface ReplicatedKind<Settings> extends ComponentKind<Settings> {
  readonly replication: {
    /** The first one is the default. */
    readonly modes: readonly [ReplicationMode, ...ReplicationMode[]];
    /** The default of `restartFor` in the asynchronous mode. */
    readonly asyncRestartForMs: Millis;
    /** The scheme of its clients' URLs. */
    readonly scheme: string;
    /** Commands call it before anything starts. It changes nothing. @throws with cause and cure, if no instance could run on this machine */
    requireRunnable?(settings: Settings, options: Launch['options']): void;
    /** It does no I/O. A new driver is opened whenever the declaration changes. */
    open(instance: ReplicatedInstance<Settings>): ReplicationDriver;
  };
}

export const isReplicatedKind = <Settings>(kind: ComponentKind<Settings> | undefined): kind is ReplicatedKind<Settings> =>
  kind !== undefined && 'replication' in kind;
