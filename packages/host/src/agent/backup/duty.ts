// The agent's part in the continuous backup. Of all agents that declare it, the one that holds a lease runs it, and the others show what
// that one reports. Problems become incidents, which close by themselves.
import type { Millis } from '@reknit/base';
import type { BackupSettings } from '@reknit/config';
import type { Engine } from '@reknit/engine';
import type { ProblemKind } from '@reknit/failover';
import { DutyLease } from '@reknit/fleet';
import { BACKUP_KEY, type StoreClient } from '@reknit/model';
import type { Clock, Logger, Timer } from '@reknit/runtime';
import type { BackupPoint } from './messages.js';
import { type BackupProblem, problemOf } from './problems.js';
import { type Launch, Term } from './term.js';

/** What `reknit status` and the metrics show. A null stands for what is not known. */
export interface BackupReport {
  readonly to: string;
  readonly encrypted: boolean;
  /** The agent that runs the backup. */
  readonly runner: string | null;
  readonly runsHere: boolean;
  /** The seconds of writes that would be lost if all disks were lost now. Of another agent only an upper bound is known. */
  readonly lostSeconds: number | null;
  readonly storedRevision: number | null;
  readonly snapshot: BackupPoint | null;
  /** The newest revision that was restored into a scratch member, and when. */
  readonly verified: BackupPoint | null;
  /** The sharded keyspaces that a restore would return. It is absent in a cluster without any. */
  readonly keyspaces?: readonly string[] | undefined;
  /** The problems that have an incident. */
  readonly problems: readonly BackupProblem[];
  /** All current problems, also those that are too young for an incident. */
  readonly suspected: readonly BackupProblem[];
  /** This host's wall-clock time of the newest evidence that the place is the declared one, the key opens it and the chain is whole. */
  readonly confirmedAt: number | null;
}

/** The runner's report to the other agents. It changes seldom, because each change is a write to `_system`. */
interface SharedReport extends Pick<BackupReport, 'to' | 'encrypted' | 'snapshot' | 'verified' | 'keyspaces'> {
  /** A wall-clock time, or `now` while the backup is at most `KEEPS_UP_MS` behind. */
  readonly storedUntil: number | 'now' | null;
  readonly isSettled: boolean;
  /** The kinds of all problems, and of those that have an incident. */
  readonly suspected: readonly ProblemKind[];
  readonly lasting: readonly ProblemKind[];
  /** All problems with their texts. */
  readonly details?: readonly BackupProblem[];
  /** A wall-clock time, or `now` while the evidence is at most `CONFIRMED_MS` old. */
  readonly confirmedAt?: number | 'now' | null;
}

export interface BackupDutyOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly store: StoreClient;
  readonly engine: Pick<Engine, 'reportBackup'>;
  readonly agentId: string;
  readonly hasOtherAgents: boolean;
  readonly launch: Launch;
}

const STEP_EVERY_MS: Millis = 500;
const KEEPS_UP_MS: Millis = 5000;
/** The storage is checked more often than this. */
const CONFIRMED_MS: Millis = 25_000;
/** The text of a problem may change with each retry, so the other agents get a new one only this often. */
const DETAILS_EVERY_MS: Millis = 60_000;
/** The cause may lie in this host, such as a missing mount or key file, so another one gets its turn. */
const HAND_OVER_AFTER_MS: Millis = 60_000;
const NO_PROBLEMS: ReturnType<Term['step']> = { all: [], lasting: [] };

interface Declared {
  readonly settings: BackupSettings;
  readonly changedAt: number;
}

export class BackupDuty {
  readonly #options: BackupDutyOptions;
  #declared: Declared | undefined;
  #lease: DutyLease<SharedReport> | undefined;
  #term: Term | undefined;
  /** After a change of the place, the term with the working one goes on until the new one holds a backup. */
  #fallback: { readonly term: Term; readonly settings: BackupSettings } | undefined;
  #problems: ReturnType<Term['step']> = NO_PROBLEMS;
  #details: { readonly problems: readonly BackupProblem[]; readonly at: Millis } = { problems: [], at: 0 };
  #timer: Timer | undefined;
  /** The processes and the lease that are being ended. */
  #ending: Promise<unknown> = Promise.resolve();

  constructor(options: BackupDutyOptions, settings: BackupSettings | undefined) {
    this.#options = options;
    this.#begin(settings, Number.NEGATIVE_INFINITY);
  }

  /** Takes up other settings, and verifies the backup anew with them. */
  declare(settings: BackupSettings | undefined): void {
    if (JSON.stringify(settings) !== JSON.stringify(this.#declared?.settings)) this.#begin(settings, this.#options.clock.wall());
  }

  /** Returns undefined if no backup is declared. */
  report(): BackupReport | undefined {
    if (this.#declared === undefined) return undefined;
    const { clock, agentId } = this.#options;
    const other = this.#term === undefined ? this.#lease?.other() : undefined;
    const shared = other?.report ?? this.#shared();
    const { to, encrypted, snapshot, verified, storedUntil, confirmedAt = null, keyspaces } = shared;
    const common = { to, encrypted, snapshot, verified, ...(keyspaces && { keyspaces }) };
    if (this.#term !== undefined) {
      const { lagMs, confirmedAgoMs, storedRevision = null } = this.#term;
      return {
        ...common,
        runner: agentId,
        runsHere: true,
        lostSeconds: secondsOf(lagMs),
        storedRevision,
        problems: this.#problems.lasting,
        suspected: this.#problems.all,
        confirmedAt: confirmedAgoMs === undefined ? null : Math.floor(clock.wall() - confirmedAgoMs),
      };
    }
    // The record of a runner that has died stays until its lease expires, so `now` means the last renewal.
    const silentMs = this.#lease?.otherSilentForMsMax() ?? 0;
    const lagMs = typeof storedUntil === 'number' ? Math.max(KEEPS_UP_MS, clock.wall() - storedUntil) : KEEPS_UP_MS + silentMs;
    const described = (kind: ProblemKind): BackupProblem =>
      shared.details?.find((each) => each.kind === kind) ??
      problemOf(kind, `the ${other?.agentId} reports it; see  reknit incidents`);
    return {
      ...common,
      runner: other?.agentId ?? null,
      runsHere: false,
      lostSeconds: storedUntil === null ? null : secondsOf(lagMs),
      storedRevision: null,
      problems: shared.lasting.map(described),
      suspected: shared.suspected.map(described),
      confirmedAt: confirmedAt === 'now' ? Math.floor(clock.wall() - silentMs) : confirmedAt,
    };
  }

  /** Resolves once the processes have ended and the lease is given up. Never rejects. */
  async end(): Promise<void> {
    this.#timer?.cancel();
    this.#endTerm();
    await Promise.all([this.#ending, this.#lease?.end()]);
  }

  #begin(settings: BackupSettings | undefined, changedAt: number): void {
    const { clock, store, agentId, engine } = this.#options;
    this.#timer?.cancel();
    const working = this.#takeWorkingTerm(settings);
    this.#endTerm();
    this.#fallback = working;
    if (settings === undefined) {
      this.#ending = Promise.all([this.#ending, this.#lease?.end()]);
      this.#declared = undefined;
      this.#lease = undefined;
      return engine.reportBackup([], () => false);
    }
    this.#declared = { settings, changedAt };
    this.#lease ??= new DutyLease({ clock, store, key: BACKUP_KEY, agentId, report: () => this.#shared() });
    this.#step(this.#declared, this.#lease);
  }

  #step(declared: Declared, lease: DutyLease<SharedReport>): void {
    const { clock, log, launch, engine, hasOtherAgents } = this.#options;
    this.#timer = clock.after(STEP_EVERY_MS, () => this.#step(declared, lease));
    if (hasOtherAgents && this.#fallback === undefined && (this.#term?.failingForMs ?? 0) > HAND_OVER_AFTER_MS) lease.resign();
    const isRunner = lease.heldForMs() > 0;
    if (isRunner !== (this.#term !== undefined))
      log.log('info', `${this.#options.agentId} ${isRunner ? 'runs' : 'no longer runs'} the backup to ${declared.settings.to}`);
    if (isRunner) this.#term ??= new Term({ ...declared, clock, launch });
    else this.#endTerm();
    this.#problems = this.#term?.step() ?? NO_PROBLEMS;
    if (this.#term?.lagMs === undefined) this.#fallback?.term.step();
    else this.#endFallback();
    this.#updateDetails();
    const { isSettled, suspected } = (isRunner ? undefined : lease.other()?.report) ?? this.#shared();
    engine.reportBackup(this.#problems.lasting, (kind) => !isSettled || suspected.some((each) => each === kind));
  }

  #updateDetails(): void {
    const now = this.#options.clock.now();
    const kindsOf = (problems: readonly BackupProblem[]): string => problems.map(({ kind }) => kind).join();
    if (kindsOf(this.#problems.all) !== kindsOf(this.#details.problems) || now - this.#details.at >= DETAILS_EVERY_MS)
      this.#details = { problems: this.#problems.all, at: now };
  }

  /** Two terms with different keys must not write to one place, because each would outrank the other's branch. */
  #takeWorkingTerm(next: BackupSettings | undefined): { readonly term: Term; readonly settings: BackupSettings } | undefined {
    const [term, settings] = [this.#term, this.#declared?.settings];
    const working = this.#fallback ?? (term?.lagMs === undefined || settings === undefined ? undefined : { term, settings });
    if (next === undefined || working === undefined) return undefined;
    const differs = (field: keyof BackupSettings): boolean => working.settings[field] !== next[field];
    if (!differs('to') && (differs('keyFile') || !(['endpoint', 'region', 'envFile'] as const).some(differs))) return undefined;
    if (working.term === term) this.#term = undefined;
    this.#fallback = undefined;
    return working;
  }

  #endFallback(): void {
    if (this.#fallback !== undefined) this.#ending = Promise.all([this.#ending, this.#fallback.term.end()]).then(() => undefined);
    this.#fallback = undefined;
  }

  #endTerm(): void {
    this.#endFallback();
    if (this.#term !== undefined) this.#ending = Promise.all([this.#ending, this.#term.end()]).then(() => undefined);
    this.#term = undefined;
    this.#problems = NO_PROBLEMS;
  }

  #shared(): SharedReport {
    const { to = '', keyFile } = this.#declared?.settings ?? {};
    const { lagMs, confirmedAgoMs, snapshot = null, verified = null, isSettled = false } = this.#term ?? {};
    const roundedUntil = (lag: Millis): number => Math.floor((this.#options.clock.wall() - lag) / KEEPS_UP_MS) * KEEPS_UP_MS;
    return {
      to,
      encrypted: keyFile !== undefined,
      storedUntil: lagMs === undefined ? null : lagMs <= KEEPS_UP_MS ? 'now' : roundedUntil(lagMs),
      snapshot,
      verified,
      ...(this.#term?.keyspaces && { keyspaces: this.#term.keyspaces }),
      isSettled,
      suspected: this.#problems.all.map(({ kind }) => kind),
      lasting: this.#problems.lasting.map(({ kind }) => kind),
      details: this.#details.problems,
      confirmedAt: confirmedAgoMs === undefined ? null : confirmedAgoMs <= CONFIRMED_MS ? 'now' : roundedUntil(confirmedAgoMs),
    };
  }
}

/** It rounds up to tenths, so that it never promises too much. */
const secondsOf = (ms: Millis | undefined): number | null => (ms === undefined ? null : Math.ceil(ms / 100) / 10);
