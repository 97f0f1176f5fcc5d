// The goal of an order: what has to be true once `up`, `start`, `restart`, `approve` or a change is done.
//
// The agent judges it, and a command only shows it. The command hands the last record back with each question, so the next agent can go
// on with it, and no clock of another host counts.

import type { Millis } from '@reknit/base';
import type { EngineStatus, SubjectState } from '@reknit/health';
import type { Incident, Policy, RootCause } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';

export type OrderAction = Exclude<NonNullable<Incident['request']>['action'], 'switchover'> | 'approve';

export interface RunAim {
  /**
   * With `up` everything runs that is meant to. `start` ends as soon as no start is under way, and `rejoin` waits until an instance
   * of a database streams or is the primary.
   */
  readonly kind: 'up' | 'start' | 'rejoin';
  /** The default is all of this host. */
  readonly subjects?: readonly string[] | undefined;
  /** The programs were only just started, so one without a probe must show that it does not exit at once. */
  readonly isNew?: boolean | undefined;
  /** What the command has found to keep a component from starting, by its name. */
  readonly obstacles?: Readonly<Record<string, string>> | undefined;
  /** How long it waits while nothing is starting. */
  readonly patienceMs?: Millis | undefined;
}

export interface OrderAim {
  readonly kind: 'order';
  readonly action: OrderAction;
  /** The process that the order has found. */
  readonly before?: ProcessIdentity | undefined;
  /** Names the phase in which the order has found its incident, for as long as that lasts. */
  readonly found?: string | undefined;
}

export interface Verdict {
  readonly state: 'pending' | 'reached' | 'failed';
  /** What it waits for, or why it has failed. */
  readonly reason?: string | undefined;
  /** The command that leads on after a failure. */
  readonly next?: string | undefined;
}

/** What one subject contributes to a goal. */
export interface Part extends Verdict {
  readonly subject: string;
  /** The judge's state of it. */
  readonly standing: SubjectState;
  /** A start is under way and within its limit, whether or not it repairs a failure. An agent of 0.7.0 says that by `standing`. */
  readonly isBeingStarted?: boolean | undefined;
  readonly rootCause?: RootCause | undefined;
  /** Nothing but an operator or a later retry starts it. */
  readonly givenUp?: 'for good' | 'until a retry' | undefined;
  /** The escalated incident that the goal has found. It says nothing about this start. */
  readonly oldEscalation?: string | undefined;
  /** The time for which it has been starting, and for which its present process has been ready. */
  readonly spentMs: Millis;
  readonly ready?: { readonly pid: number; readonly forMs: Millis } | undefined;
}

export interface Goal extends Verdict {
  readonly aim: RunAim | OrderAim;
  /** Its deadline, as the time from now after which it fails unless something moves on. */
  readonly leftMs: Millis;
  readonly spentMs: Millis;
  /** The time for which nothing has been starting. */
  readonly idleMs: Millis;
  readonly parts: readonly Part[];
  /** The members of this host answer no read yet. */
  readonly awaitsStore?: boolean | undefined;
  /** The latest record of the incident that carries the order out. */
  readonly incident?: Incident | undefined;
}

/** What a goal reads of a component's declaration. */
export interface GoalComponent {
  readonly name: string;
  readonly policy: Policy;
  readonly replication?: unknown;
  readonly observe?: unknown;
  readonly detect?: readonly { readonly kind: string }[];
  readonly hooks?: { readonly 'before-start'?: { readonly timeoutMs?: Millis | undefined } | undefined } | undefined;
  readonly stop?: { readonly graceMs?: Millis | undefined };
}

/** All that a goal is judged by. */
export interface GoalFacts {
  readonly status: EngineStatus;
  readonly components: readonly GoalComponent[];
  readonly members: readonly string[];
  readonly isInFleet: boolean;
  /** The instances that a rollout of this host alone has yet to restart. */
  readonly outdated: readonly string[];
  /** For these components a primary that runs is enough, even if it refuses writes. */
  readonly mayRefuseWrites?: readonly string[];
  /** Each running member of this host has answered a linearizable read. */
  readonly isStoreServing: boolean;
  /** Returns what a member has said as it refused its last start. */
  readonly refusalOf: (member: string) => string | undefined;
  /** Returns undefined while the incident is on its way to another host. */
  readonly incident: (id: string) => Incident | undefined;
  readonly latestIncidentOf: (subject: string) => Incident | undefined;
  /** Whether no host has reported on this incident for too long. */
  readonly isAbandoned: (id: string) => boolean;
}

export const newGoal = (aim: Goal['aim'], incident?: Incident): Goal => ({
  aim,
  state: 'pending',
  leftMs: 0,
  spentMs: 0,
  idleMs: 0,
  parts: [],
  incident,
});
