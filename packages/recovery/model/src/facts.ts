// The facts about one subject at one moment, as plain data. A diagnosis may rest on nothing else, and they are kept in
// the incident so that it can be repeated. An unknown fact has a value of its own, never a default.

import { type Message, say } from '@reknit/base/codes';
import type { ProcessIdentity, ProcessState } from '@reknit/runtime';
import type { Complaint } from './chain.js';
import type { FaultName } from './fault-names.js';
import type { Signal } from './signal.js';

/** The record that a component leaves when it exits by itself. There is none after a SIGKILL. */
export interface ExitMark {
  readonly bootId: string;
  readonly pid: number;
  readonly at: number;
  /** `signal SIGTERM`, or `fatal: ` and a cause. */
  readonly reason: string;
  /** `fatal`, or the name of the signal. */
  readonly ending: string;
}

/** An announcement that a subject is down on purpose until a given time. */
export interface PlannedStop {
  readonly until: number;
  readonly by: string;
}

export interface ExitStatus {
  /** Code and signal are both undefined if this process was not the parent, because the kernel tells nobody else. */
  readonly code?: number;
  readonly signal?: string;
  /** The kernel killed it, or the program behind its wrapper, for lack of memory. */
  readonly oomKilled?: true;
  /** Its owner has counted the exit as a success, and has kept neither code nor signal. */
  readonly isClean?: true;
}

/** How a process's main thread has spent its time, in ms since its start. */
export interface Effort {
  readonly at: number;
  /** The time spent on a processor. */
  readonly ranMs: number;
  /** The time spent ready to run while others had the processor. */
  readonly queuedMs: number;
}

/** Describes a living process that no longer answers. */
export interface Silence {
  /** The time since it last answered. */
  readonly ms: number;
  /** The suspicion level by phi-accrual; see `@reknit/failure-detector`. */
  readonly phi: number;
  /** How long its main thread has run, and waited for a processor, since then. Undefined if the platform cannot tell. */
  readonly ranMs: number | undefined;
  readonly queuedMs: number | undefined;
}

/** An exit that nobody had asked for. */
export interface PastExit {
  readonly at: number;
  readonly exit?: ExitStatus;
}

/** A member's report on itself and its peers, from its last heartbeat. */
export interface Vitals {
  /** The recent delay of its event loop. */
  readonly loopDelayMs: number;
  /** The recent duration of a sync of its log. */
  readonly logSyncMs: number;
  /** The names of the peers that it no longer hears. */
  readonly suspectedPeers: readonly string[];
}

/** Another member's recent report on the subject. */
export interface PeerVote {
  readonly name: string;
  readonly vote: 'up' | 'down';
  /** How long it has reported this without a break. It is absent if that is unknown. */
  readonly forMs?: number;
}

/** Another subject that is unwell too, because it has an open incident or was suspected a moment ago. */
export interface Neighbour {
  readonly subject: string;
  /** This is undefined while it is not diagnosed. */
  readonly verdict?: FaultName;
  /** Whether the subject needs it to be well. */
  readonly dependsOn: boolean;
  readonly incident?: string;
  /** The onset of its fault. */
  readonly since: number;
  /** This is absent if it is unknown. */
  readonly sameHost?: boolean;
  /** Whether both belong to one component or one store. */
  readonly sameGroup?: boolean;
}

/** Whether `from`, heard a moment ago, hears `to`. */
export interface Reach {
  readonly from: string;
  readonly to: string;
  readonly ok: boolean;
  /** How long it has reported this without a break. */
  readonly forMs: number;
}

/** Counts all subjects that this observer watches. */
export interface Fleet {
  readonly total: number;
  /** The number that are suspected or have an open incident, including the subject. */
  readonly unwell: number;
}

/** An earlier incident of the same subject. */
export interface PastIncident {
  readonly fault: FaultName;
  readonly closedAt: number;
}

/** A subject's claim to hold something that only one may hold. */
export interface Claim {
  readonly by: string;
  /** The thing that is claimed: a group's leadership, a lock or a name. */
  readonly role: string;
  /** The epoch of the claim. Of two claims to the same role, the newer one has the higher epoch. */
  readonly epoch: number;
  /** The times at which it was first and last claimed. */
  readonly since: number;
  readonly at: number;
}

/** The recent report of another member of the same group on itself. */
export interface PeerVitals {
  readonly name: string;
  readonly vitals: Vitals;
  /** The recent 99th percentile of the duration of its log syncs, if it is known. */
  readonly syncP99Ms?: number;
}

/** How many of the voters the subject reaches. */
export interface QuorumView {
  readonly voters: number;
  readonly reachable: number;
  /** How long this state has lasted. */
  readonly forMs: number;
}

/** How far a replica is behind its peers. */
export interface Lag {
  readonly entries: number;
  /** The entries that it applies per second. At 0 it stands still. */
  readonly appliesPerSecond: number;
  readonly forMs: number;
}

/** A lock that others wait for. */
export interface ContendedLock {
  readonly key: string;
  readonly holder: string;
  /** An `idle` holder is alive, but has done nothing under the lock for longer than is declared. */
  readonly holderState: 'gone' | 'idle' | 'busy' | 'unknown';
  /** The epoch of the lock, which is the create revision of its holder's key. */
  readonly epoch: number;
  readonly waiters: number;
  readonly heldMs: number;
}

/** The facts beyond the subject's own process. Unknown ones are empty or undefined. */
export interface ContextFacts {
  /** The newest signal of each of its detectors. */
  readonly signals: readonly Signal[];
  readonly neighbours: readonly Neighbour[];
  /** The matrix of which member hears which. */
  readonly reach: readonly Reach[];
  readonly peers: readonly PeerVitals[];
  readonly fleet: Fleet | undefined;
  /** Whether this observer hears none of the other agents. It is undefined if there are none. */
  readonly isAlone: boolean | undefined;
  /** The onset of the subject's open incident. */
  readonly onset: number | undefined;
  /** The time since which its current process serves. Earlier signals are about another process. */
  readonly servesSince: number | undefined;
  /** The last change of its command or configuration. */
  readonly changedAt: number | undefined;
  readonly recentIncidents: readonly PastIncident[];
  readonly claims: readonly Claim[];
  readonly quorum: QuorumView | undefined;
  readonly lag: Lag | undefined;
  readonly locks: readonly ContendedLock[];
  /** The failure of a caller was traced to it. */
  readonly complaint?: Complaint | undefined;
  /** systemd or Docker runs it. */
  readonly isOwned?: true;
}

export type ConnectOutcome = 'accepted' | 'refused' | 'no-answer' | 'not-tried';
export type HealthOutcome = 'good' | 'bad' | 'silent' | 'not-tried';

export interface Facts extends ContextFacts {
  readonly subject: string;
  readonly at: number;
  readonly process: ProcessIdentity | undefined;
  readonly processState: ProcessState | 'unknown';
  readonly exit: ExitStatus | undefined;
  /** The exit mark of the boot in question. An older one is not evidence. */
  readonly exitMark: ExitMark | undefined;
  /** The last line of its log. */
  readonly lastWords: string | undefined;
  readonly connect: ConnectOutcome;
  readonly health: HealthOutcome;
  /** This is undefined while it answers or is not alive. */
  readonly silence: Silence | undefined;
  /** Its last report on itself. */
  readonly vitals: Vitals | undefined;
  readonly votes: readonly PeerVote[];
  /** This observer's own recent lateness in milliseconds. */
  readonly observerLateMs: number;
  /** The unrequested exits since it last passed a soak, oldest first. */
  readonly exits: readonly PastExit[];
  /** The planned stop, for as long as it is valid. */
  readonly plannedStop: PlannedStop | undefined;
}

const NO_CONTEXT_FACTS: ContextFacts = {
  signals: [],
  neighbours: [],
  reach: [],
  peers: [],
  fleet: undefined,
  isAlone: undefined,
  onset: undefined,
  servesSince: undefined,
  changedAt: undefined,
  recentIncidents: [],
  claims: [],
  quorum: undefined,
  lag: undefined,
  locks: [],
};

/** Returns facts in which nothing is known. */
export const bareFacts = (subject: string, at: number): Facts => ({
  subject,
  at,
  process: undefined,
  processState: 'unknown',
  exit: undefined,
  exitMark: undefined,
  lastWords: undefined,
  connect: 'not-tried',
  health: 'not-tried',
  silence: undefined,
  vitals: undefined,
  votes: [],
  observerLateMs: 0,
  exits: [],
  plannedStop: undefined,
  ...NO_CONTEXT_FACTS,
});

export const describeExit = (exit: ExitStatus | undefined): string => sayExit(exit).text;

export const sayExit = (exit: ExitStatus | undefined): Message => {
  if (exit?.oomKilled === true) return say('exit.out-of-memory');
  if (exit?.signal !== undefined) return say('exit.signal', { signal: exit.signal });
  if (exit?.code !== undefined) return say('exit.code', { code: exit.code });
  return say(exit?.isClean ? 'exit.clean' : 'exit.unknown');
};

/** These signals ask a process to shut down, while others report or cause its failure. */
const ORDERLY = new Set(['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT']);

export const endedInOrder = (facts: Facts): boolean => ORDERLY.has(facts.exitMark?.ending ?? '');
