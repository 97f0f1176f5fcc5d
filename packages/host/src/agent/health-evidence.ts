// Gives the engine's model of health what only the agent's process knows: the other hosts, the backup and the certificates.
import type { BackupEvidence, CertificateEvidence, FleetLink, HealthOptions } from '@reknit/recovery';
import type { Clock } from '@reknit/runtime';
import type { AgentConfig } from './agent-config.js';
import type { BackupReport } from './backup/duty.js';

export interface HealthSources {
  readonly clock: Pick<Clock, 'now' | 'wall'>;
  readonly fleet: FleetLink | undefined;
  readonly backup: () => BackupReport | undefined;
  readonly certificates?: () => CertificateEvidence | undefined;
}

export function healthOptionsOf(config: AgentConfig, { clock, fleet, backup, certificates }: HealthSources): HealthOptions {
  return { fleet, externalStore: config.store?.endpoints, backup: () => backupEvidence(backup(), clock.wall()), certificates };
}

function backupEvidence(report: BackupReport | undefined, now: number): BackupEvidence | undefined {
  if (report === undefined) return undefined;
  const { runsHere, runner, lostSeconds, confirmedAt, suspected } = report;
  const [problem] = suspected;
  return {
    runsHere,
    hasRunner: runner !== null,
    atRiskMs: lostSeconds === null ? undefined : Math.ceil(lostSeconds * 1000),
    confirmedAgoMs: confirmedAt === null ? undefined : Math.max(0, Math.round(now - confirmedAt)),
    problem: problem && { text: `${problem.kind}: ${problem.text}`, next: problem.next },
  };
}
