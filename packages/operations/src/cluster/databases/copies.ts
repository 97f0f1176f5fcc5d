// Compares the copies of a database, and decides what becomes of one that is kept.
import type { Copies, CopyState } from '@reknit/engine';
import { invalidError, OperationError } from '../../common/operation-error.js';
import { askAgent } from '../agent/agent-request.js';
import type { ClusterChoice } from '../deployment/find-cluster.js';
import { requireDatabase } from './switchover.js';

interface PlannedChoice {
  readonly action: 'promote' | 'discard';
  readonly subject: string;
  readonly loss: string;
  readonly epoch: number;
}

/** @throws OperationError */
export function listCopies(name: string, cluster?: ClusterChoice): Promise<Copies> {
  requireDatabase(name, cluster);
  return askAgent(cluster, name, (agent) => agent.copies(name));
}

/** @param target an instance or its host @throws OperationError unless that waits for this choice */
export function planChoice(
  name: string,
  { copies, epoch }: Copies,
  action: PlannedChoice['action'],
  target: string,
): PlannedChoice {
  const copy: CopyState | undefined = copies.find(({ subject, host }) => subject === target || host === target);
  if (copy === undefined)
    throw invalidError(`${name} has no instance "${target}"`, `there are ${copies.map(({ subject }) => subject).join(', ')}`);
  const { subject, lossIfDiscarded, lossIfPromoted, whyNotPromotable = 'its volume is not mounted' } = copy;
  if (lossIfDiscarded === undefined)
    throw new OperationError(
      `${subject} has no kept copy`,
      action === 'promote'
        ? `to promote a replica, run  reknit switchover ${name} --to ${subject}`
        : `see  reknit copies ${name}`,
    );
  const loss = action === 'promote' ? lossIfPromoted : lossIfDiscarded;
  if (loss === undefined)
    throw new OperationError(`${subject} cannot be promoted, because ${whyNotPromotable}`, `see  reknit copies ${name}`);
  return { action, subject, loss, epoch };
}

/** Resolves once a promoted copy has verified a write, or the instance of a discarded one streams. @throws OperationError */
export function chooseCopy(
  name: string,
  { action, subject, epoch }: PlannedChoice,
  by: string,
  cluster?: ClusterChoice,
): Promise<Copies> {
  return askAgent(cluster, name, (agent) => agent.chooseCopy({ component: name, action, subject, epoch, by }));
}
