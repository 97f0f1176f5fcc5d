// Checks a change of one host that takes hosts out of a database. The agent cannot do that: it sees only its own share of the file,
// and cannot order steps on the other hosts as a rollout of the fleet does.

import { isReporting } from '@reknit/health';
import type { AgentStatus } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { whyNoCopyStays } from '@reknit/rollout';
import { OperationError } from '../../common/operation-error.js';
import { requestChange } from '../agent/agent-request.js';
import type { Deployment } from '../deployment/deployment.js';

/** @param declared the components of all hosts @throws OperationError */
export async function requireStayingPrimaries(
  { dataDir, config }: Deployment,
  declared: readonly ProcessComponent[],
): Promise<void> {
  for (const next of declared.filter(({ replication }) => replication !== undefined)) {
    // A host without an instance does not know the present hosts, but its proxy must not lose the primary either.
    const old = config.components?.find(({ name }) => name === next.name);
    if (old !== undefined && hostsOf(old).every((host) => hostsOf(next).includes(host))) continue;
    const status = await requestChange(dataDir, (agent) => agent.call('status', { withEvidence: true }));
    const obstacle = whyDataLeave(old, next, status);
    if (obstacle !== undefined) throw new OperationError('nothing was changed', obstacle);
  }
}

const hostsOf = ({ replication }: ProcessComponent): readonly string[] => replication?.peers.map(({ name }) => name) ?? [];

function whyDataLeave(
  old: ProcessComponent | undefined,
  next: ProcessComponent,
  { evidence, subjects }: AgentStatus,
): string | undefined {
  const stays = ({ name }: { readonly name: string }): boolean => hostsOf(next).includes(name);
  const reports = (evidence?.hosts ?? [])
    .filter(isReporting)
    .flatMap(({ report }) => report.replicas ?? [])
    .filter(({ component }) => component === next.name);
  const primary = reports.find(({ term }) => term?.serves === true);
  if (primary !== undefined) {
    const cure = reports.some(stays)
      ? `apply it with --fleet, or first run  reknit switchover ${next.name} --to HOST`
      : 'add the new hosts first, and remove the old ones with a second apply';
    return stays(primary)
      ? undefined
      : `the file takes host ${primary.name} out of ${next.name}, and it has the primary; ${cure}`;
  }
  const last = reports.find(
    (each) => !stays(each) && subjects.some(({ subject, isLastCopy }) => subject === each.subject && isLastCopy),
  );
  if (last === undefined) return old && whyNoCopyStays(old, next);
  return `the memory of ${last.subject} holds the last copy of the data; start an instance that stays, and wait for a primary`;
}
