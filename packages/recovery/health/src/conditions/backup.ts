// The condition of the backup. It is `ok` only while a recent check has found that a restore would return recent data.

import type { Millis } from '@reknit/base';
import { cleaned, joined, say, withCode } from '@reknit/base/codes';
import { describeAge } from '@reknit/model';
import { BACKUP_ID, conditionOf, type HealthCondition, type Judgement, STORE_ID } from './condition.js';
import { type BackupEvidence, type HealthEvidence, isInMaintenance, isReporting, nameIfRemote } from './evidence.js';

/** The storage is checked several times within this time. */
export const CONFIRMED_WITHIN_MS: Millis = 60_000;
/** The log is stored every second, so a minute is far beyond any load. */
const AT_RISK_MS_MAX: Millis = 60_000;

/**
 * The result is empty unless a host declares a backup. The host that runs it knows best.
 * @param known the condition of the store, among others
 */
export function backupConditions(evidence: HealthEvidence, known: readonly HealthCondition[]): readonly HealthCondition[] {
  const hosts = evidence.hosts.filter(isReporting).filter(({ report }) => report.backup !== undefined);
  const host = hosts.find(({ report }) => report.backup?.runsHere) ?? hosts.find(({ isLocal }) => isLocal) ?? hosts[0];
  if (host?.report.backup === undefined) return [];
  const { backup } = host.report;
  const confirmedAgoMs = backup.confirmedAgoMs === undefined ? undefined : backup.confirmedAgoMs + host.ageMs;
  const store = known.find(({ id }) => id === STORE_ID);
  const keyspaces = known
    .filter(({ kind, name }) => kind === 'keyspace' && !backup.keyspaces?.includes(name))
    .map(({ name }) => name);
  const judgement = withLeftOut(judgeBackup({ ...backup, confirmedAgoMs }, store), keyspaces);
  return [
    conditionOf('backup', BACKUP_ID, {
      ...judgement,
      evidenceAt: evidence.now - (judgement.state === 'ok' ? (confirmedAgoMs ?? 0) : host.ageMs),
      nextOn: nameIfRemote(host),
      expected: judgement.expected === true || host.report.isStopping === true || isInMaintenance(host.report, host),
    }),
  ];
}

/** A restore would lack these keyspaces, so the backup is not good, however recent it is. */
function withLeftOut(judgement: Omit<Judgement, 'evidenceAt'>, keyspaces: readonly string[]): Omit<Judgement, 'evidenceAt'> {
  if (keyspaces.length === 0) return judgement;
  const leftOut = say(keyspaces.length === 1 ? 'backup.lacks-keyspace' : 'backup.lacks-keyspaces', {
    names: keyspaces.join(', '),
  });
  if (judgement.state !== 'ok')
    return { ...judgement, reason: joined([cleaned(judgement.reason, (text) => text.replace(/\.$/, '')), leftOut]) };
  return { state: 'degraded', reason: leftOut, next: 'reknit backup verify' };
}

function judgeBackup(backup: BackupEvidence, store: HealthCondition | undefined): Omit<Judgement, 'evidenceAt'> {
  const { hasRunner, atRiskMs, confirmedAgoMs, problem } = backup;
  const next = 'reknit backup verify';
  if (problem !== undefined)
    return {
      state: atRiskMs === undefined ? 'down' : 'degraded',
      reason: withCode(problem, 'backup.failing'),
      next: problem.next ?? next,
    };
  if (store?.outage === true)
    return { state: 'unknown', reason: say('backup.no-store'), expected: store.expected, causedBy: STORE_ID };
  if (!hasRunner) return { state: 'unknown', reason: say('backup.no-runner'), next: 'reknit why backup' };
  // The agent that runs it reports a problem if the first snapshot takes too long.
  if (atRiskMs === undefined) return { state: 'unknown', reason: say('backup.nothing-stored'), expected: true };
  if (confirmedAgoMs === undefined) return { state: 'unknown', reason: say('backup.unchecked'), next };
  if (confirmedAgoMs > CONFIRMED_WITHIN_MS)
    return { state: 'unknown', reason: say('backup.check-overdue', { age: describeAge(confirmedAgoMs) }), next };
  const reason = say('backup.at-risk', { age: describeAge(Math.ceil(atRiskMs / 1000) * 1000) });
  return atRiskMs > AT_RISK_MS_MAX
    ? { state: 'degraded', reason: say('backup.behind', { reason }), next }
    : { state: 'ok', reason };
}
