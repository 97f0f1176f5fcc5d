// What a host reports of its machine: the disks in trouble, the certificates that its services serve, and the kills for memory.
import type { Millis } from '@reknit/base';
import type { Name, OpenSet } from './report-fields.js';

export interface MachineReport {
  readonly disks: readonly DiskReport[];
  /** Those that end first. */
  readonly certificates: readonly ServedCertificate[];
  readonly kills: readonly MemoryKills[];
  /** The agent has only just begun to look, so what is missing here may still be wrong. */
  readonly isPending?: boolean | undefined;
}

export interface DiskReport {
  /** Its mount point. That of a disk which only a container has begins with the component, as in `db:/dev/shm`. */
  readonly name: Name;
  /** The path at which root reaches it. */
  readonly path: Name;
  /** Its mount points as the services see them. */
  readonly mounts: readonly Name[];
  /** The components that use it. */
  readonly components: readonly Name[];
  /** The agent and its members keep their data on it. */
  readonly holdsAgent?: boolean | undefined;
  readonly trouble: OpenSet<'read-only' | 'full' | 'filling' | 'low'>;
  /** For how long it has had that trouble. */
  readonly forMs: Millis;
  readonly unit: 'bytes' | 'inodes';
  readonly free: number;
  readonly total: number;
  /** The time until it is full, while it grows steadily. */
  readonly leftMs?: Millis | undefined;
  readonly consumer?: DiskConsumer | undefined;
}

/** The file that grows fastest, or else the file or directory that holds most. */
export interface DiskConsumer {
  readonly path: string;
  /** In the unit of its disk. It is absent for a directory that is too large to be listed. */
  readonly amount?: number | undefined;
  readonly isGrowing?: boolean | undefined;
  /** The process that has it open. */
  readonly holder?: string | undefined;
}

export interface ServedCertificate {
  readonly component: Name;
  /** The first name that it is made out to. */
  readonly name: Name;
  /** The `host:port` that has shown it. */
  readonly address: Name;
  /** The date of its end. `leftMs` counts from the moment of the report, and is negative after it. */
  readonly endsAt: number;
  readonly leftMs: Millis;
  readonly lifeMs: Millis;
  /** A file of the service holds its successor, which the service has not loaded. */
  readonly newerFile?: string | undefined;
  /** The systemd unit that serves it. */
  readonly unit?: Name | undefined;
  /** The service has no process now, and has served this last. */
  readonly isAbsent?: boolean | undefined;
  /** Only a probe has seen it that is declared to accept any certificate, so its clients may do so too. */
  readonly isTolerated?: boolean | undefined;
}

export interface MemoryKills {
  readonly component: Name;
  /** The age of each of the last kills, the latest first. */
  readonly agoMs: readonly Millis[];
  /** The kills before the first look at a process that had run for long. The kernel keeps no times. */
  readonly undated?: number | undefined;
  readonly limitBytes?: number | undefined;
}

const CERTIFICATE_WARNING_MS: Millis = 14 * 86_400_000;

/** Clients of ACME renew when a third of the life is left, so with a sixth they have failed for a long time. */
export const certificateWarningMs = (lifeMs: Millis): Millis => Math.min(CERTIFICATE_WARNING_MS, lifeMs / 6);

/** A single kill for memory is a warning for this long. */
export const KILL_LASTS_MS: Millis = 10 * 60_000;
/** Kills that are further apart do not form a series. */
export const KILL_GAP_MS_MAX: Millis = 3 * 3_600_000;
/** No kill matters for longer, neither by itself nor as the one before the last. */
export const KILL_KEPT_MS: Millis = 3 * KILL_GAP_MS_MAX;
export const KILLS_MAX = 32;
