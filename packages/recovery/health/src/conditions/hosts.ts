// The conditions of a host, of its agent and of its certificates.

import type { Millis } from '@reknit/base';
import { joined, type Message, say, withCode } from '@reknit/base/codes';
import { describeAge } from '@reknit/model';
import { conditionOf, type HealthCondition, type Judgement } from './condition.js';
import {
  type CertificateEvidence,
  type HealthEvidence,
  type HostEvidence,
  isFresh,
  isInMaintenance,
  isReporting,
  nameIfRemote,
} from './evidence.js';

/** Earlier than this an expiry is only announced. It must not fail every script that waits for `healthy` for a month. */
const EXPIRY_DEGRADES_MS: Millis = 7 * 86_400_000;

export const hostCondition = (host: HostEvidence, evidence: HealthEvidence): HealthCondition =>
  conditionOf('host', host.name, {
    nextOn: nameIfRemote(host),
    ...judgeHost(host, evidence),
    evidenceAt: host.ageMs === undefined ? undefined : evidence.now - host.ageMs,
  });

function judgeHost(host: HostEvidence, { isStarting }: HealthEvidence): Omit<Judgement, 'evidenceAt'> {
  const { ageMs, report, problem } = host;
  const next = 'reknit status --local';
  if (problem !== undefined) return { state: 'down', reason: withCode(problem, 'host.down'), next: problem.next };
  if (isReporting(host)) return { state: 'ok', reason: say('host.ok') };
  if (isFresh(host)) return { state: 'unknown', reason: say('host.older-agent'), next, expected: true };
  if (report?.isStopping === true && ageMs !== undefined)
    return { state: 'down', reason: say('host.stopped'), next, expected: true };
  if (host.hasLeft === true) return { state: 'down', reason: say('host.agent-stopped'), next, expected: true };
  if (ageMs === undefined) return { state: 'unknown', reason: say('host.unheard'), next, expected: isStarting };
  const age = describeAge(ageMs);
  if (isInMaintenance(report, host)) return { state: 'down', reason: say('host.in-maintenance', { age }), next, expected: true };
  // Nobody can type a command on a host that is lost.
  return { state: 'down', reason: say('host.lost', { age }), next: `reknit why host/${host.name}`, nextOn: undefined };
}

/** The result is empty while the agent has nothing to say of itself. With a warning alone it is `ok`. */
export function agentConditions(host: HostEvidence, { now }: HealthEvidence): readonly HealthCondition[] {
  if (!isReporting(host) || host.report.agent === undefined) return [];
  const { problems, warning } = host.report.agent;
  return [
    conditionOf('agent', host.name, {
      state: problems.length === 0 ? 'ok' : 'degraded',
      reason: say(problems.length === 0 ? 'agent.warning' : 'agent.degraded', {
        reason: joined(warning ? [...problems, warning] : problems),
      }),
      evidenceAt: now - host.ageMs,
      next: problems[0]?.next,
      nextOn: nameIfRemote(host),
      expected: isInMaintenance(host.report, host),
    }),
  ];
}

/** The result is empty for a host without TLS, or without a fresh report. */
export function certificateConditions(host: HostEvidence, { now }: HealthEvidence): readonly HealthCondition[] {
  if (!isReporting(host) || host.report.certificates === undefined) return [];
  const { problem, expiresInMs } = host.report.certificates;
  const isFarOff = problem?.kind === 'expiring' && (expiresInMs ?? 0) > EXPIRY_DEGRADES_MS;
  const validity =
    expiresInMs === undefined ? say('certificates.usable') : say('certificates.valid', { duration: describeAge(expiresInMs) });
  return [
    conditionOf('certificates', host.name, {
      state: problem === undefined || isFarOff ? 'ok' : problem.kind === 'expired' ? 'down' : 'degraded',
      reason: problem === undefined ? validity : describeCertificates(problem),
      evidenceAt: now - host.ageMs,
      next: problem?.next,
      nextOn: nameIfRemote(host),
      // An expiry has pages of its own, 30, 7 and 1 days before.
      expected: problem?.kind === 'expiring' || isInMaintenance(host.report, host),
    }),
  ];
}

/** A newer agent may report another kind. */
const describeCertificates = ({ kind, ...reason }: NonNullable<CertificateEvidence['problem']>): Message =>
  say(kind === 'expired' || kind === 'expiring' ? `certificates.${kind}` : 'certificates.unusable', { reason });
