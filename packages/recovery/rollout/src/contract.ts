// The inputs, the view and the effects of the rollout machine. The rules for their order stand in machine.ts.
import type { Millis } from '@reknit/base';
import type { Cover, PlannedStop } from '@reknit/fleet';
import type { EngineStatus } from '@reknit/health';
import type { Incident, ProcessEnd, Run, StopOutcome } from '@reknit/model';
import type { ComponentRules, Declaration, InstanceFacts, RolloutSettings } from './components.js';
import type { Change, FleetRecord, Rollout, RolloutRecord, Stamp, Step } from './record.js';

export interface ApplyRequest<Declared extends Declaration = Declaration> {
  readonly declaration: Declared;
  readonly by: string;
  readonly code?: Rollout['code'];
  /** With `instances`, instances are only added and removed, and the remaining ones are left as they are. */
  readonly scope: 'everything' | 'instances';
  readonly dryRun: boolean;
  /** The revision that the declaration was derived from. It is refused if another one is in force. */
  readonly basedOn?: number;
  /** The databases that may give up what does not replicate. */
  readonly confirm?: readonly string[] | undefined;
}

export interface RestartRequest extends Pick<ApplyRequest, 'by' | 'confirm'> {
  readonly component: string;
  /** It is to be no revision. The answer has no rollout if it has to be one, because it would deploy edited files. */
  readonly isOrder?: boolean | undefined;
}

export interface ApplyAnswer {
  readonly changes: readonly Change[];
  /** The ports that it needs and that no instance has now. */
  readonly newPorts: readonly { readonly subject: string; readonly port: number }[];
  /** The revision of the declaration that is in force. */
  readonly revision: number;
  /** This is absent for a dry run, or if there is nothing to do. */
  readonly rollout?: Rollout;
  /** What a dry run foresees. An agent of 0.7.0 does not say. `hindrance` is why the change could not begin at this moment. */
  readonly preview?: { readonly steps: readonly Step[]; readonly hindrance?: string | undefined } | undefined;
}

export type Response = ApplyAnswer | { readonly refusal: string };

export type Exit =
  { readonly kind: 'ended'; readonly exit: ProcessEnd['exit'] } | { readonly kind: 'not-started'; readonly cause: string };

/** What the controller tells the machine of a host. `backAgoMs` says how long ago instances of any host came back. */
export type FleetInput =
  | {
      readonly kind: 'follow';
      readonly host: string;
      readonly fleet: FleetRecord;
      /** This is undefined if the host keeps its declaration. */
      readonly declaration: Declaration | undefined;
      readonly catchesUp: boolean;
      readonly backAgoMs: Readonly<Record<string, Millis>>;
    }
  | { readonly kind: 'attempt'; readonly stamp: Stamp; readonly backAgoMs: Readonly<Record<string, Millis>> }
  | { readonly kind: 'progress'; readonly stamp: Stamp; readonly progress: Progress };

export type Input =
  | FleetInput
  /** Tells the controller's machine the outcome of the current step. */
  | { readonly kind: 'finished'; readonly step: Step }
  /** The agent has started, and its engine has looked for every subject. */
  | { readonly kind: 'resume' }
  | { readonly kind: 'apply'; readonly request: ApplyRequest }
  /** Makes a revision of what the engine has gone back to. It is answered like `apply`. */
  | {
      readonly kind: 'fall-back';
      readonly declaration: Declaration;
      readonly changes: readonly Change[];
      readonly basedOn: number;
    }
  /** Restarts the instances of a component one by one. */
  | ({ readonly kind: 'restart' } & RestartRequest)
  /** Ends the rollout that is under way, and restores the previous declaration if there is one. */
  | { readonly kind: 'cancel'; readonly by: string }
  /** The record of the deploys has changed. Only the machine of a component's restarts gets this. */
  | { readonly kind: 'deploy' }
  /** Another machine of this host has undrained the instance. */
  | { readonly kind: 'undrained'; readonly subject: string }
  | { readonly kind: 'exit'; readonly subject: string; readonly exit: Exit }
  /** A process that was asked to stop has outlasted its grace. */
  | { readonly kind: 'killed'; readonly subject: string }
  | { readonly kind: 'answer'; readonly id: number; readonly result: Results[keyof Results] }
  /** The command, or the decision that followed its answer, has thrown. */
  | { readonly kind: 'error'; readonly message: string }
  /** Everything is about to be stopped: the rollout ends for good, and no other one begins. */
  | { readonly kind: 'interrupt' }
  /** The agent ends; the next one goes on. */
  | { readonly kind: 'end' };

/** What the other machines are doing: the restarts as the deploys see them, or the deploys as a component's restarts see them. */
export interface Beside {
  /** Their current steps. */
  readonly steps: readonly Step[];
  /** The instances that they have left drained. */
  readonly drained: readonly string[];
  /** The declaration in force. Only the machine of restarts gets this and the following. */
  readonly declaration?: Declaration;
  /** The deploy under way, if it has steps for the component. */
  readonly deploy?: Rollout | undefined;
  /** Returns the run of a job that this order has started. */
  runOf?(order: Rollout, subject: string): Run | undefined;
}

/** The world at the moment of one input. */
export interface RolloutView {
  readonly now: Millis;
  /** The soak time for components that declare none. */
  readonly soakMs: Millis;
  readonly rules: ComponentRules;
  /** This host is one of several. */
  readonly isInFleet?: boolean | undefined;
  status(): EngineStatus;
  instances(): InstanceFacts;
  readonly beside?: Beside | undefined;
  /** Only the controller's view has this. Its status and its instances are those of all hosts. */
  readonly fleet?: {
    /** What changes as each host sees it. */
    readonly changes: readonly Change[];
    restraintOn(subjects: readonly string[]): string | undefined;
  };
}

export type Command =
  /** Writes the record of a new rollout. Unlike `journal`, it must succeed. */
  | { readonly kind: 'commit'; readonly record: RolloutRecord; readonly answer: ApplyAnswer }
  /** The driver and the engine learn of a new declaration, and forget the instances that were removed. */
  | { readonly kind: 'declare'; readonly declaration: Declaration | undefined; readonly forget: readonly string[] }
  | { readonly kind: 'wait'; readonly forMs: Millis; readonly for: 'instance' | 'restraint' }
  | ({ readonly kind: 'remove'; readonly subject: string; readonly by: string } & Guarded)
  | ({ readonly kind: 'stop'; readonly subject: string; readonly by: string; readonly forMs: Millis } & Guarded)
  | ({
      readonly kind: 'restart' | 'reload';
      readonly subject: string;
      readonly by: string;
      readonly ifRefused: 'fail' | 'stop-first' | 'go-on';
      /** The dependants of a job wait for this run, as they do for its first. */
      readonly holdsDependants?: boolean;
    } & Guarded)
  /** A running database takes up its declared settings. */
  | { readonly kind: 'reconfigure'; readonly subject: string }
  | { readonly kind: 'switchover'; readonly component: string; readonly by: string; readonly acceptsLoss?: true }
  | { readonly kind: 'check'; readonly subject: string; readonly for: 'drain' | 'stop' }
  | { readonly kind: 'probe'; readonly subject: string }
  /** Asks what the guard would say. */
  | ({ readonly kind: 'guard' } & PlannedStop)
  | { readonly kind: 'drain' | 'undrain'; readonly subject: string; readonly settings: RolloutSettings }
  /** It passes if that many requests in a row do. */
  | { readonly kind: 'probe-proxy'; readonly subject: string; readonly settings: RolloutSettings; readonly times: number };

/** With this the command passes the guard, and may be answered with `Awaited`. */
type Guarded = { readonly stop?: PlannedStop | undefined };
/** The instances of which one has to serve first. */
type Awaited = Pick<Cover, 'awaited'>;
type Failed = { readonly failure: string };

export interface Results {
  readonly commit: Failed | undefined;
  readonly declare: undefined;
  readonly wait: undefined;
  readonly remove: StopOutcome | Awaited | undefined;
  readonly stop: Awaited | undefined;
  readonly restart: Failed | Awaited | { readonly incident: Incident };
  readonly reload: Results['restart'];
  readonly reconfigure: Failed | 'done' | 'needs-restart';
  readonly switchover: Failed | undefined;
  readonly check: Failed | undefined;
  readonly probe: Failed | undefined;
  readonly guard: Cover;
  readonly drain: Failed | undefined;
  readonly undrain: Failed | undefined;
  readonly 'probe-proxy': Failed | undefined;
}

/** What the current step is doing. It is not durable. */
export interface Progress {
  /** Why the rollout stands still: a pause, or the kill switch. */
  readonly restraint?: string | undefined;
  /** What the step waits for otherwise. It completes the words "waiting for". */
  readonly waitingFor?: string | undefined;
  /** Its deadline, as the time from now after which it ends unless something moves on. */
  readonly leftMs?: Millis | undefined;
  /** It waits for the pause after another instance, and has not touched its own yet. */
  readonly isPausing?: true | undefined;
}

/** A deadline that moves by less than this is no news. */
export const DEADLINE_STEP_MS: Millis = 5000;

/** A command with its result. */
export type Answered<Kind extends Command['kind'] = Command['kind']> = {
  [Each in Kind]: Command & { readonly kind: Each; readonly result: Results[Each] };
}[Kind];

export type Effect =
  /** Writes the record durably. On a full disk the rollout goes on: a broken program must not stay because of that. */
  | { readonly kind: 'journal'; readonly record: RolloutRecord }
  | { readonly kind: 'publish'; readonly record: RolloutRecord; readonly progress: Progress }
  | { readonly kind: 'log'; readonly level: 'info' | 'warn' | 'error'; readonly text: string; readonly subject?: string }
  | { readonly kind: 'respond'; readonly response: Response }
  | { readonly kind: 'command'; readonly id: number; readonly command: Command };
