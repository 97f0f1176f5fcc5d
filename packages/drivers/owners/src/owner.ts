// What Reknit asks of the owner of a service: systemd for a unit, Docker for a container. A service is known by its name at the
// owner, never by a pid. One `Owner` serves all services of a machine, so that they share its processes and connections.
import type { Variables } from '@reknit/base';

/** Each is also the field of `reknit.yaml` that names such a service. */
export type OwnerKind = 'unit' | 'container';

/**
 * `restarting` is the owner's pause before it starts the service again. `finished` is a unit that counts as active without a process,
 * such as a completed one-shot or a mount. `missing` means that the owner does not know the name.
 */
export type ServicePhase = 'starting' | 'running' | 'paused' | 'stopping' | 'restarting' | 'finished' | 'down' | 'missing';

/** One of the two is set. Docker reports a signal only as the code 128 + its number. */
export interface ServiceExit {
  readonly code?: number;
  /** For example `SIGKILL`. */
  readonly signal?: string;
}

/** systemd could not set up the process, so the program has never run. */
export interface SetupFailure {
  /** The exit status with which systemd reports that. */
  readonly status: number;
  /** `step` is a failure of which nothing more is known than systemd says. */
  readonly problem:
    | `no-${'program' | 'interpreter' | 'directory' | 'path' | 'user' | 'group'}`
    | 'not-executable'
    | 'line-ends'
    | 'step';
  /** The file or the account, or systemd's name for the step. */
  readonly name: string;
  /** The words of the system, such as `Permission denied`. */
  readonly error?: string;
  /** The settings of the unit that the step applies. */
  readonly setting?: string;
  /** What systemd has logged about it. */
  readonly line?: string;
}

/** How the last invocation ended. */
export interface ServiceEnd {
  /**
   * `request`: somebody stopped it through the owner, even if that timed out. `failure`: it failed by itself. `exit`: it exited with
   * success, and nobody had asked the owner for that. `unknown`: the owner has no record that tells a request from the rest, or it never ran.
   */
  readonly reason: 'request' | 'failure' | 'exit' | 'unknown';
  readonly exit?: ServiceExit;
  readonly isOutOfMemory: boolean;
  /** The owner's own word or sentence, such as `timeout`, `start-limit-hit`, or why Docker could not start it. */
  readonly detail?: string;
  /** The unit because of which systemd has stopped it, or has not started it. Nobody had asked for the stop of either. */
  readonly dependency?: { readonly name: string; readonly hasFailed: boolean };
  readonly setup?: SetupFailure;
  /** When the owner began to start that invocation, if it has a record of it. In milliseconds since 1970. */
  readonly startedAt?: number;
}

/** The result of the owner's own health check. */
export interface ServiceHealth {
  readonly status: 'starting' | 'healthy' | 'unhealthy';
  /** What its last run printed. It may contain secrets. */
  readonly output: string;
}

/** A container runs in a namespace of another one, which has exited since. */
export interface LostNamespace {
  readonly namespace: 'network' | 'IPC' | 'PID';
  /** The container that has created it. */
  readonly holder: string;
  /** True if a restart would bring it into the holder's new namespace. */
  readonly canRejoin: boolean;
}

export interface JobTimer {
  readonly name: string;
  /** `elapsed` is meant to repeat, but has no next run. `inactive` is enabled and should be active, unlike `off`. */
  readonly state: 'active' | 'elapsed' | 'inactive' | 'failed' | 'off';
  readonly repeats: boolean;
  /** By the monotonic clock. */
  readonly activeSinceMs: number;
}

export interface JobUnderWay {
  /** By the monotonic clock. */
  readonly sinceMs: number;
  /** Its timer has asked for it, and its start waits for other units. */
  readonly isQueued: boolean;
  /** How long its successful runs have taken. */
  readonly pastMs: readonly number[];
  /** The time between two runs, if its timers repeat. */
  readonly periodMs: number | undefined;
  /** It is no one-shot, so only its past shows that it is meant to end. */
  readonly mayBeDaemon: boolean;
}

export interface JobFailure {
  readonly end: ServiceEnd;
  readonly invocation: string;
  /** In milliseconds since 1970. */
  readonly at: number;
  /** systemd itself has forgotten it, so nothing tells whether somebody has dismissed it. */
  readonly isOfJournal?: true;
}

/** A service that timers start, and that runs to its end. */
export interface TimedJob {
  readonly timers: readonly JobTimer[];
  readonly underWay?: JobUnderWay;
  /** It has finished and counts as active, so a further start does nothing. */
  readonly staysActive: boolean;
  /** The last run that has ended, if it has failed. */
  readonly failure?: JobFailure;
}

export interface ServiceState {
  readonly name: string;
  readonly phase: ServicePhase;
  /** What the owner has been asked to do, and has not completed. A container still runs during the grace of its stop. */
  readonly job?: 'start' | 'stop' | 'restart' | 'reload';
  /** It differs after each start: systemd's invocation id, or the container's id with the time of its start. */
  readonly invocation?: string;
  /** The main process, as this machine numbers it. */
  readonly pid?: number;
  /** The control group of all its processes, as a path below the root of the hierarchy. */
  readonly cgroup?: string;
  /** When it entered this phase, in milliseconds since 1970. */
  readonly since?: number;
  /** How often the owner has restarted it by itself since somebody last started it. */
  readonly restarts: number;
  /** It is present while the phase is `down` or `restarting`. */
  readonly end?: ServiceEnd;
  /** It is present while a service with a health check runs. */
  readonly health?: ServiceHealth;
  readonly lostNamespace?: LostNamespace;
  readonly timed?: TimedJob;
  /** What the settings of a unit that is down say. It is `idle` if it is started on demand, or a condition has skipped it. */
  readonly expected?: 'running' | 'idle';
  /** Its unit was written for this machine, and has come with no package. */
  readonly isLocal?: true;
  readonly isEnabled?: true;
}

export interface ListedService {
  /** `nginx`, `postgresql@15-main` or `srv.mount` for a unit. `shop/web` for a service of Compose, `shop/web/2` for its second container, `web.1` for a slot of Swarm, else the container's name. */
  readonly name: string;
  readonly phase: ServicePhase;
  /** True if the owner's list shows what may be a failure. `read` tells whether it is one. */
  readonly hasFailed: boolean;
  /** True for an enabled unit that is inactive. It may have failed all the same, because `reset-failed` hides that. */
  readonly shouldRun?: boolean;
  /** It is present if timers start it. It says whether one of them was written for this machine, and whether all will go off. */
  readonly timer?: { readonly isLocal: boolean; readonly isActive: boolean };
  readonly project?: string;
}

export interface ServicePort {
  readonly port: number;
  /** Where the owner publishes it on this machine. */
  readonly published?: { readonly host: string; readonly port: number };
}

export interface ServiceAccount {
  readonly uid: number;
  readonly gid?: number | undefined;
}

export interface ServiceDeclaration {
  readonly name: string;
  /** The program and its arguments. They may contain secrets. */
  readonly command: readonly string[];
  /** As the service sees it. */
  readonly cwd?: string;
  readonly user?: string;
  /** The ids of a container's `user`. */
  readonly account?: ServiceAccount;
  /** With the content of its env files. All values count as secrets. */
  readonly env: Variables;
  readonly envFiles: readonly string[];
  /** The env files that could not be read. While there is one, its secrets are unknown, so no text of the service may be quoted in a page. */
  readonly unreadEnvFiles: readonly string[];
  /** The variables of `env` that its own commands have written, so that nobody has declared them. */
  readonly generatedVariables?: readonly string[];
  /** The env files that do not exist, although it cannot start without them. */
  readonly missingEnvFiles?: readonly string[];
  /** The files of this machine that declare it: the unit file, its drop-ins and env files, or the files of Compose. */
  readonly files: readonly string[];
  /** The id of a container's image. */
  readonly image?: string;
  /** The TCP ports that a container exposes. A unit declares none. */
  readonly ports: readonly ServicePort[];
  /** The addresses of a container in its networks. */
  readonly addresses: readonly string[];
  /** The networks in which other containers reach it by a name, and those names. */
  readonly networks?: readonly string[];
  readonly aliases: readonly string[];
  readonly mounts: readonly { readonly source: string; readonly target: string }[];
  /** Files of this machine to which the owner sends its output. `logFilesOf` finds those that it opens by itself. */
  readonly logFiles: readonly string[];
  /** The services of the same owner that it requires to run. */
  readonly requires: readonly string[];
  /** The services that an empty shell such as `postgresql` stands for. */
  readonly instances: readonly string[];
  /** True if the owner starts it again after a failure. */
  readonly isRestartedByOwner: boolean;
  /** It is a container that was run without `--detach`, so its caller sees how it ends. */
  readonly isAttached?: true;
  readonly hasHealthCheck: boolean;
  /** True if its unit file was edited after systemd had read it. */
  readonly hasUnloadedEdits: boolean;
  readonly memoryLimitBytes?: number;
  /** The owner's own time limits. They are absent if it waits for ever. */
  readonly startTimeoutMs?: number;
  readonly stopTimeoutMs?: number;
}

export interface OutputLine {
  /** In milliseconds since 1970. */
  readonly at: number;
  /** It may contain secrets. */
  readonly text: string;
  /** True for what the owner says about the service, such as "Main process exited". */
  readonly isFromOwner: boolean;
  /** Pass it as `after` to get the lines that follow. It stays valid across restarts of the service, the owner and the agent. */
  readonly cursor: string;
}

export interface OutputRange {
  readonly after?: string;
  /** Only the newest lines are returned. */
  readonly linesMax: number;
}

export interface ServiceEvent {
  readonly name: string;
  /**
   * `stop-request` also begins a requested restart, which neither owner marks as such. `exit` is any exit of the main process that the
   * owner reports. `change` is anything else after which the state may differ.
   */
  readonly kind: 'start' | 'stop-request' | 'stop' | 'exit' | 'out-of-memory' | 'failure' | 'change';
  /** In milliseconds since 1970. */
  readonly at: number;
  readonly exit?: ServiceExit;
  /** Marks the `change` with which systemd says that a unit has ended with success. It reports no `exit` then. */
  readonly isSuccess?: true;
}

export interface ServiceFollower {
  /** Receives the first state, each one that differs, and the first after `onUnknown`. A short-lived state may be skipped. */
  onState(state: ServiceState): void;
  /** The owner cannot be asked, so the last state proves nothing. The adapter keeps trying. */
  onUnknown?(error: OwnerError): void;
  /** Receives each event. The journal may lag, so one can come after the state that results from it. Without the right to read the journal, a unit has none. */
  onEvent?(event: ServiceEvent): void;
  /** Receives the output from `after` on, or else from now on. Leave it out if you do not need it. */
  onOutput?(lines: readonly OutputLine[]): void;
  readonly after?: string;
}

/** Something that Reknit has no right to read, or cannot reach. */
export interface Lack {
  readonly what: 'systemd' | 'journal' | 'docker' | 'processes';
  /** A sentence with the consequence and the cure. */
  readonly text: string;
  /** True if the owner should answer and does not. */
  readonly isFault: boolean;
}

/** `skipped` means that the service was left alone, because its state was no longer the expected one. */
export type OwnerOutcome = { readonly kind: 'done' } | { readonly kind: 'skipped' | 'failed'; readonly detail: string };

/** The owner gave no answer. `absent` means that this machine does not have it. */
export class OwnerError extends Error {
  readonly reason: 'absent' | 'stopped' | 'denied' | 'unreachable';

  constructor(reason: OwnerError['reason'], message: string) {
    super(message);
    this.name = 'OwnerError';
    this.reason = reason;
  }
}

/** Every promise rejects with an `OwnerError` if the owner gives no answer. Nothing is started or opened before the first call. */
export interface Owner {
  readonly kind: OwnerKind;
  list(): Promise<readonly ListedService[]>;
  /** Asks the owner anew. Calls in one turn share the work. */
  read(name: string): Promise<ServiceState>;
  /** Returns undefined if the service is missing. Calls in one turn share the work. */
  declaration(name: string): Promise<ServiceDeclaration | undefined>;
  /** Returns the running services that its restart would restart, stop or cut off: bound units, and containers in its namespaces. */
  dependantsOf(name: string): Promise<readonly string[]>;
  /** Returns its output, oldest first. */
  output(name: string, range: OutputRange): Promise<readonly OutputLine[]>;
  /** Counts the owner's own restarts of it since that moment. Returns undefined if its records cannot tell. */
  restartsSince(name: string, moment: number): Promise<number | undefined>;
  /** Reports on a service until the returned function is called. It outlasts restarts of the service and of the owner. */
  follow(name: string, follower: ServiceFollower): () => void;
  /** Calls back when `list` may have a new answer, until the returned function is called. */
  followList(onChange: () => void): () => void;
  /** Restarts it only if this invocation still runs and has no job. It resolves when the owner has finished, or somebody has asked for a stop. */
  restart(name: string, invocation: string): Promise<OwnerOutcome>;
  /** Starts it only if it is down, has no job, and was not stopped on request. It clears systemd's start limit. */
  start(name: string): Promise<OwnerOutcome>;
  /** Returns the name of the service that a process belongs to. */
  serviceOf(pid: number): Promise<string | undefined>;
  /** Returns what this process may not read of the owner. It never rejects, and is empty if the owner is absent. */
  lacks(): Promise<readonly Lack[]>;
  /** Ends its processes, connections and timers. */
  close(): void;
  /** Resolves once `close` has undone what this adapter has changed at the owner. */
  whenClosed?(): Promise<unknown>;
}

export type Owners = Readonly<Record<OwnerKind, Owner>>;
