// Helpers around a group's leadership: choosing the next leader, and logging a change.

import type { NodeId, PeerProgress, ReconfigurableStatus } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';

/** Returns the peer that holds most of the log, if there is any. */
export const mostUpToDate = (peers: readonly PeerProgress[]): NodeId | undefined =>
  peers.reduce<PeerProgress | undefined>((best, peer) => (best && best.match >= peer.match ? best : peer), undefined)?.id;

/** Returns the best voter among the candidates that lack only the entries in flight. */
export const transferTarget = ({ progress, stage }: ReconfigurableStatus, successors: ReadonlySet<NodeId>): NodeId | undefined =>
  mostUpToDate(progress.filter(({ id, state }) => successors.has(id) && stage.voters.includes(id) && state === 'replicate'));

/**
 * Tells whether a majority of the voters waits for this leader's snapshot, and none can take over. In Multi-Paxos that happens
 * to voters which have accepted every decided entry, but have not learned of the decisions.
 */
export function majorityAwaitsSnapshot({ progress, stage }: ReconfigurableStatus): boolean {
  const states = progress.filter(({ id }) => stage.voters.includes(id)).map(({ state }) => state);
  return !states.includes('replicate') && states.filter((state) => state === 'snapshot').length > stage.voters.length / 2;
}

export function logLeadership(log: Logger, keyspace: string, status: ReconfigurableStatus): void {
  const { role, leader, epoch, round, resigned } = status;
  if (resigned !== undefined) log.log('warn', 'gave up leadership', { keyspace, why: resigned, epoch, round });
  log.log('info', 'leadership changed', { keyspace, role, leader: leader ?? 'none', epoch, round });
}
