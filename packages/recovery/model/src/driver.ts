// The interface through which the engine reaches its subjects. A driver acts on named subjects and knows nothing of
// incidents; it never decides. One driver instance serves all its subjects on one machine.
//
// Only `DriverCore` is required. Each further ability is a small interface, and driver-defaults.ts says what holds without it.
import type { Millis } from '@reknit/base';
import type { Wording } from '@reknit/base/codes';
import type { ProcessIdentity, ProcessState } from '@reknit/runtime';
import type { Action, ActOutcome, DataLoss, Foresight, Hook, Order, Policy } from './actions.js';
import type { Answer, Check } from './check.js';
import type { ClientEvidence } from './client-evidence.js';
import type { ConnectOutcome, ContextFacts, Effort, ExitMark, ExitStatus, HealthOutcome, Vitals } from './facts.js';
import type { Boot, Incident } from './incident.js';
import type { Measures } from './measures.js';
import type { HasOwners } from './owner.js';
import type { Examination, ExaminationRequest, OutgoingConnection, SubjectNotice, Traffic } from './root-cause.js';
import type { Signal } from './signal.js';

export interface Probe {
  readonly connect: ConnectOutcome;
  readonly health: HealthOutcome;
  /** This is present if the subject reports its vitals. */
  readonly vitals?: Vitals;
  /** True if the subject was not asked, and this is only the kernel's view of its process. */
  readonly isKernelState?: true;
}

export interface Seen {
  /** The source that it was read from, e.g. `wchan`. */
  readonly source: string;
  readonly text: string;
}

export interface ProcessEnd {
  /** This is undefined if this process was not the parent. */
  readonly exit: ExitStatus | undefined;
  /** The source that reported the exit first. */
  readonly source: 'kernel exit notice';
  /** Somebody has asked its owner to end it. The process may still be on its way out. */
  readonly isRequested?: boolean;
}

/** 'still-there' means that the kernel got the signal but has not ended the process in time. */
export type FenceOutcome = 'gone' | 'still-there';

export type StopOutcome = 'terminated' | 'killed' | 'already-gone' | 'still-there';

export interface HookOutcome {
  readonly ok: boolean;
  /** How the command ended and its last words, without secrets. */
  readonly detail: string;
}

export interface OpenFiles {
  readonly paths: readonly string[];
  /** False if it has no process, or one that cannot be inspected. */
  readonly isComplete: boolean;
}

/** Starts, probes and ends the processes of subjects. */
export interface DriverCore {
  /** The engine reads it when it starts, and again at `Engine.refreshSubjects`. */
  readonly subjects: readonly string[];
  /** The member's address for the store client. */
  endpoint(subject: string): string;
  /** Returns the kernel's view of the process without waiting. */
  state(process: ProcessIdentity): ProcessState;
  /**
   * @param token marks the process, so that a caller that lost the result can find it again with `findLaunched`
   * @param onEnd is called once, when the process is gone
   * @throws if it cannot be started at all
   */
  start(subject: string, token: string, onEnd: (end: ProcessEnd) => void): ProcessIdentity;
  /** Watches a process that someone else started. The returned function ends the watch. */
  watch(subject: string, process: ProcessIdentity, onEnd: (end: ProcessEnd) => void): () => void;
  /** Returns the authenticated boot that serves on the subject's port, or undefined if nobody answers as this subject. */
  identify(subject: string, timeoutMs: Millis): Promise<Boot | undefined>;
  probe(subject: string, timeoutMs: Millis): Promise<Probe>;
  /** Ends it by force. Resolves once the kernel confirms the end, or the time is up. */
  fence(subject: string, process: ProcessIdentity, withinMs: Millis): Promise<FenceOutcome>;
  /** Asks it to exit, and kills it after the grace period. */
  stop(subject: string, process: ProcessIdentity, graceMs: Millis): Promise<StopOutcome>;
}

/** Finds processes that the engine has no record of. */
export interface FindsProcesses {
  /** The living process that was started with this token, where the platform can tell. */
  findLaunched(subject: string, token: string): ProcessIdentity | undefined;
  /** Returns the living process that the subject is declared to observe, whether it answers or not. Somebody else started it. */
  observed(subject: string): ProcessIdentity | undefined;
}

/** Explains what a subject does, or why it ended. */
export interface Inspects {
  /** Returns why its next start is certain to fail. A process that still answers is not stopped for a restart then. */
  whyNotStartable(subject: string): string | undefined;
  /** Returns why `identify` last found its current process not ready, without secrets. */
  whyNotReady(subject: string): string | undefined;
  /** Returns why its probe proves nothing at present, although it has not failed. */
  whyUnchecked(subject: string): string | undefined;
  /** Returns what is wrong with a process that serves, and that no repair may touch for it. */
  whyImpaired(subject: string): Wording | undefined;
  /** Returns the mark that the last boot left if it exited by itself. */
  exitMark(subject: string): ExitMark | undefined;
  /** Returns the most informative of its last log lines, shortened. */
  lastWords(subject: string): string | undefined;
  /** Returns its last log lines for people, without secrets. */
  lastLines(subject: string): readonly string[];
  /** Returns undefined if the platform cannot tell. The caller fills in `at`. */
  effort(process: ProcessIdentity): Omit<Effort, 'at'> | undefined;
  /**
   * Captures the outside view of a living process for people, before it is lost with the process. It never waits for the
   * process.
   */
  look(process: ProcessIdentity): readonly Seen[];
}

/** Finds root causes. */
export interface Examines {
  /**
   * Reads the subject's log, the state of the system and its history. It changes nothing, never rejects, and takes 3 s at most.
   * Await it before a living process is ended. After an exit, call it before the next start and do not wait for it.
   * @returns undefined, at once, if this subject cannot be examined
   */
  examine(subject: string, request: ExaminationRequest): Promise<Examination> | undefined;
  /** Returns its present notices, without any I/O. */
  notices(subject: string): readonly SubjectNotice[];
  /** Returns what each source has last seen of its clients, without any I/O. */
  clientEvidence(subject: string): readonly ClientEvidence[];
  /** Returns what it has seen in this span, without any I/O. Without an end the span goes on, and its first seconds are watched closely. */
  measure(subject: string, from: number, until?: number): Measures | undefined;
  /** Returns the connections that it was seen to have, without any I/O. */
  traffic(subject: string): Traffic | undefined;
  /** Reads the connections that it has now. Calls for several subjects in one turn share the work. */
  connections(subject: string): Promise<readonly OutgoingConnection[]> | undefined;
}

/** Has detectors of its own. */
export interface Detects {
  /**
   * Passes on the reports that the subject sends by itself, one every `everyMs`. Each counts as the answer to a probe, and the
   * engine probes only while they stay away. Returns a function that stops them.
   */
  follow(subject: string, everyMs: Millis, onReport: (report: Probe) => void): (() => void) | undefined;
  /** Returns the newest signal of each of its detectors. */
  signals(subject: string): readonly Signal[];
  /** Returns what its current process found out at start-up about how the previous one ended. That is no current fault. */
  inherited(subject: string): readonly Signal[];
  /** Returns further facts that only the driver can know. */
  surroundings(subject: string): Partial<ContextFacts>;
}

/** Chooses and extends the checks that follow a repair. */
export interface Verifies {
  /** Returns the checks that make sense for this subject, or undefined for those of each fault class. */
  checks(subject: string): ReadonlySet<Check> | undefined;
  /** The component's own verification. */
  verify(subject: string, timeoutMs: Millis): Promise<Answer>;
}

/** Repairs beyond starting and ending a process. */
export interface Repairs {
  /**
   * Returns the actions that it offers for this subject apart from start, stop and fence. If `restart` is among them, the engine
   * orders that as one action, and never ends the process itself.
   */
  actions(subject: string): ReadonlySet<Action>;
  /** Carries out one action. It must be idempotent: when called again after an unknown outcome, it first checks what was done. */
  act(subject: string, action: Action, order: Order): Promise<ActOutcome>;
  /** Predicts the effect of an irreversible action, or returns undefined if it has nothing to add to the plan. */
  foresee(subject: string, action: Action): Promise<Foresight | undefined>;
}

/** Knows what was declared for a subject. */
export interface HasPolicies {
  /** Returns the subject's declared policy. */
  policy(subject: string): Policy | undefined;
  /** Runs one of the commands that `Policy.hooks` lists, within a time limit of the driver's. It may be asked twice for one event. */
  hook(subject: string, hook: Hook, incident: Incident | undefined): Promise<HookOutcome>;
}

/** Has subjects that move between hosts. */
export interface Relocates {
  /** Works like `identify` for a subject that another agent owns, at the given address. */
  identifyAt(subject: string, endpoint: string, timeoutMs: Millis): Promise<Boot | undefined>;
  /** Returns why it cannot run on this machine now, though it could on others, or undefined if there is room. */
  roomFor(subject: string): Promise<string | undefined>;
  /** Reads the files of this machine in which it keeps data now. Returns undefined if its files never hold it on its host. */
  openFiles(subject: string): Promise<OpenFiles> | undefined;
  /** Prepares the first start on this machine of a subject that ran on another one. Like `act`, it must be idempotent. */
  settle(subject: string, order: Order): Promise<ActOutcome>;
}

/** Has subjects that vote in a group. */
export interface HasQuorum {
  /**
   * Returns why it must never run again with its current data, e.g. after its removal from the cluster, or undefined if
   * it may.
   */
  retired(subject: string): string | undefined;
  /**
   * Returns why its group would lack a majority without it, or undefined if it would not. It asks the members of other
   * agents.
   */
  lackWithout(subject: string): Promise<string | undefined>;
  /** Returns what would be lost with its data, or undefined if its peers have all of them. It may be down. */
  lossWithout(subject: string): Promise<DataLoss | undefined>;
}

export interface DriverAbilities
  extends FindsProcesses,
    Inspects,
    Examines,
    Detects,
    Verifies,
    Repairs,
    HasPolicies,
    Relocates,
    HasOwners,
    HasQuorum {}

export interface Driver extends DriverCore, Partial<DriverAbilities> {}

/** A driver whose missing abilities are filled in with their defaults. */
export interface CompleteDriver extends DriverCore, DriverAbilities {}
