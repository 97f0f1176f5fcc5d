// Helpers around a group's leadership: choosing the next leader, and logging a change.

import type { NodeId, PeerProgress, ReconfigurableStatus } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';

/** Returns the peer that holds most of the log, if there is any. */
export const mostUpToDate = (peers: readonly PeerProgress[]): NodeId | undefined =>
  peers.reduce<PeerProgress | undefined>((best, peer) => (best && best.match >= peer.match ? best : peer), undefined)?.id;

/** Returns the best voter among the candidates that lack only the entries in flight. */
export const transferTarget = ({ progress, stage }: ReconfigurableStatus, successors: ReadonlySet<NodeId>): NodeId | undefined =>
  mostUpToDate(progress.filter(({ id, state }) => successors.has(id) && stage.voters.includes(id) && state === 'replicate'));

export function logLeadership(log: Logger, keyspace: string, status: ReconfigurableStatus): void {
  const { role, leader, epoch, round, resigned } = status;
  if (resigned !== undefined) log.log('warn', 'gave up leadership', { keyspace, why: resigned, epoch, round });
  log.log('info', 'leadership changed', { keyspace, role, leader: leader ?? 'none', epoch, round });
}
