// Follows the shards after a protocol switch. Each changes by a stop-sign of its own, once the cluster's record has the new protocol.
import { type Client, Code, EtcdError, type ProtocolName } from '@reknit/client';
import { plural } from '../common/format.js';
import { OperationError } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { sleep, uptimeMs } from '../common/sleep.js';
import { allShards, refuseToAwaitLost } from './all-shards.js';

const LOOK_EVERY_MS = 250;

/** @param deadline on the clock of `uptimeMs()` */
export async function followShardProtocols(
  client: Client,
  wanted: ProtocolName,
  deadline: number,
  onStep: OnStep,
): Promise<void> {
  for (; ; await sleep(LOOK_EVERY_MS)) {
    const overview = await client.keyspaces.overview().catch((error: unknown) => {
      // Older members have no keyspaces.
      if (!(error instanceof EtcdError) || error.code !== Code.unimplemented) throw error;
    });
    if (overview === undefined || overview.keyspaces.length === 0) return;
    const shards = await allShards(client);
    const left = [...shards].filter(([, { protocol }]) => protocol !== wanted).map(([name]) => name);
    if (left.length === 0) return;
    refuseToAwaitLost(shards, left, 'switch');
    const state = `${plural(left.length, 'shard')} still to switch, such as ${left[0]}`;
    if (overview.held) return onStep('note', `${state}; they follow when rebalancing is no longer held back`);
    if (uptimeMs() >= deadline)
      throw new OperationError(
        `not done yet: ${state}`,
        `it continues in the background; see  reknit keyspace describe ${left[0]!.split('/')[0]}`,
      );
    onStep('waiting', state);
  }
}
