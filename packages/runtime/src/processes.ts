// Child processes, and a look at any process of this machine. Children outlive this process on purpose: whoever starts
// again finds them by pid and start time, which together are never reused.

export interface ProcessIdentity {
  readonly pid: number;
  /** The start time since boot, in the kernel's own unit. It tells a process from a later one with the same pid. */
  readonly startTime: number;
}

/**
 * 'gone' includes a zombie: dead, whatever `kill -0` says. 'stopped' is SIGSTOP or a tracer. 'blocked' is uninterruptible
 * sleep, also that of a killed process with a thread that cannot end yet: it still holds its files, locks and ports.
 */
export type ProcessState = 'running' | 'stopped' | 'blocked' | 'gone';

export interface ProcessExit {
  readonly code: number | undefined;
  readonly signal: string | undefined;
}

export interface SpawnOptions {
  readonly command: string;
  readonly args: readonly string[];
  /** The default is this process's working directory. */
  readonly cwd?: string;
  /** These are added to this process's environment. A process of another user gets only these. */
  readonly env?: Readonly<Record<string, string>>;
  /** Both streams are appended to this file. */
  readonly logFile: string;
  /**
   * An empty file that is created, handed to the process as MARKER_DESCRIPTOR and removed at once, so that only its descendants hold it.
   * If it cannot be created, the process starts without it.
   */
  readonly markerFile?: string;
  /** The text on its standard input. By default it has none. */
  readonly input?: string;
  /** Open descriptors of this process, which it gets in place of `input` and `logFile`. The caller closes them. */
  readonly descriptors?: { readonly input?: number; readonly output?: number };
  /**
   * The user and group that it runs as, without supplementary groups. That user gets the log file, so that `/dev/stdout` can
   * be opened.
   */
  readonly ids?: { readonly uid: number; readonly gid: number };
}

/** The number is above those that shell scripts and socket activation use. */
export const MARKER_DESCRIPTOR = 29;

type SignalName = `SIG${'TERM' | 'KILL' | 'STOP' | 'CONT' | 'INT' | 'HUP' | 'QUIT' | 'USR1' | 'USR2' | 'WINCH'}`;

export interface Processes {
  /** The identity of this process. */
  readonly self: ProcessIdentity;
  /**
   * Starts a process in a session of its own, so that signals to our process group do not reach it. Throws if it cannot
   * start.
   */
  spawn(options: SpawnOptions, onExit: (exit: ProcessExit) => void): ProcessIdentity;
  /** Returns undefined if no process has this pid. */
  identify(pid: number): ProcessIdentity | undefined;
  state(identity: ProcessIdentity): ProcessState;
  /** Signals exactly this process, never a later holder of its pid. Returns false if it is gone. */
  signal(identity: ProcessIdentity, signal: SignalName): boolean;
  /** Calls back once a process that is not our child is gone. The returned function ends the watch. */
  watch(identity: ProcessIdentity, onGone: () => void): () => void;
}
