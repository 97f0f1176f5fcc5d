import type { ShardsReport } from '@reknit/health';

/**
 * A member that is just back from a cut misses the shards of others. If one that it misses has a leader, that one is asked too.
 * @param led the members that have a leader
 */
export async function confirmShards(
  first: ShardsReport,
  led: readonly { readonly name: string; readonly endpoint: string }[],
  askAt: (endpoint: string) => Promise<ShardsReport>,
): Promise<ShardsReport> {
  const missed = first.keyspaces.flatMap(({ down = [], unavailable = [] }) => (down.length === 0 ? [] : unavailable));
  const witness = led.find(({ name }) => missed.includes(name));
  if (witness === undefined) return first;
  const second = await askAt(witness.endpoint);
  return second.failure === undefined ? second : first;
}
