// What the pager reads, remembers and returns.
import type { Millis } from '@reknit/base';
import type { Said } from '@reknit/base/codes';
import type { Incident, HumanPage as Page, RootCause } from '@reknit/model';
import type { Account, Recorded } from '../account.js';
import type { HealthCondition } from '../conditions/condition.js';
import type { Alarm, HostEvidence } from '../conditions/evidence.js';
import type { PageFilter } from './audience.js';
import type { Episodes } from './paging.js';

/** The condition of an incident that cannot go on without a person. Only the host that has the incident knows of it. */
export type Need = NeedReason & { readonly incident: Incident } & (
    | { readonly kind: 'escalated' | 'retries-ended' | 'stranded' }
    | { readonly kind: 'approval'; readonly fingerprint: string }
    | { readonly kind: 'backup'; readonly problem: string }
    | ({ readonly kind: 'held' } & HeldRepair)
  );

interface NeedReason {
  readonly reason: Said;
  /** The command to type, if the record does not imply it. */
  readonly next?: string | undefined;
}

export interface HeldRepair extends NeedReason {
  readonly waitedMs: Millis;
  /** The cause lies outside the program and still lasts. */
  readonly needsPerson: boolean;
  /** A restart would be in vain, for a cause that other programs may share. */
  readonly isShared: boolean;
}

/** Something that a person must act on although it is no incident, such as a certificate that will expire. */
export interface Notice extends Said, Pick<Page, 'lastsWhile'> {
  /** What it is about. A page carries it in place of an incident's id, too. */
  readonly subject: string;
  /** It tells this notice from others about the same subject. */
  readonly key: string;
  /** The command to type. */
  readonly next: string;
}

/** A read-only view of this host's subjects. The pager asks only about those that have a need or a page. */
export interface Subjects {
  conditionIdOf(subject: string): string | undefined;
  /** Returns undefined unless the subject is an instance of a component. */
  componentOf(subject: string): string | undefined;
  well(): readonly string[];
  hasFinished(subject: string): boolean;
  /** The id of its last incident, if another host has taken that over and resolved it. */
  resolvedElsewhere(subject: string): string | undefined;
  /** An examination is under way that may find the cause. */
  isBeingExamined(subject: string): boolean;
  /** What its examinations have found, with the times of the wall clock. */
  findingsOf(incident: Incident): Recorded & Pick<Page, 'lastWords'>;
}

export interface PagerInput {
  /** The monotonic clock, the wall clock, and the clock of the incidents. */
  readonly now: Millis;
  readonly wall: number;
  readonly stamp: number;
  readonly conditions: readonly HealthCondition[];
  readonly needs: readonly Need[];
  /** The latest page of each incident whose end has not been sent, by incident. */
  readonly openPages: ReadonlyMap<string, Page>;
  /** The keys of earlier pages. Each key is sent once, also across restarts of the agent. */
  readonly usedKeys: ReadonlySet<string>;
  /** Whether a channel has accepted the page. */
  readonly isDelivered: (page: Page) => boolean;
  /** This host's incidents by id, oldest first. */
  readonly incidents: ReadonlyMap<string, Incident>;
  readonly subjects: Subjects;
  /** The reports of all hosts, which list their pages. */
  readonly hosts: readonly HostEvidence[];
  readonly host: string;
  readonly agentId: string;
  readonly channels: readonly PageFilter[];
  /** How late this agent's timers fire. */
  readonly latenessMs: Millis;
  /** The agent is about to stop, so no page waits for other hosts or for an examination. */
  readonly isStopping: boolean;
  /** The watch has not yet told any channel what is broken. */
  readonly isFirstLook?: boolean | undefined;
}

export interface Proposal {
  readonly alarm: Alarm;
  readonly at: Millis;
}

/** What the reviews since a page have seen. */
export interface Doubt {
  /** Since when the page has been wrong, by the kind of its correction. */
  readonly wrongSince: ReadonlyMap<string, Millis>;
  /** Its service has been back. Another cause is then a new failure, which must not wait. */
  readonly wasRelieved: boolean;
}

/** Who announces the end of a lost host's page. After `done` the last report of that host still lists the page. */
export type Heir = 'this host' | 'another host' | 'done';

/** It is lost with the agent, which only makes the waiting times start again. All maps but the first three are by incident. */
export interface PagerMemory {
  readonly episodes: Episodes;
  /** Since when each member has served without an alarm. */
  readonly writableSince: ReadonlyMap<string, Millis>;
  /** By the key of the page. */
  readonly doubts: ReadonlyMap<string, Doubt>;
  /** The open pages of all hosts. */
  readonly open: readonly Alarm[];
  readonly proposals: ReadonlyMap<string, Proposal>;
  /** Since when the condition of a page has been gone. */
  readonly clearedSince: ReadonlyMap<string, Millis>;
  /** When the condition of a page was last seen to have been gone for long enough to end it. */
  readonly settledAt: ReadonlyMap<string, Millis>;
  /** When another page last covered a need. */
  readonly coveredAt: ReadonlyMap<string, Millis>;
  /** The kept copies of a database that the pages have named. */
  readonly keptTold: ReadonlyMap<string, readonly string[]>;
  /** Since when another host has been trying to deliver a page. */
  readonly sendingSince: ReadonlyMap<string, Millis>;
  readonly heirs: ReadonlyMap<string, Heir>;
  readonly firstLookSince?: Millis | undefined;
}

/** A condition that is paged has an incident of its own, which follows its pages. */
export type IncidentChange =
  | ({
      readonly kind: 'open';
      readonly id: string;
      readonly condition: HealthCondition;
      readonly problem: Said;
      readonly lastedMs: Millis;
    } & Account)
  | { readonly kind: 'root-cause'; readonly id: string; readonly rootCause: RootCause }
  | { readonly kind: 'resolve'; readonly id: string; readonly text: string };

export interface PagerOutput {
  readonly memory: PagerMemory;
  /** The pages that open, correct or end an incident, complete and in the order in which to send them. */
  readonly pages: readonly Page[];
  readonly incidents: readonly IncidentChange[];
  /** The pages that this host tells the others about: its own, those that it proposes, and those of lost hosts. */
  readonly alarms: readonly Alarm[];
  /** The first look is over, and its message is among the pages if it needs one. */
  readonly endsFirstLook: boolean;
}
