// A built-in kind whose instances are a primary and its replicas.

import type { Millis } from '@reknit/base';
import type { DatabaseActivity } from '@reknit/diagnosis/causes';
import type { BackedUpDriver } from '@reknit/failover';
import type { ComponentKind } from '@reknit/kinds';
import type { Launch, ProcessInstance, Variables } from '@reknit/launch';
import type { Call, Peer, ReplicationMode } from '@reknit/model';
import type { DatabaseUpdate } from '@reknit/rollout';
import type { Account, ServerPasswords } from './declared-passwords.js';
import type { PeerPaths } from './peers/peer-paths.js';

export interface ReplicatedInstance<Settings> {
  readonly component: string;
  readonly mode: ReplicationMode;
  readonly self: Peer;
  /** All peers, including this one. */
  readonly peers: readonly Peer[];
  /** Without them it connects to its peers directly. */
  readonly paths?: PeerPaths | undefined;
  /** Whether clients may come through Reknit's proxy, and so appear with the address of a host. */
  readonly hasProxy?: boolean;
  /** Whether clients may find it through a sentinel. */
  readonly hasSentinel?: boolean;
  /** The kind's own fields and `backup`, with `${port}` and the other variables filled in. A reload changes them. */
  readonly settings: Settings;
  /**
   * Returns the directory, user and environment of its process, with the variables of its env files as they are now.
   * @throws with cause and cure
   */
  readonly launch: () => Launch['options'];
  /** The same for its next process, which a rollout may have declared differently. */
  readonly nextLaunch?: () => Launch['options'];
}

export interface DatabaseDriver<Settings> extends BackedUpDriver {
  readonly passwords: ServerPasswords;
  /**
   * Makes the running server use `instance.settings`, and checks that it does. It is idempotent, and may run beside any other call.
   * Unless it ends with `done`, the settings are changed back and it is called again.
   */
  reload?(previous: Settings, call: Call): Promise<'done' | 'needs-restart'>;
  /** Returns what the running server knows of its clients. It changes nothing, and may run beside any other call. */
  activity?(call: Call): Promise<DatabaseActivity>;
}

/** A command that an operator runs beside an instance. */
export interface ClientCommand {
  readonly words: readonly string[];
  /** The variables below those that the component declares. */
  readonly inherited: NodeJS.ProcessEnv;
}

export type ClientTarget<Settings> = Pick<ReplicatedInstance<Settings>, 'self' | 'settings' | 'launch'>;

export interface ReplicatedKind<Settings> extends ComponentKind<Settings> {
  readonly replication: {
    /** The first one is the default. */
    readonly modes: readonly [ReplicationMode, ...ReplicationMode[]];
    /** The default of `restartFor` in the asynchronous mode. */
    readonly asyncRestartForMs: Millis;
    /** Whether its clients can use `replication.sentinel`. */
    readonly hasSentinel?: boolean;
    /** Whether its backup stores a log, and not only snapshots. */
    readonly hasContinuousBackup?: boolean;
    /** The scheme of its clients' URLs. */
    readonly scheme: string;
    /** The directories in which a commit writes, relative to `cwd`. Each may lie on a disk of its own. */
    directories(settings: Settings): readonly string[];
    /** The users whose passwords its environment holds. It is a pure function. */
    accounts(settings: Settings): readonly Account[];
    /** The server takes these passwords at each `start`, or it keeps them in its `data` and never reads their variables. */
    readonly passwordsFrom: 'start' | 'data';
    /** Returns the passwords that its env files have lost, and that a start must keep. They are added to `launch` of its driver. */
    keptPasswords?(instance: ProcessInstance, launch: Launch): Variables;
    /** Commands call it before anything starts. It changes nothing. @throws with cause and cure, if no instance could run on this machine */
    requireRunnable?(settings: Settings, options: Launch['options']): void;
    /** Like `requireRunnable`, for the declared backup. It refuses a change, but never keeps a database from starting. */
    requireBackup?(settings: Settings, options: Launch['options']): void;
    /** Like `requireRunnable`, for what its driver needs after the start. Only the check of a file asks. */
    requireSetUp?(settings: Settings, options: Launch['options']): void;
    /** Says how running instances take up a change, by default with a `restart`. It is a pure function. */
    costOf?(before: Settings, after: Settings): DatabaseUpdate;
    /** Returns the command such that the database's own clients connect to this instance. */
    connect?(command: ClientCommand, to: ClientTarget<Settings>): ClientCommand;
    /** Looks at the server, which may not have the declared password. Its variables override those of `connect`. */
    findLogin?(to: ClientTarget<Settings>): Promise<NodeJS.ProcessEnv>;
    /** Returns what a change of primary would lose, as far as the files of any instance show that. It needs no server. */
    unreplicatedInFiles?(of: ClientTarget<Settings>): readonly string[];
    /** It does no I/O. A new driver is opened whenever the declaration changes, except by a reload. */
    open(instance: ReplicatedInstance<Settings>): DatabaseDriver<Settings>;
  };
}

export const isReplicatedKind = <Settings>(kind: ComponentKind<Settings> | undefined): kind is ReplicatedKind<Settings> =>
  kind !== undefined && 'replication' in kind;
