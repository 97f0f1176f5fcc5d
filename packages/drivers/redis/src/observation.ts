// Reads the role and the position of a server from its answer to INFO.

import { bypassesTunnel, peerBehind, type Reaching } from '@reknit/databases';
import { type Endpoint, textOfEndpoint } from '@reknit/linux';
import type { Observation, Peer, Position } from '@reknit/model';
import { NO_UPSTREAM, type Persistence } from './settings.js';

export type Info = Readonly<Record<string, string | undefined>>;

export const parseInfo = (reply: unknown): Info =>
  Object.fromEntries([...String(reply).matchAll(/^([^#:\r\n]+):(.*)$/gm)].map(([, name, value]) => [name, value]));

export const isPrimary = (info: Info): boolean => info.role === 'master';
export const isLoading = (info: Info): boolean => info.loading === '1' || info.async_loading === '1';
export const isStreaming = (info: Info): boolean => info.master_link_status === 'up';
export const countsWrites = (info: Info): boolean => info.repl_backlog_active === '1';
export const isRewriting = (info: Info): boolean => info.aof_rewrite_in_progress === '1' || info.aof_rewrite_scheduled === '1';
export const hasKeys = (info: Info): boolean => Object.keys(info).some((name) => /^db\d+$/.test(name));

/**
 * Whether this process has ever been a primary or has streamed from one. Redis remembers the second. For the first, each process
 * starts with the priority 0, which the driver raises when it demotes a primary.
 */
export const hasJoined = (info: Info): boolean =>
  isPrimary(info) || isStreaming(info) || Number(info.master_link_down_since_seconds) >= 0 || Number(info.slave_priority) > 0;

/**
 * A process that has not joined has no position, although a snapshot gives it an offset: it may have lost what came after that.
 * The two offsets of a replica differ once it has dropped its data for a copy that then failed to load.
 */
export function positionOf(info: Info): Position | undefined {
  if (isLoading(info) || !hasJoined(info) || info.master_replid === undefined) return undefined;
  if (!isPrimary(info) && !isStreaming(info) && info.slave_repl_offset !== info.master_repl_offset) return undefined;
  return { history: info.master_replid, offset: Number(info.master_repl_offset) };
}

/**
 * Whether the files that the next start reads may lack something. After a full copy the append-only file is complete only once it
 * has been rewritten, and INFO does not tell that rewrite from others.
 */
export function isVolatile(info: Info, persistence: Persistence): boolean {
  if (isLoading(info) || !(hasKeys(info) || Number(info.number_of_libraries) > 0)) return false;
  if (persistence !== 'append-only') return persistence === 'none' || info.rdb_changes_since_last_save !== '0';
  return (
    info.aof_enabled !== '1' || isRewriting(info) || [info.aof_last_write_status, info.aof_last_bgrewrite_status].includes('err')
  );
}

const sourceOf = (info: Info): Endpoint => ({ address: info.master_host ?? '', port: Number(info.master_port) });

export const isStreamingAsWanted = (info: Info, instance: Reaching): boolean =>
  isStreaming(info) && !bypassesTunnel(instance, sourceOf(info));

export function upstreamOf(info: Info, instance: Reaching): string | undefined {
  if (isPrimary(info) || info.master_port === NO_UPSTREAM[1]) return undefined;
  return peerBehind(instance, sourceOf(info))?.name ?? textOfEndpoint(sourceOf(info));
}

const peerAt = (peers: readonly Peer[], address: string | undefined, port: number): Peer | undefined =>
  peers.find((peer) => peer.address === address && peer.port === port);

export function roleOf(info: Info, instance: Reaching): Omit<Observation, 'data'> {
  const common = { incarnation: info.run_id, position: positionOf(info) };
  if (isPrimary(info) && !isLoading(info))
    return { ...common, role: 'primary', forkedFrom: forkOf(info), replicas: replicasOf(info, instance.peers), synchronous: [] };
  const role = isLoading(info) ? 'starting' : 'replica';
  return { ...common, role, upstream: upstreamOf(info, instance), isStreaming: isStreamingAsWanted(info, instance) };
}

/** Redis gives the first offset that the earlier history does not have. Without a backlog its offset does not count writes. */
export const forkOf = ({
  master_replid2: history,
  second_repl_offset: next,
  repl_backlog_active: counts,
}: Info): Position | undefined =>
  history !== undefined && counts === '1' && Number(next) > 0 ? { history, offset: Number(next) - 1 } : undefined;

function replicasOf(info: Info, peers: readonly Peer[]): NonNullable<Observation['replicas']> {
  return Object.entries(info).flatMap(([key, line = '']) => {
    if (!/^slave\d+$/.test(key)) return [];
    const { ip, port, state, offset }: Info = Object.fromEntries(line.split(',').map((pair) => pair.split('=')));
    const peer = peerAt(peers, ip, Number(port));
    return peer === undefined || state !== 'online' ? [] : [{ name: peer.name, offset: Number(offset) }];
  });
}
