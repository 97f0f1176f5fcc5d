// How the engine reaches what it heals. A driver acts on named subjects and knows nothing of incidents; it never
// decides. One driver instance serves all its subjects on one machine.
import type { Millis } from '@reknit/base';
import type { ProcessIdentity, ProcessState } from '@reknit/runtime';
import type { ConnectOutcome, Effort, ExitMark, ExitStatus, HealthOutcome, Surroundings, Vitals } from './detect/facts.js';
import type { Signal } from './detect/signal.js';
import type { Boot, Incident } from './incidents/incident.js';
import type { Action, ActOutcome, Foresight, Hook, Order, Policy } from './recover/actions.js';
import type { Check } from './verify/check.js';
import type { Answer } from './verify/checks.js';

export interface Probe {
  readonly connect: ConnectOutcome;
  readonly health: HealthOutcome;
  /** Where the subject tells. */
  readonly vitals?: Vitals;
  /** Nothing was asked of the subject: this only says how the kernel sees its process. */
  readonly isKernelState?: true;
}

export interface Seen {
  /** Where it was read, e.g. `wchan`. */
  readonly source: string;
  readonly text: string;
}

export interface ProcessEnd {
  /** Undefined when this process was not the parent. */
  readonly exit: ExitStatus | undefined;
  /** What told it first. */
  readonly source: 'kernel exit notice';
}

/** 'still-there': the kernel has the signal, and has not ended the process in time. */
export type FenceOutcome = 'gone' | 'still-there';

export type StopOutcome = 'terminated' | 'killed' | 'already-gone' | 'still-there';

export interface HookOutcome {
  readonly ok: boolean;
  /** How the command ended and its last words, without secrets. */
  readonly detail: string;
}

/** Starts, finds and ends the processes of subjects. */
export interface ProcessControl {
  /** The engine reads it when it starts, and again at `Engine.refreshSubjects`. */
  readonly subjects: readonly string[];
  /** The kernel's word, at once. */
  state(process: ProcessIdentity): ProcessState;
  /**
   * @param token marks the process, so that whoever lost the answer can find it again by `findLaunched`
   * @param onEnd once, when the process is gone
   * @throws when it cannot be started at all
   */
  start(subject: string, token: string, onEnd: (end: ProcessEnd) => void): ProcessIdentity;
  /** Watches a process that someone else started. The result ends the watch. */
  watch(subject: string, process: ProcessIdentity, onEnd: (end: ProcessEnd) => void): () => void;
  /** The living process that was started with this token, where the platform can tell. */
  findLaunched(subject: string, token: string): ProcessIdentity | undefined;
  /** Somebody else's living process that this subject is, by its declaration: whether it answers or not. */
  observed?(subject: string): ProcessIdentity | undefined;
  /** Ends it by force. Resolves once the kernel confirms the end, or the time is up. */
  fence(subject: string, process: ProcessIdentity, withinMs: Millis): Promise<FenceOutcome>;
  /** Asks it to end, and ends it after the grace. */
  stop(subject: string, process: ProcessIdentity, graceMs: Millis): Promise<StopOutcome>;
  /** Why it must never run again from what it has, e.g. because it was taken out of its cluster; undefined when it may. */
  retired(subject: string): string | undefined;
  /** Why it cannot be run on this machine now, though it could on others; undefined: there is room. */
  roomFor?(subject: string): Promise<string | undefined>;
  /** What is declared for it; absent: the defaults. */
  policy?(subject: string): Policy | undefined;
}

/** Looks at subjects, and changes nothing. */
export interface Observation {
  /** The member's address for the store client. */
  endpoint(subject: string): string;
  /** Authenticated: who serves on the subject's port now. Undefined when nobody answers, or not as this subject. */
  identify(subject: string, timeoutMs: Millis): Promise<Boot | undefined>;
  /** Why `identify` last found its present life not ready, without secrets. */
  whyNotReady?(subject: string): string | undefined;
  /** As `identify`, of a subject that others own, at its address. */
  identifyAt(subject: string, endpoint: string, timeoutMs: Millis): Promise<Boot | undefined>;
  probe(subject: string, timeoutMs: Millis): Promise<Probe>;
  /** What the last boot left behind when it ended by itself. */
  exitMark(subject: string): ExitMark | undefined;
  /** Of what it logged last the line that says most, shortened. */
  lastWords(subject: string): string | undefined;
  /** What it logged last, for people, without secrets; absent: its log is found elsewhere. */
  lastLines?(subject: string): readonly string[];
  /** Undefined where the platform cannot tell. `at` is left to the caller. */
  effort(process: ProcessIdentity): Omit<Effort, 'at'> | undefined;
  /** What can be seen of a living process from outside, for people: it is lost with the process. Never waits for it. */
  look(process: ProcessIdentity): readonly Seen[];
  /** Which checks make sense for this subject; absent: all. */
  checks?(subject: string): ReadonlySet<Check>;
  /** The component's own verification. */
  verify?(subject: string, timeoutMs: Millis): Promise<Answer>;
  /** Why its group would lack a majority without it, by the word of those in the care of other agents; undefined: it would not. */
  lackWithout?(subject: string): Promise<string | undefined>;
  /** What its detectors say now, the newest of each. */
  signals?(subject: string): readonly Signal[];
  /** What its present life found, when it began, of how the one before had ended. Nothing is wrong with it for that. */
  inherited?(subject: string): readonly Signal[];
  /** What beside them only the driver can know. */
  surroundings?(subject: string): Partial<Surroundings>;
}

/** Repairs beyond starting and ending a process. All are optional. */
export interface Actions {
  /** What it can do for this subject beside start, stop and fence; absent: nothing. */
  actions?(subject: string): ReadonlySet<Action>;
  /** Carries out one action. Idempotent: called again after an unknown outcome it finds out first. */
  act?(subject: string, action: Action, order: Order): Promise<ActOutcome>;
  /** Of an act that cannot be undone; undefined where it has nothing to say beyond the plan. */
  foresee?(subject: string, action: Action): Promise<Foresight | undefined>;
  /** It ran on another machine: what has to be done before its first start on this one. Idempotent, as `act`; absent: nothing. */
  settle?(subject: string, order: Order): Promise<ActOutcome>;
  /** Runs one of the commands that `Policy.hooks` lists, within a time limit of the driver's. It may be asked twice for one event. */
  hook?(subject: string, hook: Hook, incident: Incident | undefined): Promise<HookOutcome>;
}

export interface Driver extends ProcessControl, Observation, Actions {}
