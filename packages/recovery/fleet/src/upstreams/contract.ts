// The vocabulary of upstream files, which tell a proxy where the instances of a component are. upstreams.ts has the rules.
import type { Millis } from '@reknit/base';
import type { Backend } from '@reknit/health';
import type { Name } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import type { UpstreamFormat } from './formats.js';

/** One file, as a component declares it. */
export interface UpstreamFile {
  readonly component: string;
  readonly file: string;
  readonly format: UpstreamFormat;
  /** They are added to each `server` line. */
  readonly options?: string;
  /** The hosts that keep it. The default is all. */
  readonly hosts?: readonly string[];
  /** The components that read it. */
  readonly proxy?: readonly string[];
  /** The command that reloads a proxy outside Reknit. */
  readonly reload?: ReloadCommand;
  readonly pidFile?: string;
  readonly settleMs?: Millis;
  /** How long Reknit's own proxy holds a connection. */
  readonly holdMs?: Millis;
}

export interface ReloadCommand {
  readonly command: readonly string[];
  readonly cwd: string;
  readonly timeoutMs: Millis;
}

/** What the next agent needs, so that its first list is as complete as the last one of this agent. */
export interface UpstreamsMemory {
  readonly own: readonly { readonly backend: Backend; readonly process: ProcessIdentity | undefined }[];
  /** The keys are those of `FleetLink.hosts`. */
  readonly remote: readonly (readonly [host: Name, backends: readonly Backend[]])[];
}

/** `switched` means that new connections get the new list, and `drained` that the earlier ones have ended too. */
export type ReloadProgress = 'pending' | 'switched' | 'drained';

export interface UpstreamsDriver {
  /** Returns undefined if the file cannot be read. */
  read(file: string): string | undefined;
  /** Replaces the file so that the reader of this format never uses a part of it. @throws if it cannot */
  write(file: string, text: string, format?: UpstreamFormat): void;
  /** Resolves with the failure, if any. */
  run(command: ReloadCommand): Promise<string | undefined>;
  /** Call it before a reload. It returns undefined if the workers of this proxy cannot be watched. */
  watchWorkers(main: ProcessIdentity | { readonly pidFile: string }): (() => ReloadProgress) | undefined;
  /** Tells how far Reknit's own proxy has taken up the file as it is now. It returns undefined if that cannot be watched. */
  watchList?(file: string): (() => ReloadProgress) | undefined;
  accepts(address: string, timeoutMs: Millis): Promise<boolean>;
  recall(): UpstreamsMemory | undefined;
  /** Never throws. */
  remember(memory: UpstreamsMemory): void;
  /** Kills the commands that still run. */
  end(): void;
}

export interface UpstreamsOptions {
  readonly driver: UpstreamsDriver;
  /** The files of all hosts. The engine reads them when it starts, and again at `Engine.refreshSubjects`. */
  readonly declared: () => readonly UpstreamFile[];
  /** The address of this host in its fleet, without a port. The default is the loopback. */
  readonly address?: string | undefined;
}
