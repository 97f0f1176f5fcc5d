// The vocabulary between a supervisor and its executor: states, inputs, effects and the view. The rules that bind the two stand at
// the top of ../supervisor.ts.

import type { Millis } from '@reknit/base';
import type { Coded } from '@reknit/base/codes';
import type { GuardedStop, Objection, PlannedStop } from '@reknit/fleet';
import type {
  Action,
  ActOutcome,
  Answer,
  BaseFact,
  Boot,
  Check,
  DataLoss,
  Diagnosis,
  Examination,
  ExaminationRequest,
  Facts,
  FenceOutcome,
  Foresight,
  Hook,
  HookOutcome,
  Incident,
  IncidentOpening,
  Mender,
  OwnerReport,
  PlannedStopMark,
  Policy,
  ProcessEnd,
  RootCause,
  Seen,
  Signal,
  Silence,
  StepRun,
  StopOutcome,
  SubjectEntry,
  SubjectMemory,
} from '@reknit/model';
import type { Asker, HostView, ReasonKind, StepMove, VerificationOutcome } from '@reknit/repair';
import type { SkippedJob, StartCause } from '@reknit/rollout';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Role } from '../role.js';
import type { EngineSettings } from '../settings.js';

/** Where one subject stands. The kinds are the words that `status --json` shows. All times are in the agent's stamp. */
export type State =
  | { readonly kind: 'new' }
  /** A new agent looks for what its predecessor left. */
  | { readonly kind: 'looking' }
  /** The process has ended, and what follows is being worked out. */
  | { readonly kind: 'diagnosing' }
  /** The back-off before the next start runs. */
  | { readonly kind: 'waiting'; readonly until: number }
  | Launching
  | Starting
  | Living
  /** It is being ended by force. No other process may start before the kernel confirms the end of this one. */
  | { readonly kind: 'fencing'; readonly process: ProcessIdentity }
  /** It is asked to end. Afterwards it stays down (`park`), or the work that it was stopped for goes on. */
  | { readonly kind: 'stopping'; readonly process: ProcessIdentity; readonly next: 'park' | 'go-on' }
  /** It is down while its driver carries out an action. */
  | { readonly kind: 'acting' }
  | Down
  /** This agent no longer supervises it. */
  | { readonly kind: 'released' };

/** The intent to start is durable. Hooks run now, and the driver is asked once more whether somebody else has started it. */
export interface Launching {
  readonly kind: 'launching';
  readonly token: string;
  readonly by: Mender;
  readonly asker: Asker;
  readonly mayEnd: boolean;
}

/** A process exists and has not proven itself yet. A one-shot job stays here until it exits. */
export interface Starting {
  readonly kind: 'starting';
  readonly process: ProcessIdentity;
  readonly by: Mender;
  readonly since: number;
  /** Whether it is ended and started again when it exceeds its start limit. */
  readonly mayEnd: boolean;
  /** The text that a human was told when it exceeded the limit. */
  readonly overdue?: string;
}

export interface Living {
  readonly kind: 'living';
  readonly boot: Boot;
  readonly since: number;
  /** The last judgement of it was silent or ill. */
  readonly isUnwell: boolean;
  readonly investigatedAt: number;
  /** The last inaction that was reported, so that it is reported once. */
  readonly told: string;
}

/** It is down and left so. It is looked at now and then, because somebody may start it by hand. */
export interface Down extends Coded {
  /**
   * In order, the kinds mean: stopped on purpose, forbidden to start, given up after a page, removed from its cluster,
   * running on another host, and exited for good.
   */
  readonly kind: 'parked' | 'held' | 'halted' | 'retired' | 'elsewhere' | 'finished';
  readonly reason: string;
  /** It had finished when it was parked. */
  readonly wasFinished?: true;
  /** The time at which a halted subject is started again. */
  readonly until?: number;
  /** Present if a step of the ladder is held back, and not a start. It is decided anew when its first reason changes. */
  readonly heldStep?: { readonly wanted: WantedStep; readonly firstReason: ReasonKind | undefined };
}

export interface WantedStep {
  readonly action: Action;
  /** The newest diagnosis, which the incident may not have yet. */
  readonly diagnosis: Diagnosis | undefined;
  readonly lacksQuorum?: boolean;
  /** What the step would lose, and when the driver said so. */
  readonly loss?: (DataLoss & { readonly at: number }) | undefined;
  /** The objection of the guard, and when it was last made. */
  readonly lastServing?: (NonNullable<HostView['lastServing']> & { readonly at: number }) | undefined;
}

export const discardsData = (orderKind: string | undefined): boolean => orderKind === 'repair' || orderKind === 'replace';

export type Input =
  /** The agent starts. `incident` is the one that its predecessor did not close. */
  | { readonly kind: 'begin'; readonly incident: Incident | undefined }
  | { readonly kind: 'exit'; readonly process: ProcessIdentity; readonly end: ProcessEnd }
  | { readonly kind: 'health'; readonly process: ProcessIdentity; readonly judgement: Judgement }
  | { readonly kind: 'answer'; readonly id: number; readonly result: Results[keyof Results] }
  /** One check of the verification with this id has answered. */
  | { readonly kind: 'progress'; readonly id: number; readonly check: Check; readonly answer: Answer }
  /** The driver has looked for the root cause of this incident. */
  | { readonly kind: 'examined'; readonly incident: string; readonly examination: Examination }
  | { readonly kind: 'observed'; readonly incident: string; readonly facts: readonly BaseFact[] }
  | { readonly kind: 'traced'; readonly incident: string; readonly cause: RootCause }
  /** Each order gets exactly one `respond` effect with its request number. */
  | { readonly kind: 'order'; readonly request: number; readonly order: OperatorOrder }
  /** From now on it is neither repaired nor started, and its exit counts as asked for. No signal is sent yet. */
  | { readonly kind: 'announce-stop'; readonly mark: PlannedStopMark }
  /** It is to run on this host. `incident` is the one that another host has begun. */
  | { readonly kind: 'arrive'; readonly incident: Incident | undefined }
  /** It must not run on this host. `now` means by force, because another host may start it soon. */
  | { readonly kind: 'leave'; readonly reason: string; readonly how: 'in order' | 'now' | 'fence' }
  /** The store has a further copy of its incident, written by the controller. */
  | { readonly kind: 'further'; readonly incident: Incident }
  /** It is no longer declared, and has been stopped. */
  | { readonly kind: 'forget' }
  /** The agent ends, and the process lives on. */
  | { readonly kind: 'release' };

/** The health monitor's judgement of a living process. */
export type Judgement =
  /** It was heard, and nothing is held against it. */
  | { readonly kind: 'well'; readonly wasSuspected: boolean }
  /** It is silent if the facts have a silence, and otherwise ill. This comes at every round. */
  | { readonly kind: 'suspect'; readonly facts: Facts }
  /** It has become slow, or is no longer slow. Nothing is done about that. */
  | { readonly kind: 'speed'; readonly slowness: string | undefined };

export type OperatorOrder =
  | RepairOrder
  | Approval
  | { readonly kind: 'reject'; readonly id: string; readonly answering: Answering; readonly reason: string }
  | { readonly kind: 'acknowledge'; readonly id: string; readonly by: string }
  | { readonly kind: 'stop'; readonly mark: PlannedStopMark };

export interface RepairOrder {
  readonly kind: Exclude<NonNullable<Incident['request']>['action'], 'switchover'>;
  readonly by: string;
  /** It is carried out even if it costs the majority, or if the next start is bound to fail. */
  readonly force: boolean;
  /** A job runs as if for the first time: its dependants wait for it, and it is retried until it succeeds. */
  readonly holdsDependants?: boolean | undefined;
  /** A rollout knows better than the declaration in force what has to serve meanwhile. */
  readonly stop?: PlannedStop | undefined;
}

export interface Approval {
  readonly kind: 'approve';
  readonly id: string;
  readonly answering: Answering;
}

export interface Answering {
  readonly by: string;
  /** Names the plan that the operator has seen. Only a rejection may do without, because nothing is done after it. */
  readonly fingerprint?: string;
}

/** An order that waits for the answer to a command. */
export interface Pending<Order> {
  readonly request: number;
  readonly order: Order;
}

export type Response =
  | { readonly kind: 'accepted'; readonly incident: Incident }
  | { readonly kind: 'stopped'; readonly outcome: StopOutcome }
  | { readonly kind: 'refused'; readonly reason: string }
  | { readonly kind: 'held'; readonly objection: Objection };

export type Effect =
  | { readonly kind: 'journal'; readonly entry: SubjectEntry | { readonly kind: 'handed-over'; readonly id: string } }
  /** Makes the journal durable, where a record must outlast a power cut though no change follows at once. */
  | { readonly kind: 'sync' }
  /** The incident is journalled, told, and sent to the store. */
  | ({
      readonly kind: 'publish';
      readonly incident: Incident;
      readonly change: 'phase' | 'progress';
      readonly text: string;
    } & Coded)
  /** A decision, kept for `why`. */
  | { readonly kind: 'tell'; readonly text: string }
  | { readonly kind: 'respond'; readonly request: number; readonly response: Response }
  /** Asks for the group's repair lock, or gives it back. The view tells who holds it. */
  | { readonly kind: 'lock' | 'unlock' }
  | { readonly kind: 'suspend-accusations'; readonly until: number }
  /** Has the end of a process, or a start that made none, examined. Nothing waits for that. */
  | { readonly kind: 'examine'; readonly end: Pick<ExaminationRequest, 'exit' | 'startError'> }
  /** Has it checked whether the exit code 0 of a finished program hides a crash. */
  | { readonly kind: 'examine-finish' }
  /** Follows an incident that has gone to another host. */
  | { readonly kind: 'relay'; readonly incident: Incident }
  /** The command is carried out after the delay, and answered by an `answer` input with its id. */
  | { readonly kind: 'command'; readonly id: number; readonly command: Command; readonly delayMs: Millis };

/** `for` and the fields beside it tell the supervisor what the answer is for. The executor does not read them. */
export type Command = Change | Question;

/** The records that each of these commands rests on are durable before it is carried out. */
export type Change =
  | { readonly kind: 'start'; readonly token: string }
  | { readonly kind: 'stop' | 'fence'; readonly process: ProcessIdentity; readonly for: 'step' | 'move' | 'nothing' }
  | { readonly kind: 'stop'; readonly process: ProcessIdentity; readonly for: 'order'; readonly request: number }
  /** A fence of what another host may start. It does not wait for the journal's disk. */
  | { readonly kind: 'evict'; readonly process: ProcessIdentity; readonly for: 'move' | 'nothing' }
  /** An action of the driver, or a move to another host. */
  | {
      readonly kind: 'act';
      readonly run: StepRun;
      readonly incident: Incident;
      readonly asker: Asker;
      readonly isRiskKnown?: true;
    }
  | ({ readonly kind: 'hook'; readonly incident: Incident | undefined } & HookPurpose);

type HookPurpose =
  | { readonly hook: Exclude<Hook, 'check'> }
  | { readonly hook: 'check'; readonly for: 'step'; readonly move: StepMove; readonly diagnosis: Diagnosis | undefined }
  | { readonly hook: 'check'; readonly for: 'trial' }
  | ({ readonly hook: 'check'; readonly for: 'order' } & Pending<RepairOrder>);

export type Question =
  /** Does a process of it live, whoever has started it? `search` also asks whether the known one still answers. */
  | { readonly kind: 'search' }
  | { readonly kind: 'find'; readonly run: StepRun; readonly isResumed: boolean }
  /** Answered once the owner's report has changed, or the time is up. */
  | { readonly kind: 'await-owner'; readonly version: number; readonly withinMs: Millis }
  /** Which process proves that it is this subject? */
  | { readonly kind: 'identify'; readonly for: 'before-start' | 'start' | 'ready' | 'down' }
  | { readonly kind: 'identify'; readonly for: 'diagnosis'; readonly diagnosis: Diagnosis }
  | ({ readonly kind: 'investigate'; readonly patient: Patient; readonly silence?: Silence | undefined } & InvestigationPurpose)
  /** The controller's epoch, read through a quorum. */
  | { readonly kind: 'epoch'; readonly move: StepMove }
  /** Answered by `progress` inputs, and then by its outcome. */
  | { readonly kind: 'verify'; readonly boot: Boot; readonly incident: Incident }
  /** Answered once the store serves its clients. */
  | { readonly kind: 'await-service' }
  /** Predicts the cost of an irreversible action. */
  | { readonly kind: 'foresee'; readonly action: Action; readonly for: 'plan' }
  | ({ readonly kind: 'foresee'; readonly action: Action; readonly for: 'approval' } & Pending<Approval>)
  /** Takes the repair lock, and asks whether the other voters can spare this one. */
  | ({ readonly kind: 'ask-voters' } & Pending<RepairOrder>)
  /** Takes the instance out of its proxies. It returns to them unless the step that gets the consent begins its stop. */
  | ({ readonly kind: 'guard'; readonly stop: GuardedStop } & GuardPurpose)
  /** Answered after its delay. */
  | { readonly kind: 'wait'; readonly for: 'back-off' | 'verification' | 'held-order' | 'trial' }
  | { readonly kind: 'wait'; readonly for: 'retry' | 'busy'; readonly run: StepRun; readonly detail: string };

type GuardPurpose =
  | { readonly for: 'step'; readonly move: StepMove; readonly epoch: number | undefined }
  | ({ readonly for: 'order'; readonly process: ProcessIdentity } & Pending<RepairOrder>);

type InvestigationPurpose =
  | { readonly for: 'exit' | 'health' }
  | { readonly for: 'failed-retry'; readonly opening: Opening }
  | { readonly for: 'planned-stop'; readonly text: string }
  | { readonly for: 'restart'; readonly step: number }
  | { readonly for: 'failed-verification'; readonly reason: string }
  | ({ readonly for: 'approval' } & Pending<Approval>);

export type Patient = Omit<Incident['patient'], 'endpoint'>;
export type Opening = Pick<IncidentOpening, 'onset' | 'onsetSource' | 'alarm' | 'evidence' | 'patient'>;

export interface Found {
  readonly process: ProcessIdentity;
  /** Says who started it. */
  readonly by: Mender;
  /** Present if it is the boot that the journal knows, and it does not answer. */
  readonly silentBoot?: Boot;
}

/** The result of each kind of command. */
export interface Results {
  readonly start: { readonly process: ProcessIdentity } | { readonly refusal: string };
  readonly stop: StopOutcome;
  readonly fence: FenceOutcome;
  readonly evict: FenceOutcome;
  readonly act: ActOutcome;
  readonly hook: HookOutcome;
  readonly search: Found | undefined;
  readonly find: Found | undefined;
  readonly identify: Boot | undefined;
  readonly investigate: Diagnosis;
  readonly epoch: number | 'no-quorum' | DataLoss;
  readonly verify: VerificationOutcome;
  readonly 'await-service': undefined;
  readonly 'await-owner': undefined;
  readonly foresee: Foresight | undefined;
  /** Why they cannot spare it, or undefined. */
  readonly 'ask-voters': string | DataLoss | undefined;
  readonly guard: Objection | undefined;
  readonly wait: undefined;
}

/** A command of one of these kinds together with its result. */
export type Answered<Kind extends keyof Results = keyof Results> = {
  [Each in Kind]: Command & { readonly kind: Each; readonly result: Results[Each] };
}[Kind];

/** The data that a supervisor may read. It is made anew for each step and changes nothing. */
export interface SubjectView {
  /** The agent's stamp, which advances with the monotonic clock. */
  readonly now: number;
  readonly agentId: string;
  readonly observer: string;
  readonly settings: EngineSettings;
  readonly policy: Policy;
  /** The journal's memory of the subject before this step. */
  readonly memory: SubjectMemory;
  readonly endpoint: string;
  readonly role: Role;
  /** The agent shares its records with others, so actions beyond this host need a quorum. */
  readonly hasStore: boolean;
  /** The facts for `whyNot`, given what the step has made of state and memory so far. */
  hostView(state: State, memory: SubjectMemory): HostView;
  /** This part of the view costs the same however many subjects the host has. */
  examined(state: State): Pick<HostView, 'outsideCause' | 'findings'>;
  /** Returns undefined if it has no siblings, or fails its probes and so has no service to lose. */
  guardedStop(): PlannedStop | undefined;
  /** The others of its group on this host. */
  peers(): readonly { readonly isWell: boolean }[];
  /** Whether this incident of another subject is known and not closed. */
  isOpen(incident: string): boolean;
  /** Whether the journal has an incident with this id. */
  isRecorded(incident: string): boolean;

  /** A uniform number in [0, 1), and a text that no other start has. */
  random(): number;
  nonce(): string;

  isGone(process: ProcessIdentity): boolean;
  look(process: ProcessIdentity): readonly Seen[];
  retired(): string | undefined;
  owner(): OwnerReport | undefined;
  /** Returns when this process ended, if it has left an exit mark. */
  exitedAt(process: ProcessIdentity): number | undefined;
  lastWords(): string | undefined;
  lastLines(): readonly string[];
  whyNotStartable(): string | undefined;
  whyNotReady(): string | undefined;
  inherited(): readonly Signal[];
  /** Returns undefined if all checks apply. */
  checks(): ReadonlySet<Check> | undefined;
  driverCan(action: Action): boolean;

  /** This and `isIll` give the health monitor's judgement of the living process. */
  lastHeardAt(): number;
  isIll(): boolean;
  silence(): Silence | undefined;
  releaseOf(start: 'last' | 'next'): Incident['release'];
  /** Returns undefined if the engine may start this job by itself. */
  skippedJob(cause: StartCause): SkippedJob | undefined;
  /** Says whether the `first` examination of this failure is under way, or a `newer` one for its incident. */
  awaitedExamination(): 'first' | 'newer' | undefined;

  isMovable(): boolean;
  elsewhere(): string | undefined;
  /** Whether the fencing watchdog has killed this process, which is gone. */
  wasFenced(process: ProcessIdentity): boolean;
  /** The incident that it was last moved for. */
  movedFor(): string | undefined;
  canMove(incident: string | undefined, asker: Asker): boolean;
}

export function processOf(state: State): ProcessIdentity | undefined {
  if (state.kind === 'living') return state.boot.process;
  return 'process' in state ? state.process : undefined;
}

/** Leaves out what is not known. */
export const patientOf = ({ process, boot, exit }: { readonly [Key in keyof Patient]?: Patient[Key] | undefined }): Patient => ({
  ...(process === undefined ? {} : { process }),
  ...(boot === undefined ? {} : { boot }),
  ...(exit === undefined ? {} : { exit }),
});
