// The result of examining a subject, as plain data. A fault class says how a subject fails; a root cause says why.
// All texts are single lines without secrets, and all times are the agent's stamps.
// The comments on the fields of causes, notices and samples become the descriptions in the schemas of `--json`.
import type { Coded } from '@reknit/base/codes';
import type { BaseFact } from './base-facts.js';
import type { RecentChange, Timeline } from './changes.js';
import type { ExitStatus } from './facts.js';
import type { Name, OpenSet } from './report-fields.js';

/**
 * `confirmed`: the state of the system agrees. `likely`: the program says so, and nothing refutes it. Anybody can write
 * into a log, so only a confirmed cause may withhold a repair.
 */
export type Confidence = OpenSet<'confirmed' | 'likely'>;

/**
 * `process`: in the state of the running process. `deployment`: in its code, files, settings or credentials.
 * `host`: in this machine, so that it could run on another one. `dependency`: in a service that it calls.
 */
export type CauseLocation = OpenSet<'process' | 'deployment' | 'host' | 'dependency'>;

export interface CauseEvidence extends Coded {
  readonly source: OpenSet<'log' | 'probe' | 'system' | 'history' | 'database' | 'driver'>;
  readonly text: string;
}

export interface RootCause extends Coded {
  /** A name of the catalogue, such as `disk-full`, or one of a custom driver. */
  readonly name: string;
  /** It completes "web is down: ", as in "the disk of /srv/files is full". */
  readonly summary: string;
  /** `confirmed`: the state of the system agrees. `likely`: the program says so, and nothing refutes it. */
  readonly confidence: Confidence;
  readonly location: CauseLocation;
  /** Who is at fault, if not the subject: a declared component, the address of another service, or a foreign process. */
  readonly blamed?: { readonly kind: OpenSet<'component' | 'address' | 'process'>; readonly name: string };
  /** It is the same in all causes that lie in one disk, or in the refusals of one service. They share a page. */
  readonly sharedKey?: string;
  /** Whether a restart of the subject is known to remove the cause, at least for a while. */
  readonly restartCures: boolean;
  readonly evidence: readonly CauseEvidence[];
  /** What a person should do, in the imperative. */
  readonly nextStep: string;
  readonly coded?: { readonly nextStep?: Coded | undefined };
  /** The instances from the symptom to the root, if the failure was followed into another one. */
  readonly chain?: readonly ChainLink[];
  /** The recent change that has probably brought the failure about. */
  readonly change?: BlamedChange;
}

export interface BlamedChange {
  /** `deploy`: a new declaration or release. `edit`: a file was written. `job`: a job has run. */
  readonly kind: OpenSet<'deploy' | 'edit' | 'job'>;
  /** The component that was changed, or the job. */
  readonly component: string;
}

/** What one instance on the way to a root cause shows. */
export interface ChainLink extends Coded {
  readonly subject: string;
  readonly component: string;
  readonly host: string;
  readonly text: string;
  /** That of this instance's own finding. */
  readonly confidence: Confidence;
}

/** One point of a subject's recent history. A value that could not be measured is absent. */
export interface HistorySample {
  readonly at: number;
  readonly memoryBytes?: number;
  readonly descriptors?: number;
  /** 100 is one busy processor. */
  readonly cpuPercent?: number;
  readonly probeMs?: number;
  readonly errorsPerMinute?: number;
}

export const NOTICE_KINDS = [
  'memory-growth',
  'descriptor-growth',
  'error-surge',
  'output-stalled',
  'regression',
  'unreachable',
] as const;

/** Something that deserves a look while the probes still pass. It restarts nothing, and only report/health/clients.ts turns one into a page. */
export interface SubjectNotice extends Coded {
  readonly subject: string;
  readonly kind: OpenSet<(typeof NOTICE_KINDS)[number]>;
  readonly since: number;
  /** No limit is in sight and no work waits, so a healthy program may look the same. `status` leaves it out of its text. */
  readonly isWeak?: true;
  /** It completes "web-1: ". */
  readonly summary: string;
  readonly evidence: readonly CauseEvidence[];
  readonly nextStep: string;
  readonly coded?: { readonly nextStep?: Coded | undefined };
  /** The change after which a regression has begun. A revision of the fleet has no host. */
  readonly change?: { readonly revision: number; readonly component: string; readonly host?: string };
}

export interface ExaminationRequest {
  /** When the failure began. Without it the subject is examined on demand, and may be well. */
  readonly onset?: number | undefined;
  /** How its last process ended, if that is the failure in question. It is empty if the status is unknown. */
  readonly exit?: ExitStatus | undefined;
  /** Why it could not be started at all. */
  readonly startError?: string | undefined;
  /** The entries of its `dependsOn` that the engine knows to be down or failing. */
  readonly failingDependencies?: readonly string[] | undefined;
  /** Its memory, if the agent has measured that it stays above `limits.memory`. */
  readonly excessiveBytes?: number | undefined;
  /** It is examined for a caller that gets errors, or that waits. It may itself be well. */
  readonly caller?: 'fails' | 'waits' | undefined;
  /** Only its clients show that it fails, and this is what they meet. Its probes may have passed all along. */
  readonly unserved?: 'wait' | 'turned-away' | 'error' | undefined;
  /** It is well after a restart, and the question is whether the cause of its failure is gone too. */
  readonly isAfterRestart?: true | undefined;
  /** The cause of its last incident, which may still hold. */
  readonly earlier?: RootCause | undefined;
  /** Where the supervised instances listen. A declared name with another port is not worth resolving. */
  readonly fleetAddresses?: readonly string[] | undefined;
  /** The steps of recent rollouts that were about this subject. */
  readonly deploys?: readonly RecentChange[] | undefined;
  /** Only its changes, and the addresses that it declares, are asked for. */
  readonly about?: 'changes' | undefined;
  /** This host's clock minus that of the other hosts. */
  readonly clockOffsetMs?: number | undefined;
}

/** Where an instance listens, and what it calls. An address that means something on one machine only ends with `@MACHINE`. */
export interface Traffic {
  readonly listens: readonly string[];
  readonly calls: readonly string[];
  /** The components of its own host that it calls, where their addresses would not tell. */
  readonly callees?: readonly string[] | undefined;
  /** The component to which it leads, if it is one of Reknit's proxies. */
  readonly standsFor?: string | undefined;
  /** It is a database or a broker, although it is declared as a plain program. */
  readonly holdsData?: boolean | undefined;
}

/** An open connection of an instance: the address that it leads to, and its local port. */
export interface OutgoingConnection {
  readonly address: string;
  readonly port: number;
}

/** What the calling end shows of its calls to one service. */
export interface CallSigns {
  /** `named`: a new error names it. `lost`: packets get no answer. `tolerated`: the caller stayed well while it failed. */
  readonly sign?: OpenSet<'lost' | 'refused' | 'named' | 'waiting' | 'tolerated'> | undefined;
  /** How long ago an error last named it. */
  readonly namedMs?: number | undefined;
  /** It is declared or was seen. Otherwise only a log speaks of it. */
  readonly isKnown: boolean;
  /** It refused the caller for a moment, as during a deploy, and the caller has been failing with another error since. */
  readonly wasAway?: boolean | undefined;
  /** The lost packets do not even leave the caller's host. */
  readonly isDroppedHere?: boolean | undefined;
  readonly connections: number;
  readonly usualConnections: number;
  /** The local ports of some of those connections. */
  readonly ports: readonly number[];
}

/** What links an examination to those of other instances. It holds no text that the program has written. */
export interface Signs {
  readonly state: 'passing' | 'slow' | 'failing';
  /** Its cause lies in itself: the system `shows` that, or it only `says` so, and may be repeating another's error. */
  readonly ownCause?: OpenSet<'shows' | 'says'> | undefined;
  /** The causes that its new errors suggest. */
  readonly clues: readonly Name[];
  /** The protocol that it is known to serve, and that of the database in whose words the error of its cause is. */
  readonly serves?: Name | undefined;
  readonly errorProtocol?: Name | undefined;
  readonly isWaiting: boolean;
  /** Time ran out, so that nothing was found proves nothing. */
  readonly isPartial?: boolean | undefined;
  /** How long ago it was last well, or its new error began. */
  readonly troubleMs?: number | undefined;
  /** How long ago the error on which its cause rests was first read. */
  readonly errorMs?: number | undefined;
  /** How long ago that error was last read. It is 0 for a cause that was measured, and absent without a cause. */
  readonly causeSeenMs?: number | undefined;
  /** It is a reverse proxy, and accepts the connections of its probe. */
  readonly isProxy?: boolean | undefined;
  /** The addresses at which it listens now. They are looked up only for a caller. */
  readonly listensAt?: readonly Name[] | undefined;
  /** How long ago its process started, and its files or declaration changed. */
  readonly upMs?: number | undefined;
  readonly changedMs?: number | undefined;
  readonly clockOffsetMs?: number | undefined;
  readonly isLoopbackOnly?: boolean | undefined;
  /** The connections of all its clients, including those that it has not accepted yet. */
  readonly clients?: number | undefined;
  /** The sessions of a database, by the ports of their clients. */
  readonly sessions?: Readonly<Record<'blocked' | 'blocking' | 'all', readonly number[]>> | undefined;
  /** Short checksums of its release, variables and files, by name. */
  readonly settings?: Readonly<Record<string, string>> | undefined;
}

/** The part of an examination from which a chain is built. `calls` and `words` never leave the host. */
export interface Outlook {
  readonly signs: Signs;
  readonly calls: readonly (CallSigns & { readonly address: string; readonly subject?: string | undefined })[];
  /** The words of its new errors, among which may be the name of a component. */
  readonly words: readonly string[];
  readonly timeline?: Timeline | undefined;
}

export interface LogEnd {
  /** It is absent for the program's standard output and error. */
  readonly file?: string | undefined;
  readonly lines: readonly string[];
}

export interface Examination {
  readonly at: number;
  /** This is absent if the cause is unknown. */
  readonly rootCause?: RootCause;
  /** What it has seen, whatever the cause. */
  readonly facts?: readonly BaseFact[];
  /** The last lines of each of its logs. They never leave the host. */
  readonly logEnds?: readonly LogEnd[];
  readonly outlook?: Outlook;
  /** What was checked and found in order, if it fails for no known cause. */
  readonly ruledOut?: string;
  /** The new errors that a subject has logged lately although it is well, oldest first. */
  readonly newErrors?: readonly string[];
  /** An env or config file was changed after its present process had started. */
  readonly hasNewSettings?: true;
  /** It is well after a restart, although the cause that was found in a service before still holds. */
  readonly causeLasts?: true;
  /** It has crashed, although its exit code is 0. */
  readonly hidesCrash?: true;
  /** Its process answers the probe with an error. */
  readonly answersBadly?: true;
  /** It ran out of time or failed, so it refutes nothing. */
  readonly isPartial?: true;
  /** The facts that could not be collected, each with the reason. */
  readonly unavailable: readonly string[];
  /** At most 60 samples of the last minutes, oldest first. They span restarts. */
  readonly history: readonly HistorySample[];
}

/** A cause that the probe of a custom driver reports. By default it is `likely`, and lies in the `process`. */
export interface ReportedCause
  extends Pick<RootCause, 'name' | 'summary' | 'nextStep'>,
    Partial<Pick<RootCause, 'confidence' | 'location'>> {
  readonly evidence?: readonly string[];
}
