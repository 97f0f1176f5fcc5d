// The input of the model of health, as plain data. Each agent describes its own host in a `HostReport`, and gossip carries it to the
// others. Reports hold ages instead of times, so the clocks of different hosts are never compared.

import type { Millis } from '@reknit/base';
import type { Said } from '@reknit/base/codes';
import type { RoleReport } from '@reknit/failover';
import type {
  Ask,
  BaseFact,
  Complaint,
  Dropouts,
  KeptFiles,
  MachineReport,
  Name,
  OpenSet,
  RootCause,
  ScheduleReport,
  SubjectNotice,
} from '@reknit/model';
import { FRESH_MS } from '@reknit/model';
import type { UpstreamsReport } from './upstreams-report.js';

/** Something that is wrong, with its remedy. */
export interface Problem extends Said {
  readonly next?: string | undefined;
}

/** The words of reports for the states of subject-state.ts. Read them only through `stateIn`. */
export const ACTIVITIES = ['serving', 'impaired', 'failing', 'starting', 'stopped', 'finished', 'elsewhere'] as const;
export type Activity = (typeof ACTIVITIES)[number];

export interface SubjectReport {
  readonly subject: Name;
  /** It is absent for a member of the store. */
  readonly component?: Name | undefined;
  readonly activity: Activity;
  /** The judge's reason for that state. */
  readonly problem?: Problem | undefined;
  /** How it treats its clients. `activity` leaves that out, so only `shownStateIn` has the judge's whole answer. */
  readonly clients?: OpenSet<'serves' | 'fails-some' | 'fails-all'> | undefined;
  /** For how long it has been in that state. It is absent while all is well with it, and in the reports of 0.7.0. */
  readonly forMs?: Millis | undefined;
  /** The first restraint that holds its repair back. */
  readonly heldBy?: Said | undefined;
  readonly rootCause?: RootCause | undefined;
  /** Their times count from the moment of the report. */
  readonly facts?: readonly BaseFact[] | undefined;
  readonly notices?: readonly SubjectNotice[] | undefined;
  /** Its addresses, the components that it depends on or was seen to call, and the database whose proxy it is. */
  readonly listens?: readonly Name[] | undefined;
  readonly calls?: readonly Name[] | undefined;
  readonly standsFor?: Name | undefined;
  /** It is a database that Reknit does not manage, or a volatile program. */
  readonly holdsData?: boolean | undefined;
  /** It serves now, but crashes again and again. */
  readonly keepsCrashing?: boolean | undefined;
  /** True if its start or its failing probes have lasted so long that the start of a dependency no longer excuses them. */
  readonly isLasting?: boolean | undefined;
  /** systemd or Docker runs it. */
  readonly isOwned?: boolean | undefined;
  /** No client turns to it, so its failure is no outage. */
  readonly isBackground?: boolean | undefined;
  /** Its owner runs it, and it has neither a probe nor a health check. */
  readonly isUnprobed?: boolean | undefined;
  /** Its owner does not answer, so nobody knows whether it runs. */
  readonly isUnknown?: boolean | undefined;
  /** It has no process, and this host starts none until its place is confirmed. */
  readonly isUnconfirmed?: boolean | undefined;
  /** It was killed because another host might start it, and has not been started since. */
  readonly isFenced?: boolean | undefined;
  /** This host did not have it last, and cannot ask the store who does. */
  readonly isUnplaced?: boolean | undefined;
  /** Only its role tells whether it takes writes, and a new agent reports that later than its process. */
  readonly isDatabase?: boolean | undefined;
  /** It runs to its end instead of serving. */
  readonly isJob?: boolean | undefined;
  /** It is a job that has not finished since its host was started, so its dependants must not start yet. */
  readonly isAwaited?: boolean | undefined;
  /** An alarm about this member makes the whole store refuse writes. */
  readonly refusesWrites?: boolean | undefined;
  /** An alarm about this member makes shards of these keyspaces refuse writes. */
  readonly fullKeyspaces?: readonly string[] | undefined;
  /** The components, or `store`, whose failure would explain its own. */
  readonly needs?: readonly Name[] | undefined;
  /** Those of `needs` that only a trace has found, and that do not count. Only an agent of 0.7.0 sends any. */
  readonly tracedNeeds?: readonly Name[] | undefined;
  /** The host that has it, if it is `elsewhere`. */
  readonly placedOn?: Name | undefined;
  /** The files that keep it on the host that has it. */
  readonly files?: KeptFiles | undefined;
  /** It has stopped with its host, although nobody wanted it stopped. */
  readonly isStranded?: boolean | undefined;
  /** The time that is left of its maintenance. */
  readonly maintenanceMs?: Millis | undefined;
}

/** The outcome of the last linearizable read from this host. */
export interface StoreReport {
  /** It is absent until the first read has ended. */
  readonly ageMs?: Millis | undefined;
  readonly failure?: string | undefined;
  /** The store has not served since this agent started, and the limit for a start has not passed. */
  readonly isStarting?: boolean | undefined;
  /** The endpoints, if the store is an external etcd. */
  readonly external?: readonly Name[] | undefined;
  /** The cause and the cure, if that etcd answers but refuses this host. */
  readonly refusal?: string | undefined;
  /** A command that checks that etcd from this host. */
  readonly next?: string | undefined;
}

/** The lists of numbers name shards. Without a look at the shards only the name is known. */
export interface KeyspaceReport {
  readonly name: Name;
  readonly shards?: number | undefined;
  /** A linearizable read has failed. */
  readonly down?: readonly number[] | undefined;
  /** Fewer replicas are available than the keyspace asks for. */
  readonly short?: readonly number[] | undefined;
  /** An alarm makes them refuse writes. */
  readonly refusing?: readonly number[] | undefined;
  readonly moving?: readonly number[] | undefined;
  /** The members that are unreachable, or have a damaged replica. */
  readonly unavailable?: readonly Name[] | undefined;
  readonly error?: string | undefined;
  /** The code of `error`, if it has one. */
  readonly code?: string | undefined;
}

/** The outcome of the last look at the sharded keyspaces. */
export interface ShardsReport {
  readonly keyspaces: readonly KeyspaceReport[];
  /** It is absent if the look has failed, or was left to another host. */
  readonly ageMs?: Millis | undefined;
  readonly failure?: string | undefined;
  /** The store begins no move. */
  readonly held?: boolean | undefined;
  /** For this long the host wants no move to begin. */
  readonly holdMs?: Millis | undefined;
  /** The host has an open incident about lost replicas. */
  readonly hasIncident?: boolean | undefined;
  /** The shards in which its verification has found different hashes. */
  readonly differing?: readonly Name[] | undefined;
}

export interface BackupEvidence {
  readonly runsHere: boolean;
  readonly hasRunner: boolean;
  /** The sharded keyspaces that a restore would return. */
  readonly keyspaces?: readonly Name[] | undefined;
  /** The writes of this long would be lost with all disks. */
  readonly atRiskMs?: Millis | undefined;
  /** The age of the last check that a restore would work. */
  readonly confirmedAgoMs?: Millis | undefined;
  readonly problem?: Problem | undefined;
}

export interface CertificateEvidence {
  readonly expiresInMs?: Millis | undefined;
  readonly problem?: (Problem & { readonly kind: OpenSet<'expired' | 'expiring' | 'unusable'> }) | undefined;
}

/** A page that is open, or about to be sent. Hosts tell each other of these, so that only one of them pages for a cause. */
export interface Alarm {
  readonly incident: Name;
  readonly subject: Name;
  readonly alertCode?: Name | undefined;
  /** The ids of the conditions that it speaks for. It ends with the first. */
  readonly conditions: readonly Name[];
  readonly isOutage: boolean;
  /** `sending` means that no channel has accepted it yet. */
  readonly stage: 'proposed' | 'sending' | 'sent';
  /** They say which channels have heard of it, and so must hear of its end. */
  readonly audiences?: readonly { readonly severity: 'critical' | 'warning'; readonly components: readonly Name[] }[] | undefined;
  /** The lost host that had sent it, if this host only passes it on. */
  readonly of?: Name | undefined;
}

export interface DeclarationReport {
  readonly revision: number;
  /** That of its copy of the fleet's record. It is absent if the host takes no commands from others. */
  readonly stamp?: Readonly<Record<'revision' | 'madeAt' | 'term' | 'sequence', number>> | undefined;
  /** It takes part in a rollout of the fleet that is under way. */
  readonly isChanging: boolean;
  /** Hosts that declare a component alike have the same mark for it. */
  readonly components: readonly { readonly name: Name; readonly mark: Name; readonly hosts: readonly Name[] }[];
  /** Why it has not caught up with the fleet. */
  readonly problem?: string | undefined;
}

/** A program that runs as it did before its last change, which has failed. */
export interface FallBackReport {
  readonly component: Name;
  /** Names, never values. */
  readonly fields: readonly Name[];
}

/** The last change of a component on one host, for ten minutes. Its callers are compared with the time before it. */
export interface ChangeReport {
  readonly component: Name;
  readonly revision: number;
  /** Names of fields and files, never values. */
  readonly fields: readonly string[];
  /** The time since it has reached the last instance. */
  readonly agoMs: Millis;
  readonly isOfFleet?: boolean | undefined;
  readonly isJob?: boolean | undefined;
  /** It leads back to what ran before. */
  readonly isUndo?: boolean | undefined;
}

/** What an agent has found out about itself. */
export interface AgentReport {
  readonly problems: readonly Problem[];
  /** A risk that depends on how the machine is used. It changes no state. */
  readonly warning?: string | undefined;
}

export interface HostReport {
  readonly changes?: readonly ChangeReport[] | undefined;
  /** This is absent unless a failure here was traced to a program that passes its own probes. */
  readonly complaints?: readonly Complaint[] | undefined;
  /** This is absent on a host without a scheduled job. */
  readonly schedules?: readonly ScheduleReport[] | undefined;
  readonly fallBacks?: readonly FallBackReport[] | undefined;
  /** This is absent while there is nothing to say. */
  readonly agent?: AgentReport | undefined;
  /** This is absent outside a fleet. */
  readonly declaration?: DeclarationReport | undefined;
  readonly subjects: readonly SubjectReport[];
  /** This is absent if the agent uses no store. */
  readonly store?: StoreReport | undefined;
  /** This is absent in a cluster without sharded keyspaces. */
  readonly shards?: ShardsReport | undefined;
  /** This is absent on a host without an instance of a database. */
  readonly replicas?: readonly RoleReport[] | undefined;
  readonly backup?: BackupEvidence | undefined;
  readonly certificates?: CertificateEvidence | undefined;
  /** This is absent in the reports of 0.7.0. */
  readonly machine?: MachineReport | undefined;
  /** The time that is left of a maintenance of the whole host. */
  readonly maintenanceMs?: Millis | undefined;
  /** Everything on this host is being stopped in order. */
  readonly isStopping?: boolean | undefined;
  /** This is absent unless a component declares `upstreams`. */
  readonly upstreams?: UpstreamsReport | undefined;
  /** This is absent while all hosts reach the store. */
  readonly hold?: HoldReport | undefined;
  /** This is absent unless it has lost contact with another host lately. */
  readonly dropouts?: readonly Dropouts[] | undefined;
  /** It has a channel for pages. */
  readonly canPage: boolean;
  readonly alarms: readonly Alarm[];
}

/** A host's request not to have its instances replaced, and its promises to the others. */
export interface HoldReport {
  readonly host: Name;
  readonly ask?: Ask | undefined;
  readonly promised: readonly Ask[];
}

export interface HostEvidence {
  readonly name: string;
  readonly isLocal?: boolean | undefined;
  /** The time since its agent was last heard. It is absent if that has never happened. */
  readonly ageMs?: Millis | undefined;
  /** Its agent has announced that it stops. */
  readonly hasLeft?: boolean | undefined;
  /** Its last report. */
  readonly report?: HostReport | undefined;
  /** Why its agent is not heard, if the caller knows. */
  readonly problem?: Problem | undefined;
}

/** What a member has answered just now, to somebody who asked it directly. */
export interface MemberEvidence {
  readonly name: string;
  readonly votes: boolean;
  readonly status: 'follows-leader' | 'no-leader' | 'unreachable';
  /** The id of the leader that it follows. */
  readonly leader?: string | undefined;
  /** The alarm that is raised about it, such as `NOSPACE`. */
  readonly alarm?: string | undefined;
  readonly reason?: string | undefined;
  /** Why it refuses clients, if a peer has another history. */
  readonly forked?: string | undefined;
  /** The first of its directories with the data of a forked history. */
  readonly keptFork?: string | undefined;
}

export interface HealthEvidence {
  /** The wall-clock time from which all ages are counted. */
  readonly now: number;
  /** The local agent is within the limit for a start, so a host that it has never heard may still be starting. */
  readonly isStarting?: boolean | undefined;
  readonly hosts: readonly HostEvidence[];
  /** All members that the cluster lists. The agent leaves this out, and `reknit status` adds it. */
  readonly members?: readonly MemberEvidence[] | undefined;
  /** What the cluster has just said of its shards. Only `reknit status` adds it. */
  readonly shards?: ShardsReport | undefined;
}

/** The evidence that a command gets from the members themselves. */
export type MemberAnswers = Pick<HealthEvidence, 'members' | 'shards'>;

export const isFresh = ({ ageMs, hasLeft }: HostEvidence): boolean =>
  ageMs !== undefined && ageMs <= FRESH_MS && hasLeft !== true;

export type ReportingHost = HostEvidence & { readonly ageMs: Millis; readonly report: HostReport };

export const isReporting = (host: HostEvidence): host is ReportingHost => isFresh(host) && host.report !== undefined;

/** A maintenance goes on for its whole time even if its host is no longer heard. */
export const isInMaintenance = (of: { readonly maintenanceMs?: Millis | undefined } | undefined, host: HostEvidence): boolean =>
  (of?.maintenanceMs ?? 0) > (host.ageMs ?? 0);

/** The value of a condition's `nextOn`. */
export const nameIfRemote = (host: HostEvidence): string | undefined => (host.isLocal === true ? undefined : host.name);
