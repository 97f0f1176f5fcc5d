// The engine's actions, and the outcomes that a driver reports. A ladder is a list of rungs, mildest first. A rung is a
// list of actions that are carried out in order and then verified. A futile rung leads to the next one, and the last rung
// of every ladder pages a human.
//
// An action is only a name. The subject's driver knows how to carry it out, and the engine knows when and how often.
import type { Millis } from '@reknit/base';
import type { ProcessIdentity } from '@reknit/runtime';
import type { ReplicationSettings } from './replication-driver.js';

export const ACTIONS = [
  /** Waits, because the fault may end by itself. */
  'wait',
  /** Kills a silent process. Nothing is started before the kernel confirms its end. */
  'fence',
  /** Asks the process to exit. */
  'stop',
  /** Starts it. A living process is asked to exit first. */
  'restart',
  /** Gives up its leadership to any other member. */
  'step-down',
  /** Transfers its leadership to a healthy peer. */
  'hand-over',
  /** Drops old revisions to make room. */
  'compact',
  /** Raises or clears the store's alarm for a full disk. */
  'alarm',
  /** Sets its data aside and fetches them again from its peers. */
  'rebuild',
  /** Lets a spare take its place. */
  'replace',
  /** Moves it to another port or host. */
  'relocate',
  /** Revokes a lock whose holder is gone, identified by the lock's epoch. */
  'revoke-lock',
  /** Undoes the last change of its command or configuration. */
  'roll-back',
  /** Reduces its load. No built-in driver offers this, and plans leave it out unless the driver does. */
  'throttle',
  /** Lets the survivors continue after the majority is lost for good. It always needs an approval. */
  'unsafe-recover',
  /** Ignores this observer's accusations for a while, because it is sick itself. */
  'suspend-accusations',
  /** Runs a declared command. */
  'run',
  /** Makes it read its configuration again while it keeps serving. */
  'reload',
  /** Makes an instance of a database its primary. Only a failover does this, and no ladder. */
  'promote',
  /** Pages a human. */
  'page',
] as const;
export type Action = (typeof ACTIONS)[number];

export type Rung = readonly Action[];
export type Ladder = readonly Rung[];

/** Lists the actions in the order in which they would be carried out if every rung but the last were futile. */
export const actionsOf = (ladder: Ladder): readonly Action[] => ladder.flat();

/** How much the engine may do about a component. */
export type Mode =
  /** It says what it sees and would do. */
  | 'observe'
  /** It plans, and waits for an approval. */
  | 'passive'
  | 'active'
  /** Nothing is done and nobody is paged until then (wall-clock milliseconds); what is seen is said. */
  | { readonly kind: 'maintenance'; readonly until: number };

/** The events at which a declared command is run. */
export type Hook =
  /** It runs before each start. If it fails, the start has failed. */
  | 'before-start'
  /** It runs after each exit of the process, requested or not. The next start waits for it. */
  | 'after-stop'
  /** It runs once an incident has its first diagnosis. Nothing waits for it. */
  | 'on-incident'
  /** It runs before a process that still serves is stopped for a restart, or reloaded. If it fails, the process is left alone. */
  | 'check';

/** The declared recovery policy of one subject. */
export interface Policy {
  readonly mode: Exclude<Mode, object>;
  /** This replaces the ladder of the verdict's fault class. */
  readonly ladder?: Ladder;
  /** Its driver offers these actions to a declared ladder and to an operator, but not to the ladder of a fault class. */
  readonly notByDefault?: readonly Action[];
  /** The number of repairs within a time after which a human is paged. */
  readonly budget?: { readonly repairs: number; readonly withinMs: Millis };
  /** The time after a repair before another one of the same severity. */
  readonly cooldownMs?: Millis;
  /** The groups that it depends on. If one of them is sick too, its repair comes first. */
  readonly dependsOn: readonly string[];
  /** In a fleet, the jobs among them. A host does not know the components that only other hosts may run. */
  readonly jobs?: readonly string[];
  /** The number of repairs that may run at the same time within its group. */
  readonly maxConcurrent: number;
  readonly soakMs?: Millis;
  /** The time from its start to the first healthy answer, after which it is ended and started again. */
  readonly startWithinMs?: Millis;
  /** The silence that its declaration tolerates. The kernel's process state counts at once. */
  readonly silenceMs?: Millis;
  /** Its failure domain: instances of one component, voters of one store. */
  readonly group: string;
  /** It runs on one of these hosts at a time, initially the first. Without the list it runs only where it is declared. */
  readonly hosts?: readonly string[];
  /** How long its host must be gone before it moves. By default it moves as soon as that is safe. */
  readonly moveAfterMs?: Millis;
  /**
   * The behaviour of an agent that reaches no quorum. With `stop`, the default, it never runs twice. With `run`, an
   * outage of the store does not end it, but another host may start it too.
   */
  readonly whenCutOff?: 'stop' | 'run';
  /** `volatile` means that a restart loses its data. Without a value that is unknown. */
  readonly state?: 'volatile';
  /** What its files are. Without a value it stays on its host if it is seen to keep any there: see kept-files.ts. */
  readonly files?: 'local' | 'shared' | 'disposable';
  /** The group needs a majority, so voluntary actions always leave it one. */
  readonly voters?: true;
  /** The exits that are followed by a start: all (the default), those with a code other than 0, or none. */
  readonly restart?: 'always' | 'on-failure' | 'never';
  /** It runs to its end instead of serving. Its dependants wait until it has exited with code 0. */
  readonly oneShot?: true;
  /** The engine repeats no version of this job that has finished, on whichever host. */
  readonly oncePerFleet?: true;
  /** No component of any host depends on this job. Only a fleet has this mark. */
  readonly hasNoDependants?: true;
  /** The hooks for which the driver has a command. */
  readonly hooks?: readonly Hook[];
  /** It is one instance of a database with a primary and replicas. */
  readonly replication?: ReplicationSettings;
  /** An owner such as systemd or Docker runs it: see owner.ts. */
  readonly isOwned?: true;
  /** It is a proxy or a sentinel that Reknit adds on every host, for the clients on that host. */
  readonly isFront?: true;
  /** It is started once its owner has given it up, and paged if it stays stopped on request for this long. */
  readonly mustRun?: { readonly pageAfterMs: Millis };
  /** Names its declaration. It moves only to a host that states the same digest, or none. */
  readonly digest?: string;
}

export const isLeftOutByDefault = ({ ladder, notByDefault }: Policy, action: Action): boolean =>
  ladder === undefined && notByDefault?.includes(action) === true;

/** One action asked of a driver. The same order may come twice: after an unknown outcome, or a death of the agent. */
export interface Order {
  readonly incident: string;
  readonly step: number;
  readonly attempt: number;
  /** The controller epoch if the action needs a quorum, or undefined for a reflex. */
  readonly epoch: number | undefined;
  /** The wall-clock time in milliseconds after which it must not be begun. It is computed for each call, so never keep it. */
  readonly expiresAt: number;
  /** The process that the order is about. It must not be carried out on another one. */
  readonly process: ProcessIdentity | undefined;
  /** For `restart`: the process no longer answers, so its restart puts no service at risk. */
  readonly isSilent?: boolean;
  /** For `restart`: the owner's report showed a risk when this was decided, so that risk has been weighed. */
  readonly isRiskKnown?: boolean;
  /** An operator has asked to discard the data. The possible loss was checked then, or is accepted. */
  readonly isRequested?: boolean;
  /** The state that the approved plan rests on, as the driver has named it. If that has changed, the order must be refused. */
  readonly grounds?: string;
  /** For `run`, this is the index among the `run` steps of the declared ladder. Only the driver knows the command itself. */
  readonly command?: number;
  /** For `run` and `reload`, this is the incident as JSON, which the command gets on its input. */
  readonly input?: string;
}

/** The predicted effect of an irreversible action, found out before anybody is asked to approve it. */
export type Foresight =
  | {
      readonly kind: 'possible';
      /** Describes which members it changes, and how. */
      readonly blastRadius: string;
      /** Describes what may be lost, and on what evidence. */
      readonly expectedLoss: string;
      /** Names exactly the state that this rests on. */
      readonly grounds: string;
    }
  /** It cannot be done now, because something milder may help or another agent has to do it. */
  | { readonly kind: 'refused'; readonly reason: string };

/** The outcome of an order. As with OCF's severities, the kind of failure decides what comes next. */
export type ActOutcome =
  | { readonly kind: 'done'; readonly detail: string }
  /** A soft failure: it may succeed when tried again here. */
  | { readonly kind: 'retry'; readonly detail: string }
  /** It was carried out and has failed. It is not tried again: the next rung follows. */
  | { readonly kind: 'failed'; readonly detail: string }
  /** Somebody else's change is under way, so the order is repeated later, as often as it takes. */
  | { readonly kind: 'busy'; readonly detail: string }
  /** A hard failure: it cannot succeed on this machine. */
  | { readonly kind: 'not-here'; readonly detail: string }
  /** A fatal failure: it cannot succeed anywhere. */
  | { readonly kind: 'nowhere'; readonly detail: string }
  /** It may have been carried out. When asked again, the driver first checks whether it was. */
  | { readonly kind: 'unknown'; readonly detail: string };

/** What only one subject holds. */
export interface DataLoss {
  /** For example `would lose the keys of shard orders/7`. */
  readonly text: string;
  /** The command that saves these data, or gives them up. */
  readonly next: string;
}
