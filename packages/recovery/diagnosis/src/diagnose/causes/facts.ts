// All that the catalogue of causes may rest on, as JSON, so that an examination can be recorded and replayed.
import type { Millis } from '@reknit/base';
import type { ExitStatus, HistorySample, ProbeOutcome, ReportedCause, Timeline } from '@reknit/model';
import type { ErrorBlock } from './log/error-blocks.js';
import type { NewLine } from './log/new-lines.js';
import type { Job, OtherProcess, PictureFacts, ThreadWaits } from './picture/look.js';

export type { OtherProcess, ThreadWait, ThreadWaits } from './picture/look.js';

export interface LoggedError extends ErrorBlock {
  /** The last lines of a process all have the time of its exit. This tells when one of them was read in fact. */
  readonly readAt?: number | undefined;
  /** `system` is the reason why the program could not be started. */
  readonly source: 'log' | 'probe' | 'system';
  readonly count: number;
  /** How often it was written in the last half hour while the program was well. */
  readonly countBefore: number;
  /** When it last came in a healthy time that lies further back. */
  readonly seenWellAt?: number | undefined;
  /** The program went on being well for a while after this error had begun. */
  readonly wasTolerated?: boolean;
  /** The two readings of the log between which it began to recur, perhaps in an earlier process. */
  readonly began?: { readonly from: number; readonly to: number };
  /** The requests during which it has come, the most frequent first. They are only quoted. */
  readonly requests?: readonly string[];
  readonly firstAt: number;
  readonly lastAt: number;
}

export interface UsedOfLimit {
  readonly used: number;
  readonly limit: number;
}

/** The living processes of the subject. */
export interface ProcessFacts {
  /** This describes the process that is nearest to its limit. `commonest` is what most of its descriptors lead to. */
  readonly descriptors?: (UsedOfLimit & { readonly commonest: string }) | undefined;
  /** These are the limits of its cgroup. Memory is counted without the page cache. */
  readonly memory?: UsedOfLimit | undefined;
  readonly tasks?: UsedOfLimit | undefined;
  /** The shares of a short while in which it ran, and in which it ran or was ready to. */
  readonly runningShare: number;
  readonly runnableShare: number;
  readonly isThrottled: boolean;
  readonly waits: ThreadWaits;
  readonly usualWaits?: ThreadWaits | undefined;
  readonly usualCpuPercent?: number | undefined;
  /** How often the kernel has killed one of its processes for memory, and whether one was replaced since the onset. */
  readonly memoryKills?: { readonly count: number; readonly hasNewWorker: boolean } | undefined;
  /** A file lock for which it waits. */
  readonly awaitedLock?: { readonly path: string; readonly holder: OtherProcess } | undefined;
}

/** The processes of one name that are not the subject's. */
export interface Consumer extends OtherProcess {
  /** Bytes of memory, or the number of busy processors. */
  readonly amount: number;
}

export interface HostFacts {
  /** The percentages of the last ten seconds in which work was stalled; see the kernel's psi.rst. */
  readonly pressure: Readonly<Partial<Record<'cpu' | 'memory' | 'io', number>>>;
  readonly memory?: UsedOfLimit | undefined;
  /** These are looked for only if the resource is short. */
  readonly memoryUser?: Consumer | undefined;
  readonly cpuUser?: Consumer | undefined;
}

/** The connections of its clients. Each count is the lower of two readings. */
export interface ClientFacts {
  readonly connections: number;
  /** The kernel has established these, and the program has not accepted them. */
  readonly queued: number;
  /** Their clients have given up, and the program still holds them. */
  readonly unanswered?: number;
  /** The kernel has dropped a connection between the readings, because some accept queue was full. */
  readonly hasOverflow: boolean;
  readonly retransmitting: number;
  /** It was seen to accept a connection, or to write more than a background thread would. */
  readonly makesProgress: boolean;
  readonly busiest?: { readonly from: string; readonly count: number } | undefined;
}

export interface TrafficFacts {
  readonly machine: string;
  readonly listens: readonly string[];
  /** `listens` includes the addresses that it has left, and these do not. */
  readonly listensNow?: readonly string[] | undefined;
  readonly isLoopbackOnly: boolean;
  /** The addresses in its declaration and its configuration, and what those with a name resolve to. */
  readonly declared: readonly string[];
  readonly resolved: Readonly<Record<string, string>>;
  /** The unit or container of this host to which each address, socket or host name leads. */
  readonly subjects?: Readonly<Record<string, string>>;
  /** Those of them that lead to a service which it was seen to call, under whatever name. */
  readonly seen?: readonly string[];
}

export interface DiskFacts {
  readonly mount: string;
  /** `own`: one of its directories is there. `named`: only its log, its script or its settings say so. */
  readonly use: 'own' | 'named';
  readonly state: 'writable' | 'read-only' | 'unresponsive' | 'unmounted';
  /** It was nearly full already while the program was well. */
  readonly wasFull?: boolean;
  /** It was seen with a file open for writing there, if only its log. */
  readonly isWritten?: boolean;
  /** The file or directory that takes most of a full disk. */
  readonly largest?: { readonly path: string; readonly bytes: number } | undefined;
  readonly bytes?: UsedOfLimit | undefined;
  readonly inodes?: UsedOfLimit | undefined;
  /** The largest file there that some process holds open. */
  readonly largestOpen?:
    | { readonly path: string; readonly bytes: number; readonly holder: OtherProcess; readonly isOwn: boolean }
    | undefined;
}

export interface PathFacts {
  /** As the error spells it. */
  readonly named: string;
  readonly path: string;
  /** It lies in the program's directories, is declared, or was seen among its open files. */
  readonly isOwn: boolean;
  readonly exists: boolean;
  readonly mount: string;
  /** The entry on the way to it whose mode keeps the program's user out. */
  readonly denied?: Denial | undefined;
  /** Its mode would keep the user out, but an access control list lets it in. */
  readonly isOpenedByList?: boolean;
  /** The process that has locked it, or that it names as a pid file. */
  readonly holder?: OtherProcess | undefined;
  /** It is locked, or a socket is bound to it, even if the kernel does not say by whom. */
  readonly isInUse?: boolean;
  /** It is too large for a pid file. */
  readonly holdsData?: boolean;
  /** The pid in it, if no such process exists. */
  readonly deadPid?: number | undefined;
}

export interface Denial {
  readonly path: string;
  readonly to: 'enter' | 'read' | 'write' | 'execute';
  readonly user: number;
  readonly owner: number;
  readonly mode: string;
  readonly changedAt: number;
}

/** An address that is declared for the subject, or that it was seen connected to. Only such addresses are contacted. */
export interface PeerFacts {
  readonly address: string;
  readonly connections: number;
  readonly usualConnections: number;
  /** The connections that the peer has not accepted yet. */
  readonly connecting: number;
  /** The connections that were sending a packet again at both of two readings. */
  readonly retransmitting?: number;
  /** The local ports of some of its connections. */
  readonly ports?: readonly number[];
  readonly reach?: 'accepted' | 'refused' | 'silent' | 'unresolved' | undefined;
  /** Nothing was sent to it. Its reach was read from the kernel's tables. */
  readonly isUnasked?: boolean;
  /** This host failed to send packets while the peer was silent. */
  readonly isDroppedHere?: boolean;
  readonly certificate?: PeerCertificate | undefined;
}

export interface PeerCertificate {
  readonly validTo: string;
  readonly isExpired: boolean;
  /** Its names, if none of them is the one that the program is set to call. */
  readonly otherNames?: readonly string[] | undefined;
  /** Why Reknit does not trust it. The program may have authorities of its own. */
  readonly distrust?: 'self-signed' | 'alone' | 'unknown-root' | undefined;
  readonly issuer?: string;
}

export interface DatabaseSession {
  readonly id: number;
  /** Its user, application and address. */
  readonly client: string;
  readonly clientPort: number;
  readonly state: string;
  readonly stateMs: Millis;
  readonly blockedBy: readonly number[];
  /** It waits for a lock, even if `blockedBy` does not say whose. */
  readonly awaitsLock?: boolean | undefined;
  /** Its commit waits until a synchronous replica confirms it. */
  readonly awaitsReplica?: boolean | undefined;
  /** The beginning of its last statement, up to the first literal. */
  readonly statement: string;
}

/** The command, without its arguments, that has lately taken most of the time of a server with one thread. */
export interface SlowCommand {
  readonly command: string;
  readonly client: string;
  readonly count: number;
  readonly totalMs: Millis;
}

/** What a database shows of its clients: to its driver, to the login of a probe, or in the titles of its processes. */
export interface DatabaseActivity {
  /** It is absent for a managed one. MariaDB counts as MySQL. */
  readonly server?: 'PostgreSQL' | 'MySQL' | 'Redis' | undefined;
  /** The holders of locks are then inferred, the times are lower bounds, and the limit on connections is unknown. */
  readonly isFromTitles?: boolean | undefined;
  /** A login has found that it takes no writes, because it is a replica or was made read-only. */
  readonly isReadOnly?: boolean | undefined;
  readonly connections: UsedOfLimit & { readonly setting: string };
  /** This is present if it refuses writes at the limit. */
  readonly memory?: UsedOfLimit | undefined;
  readonly sessions: readonly DatabaseSession[];
  readonly slowCommand?: SlowCommand | undefined;
  /** The replication slot that holds back most of its log. */
  readonly slot?: { readonly name: string; readonly bytes: number } | undefined;
}

/** A component that the subject depends on, or that it calls without saying so. A database is also its own dependency. */
export interface DependencyFacts {
  readonly name: string;
  /** `outside` is a database of this machine that is no component. Only its sessions are known. */
  readonly relation: 'declared' | 'called' | 'self' | 'outside';
  readonly addresses: readonly string[];
  /** The names of its processes on this host. */
  readonly programs?: readonly string[] | undefined;
  /** It is a container in a network of the subject, where Docker resolves its name. */
  readonly isFoundByName?: boolean | undefined;
  /** When such a container was started again. It is 0 if this agent has seen no earlier run serve. */
  readonly startedAt?: number | undefined;
  readonly state: 'up' | 'failing' | 'down' | 'unknown';
  /** The latency of the probe of its fastest instance. */
  readonly probeMs?: Millis | undefined;
  readonly usualProbeMs?: Millis | undefined;
  /** The headlines of its own errors of the last seconds. */
  readonly errors: readonly string[];
  readonly database?: DatabaseActivity | undefined;
  /** The local ports of the subject's connections to it. */
  readonly clientPorts: readonly number[];
  /** How many connections each other instance of the subject's program has to it. They are counted only near its limit. */
  readonly siblingConnections?: readonly number[];
}

/** A server that has had a request of the program for a while, and has not answered it. */
export interface AwaitedServer {
  readonly address: string;
  /** That of a declared component. */
  readonly name?: string | undefined;
  /** The number of connections that wait, and the longest wait. */
  readonly connections: number;
  readonly waitedMs?: Millis;
  /** The rest is known of a server on this host. */
  readonly process?: OtherProcess | undefined;
  readonly isSuspended?: boolean;
  /** It has not even read those requests. */
  readonly isUnread?: boolean;
}

/** The local processes of one name, declared or not. */
export interface Holder extends Job {
  readonly holds: 'lock' | 'connections';
  /** The name or address of the server, unless that is the subject itself. */
  readonly server?: string | undefined;
}

/** Who waits for whom, at a hang or a full pool. */
export interface WaitingFacts {
  /** The busiest comes first. */
  readonly servers: readonly AwaitedServer[];
  readonly holders: readonly Holder[];
  /** The kernel could not be asked which connections wait, so `servers` says nothing. */
  readonly isUnmeasured?: boolean;
}

/** What systemd or Docker has on record about another service, without which this one cannot work. */
export interface BindingFacts {
  readonly kind: 'unit-failed' | 'unit-ended' | 'namespace-gone' | 'namespace-replaced';
  /** The other service, as its owner calls it. */
  readonly name: string;
  readonly namespace?: string;
  /** The command that tells more about the other service, or that restarts this one in the new namespace. */
  readonly command: string;
  /** The component that stands for the other service, if that is known. */
  readonly component?: string;
}

/** Why systemd could not set up the process of a unit. */
export interface SetupFacts {
  readonly problem:
    | `no-${'program' | 'interpreter' | 'directory' | 'path' | 'user' | 'group'}`
    | 'not-executable'
    | 'line-ends'
    | 'step';
  /** The file or the account, or systemd's name for the step. */
  readonly name: string;
  readonly error?: string;
  readonly setting?: string;
  readonly line?: string;
}

export interface CauseFacts {
  readonly subject: string;
  readonly at: number;
  /** `starting`: its present process has never been well. */
  readonly state: 'well' | 'failing' | 'starting' | 'exited';
  /** What happened after this moment may belong to the failure. */
  readonly since: number;
  readonly exit?: ExitStatus | undefined;
  readonly binding?: BindingFacts | undefined;
  readonly setup?: SetupFacts | undefined;
  /** systemd has ended it at a time limit of its unit. */
  readonly hasTimedOut?: boolean | undefined;
  /** It exited with code 0, and left processes behind. */
  readonly hasDaemonised?: boolean;
  /** It exited with code 0, but its output ends with a stack trace or a fatal error. */
  readonly hidesCrash?: boolean;
  /** It is a plain program that is started again even after exit code 0. */
  readonly isService?: boolean;
  /** The process in question has never been well. */
  readonly failedAtStart: boolean;
  /** Its memory, if that stays above a `limits.memory` which no cgroup enforces. */
  readonly excessiveBytes?: number | undefined;
  readonly probe?:
    | {
        readonly outcome: ProbeOutcome;
        readonly detail: string;
        /** It passes, and the detail says what is wrong nonetheless. */
        readonly isImpaired?: boolean | undefined;
        /** The beginning of the text of a bad answer. */
        readonly body?: string | undefined;
        readonly path?: string | undefined;
        readonly tookMs?: Millis;
        readonly usualMs?: Millis | undefined;
      }
    | undefined;
  readonly reported?: ReportedCause | undefined;
  /** Only new errors, the latest first. */
  readonly errors: readonly LoggedError[];
  /** The last lines that it had not written before, whatever they say. They are only quoted. */
  readonly newLines?: readonly NewLine[];
  readonly lastLine?: NewLine | undefined;
  readonly process?: ProcessFacts | undefined;
  readonly disks: readonly DiskFacts[];
  /** The mounts of this host that are full, and that nothing ties to the program. */
  readonly otherFullDisks?: readonly string[];
  readonly paths: readonly PathFacts[];
  /** The declared or mentioned ports on which another process listens. */
  readonly takenPorts: readonly { readonly port: number; readonly isOwn: boolean; readonly holder?: OtherProcess | undefined }[];
  /** The port that its probe asks, and those on which it listens. */
  readonly ports?:
    | { readonly probed: number; readonly listening: readonly number[]; readonly usual?: readonly number[] }
    | undefined;
  readonly peers: readonly PeerFacts[];
  readonly dependencies: readonly DependencyFacts[];
  /** The variables that errors mention and that are set for it. */
  readonly setVariables: readonly string[];
  /** Its declaration and its files, if they were changed shortly before. The latest comes first. */
  readonly changes: readonly { readonly what: string; readonly at: number }[];
  /** What a trace needs to weigh its changes against those of its neighbours. */
  readonly timeline?: Timeline;
  /** Nothing else was collected. */
  readonly about?: 'changes' | undefined;
  /** It is a database whose role Reknit sets. */
  readonly isDatabase?: boolean;
  /** The names of its processes, or that of its command if none lives. */
  readonly programs?: readonly string[] | undefined;
  /** It is a reverse proxy, such as nginx. */
  readonly isProxy?: boolean | undefined;
  /** It runs to its end instead of serving. */
  readonly isJob?: boolean | undefined;
  /** An env or config file was changed after its living process had started. */
  readonly hasNewSettings?: boolean;
  /** It is examined for a caller that gets errors, or that waits. */
  readonly caller?: 'fails' | 'waits' | undefined;
  /** Only its clients show that it fails, and this is what they meet. */
  readonly unserved?: 'wait' | 'turned-away' | 'error' | undefined;
  readonly onset?: number | undefined;
  /** Some collectors ran out of time, or failed. */
  readonly isPartial?: boolean;
  /** That of its log was one of them, so `errors` may lack the newest. */
  readonly isLogUnread?: boolean;
  readonly startedAt?: number;
  /** When it last passed its probes, with this process or an earlier one. */
  readonly wellUntil?: number | undefined;
  /** The name of the cause that was found for it in the last minutes. */
  readonly heldCause?: string | undefined;
  /** The cause that was last confirmed for it, if that lay in a disk. */
  readonly earlier?: { readonly name: string; readonly mount: string } | undefined;
  readonly clockOffsetMs?: number | undefined;
  readonly host?: HostFacts | undefined;
  readonly clients?: ClientFacts | undefined;
  readonly waiting?: WaitingFacts | undefined;
  readonly traffic?: TrafficFacts | undefined;
  /** It is taken only at a failure. */
  readonly picture?: PictureFacts | undefined;
  readonly settings?: Readonly<Record<string, string>> | undefined;
  readonly history: readonly HistorySample[];
}
