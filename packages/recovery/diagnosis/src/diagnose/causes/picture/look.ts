// What one look at a service shows, and what an examination adds to it. A part that could not be read is absent, and is not compared.
import type { Millis } from '@reknit/base';
import type { Rhythm } from '../log/rhythms.js';

export interface OtherProcess {
  readonly pid: number;
  readonly name: string;
}

/** `events` is the idle state of a server, and `lock` a futex without a timeout. */
export type ThreadWait = 'running' | 'stopped' | 'lock' | 'events' | 'timer' | 'socket' | 'pipe' | 'child' | 'disk' | 'other';
export type ThreadWaits = Readonly<Partial<Record<ThreadWait, number>>>;

export type Counts = Readonly<Record<string, number>>;

/** Stands among the callers for all local ones that were not looked up. */
export const OTHER_CALLERS = '';

export interface Look {
  readonly at: number;
  /** The port that Reknit gave it, which changes with a deploy. */
  readonly port?: number | undefined;
  /** The addresses and paths as it has bound them. */
  readonly listeners?: readonly string[] | undefined;
  /** Its open connections, by the component or else the address at their far end. */
  readonly calls?: Counts | undefined;
  /** The connections of its clients, by their component or else their host. */
  readonly callers?: Counts | undefined;
  /** Its processes by name, and their files. */
  readonly processes?: Counts | undefined;
  readonly programs?: readonly string[] | undefined;
  readonly uid?: number | undefined;
  readonly descriptorLimit?: number | undefined;
  readonly waits?: ThreadWaits | undefined;
  readonly memoryBytes?: number | undefined;
  readonly descriptors?: number | undefined;
  readonly cpuPercent?: number | undefined;
  /** Short checksums of its command, its variables as `$NAME`, and its settings files. */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** The addresses in those, and where the names among them lead. If only /etc/hosts was read, one without an entry has no address. */
  readonly addresses?: readonly string[] | undefined;
  readonly names?: Readonly<Record<string, readonly string[]>> | undefined;
  readonly resolvers?: readonly string[] | undefined;
  /** The mount points of this machine that hold its files. */
  readonly mounts?: readonly string[] | undefined;
  readonly boot?: string | undefined;
}

/** The local processes that do the same job, and the connections that they hold to one server. */
export interface Job extends OtherProcess {
  readonly count: number;
  /** How often it was started, and the age of the oldest run. Older recordings have neither. */
  readonly runs?: number;
  readonly ageMs?: Millis;
  /** What has started it, such as cron or a unit. */
  readonly origin?: string | undefined;
}

export interface Caller extends Job {
  /** The component that it belongs to. */
  readonly component?: string | undefined;
}

/** An address of this machine that the program calls, and that no longer leads to the server which it is meant for. */
export interface Misdirection {
  readonly asked: string;
  /** The component, or else the process. */
  readonly server: string;
  readonly isComponent: boolean;
  /** Where that server listens now. */
  readonly listeners: readonly string[];
  /** The process that has taken the address. */
  readonly taker?: OtherProcess | undefined;
}

export interface PictureFacts {
  /** The looks of its healthy time, oldest first. */
  readonly healthy: readonly Look[];
  readonly now: Look;
  /** The local clients that hold most of its connections. */
  readonly callers?: readonly Caller[];
  readonly misdirections?: readonly Misdirection[];
  /** The servers that Reknit does not supervise: those that it was seen to call, and the web addresses that it only names. */
  readonly outside?: { readonly seen: readonly string[]; readonly named: readonly string[] };
  /** The number of its connections that lead to its own listener. */
  readonly selfCalls?: { readonly address: string; readonly count: number } | undefined;
  /** The names that /etc/hosts has an entry for. */
  readonly inHostsFile?: readonly string[];
  /** A line that its present process has written steadily, and no longer writes. */
  readonly missedLine?: Rhythm | undefined;
}

/** An error of its healthy time. */
export interface UsualError {
  /** The checksum of its template, so that no text of a log is stored. */
  readonly key: number;
  readonly lastAt: number;
  /** How often it came in the last stretch of healthy time, and the length of that. */
  readonly count: number;
  readonly wellMs: Millis;
}

export interface UsualOutput {
  readonly errors: readonly UsualError[];
  /** The checksums of the templates of all its lines. */
  readonly lines: readonly number[];
}
