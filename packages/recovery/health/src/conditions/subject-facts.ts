// The input of the judge: what a host knows of one subject at one moment, as plain data. An agent gathers it from the supervisor and the
// driver, and `reknit watch --once` from systemd or Docker. All times are of one clock, and whatever is absent does not apply.
import type { Millis } from '@reknit/base';
import type { Said, Wording } from '@reknit/base/codes';
import type { ClientEvidence, Incident, OwnerReport, Policy, Signal, StateName, SubjectNotice } from '@reknit/model';
import type { Reason } from '@reknit/repair';
import type { SubjectHealth } from './subject-state.js';

export interface SubjectFacts extends ProcessFacts, AbsenceFacts {
  readonly subject: string;
  readonly now: number;
  /** The state of its supervisor. In `living` it has a process that has been ready. */
  readonly phase: StateName;
  /** Since when its present process has been starting, or has been ready. */
  readonly phaseSince?: number | undefined;
  readonly isMember?: boolean | undefined;
  readonly isJob?: boolean | undefined;
  /** The components that it is declared to depend on. */
  readonly dependsOn?: readonly string[] | undefined;
  /** Its open incident, and the one that waits for a person. */
  readonly incident?: Incident | undefined;
  readonly handedOver?: Incident | undefined;
  /** What holds back the engine's next action on it. */
  readonly restraints?: readonly Reason[] | undefined;
  /** The agent has hit an error of its own while handling it. */
  readonly defect?: { readonly text: string; readonly next: string } | undefined;
  /** The last judgement of it, from which a lasting state takes its onset. */
  readonly previous?: Pick<SubjectHealth, 'state' | 'since'> | undefined;
}

/** What is seen of a process that has been ready. */
export interface ProcessFacts {
  /** A probe or a health check asks it for an answer. */
  readonly isProbed?: boolean | undefined;
  /** The signals of this process, and not of an earlier one. */
  readonly signals?: readonly Signal[] | undefined;
  /** It has not answered the agent for this long. */
  readonly silentMs?: Millis | undefined;
  /** What one look shows without any signals, such as a stopped process or a failing health check. */
  readonly symptom?: Wording | undefined;
  readonly isSuspected?: boolean | undefined;
  /** The outcome of the last linearizable read through this process of a member. */
  readonly storeRead?: 'pending' | { readonly failure?: string | undefined } | undefined;
  /** Its incidents, oldest first. */
  readonly history?: readonly Incident[] | undefined;
  /** A rollout has taken it out of its proxy, and has not put it back. */
  readonly isDrained?: boolean | undefined;
  /** Why its probe, a detector or its admission to a proxy does not work. */
  readonly doubt?: Wording | undefined;
  readonly notices?: readonly SubjectNotice[] | undefined;
  /** How it treats its clients, joined from all sources by client-evidence.ts. */
  readonly clients?: ClientEvidence | undefined;
}

/** What is known of a subject that has no such process. */
export interface AbsenceFacts {
  /** Why its supervisor leaves it down, or why it is not ready. */
  readonly detail?: Said | undefined;
  readonly owner?: OwnerFacts | undefined;
  readonly mustRun?: Policy['mustRun'] | undefined;
  /** It has left its cluster. */
  readonly isRetired?: boolean | undefined;
  /** It is stopped, or is being stopped, on request. */
  readonly stop?: StopFacts | undefined;
  /** It is leaving this host in order. */
  readonly isMoving?: boolean | undefined;
  /** The job of another host that it waits for. */
  readonly awaitedJob?: string | undefined;
  /** Its first start waits, within the limit of a start, for the first write of a database that has a primary. */
  readonly awaitsFirstWrite?: boolean | undefined;
  readonly roleHold?: RoleHold | undefined;
  /** Why this host may not start it yet, although it is placed here. */
  readonly unconfirmed?: string | undefined;
  /** Its last start made no process. */
  readonly wasRefused?: boolean | undefined;
  /** The engine has given it up before, and at most retries its start. */
  readonly wasGivenUp?: boolean | undefined;
  /** Its start has exceeded its limit. */
  readonly isOverdue?: boolean | undefined;
  /** The host that has it, or is about to get it. */
  readonly placedOn?: string | undefined;
}

export interface OwnerFacts extends Pick<OwnerReport, 'state' | 'reason' | 'next' | 'isOverdue' | 'isBackground' | 'stoppedMs'> {
  /** What is wrong with it, where no incident says so. */
  readonly failure?: Wording | undefined;
}

export interface StopFacts {
  readonly by?: string | undefined;
  /** The command that undoes the stop. */
  readonly next: string;
  /** It was stopped with everything on its host, and the next agent considers it again. */
  readonly isOfHost: boolean;
  readonly hadFinished: boolean;
  /** Completes the word "it", if the subject was not going to run on this host. */
  readonly elsewhere?: string | undefined;
  /** Why it could not move away before its host was stopped. */
  readonly stranded?: string | undefined;
}

/** The role of a database holds an instance back while it prepares its data. */
export interface RoleHold {
  readonly text: string;
  /** Nothing is under way, and it has a problem or has waited for too long. */
  readonly isStuck: boolean;
}
