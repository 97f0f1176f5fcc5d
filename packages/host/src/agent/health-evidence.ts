// Gives the engine's model of health what only the agent's process knows: the other hosts, the backup and the certificates.
import type { Millis } from '@reknit/base';
import type { ExternalStore, HealthOptions } from '@reknit/engine';
import type { FleetLink } from '@reknit/fleet';
import type { BackupEvidence, CertificateEvidence } from '@reknit/health';
import type { Clock } from '@reknit/runtime';
import type { AgentConfig } from './agent-config.js';
import type { BackupReport } from './backup/duty.js';
import { checkCertificates } from './certificate-check.js';

export interface HealthSources {
  readonly clock: Pick<Clock, 'now' | 'wall'>;
  readonly fleet: FleetLink | undefined;
  /** The client of an existing etcd, which knows more of it than the configuration. */
  readonly etcd?: ExternalStore | undefined;
  readonly backup: () => BackupReport | undefined;
}

/** The evidence is asked for several times a second, and unusable files are parsed anew at each check. */
const CHECK_CERTIFICATES_EVERY_MS: Millis = 2000;

export function healthOptionsOf(config: AgentConfig, { clock, fleet, etcd, backup }: HealthSources): HealthOptions {
  let checked: { readonly at: Millis; readonly evidence: CertificateEvidence | undefined } | undefined;
  const certificates = (): CertificateEvidence | undefined => {
    if (checked === undefined || clock.now() - checked.at >= CHECK_CERTIFICATES_EVERY_MS)
      checked = { at: clock.now(), evidence: certificateEvidence(config, clock.wall()) };
    return checked.evidence;
  };
  const { store } = config;
  const externalStore = etcd ?? (store && { endpoints: () => store.endpoints });
  return { fleet, externalStore, backup: () => backupEvidence(backup(), clock.wall()), certificates };
}

function certificateEvidence(config: AgentConfig, now: number): CertificateEvidence | undefined {
  const check = checkCertificates(config, now);
  if (check === undefined) return undefined;
  const { expiresAt, problems } = check;
  const problem = problems.find(({ kind }) => kind === 'expired') ?? problems[0];
  return { expiresInMs: expiresAt === undefined ? undefined : expiresAt - now, problem };
}

function backupEvidence(report: BackupReport | undefined, now: number): BackupEvidence | undefined {
  if (report === undefined) return undefined;
  const { runsHere, runner, lostSeconds, confirmedAt, suspected } = report;
  const [problem] = suspected;
  return {
    runsHere,
    hasRunner: runner !== null,
    keyspaces: report.keyspaces,
    atRiskMs: lostSeconds === null ? undefined : Math.ceil(lostSeconds * 1000),
    confirmedAgoMs: confirmedAt === null ? undefined : Math.max(0, Math.round(now - confirmedAt)),
    problem: problem && { text: `${problem.kind}: ${problem.text}`, next: problem.next },
  };
}
