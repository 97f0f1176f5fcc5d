// The interface through which the engine sets the role of one database instance. The process driver still owns its process.
//
// The contract:
//  1. Every process starts detached and takes no client's write before `promote`, whatever its data and its configuration say.
//  2. Calls come one at a time. Only `verifyWrite` and `inspect` may run beside another one.
//  3. Each call is idempotent, has a time limit of its own, and ends soon after its signal is aborted. The agent may be killed
//     during any of them, and the next agent repeats it.
//  4. A failure is an exception whose message names the cause and the cure, and holds no password.
//  5. A call that may overwrite data comes with a clearance, and changes nothing if other data than the cleared ones are there.

import type { Millis } from '@reknit/base';
import type { Wording } from '@reknit/base/codes';

export type ReplicationMode = 'sync' | 'strict' | 'async';

export interface Peer {
  /** It names the copy in records, slots and settings: the host in a fleet, and otherwise the subject. */
  readonly name: string;
  readonly subject: string;
  readonly host?: string | undefined;
  readonly address: string;
  readonly port: number;
}

/** The declaration of a replicated component, which is the same on all its hosts. */
export interface ReplicationSettings {
  readonly mode: ReplicationMode;
  readonly maxLagBytes: number;
  readonly restartForMs: Millis;
  readonly leaseMs: Millis;
  /** The number of automatic failovers within `BUDGET_WINDOW_MS`. */
  readonly failoversMax: number;
  /** The peer whose existing data become those of the component. */
  readonly adopt?: string | undefined;
  /** The peers that stay replicas. */
  readonly neverPromote?: readonly string[] | undefined;
  readonly proxyPort?: number | undefined;
  readonly sentinelPort?: number | undefined;
  readonly routePort?: number | undefined;
  readonly peers: readonly Peer[];
}

/** Offsets are bytes. They can be compared only within one history, such as a timeline or a replication id. */
export interface Position {
  readonly history: string;
  readonly offset: number;
}

/** What a copy holds. Unlike a position it survives a restart, and its offsets go on from each history into the next. */
export interface Extent {
  /** The end of the last complete write that it certainly has. */
  readonly position: Position;
  /** It may reach as far as this offset. */
  readonly atMost?: number | undefined;
  /** Where it left each earlier history, oldest first. */
  readonly ancestors: readonly Position[];
  /** What the driver adds to the server's own offsets. Only the drivers of its replicas read it. */
  readonly shift?: number | undefined;
  /** The wall-clock time of its last write, for people. */
  readonly writtenAt?: number | undefined;
}

/** The declared data directory, and the mount point that it lies on. */
export interface Volume {
  readonly path: string;
  readonly mount: string;
}

/** Files that have no extent and are not damaged could not be judged, and may hold anything. */
export interface FileScan {
  /** For a running instance it describes what the process has loaded. Data that only memory holds have none. */
  readonly extent?: Extent | undefined;
  /** A part of the files cannot be read. Their extent, if they have one, ends there. */
  readonly isDamaged?: boolean | undefined;
  /**
   * A server that Reknit did not start has written them, so they may hold writes that no offset shows. It lasts until they are
   * promoted or replaced.
   */
  readonly hasOutsideWrites?: boolean | undefined;
}

declare const CLEARED: unique symbol;

/** The verdict of overwrite.ts that a copy may be replaced. */
export interface Clearance {
  readonly [CLEARED]: true;
  readonly epoch: number;
  readonly copy: Observation;
  readonly source: Observation | undefined;
  /** The copy gives up what it has beyond this position. The driver saves that where it is cheap. */
  readonly tailFrom?: Position | undefined;
  /** Nothing proves that its tail was never acknowledged. If that has a client's write, the driver sets the copy aside, and pages. */
  readonly isInDoubt?: boolean | undefined;
  /** Neither streaming nor a rewind would remove all that it has to give up. */
  readonly needsClone?: boolean | undefined;
  /** An operator has given the copy up, so nothing of it needs to be saved. */
  readonly isDiscarded?: boolean | undefined;
}

export interface Observation extends FileScan {
  /**
   * - `absent`: there are none, and no process can start before `initialize` or a clone.
   * - `empty`: there are none, but a process can start and copies them when it follows.
   * - `broken`: an interrupted rewind has left them unusable, and only a clone helps.
   */
  readonly data: 'absent' | 'empty' | 'present' | 'broken';
  /** The identity that all copies share, with its generation (generation.ts). It is absent for data that have none yet. */
  readonly dataset?: string | undefined;
  /** The identity of this copy. It changes whenever the copy may have lost something that it had confirmed. */
  readonly incarnation?: string | undefined;
  /**
   * - `starting`: its process runs, and does not answer queries yet.
   * - `unmanaged`: the agent runs no process, but a server uses its data or its port.
   */
  readonly role: 'stopped' | 'starting' | 'replica' | 'primary' | 'unmanaged';
  /** How far this copy has got. A stopped one has a position only after a clean shutdown as the primary. */
  readonly position?: Position | undefined;
  /** For a primary, the end of the history that it followed before its promotion. */
  readonly forkedFrom?: Position | undefined;
  /** The peer that a replica is set to follow. It is absent only once nothing more can arrive from anybody. */
  readonly upstream?: string | undefined;
  readonly isStreaming?: boolean | undefined;
  /** For a primary, the peers that stream from it, with the offset that each has confirmed. */
  readonly replicas?:
    | readonly { readonly name: string; readonly offset: number; readonly mayEndInRecord?: boolean }[]
    | undefined;
  /** For a primary, the peers for which every commit that begins now really waits. */
  readonly synchronous?: readonly string[] | undefined;
  /** Its incarnation ends with its process, but it has read its data back from its own disk. */
  readonly isRestored?: boolean | undefined;
  /** It has read them from a log of its writes, and not from a snapshot that may be much older. */
  readonly hasLog?: boolean | undefined;
  /** They have no extent because none was recorded: an older version has left them, or their server exited during a full copy. */
  readonly isUnrecorded?: boolean | undefined;
  /** Why this one copy cannot take writes, whatever its role, for example a full disk. A primary hands over for it. */
  readonly fault?: string | undefined;
  /** For a replica, how much of its position it has received but not applied yet. A promotion waits for that. */
  readonly unappliedBytes?: number | undefined;
  /** For a replica, why it applies nothing now, for example a long query. */
  readonly replayBlockedBy?: string | undefined;
  /** For a replica, no `promote` of this or an earlier agent can still take effect. A lease is released on this evidence. */
  readonly staysReadOnly?: boolean | undefined;
  /** A kill would lose data that only its memory holds. */
  readonly isVolatile?: boolean | undefined;
  /** It was shut down cleanly as a primary, and has data that a start as a replica would drop, such as unlogged tables. */
  readonly canResume?: boolean | undefined;
  /** For a running or cleanly stopped primary, a changed setting takes effect only if it starts as the primary again. */
  readonly restartsInPlace?: boolean | undefined;
  /** Its process does not use what now lies at the path of its data, for example because a volume was mounted there. */
  readonly isDisplaced?: boolean | undefined;
  /** These data were backed up from another directory, whose server may still run. `initialize` gives them a history of their own. */
  readonly isCopied?: boolean | undefined;
  /** The engine adds these two from `volume` and `scan`. */
  readonly volume?: Volume | undefined;
  readonly isScanned?: boolean | undefined;
}

/** What a person should know about a running instance. No role depends on it. */
export interface Inspection {
  /** Each names a cause and its cure, such as a failing archive, and makes the component degraded. */
  readonly problems: readonly string[];
  /** Each says what is not protected and why, such as replication that is not encrypted yet. They change no state. */
  readonly notes?: readonly string[] | undefined;
  /** For a primary, what a change of primary would lose, for example `the rows of 2 unlogged tables (carts, visits)`. */
  readonly unreplicated: readonly string[];
  /** The settings in force that should be equal on all instances, without secrets. An absent one has its default. */
  readonly settings: Readonly<Record<string, string>>;
  /** What its declaration says of such settings. Instances that differ here are meant to differ there. */
  readonly declared?: Readonly<Record<string, string>> | undefined;
  /** What it does not replicate is in its files, so a restart keeps that if it stays the primary. */
  readonly survivesRestart?: boolean | undefined;
}

export interface Call {
  readonly signal: { readonly aborted: boolean; addEventListener(type: 'abort', listener: () => void): void };
  /** Tells people how far a long call has come, for example `copied 1.2 of 4.0 GB`. */
  readonly onProgress: (text: string) => void;
  /** That of the record. */
  readonly epoch?: number | undefined;
  readonly clearance?: Clearance | undefined;
  /** Writes a line into the agent's log, for example where a tail was saved. */
  readonly tell?: (text: string) => void;
  /** Tells a person once. The page is durable when this returns. */
  readonly page?: (text: Wording) => void;
}

export interface ReplicaSet {
  /** All peers except this one. */
  readonly all: readonly Peer[];
  /** Every commit waits for each of these. */
  readonly synchronous: readonly Peer[];
  /** With no synchronous peer, commits must block. */
  readonly isStrict: boolean;
}

export interface ReplicationDriver {
  /** It changes no role, but may hasten a stop that is under way. @param isRunning whether the agent has a process of this instance */
  observe(isRunning: boolean, call: Call): Promise<Observation>;
  /** Reads the files of a stopped instance, which may take long. */
  scan?(call: Call): Promise<FileScan>;
  /** It is called with each observation. A database that keeps no data on disk has none. */
  volume?(isRunning: boolean): Volume | undefined;
  /** Creates the first copy, or adopts the data that are there. Afterwards they are `present` and have a dataset. */
  initialize(call: Call): Promise<void>;
  /**
   * It runs before each start, and ensures the first rule.
   * @param as `primary` only with `canResume`, under a lease: it is then observed as a primary, and admits no client before `promote`
   */
  prepareStart(call: Call, as?: 'replica' | 'primary'): Promise<void>;
  /**
   * Makes a replica follow the primary, also while it is `starting`. It does not wait for the stream, and is repeated while there is none.
   * @returns `diverged` if it can never catch up by streaming
   */
  follow(primary: Peer, dataset: string, call: Call): Promise<'ok' | 'diverged'>;
  /** Resolves once it is read-only and nothing more can arrive. A primary gets this call only after `drain` gave a position. */
  detach(call: Call): Promise<void>;
  /** It is called before each promotion, and on a primary whenever the set changes or a replica is missing. */
  setReplicas(replicas: ReplicaSet, call: Call): Promise<void>;
  /** Resolves once it takes writes. On a primary it undoes `drain`. */
  promote(call: Call): Promise<void>;
  /**
   * Ends the writes of a primary for a minute at least, and returns its final position.
   * @returns `by-stopping` if only an orderly stop of the process does that
   */
  drain(call: Call): Promise<Position | 'by-stopping'>;
  /**
   * Makes the data of a stopped instance a copy of the primary's, with a new incarnation. It refuses a source that is no primary or
   * has another dataset. Data that it replaces are kept until `discardOldData`.
   * @returns `needs-clone` if a rewind cannot succeed, and `keep` if there is no room to set a copy in doubt aside; an exception
   * means that the same call may help later
   */
  resync(from: Peer, dataset: string, how: 'rewind' | 'clone', call: Call): Promise<'done' | 'needs-clone' | 'keep'>;
  /** It is called once a replica streams. */
  discardOldData(call: Call): Promise<void>;
  /** Moves the data of a stopped instance away, so that it has none. `discardOldData` does not remove them. */
  setAside?(call: Call): Promise<void>;
  /** Sets the data of a stopped instance aside, and puts the restored ones in their place. Without those it changes nothing. */
  installRestored?(dataset: string, call: Call): Promise<void>;
  /** It is called once a `fault` of a running instance is over, to mend what that may have damaged. */
  repairFiles?(call: Call): Promise<void>;
  /**
   * It is called every few seconds on a running instance. It may undo a setting that would break a guarantee.
   * @param isFresh a planned change depends on `unreplicated` and `settings`, so it fails rather than repeat what it found earlier
   */
  inspect?(call: Call, isFresh?: boolean): Promise<Inspection>;
  /**
   * Writes and reads back through this address as a client would, and checks that this instance has served it. It is called every
   * few seconds, so it is cheap and leaves no line in the server's log. A failure causes no failover by itself.
   */
  verifyWrite(through: Pick<Peer, 'address' | 'port'>, call: Call): Promise<void>;
  /** Closes its connections. */
  close(): void;
}
