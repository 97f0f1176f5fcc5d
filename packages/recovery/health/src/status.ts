// What an agent tells of its subjects: the judge's answer, and what each supervisor is doing.

import type { Coded } from '@reknit/base/codes';
import type { Writes } from '@reknit/failover';
import type { Incident, KeptFiles, KnownController, ModeMark, RootCause, SpentJob, StateName } from '@reknit/model';
import type { Pause, SwitchState } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import { stateOfPhase } from './conditions/judge.js';
import { type SubjectHealth, type SubjectState, serves } from './conditions/subject-state.js';

export interface SubjectStatus {
  readonly subject: string;
  readonly endpoint: string;
  /** What its supervisor is doing. Only what gives orders to a supervisor needs this; `health` says whether it is well. */
  readonly state: StateName;
  /** Read it through `stateOf`, because an agent of 0.7.0 sends none. Its time is of the wall clock. */
  readonly health?: SubjectHealth;
  readonly process?: ProcessIdentity;
  readonly bootId?: string;
  /** The id of its open incident. */
  readonly incident?: string;
  /** The incident that waits for a human: escalated, or its plan rejected. */
  readonly escalated?: string;
  /** Its state, what holds it back and its incident, in one sentence. */
  readonly summary?: string;
  /** The command that ends the first of `heldBy`, or tells more about it. */
  readonly next?: string;
  /** Why it fails, as far as the last examination could tell. */
  readonly rootCause?: RootCause;
  /** The examination of its failure is under way, and takes a few seconds at most. */
  readonly isBeingExamined?: true;
  /** Describes a probe that answers well but slowly. Nothing is done about that. */
  readonly slow?: string;
  /** systemd or Docker runs it. */
  readonly isOwned?: true;
  /** It is owned, and has neither a probe nor a health check, so nobody knows whether it serves. */
  readonly isUnprobed?: true;
  /** It is the serving primary of a database with replicas. */
  readonly isPrimary?: true;
  /** It is present while its database has a serving primary, on any host. */
  readonly writes?: Writes;
  /** It is a primary that must restart before its replicas, and without a switchover, for a setting to take effect. */
  readonly restartsInPlace?: true;
  /** Why the writes in its memory can be saved neither by it nor by another instance. */
  readonly whyUnsaved?: string;
  /** No primary serves, and its memory holds data that no other instance has. */
  readonly isLastCopy?: true;
  /** Its copy may hold writes that the primary lacks, and waits for an operator's choice. */
  readonly hasKeptCopy?: true;
  /** What the primary of its database has, and does not replicate. */
  readonly unreplicated?: readonly string[];
  /** It is that primary, and keeps all of that if it restarts in place. */
  readonly keepsUnreplicated?: true;
  /** What is known of the files that it keeps on the host that has it. */
  readonly files?: KeptFiles;
  /** It is declared for several hosts. This is present only together with `files`. */
  readonly isMovable?: true;
  /** It is a job that has not finished yet, so the engine runs it as it is declared now. */
  readonly isPendingJob?: true;
  /** It is a job whose declared version needs no further run. */
  readonly spentJob?: SpentJob;
  /** Not even a deploy runs it: it runs once for the fleet, and its declared version has finished before a later one. */
  readonly isPassedJob?: true;
  /** Its database has a primary, from which it does not stream yet. */
  readonly joining?: { readonly text: string; readonly isFailing: boolean; readonly isKept?: true };
  /** It lives, but a proxy that should send it requests is not known to do so. `isFailing` blames the proxy. */
  readonly unlisted?: { readonly text: string; readonly isFailing: boolean };
  /** While it is starting, the time that this may take, and whether it has taken longer. */
  readonly startLimitMs?: number;
  readonly isOverdue?: true;
  /** The number of restarts since the agent began. */
  readonly restarts: number;
  /** Why it is left down. */
  readonly reason?: string;
  /** The reasons that hold back the engine's next action on it. */
  readonly heldBy?: readonly string[];
  readonly coded?: { readonly reason?: Coded | undefined; readonly heldBy?: readonly Coded[] | undefined };
  /** The time of the next start, in wall-clock milliseconds. */
  readonly until?: number;
}

type Judged = Pick<SubjectStatus, 'state' | 'health' | 'escalated' | 'isOverdue'>;

/** Returns the state that the judge has given it. For an agent of 0.7.0 it goes by the supervisor alone. */
export function stateOf({ health, state, escalated, isOverdue }: Judged): SubjectState {
  if (health !== undefined) return health.state;
  if (isOverdue === true) return 'down';
  return state === 'living' && escalated !== undefined ? 'degraded' : stateOfPhase(state);
}

/** The state for decisions. It leaves out the evidence of clients, which strangers can cause. */
export const ownStateOf = (status: Judged): SubjectState => status.health?.ownState ?? stateOf(status);

/** It has a process that has been ready. That process may be failing its probes by now. */
export const isReady = ({ state }: Pick<SubjectStatus, 'state'>): boolean => state === 'living';

/** It serves, and no repair or order is under way. Rollouts order their steps by this, but only serving.ts permits a stop. */
export const isWell = (status: SubjectStatus): boolean =>
  isReady(status) && serves(ownStateOf(status)) && status.incident === undefined;

/** The engine has paged, and at most retries its start now and then. */
export const isGivenUp = ({ state }: Pick<SubjectStatus, 'state'>): boolean => state === 'halted';

/** A job that is being retried has an open incident too, but so has one that runs on an order. */
export const isFailedJob = ({ state, escalated, incident }: SubjectStatus): boolean =>
  state === 'halted' ||
  state === 'waiting' ||
  (state !== 'finished' && escalated !== undefined) ||
  (state === 'held' && incident !== undefined);

export interface EngineStatus {
  readonly observer: string;
  readonly since: number;
  readonly subjects: readonly SubjectStatus[];
  /** The open incidents, including the escalated ones that wait for a human. */
  readonly open: readonly Incident[];
  /** The pauses that are in force now. */
  readonly pauses: readonly Pause[];
  /** The modes that operators have set. */
  readonly modes: readonly (ModeMark & { readonly subject?: string })[];
  /** Says why the controller does not know this host's pauses and modes as they are now. It is absent if it does, or need not. */
  readonly unsharedRestraints?: string;
  /** The hosts of the fleet that take no instances. It is absent if there are none. */
  readonly drainedHosts?: readonly string[];
  /** Says why a channel has not taken a page, while that is tried again. */
  readonly undeliveredPage?: string;
  /** What went wrong with pages that were delivered all the same. */
  readonly pageWarnings?: readonly string[];
  /** This is absent while no controller is known. Only reflexes act then. */
  readonly controller?: KnownController & { readonly mine: boolean };
  readonly killSwitch?: { readonly path: string; readonly state: SwitchState };
}
