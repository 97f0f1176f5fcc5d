// The vocabulary of upstream files, which tell a proxy where the instances of a component are. upstreams.ts has the rules.
import type { Millis } from '@reknit/base';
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
}

export interface ReloadCommand {
  readonly command: readonly string[];
  readonly cwd: string;
  readonly timeoutMs: Millis;
}

/** An instance, as its own host describes it. One that was stopped on purpose is no backend. */
export interface Backend {
  /** It is new each time that the instance becomes ready, so that an old confirmation does not count for a new process. */
  readonly id: string;
  readonly subject: string;
  readonly component: string;
  readonly host: string;
  /** `host:port`, with an IPv6 address in brackets. */
  readonly address: string;
  /** `joining` has not passed its probes yet, and `failing` has been ready before. */
  readonly state: 'joining' | 'ready' | 'failing';
}

export interface FileReport {
  readonly component: string;
  readonly file: string;
  /** A proxy sends requests by it. Nothing waits for any other file. */
  readonly routes: boolean;
  /** The ids of the backends that the proxy is known to use. */
  readonly loaded: readonly string[];
  /** Every address that the proxy may use, now or after the reloads that are due. */
  readonly reachable: readonly string[];
  /** Why the proxy does not follow the changes. */
  readonly failure?: string | undefined;
}

export interface UpstreamsReport {
  readonly backends: readonly Backend[];
  readonly files: readonly FileReport[];
}

/** What the next agent needs, so that its first list is as complete as the last one of this agent. */
export interface UpstreamsMemory {
  readonly own: readonly { readonly backend: Backend; readonly process: ProcessIdentity | undefined }[];
  /** The keys are those of `FleetLink.hosts`. */
  readonly remote: readonly (readonly [host: string, backends: readonly Backend[]])[];
}

/** `switched` means that new connections get the new list, and `drained` that the earlier ones have ended too. */
export type ReloadProgress = 'pending' | 'switched' | 'drained';

export interface UpstreamsDriver {
  /** Returns undefined if the file cannot be read. */
  read(file: string): string | undefined;
  /** Replaces the file atomically and durably. @throws if it cannot */
  write(file: string, text: string): void;
  /** Resolves with the failure, if any. */
  run(command: ReloadCommand): Promise<string | undefined>;
  /** Call it before a reload. It returns undefined if the workers of this proxy cannot be watched. */
  watchWorkers(main: ProcessIdentity | { readonly pidFile: string }): (() => ReloadProgress) | undefined;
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
