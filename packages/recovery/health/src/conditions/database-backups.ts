// The condition of each database's backup. It is `ok` only while a recent survey has found that a restore would return recent data,
// and every instance could go on with the backup.
import { say } from '@reknit/base/codes';
import type { InstanceBackupReport } from '@reknit/failover';
import { problemKindOf } from '@reknit/failover';
import { describeAge } from '@reknit/model';
import { CONFIRMED_WITHIN_MS } from './backup.js';
import {
  type BackupFigures,
  conditionId,
  conditionOf,
  databaseBackupId,
  type HealthCondition,
  type Judgement,
} from './condition.js';
import { type HealthEvidence, isInMaintenance, isReporting } from './evidence.js';

interface Instance extends InstanceBackupReport {
  readonly name: string;
  readonly dataset: string | undefined;
  readonly ageMs: number;
  readonly isExcused: boolean;
}

type Verdict = Omit<Judgement, 'evidenceAt'>;

/** @param components the conditions of the components */
export function databaseBackupConditions(
  { hosts, now }: HealthEvidence,
  components: readonly HealthCondition[],
): readonly HealthCondition[] {
  return components.flatMap((database) => {
    const reports = hosts.flatMap((host) =>
      (host.report?.replicas ?? []).filter(({ component }) => component === database.name).map((report) => ({ ...report, host })),
    );
    const declared = reports.find(({ backup }) => backup !== undefined)?.backup;
    if (declared === undefined) return [];
    const instances = reports
      .toSorted((left, right) => right.epoch - left.epoch)
      .flatMap(({ host, backup, name, observation }): readonly Instance[] => {
        if (backup === undefined || !isReporting(host)) return [];
        const isExcused = host.report.isStopping === true || isInMaintenance(host.report, host);
        return [{ ...backup, name, dataset: observation?.dataset, ageMs: host.ageMs, isExcused }];
      });
    const primary = instances.find(({ runner }) => runner !== undefined);
    const failing = primary && [primary, ...instances].find(({ failures }) => failures.length > 0);
    const backup = figuresOf(primary ?? declared, primary, failing);
    const lacking = reports.find((each) => each.term?.serves === true && each.backup === undefined)?.name;
    const verdict =
      primary === undefined ? withoutRunner(database, lacking) : judge(database.name, primary, failing, backup, now);
    const evidenceAt = primary && now - primary.ageMs - (verdict.state === 'ok' ? (primary.runner?.confirmedAgoMs ?? 0) : 0);
    return [{ ...conditionOf('backup', database.name, { ...verdict, evidenceAt }), id: databaseBackupId(database.name), backup }];
  });
}

function figuresOf(
  { to, encrypted }: InstanceBackupReport,
  primary: Instance | undefined,
  failing: Instance | undefined,
): BackupFigures {
  const { runner = {}, memory, dataset, ageMs = 0 } = primary ?? {};
  const atRiskMs = (runner.confirmedAgoMs ?? 0) + ageMs > CONFIRMED_WITHIN_MS ? undefined : runner.atRiskMs;
  const verified = atRiskMs !== undefined && memory?.verified?.dataset === dataset ? memory?.verified : undefined;
  const [failure] = failing?.failures ?? [];
  return {
    to,
    encrypted,
    lostSeconds: atRiskMs === undefined ? null : Math.ceil((atRiskMs + ageMs) / 1000),
    backedUpAt: runner.newestAt ?? null,
    verifiedAt: verified?.at ?? null,
    restoreSeconds: verified === undefined ? null : verified.tookMs / 1000,
    problem: failure === undefined ? null : problemKindOf(failure),
    activity: runner.activity ?? null,
  };
}

/** A database without a primary has a page of its own. */
function withoutRunner({ name, state }: HealthCondition, lacking: string | undefined): Verdict {
  if (lacking !== undefined)
    return {
      state: 'down',
      reason: say('backup.not-on-primary', { name: lacking }),
      next: 'reknit apply',
    };
  const causedBy = state === 'ok' ? undefined : conditionId('component', name);
  return { state: 'unknown', reason: say('backup.no-primary'), expected: true, causedBy };
}

function judge(
  component: string,
  primary: Instance,
  failing: Instance | undefined,
  figures: BackupFigures,
  now: number,
): Verdict {
  const { lostSeconds, verifiedAt, restoreSeconds, problem, activity } = figures;
  const next = `reknit backup ${lostSeconds === null ? 'list' : 'verify'} --component ${component}`;
  if (failing !== undefined) {
    const reason = say('backup.failing', {
      reason: `${problem}: ${failing === primary ? '' : `on ${failing.name}: `}${failing.failures[0]?.message}`,
    });
    return { state: lostSeconds === null ? 'down' : 'degraded', reason, next, expected: failing.isExcused };
  }
  const confirmedAgoMs = (primary.runner?.confirmedAgoMs ?? 0) + primary.ageMs;
  if (confirmedAgoMs > CONFIRMED_WITHIN_MS)
    return {
      state: 'unknown',
      reason: say('backup.check-overdue', { age: describeAge(confirmedAgoMs) }),
      next,
      expected: primary.isExcused,
    };
  // The primary reports a problem if its work takes too long.
  if (lostSeconds === null && activity !== null)
    return { state: 'unknown', reason: say('backup.first-under-way', { activity }), expected: true };
  if (lostSeconds === null) return { state: 'unknown', reason: say('backup.unproven'), next, expected: primary.isExcused };
  const proof =
    verifiedAt === null
      ? say('backup.unverified')
      : say('backup.verified', {
          age: describeAge(now - verifiedAt),
          duration: describeAge(Math.ceil(restoreSeconds ?? 0) * 1000),
        });
  return { state: 'ok', reason: say('backup.restorable', { seconds: lostSeconds, proof }) };
}
