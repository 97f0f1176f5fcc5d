// Decides what is wrong with the backup, and when that is worth an incident. Pure.

import { formatDuration, type Millis } from '@reknit/base';
import type { BackupSettings } from '@reknit/config';
import type { OngoingProblem } from '@reknit/engine';
import { type ProblemKind, problemKindOf } from '@reknit/failover';
import type { Failure } from './messages.js';

export interface BackupProblem extends OngoingProblem {
  readonly kind: ProblemKind;
}

/** The log is stored every second, so a minute is far beyond any load. */
const LAG_MAX_MS: Millis = 60_000;
/** A snapshot or a restore of several gigabytes fits into this time. */
const WORK_MS: Millis = 15 * 60_000;
/** These kinds often pass by themselves, so they must last this long before a human is paged. */
const PASSING: ReadonlySet<ProblemKind> = new Set(['old', 'storage-away', 'failed']);
const PATIENCE_MS: Millis = 30_000;

const NEXT: Partial<Record<ProblemKind, string>> = {
  foreign: 'reknit backup list',
  undecryptable: 'reknit backup list',
  'storage-away': 'reknit backup list',
  'storage-refused': 'reknit backup list',
  'storage-full': 'reknit backup prune --dry-run',
};

export const problemOf = (kind: ProblemKind, text: string): BackupProblem => ({
  kind,
  text,
  next: NEXT[kind] ?? 'reknit backup verify',
});

/** Each age is undefined while it is not known. */
export interface BackupFacts {
  /** How long this agent has run the backup. */
  readonly termMs: Millis;
  readonly lagMs: Millis | undefined;
  readonly snapshotAgeMs: Millis | undefined;
  readonly verifiedAgeMs: Millis | undefined;
  readonly failures: readonly Failure[];
}

/** Age is reported only if nothing else explains it. A cluster that is away has incidents of its own. */
export function problemsOf(facts: BackupFacts, settings: BackupSettings): readonly BackupProblem[] {
  const found = facts.failures
    .filter(({ fault }) => fault !== 'cluster-away' && fault !== 'not-compared')
    .map((failure) => problemOf(problemKindOf(failure), failure.message))
    .filter(({ kind }, at, all) => all.findIndex((each) => each.kind === kind) === at);
  const old = found.length === 0 ? whyOld(facts, settings) : undefined;
  if (old === undefined) return found;
  const cause = facts.failures[0]?.message ?? `check that ${settings.to} and this host are fast enough`;
  return [problemOf('old', `${old}; ${cause}`)];
}

function whyOld(facts: BackupFacts, { everyMs, verifyEveryMs }: BackupSettings): string | undefined {
  const { termMs, lagMs, snapshotAgeMs = termMs, verifiedAgeMs = termMs } = facts;
  // What fell due while no agent ran gets its time, too.
  const isOverdue = (ageMs: Millis, intervalMs: Millis): boolean => termMs > WORK_MS && ageMs > 2 * intervalMs + WORK_MS;
  if (lagMs === undefined && termMs > WORK_MS) return `nothing has been stored for ${formatDuration(WORK_MS)}`;
  if (lagMs !== undefined && lagMs > LAG_MAX_MS)
    return `the backup is more than ${formatDuration(LAG_MAX_MS)} behind the cluster`;
  if (isOverdue(snapshotAgeMs, everyMs)) return `a snapshot is due every ${formatDuration(everyMs)}, but two were missed`;
  if (isOverdue(verifiedAgeMs, verifyEveryMs))
    return `a verification is due every ${formatDuration(verifyEveryMs)}, but two were missed`;
  return undefined;
}

export const isWorthAnIncident = (kind: ProblemKind, lastedMs: Millis): boolean => !PASSING.has(kind) || lastedMs >= PATIENCE_MS;
