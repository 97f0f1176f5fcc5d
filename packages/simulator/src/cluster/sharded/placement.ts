// Half of the seeds give the members weights and failure domains, and slow their copies down.
import type { Prng } from '@reknit/runtime/simulated';
import type { MemberOptions } from '@reknit/store';

export type ShardSettings = Pick<MemberOptions, 'rebuildReplicasAfter' | 'placement' | 'copyBytesPerSecond'>;

/** It is so short that many faults make replicas move. */
const REBUILD_AFTER_MS = 1500;
const WEIGHT_MAX = 4;
/** Three replicas still find their domains after the loss of one. */
const DOMAINS = 4;
const COPY_BYTES_PER_SECOND_MIN = 1024 * 1024;

/**
 * Founders share the domains in turn. A newcomer has a domain of its own, so a replacement never leaves too few.
 * @param prng a new one with the same state for each member
 */
export function drawShardSettings(prng: Prng, index: number, role: 'founder' | 'newcomer'): ShardSettings {
  if (prng.chance(0.5)) return { rebuildReplicasAfter: REBUILD_AFTER_MS };
  const weight = 1 + prng.fork(`weight ${index}`).below(WEIGHT_MAX);
  return {
    rebuildReplicasAfter: REBUILD_AFTER_MS,
    placement: role === 'founder' ? { weight, domain: `zone-${index % DOMAINS}` } : { weight },
    copyBytesPerSecond: COPY_BYTES_PER_SECOND_MIN,
  };
}
