import type { BackedUpDriver, BackupMemory, RoleMemory } from '@reknit/failover';
import type { FencingWatchdog } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';

/** What the engine needs for the subjects whose policy has `replication`. */
export interface ReplicationOptions {
  /** The agent is no host of a fleet, so an only instance needs no fencing. */
  readonly isSingleMachine?: boolean;
  /** Whether the fencing watchdog works on this host. Without it that is taken for granted. */
  readonly fencingProof?: { readonly isProven: boolean; readonly failure: string | undefined; begin(): void } | undefined;
  /** Returns the driver for its running process, or else for its next one. */
  driverOf(subject: string, isRunning: boolean): BackedUpDriver;
  /** Resolves once its disks have completed a write, however long that takes. */
  checkDisk(subject: string): Promise<void>;
  /** Whether this process and all that it has started can run no more code, although some have not exited. */
  isKilled(subject: string, process: ProcessIdentity): boolean;
  /** Whether its next declaration has databases for clients that its running process was not told of. */
  lacksDeclaredData?(subject: string): boolean;
  /** Each instance has a watchdog of its own, because each has its own deadline. */
  watchdogOf(subject: string): FencingWatchdog;
  /** @param key names the component and the peer */
  recall(key: string): RoleMemory | undefined;
  /** It never throws. */
  remember(key: string, memory: RoleMemory): void;
  /** These two do the same for its backup. */
  recallBackup?(key: string): BackupMemory | undefined;
  rememberBackup?(key: string, memory: BackupMemory): void;
}
