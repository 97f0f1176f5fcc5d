// Checks a change of one host that takes hosts out of a database. The agent cannot do that: it sees only its own share of the file,
// and cannot order steps on the other hosts as a rollout of the fleet does.
import { type ProcessComponent, subjectsOf } from '@reknit/drivers';
import { isReporting } from '@reknit/recovery';
import { whyNoCopyStays } from '@reknit/recovery/rollout';
import { OperationError } from '../common/operation-error.js';
import type { Deployment } from './deployment.js';
import { requestRollout } from './rollout-client.js';

/** @param declared the components of all hosts @throws OperationError */
export async function requireStayingPrimaries(
  { dataDir, config }: Deployment,
  declared: readonly ProcessComponent[],
): Promise<void> {
  for (const next of declared) {
    const { name, replication } = next;
    const old = config.components?.find((each) => each.name === name);
    const hosts = replication?.peers.map((peer) => peer.name) ?? [];
    if (replication === undefined || old?.replication?.peers.some((peer) => !hosts.includes(peer.name)) !== true) continue;
    const conflict = whyNoCopyStays(old, next);
    if (conflict !== undefined) throw new OperationError('nothing was changed', conflict);
    const { evidence, subjects } = await requestRollout(dataDir, (agent) => agent.call('status', { withEvidence: true }));
    const reports = (evidence?.hosts ?? []).filter(isReporting).flatMap(({ report }) => report.replicas ?? []);
    const primary = reports.find(({ component, term }) => component === name && term?.serves === true);
    if (primary !== undefined && !hosts.includes(primary.name))
      throw new OperationError(
        `nothing was changed: the file takes host ${primary.name} out of ${name}, and it has the primary`,
        `apply it with --fleet, or first run  reknit switchover ${name} --to HOST`,
      );
    const own = subjects.find(({ subject }) => subjectsOf(old).includes(subject));
    if (own?.isLastCopy === true && !hosts.includes(config.gossip?.host ?? ''))
      throw new OperationError(
        `nothing was changed: the memory of ${own.subject} holds the last copy of the data`,
        `start an instance that stays, and wait until  reknit status  shows a primary`,
      );
  }
}
