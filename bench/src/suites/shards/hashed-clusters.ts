// Sharding without help from the store: the client hashes each key to one of several clusters, and sends it to that one's leader.
import { shardOf } from '@reknit/hashring';
import type { Cluster } from '../../cluster/cluster.js';
import { Control } from '../../cluster/control.js';
import { bytesField, decodeFields, numberField, numberIn } from '../../cluster/protobuf.js';
import { portsOf, Store, sum, type Target } from './store.js';

/** A range request that counts the keys of the load. */
const COUNT = Buffer.concat([bytesField(1, Buffer.from('/bench/k')), bytesField(2, Buffer.from('/bench/l')), numberField(9, 1)]);
const COUNT_WITHIN_MS = 60_000;

export class HashedClusters extends Store {
  protected override async target(): Promise<Target> {
    return { ports: portsOf(await Promise.all(this.clusters.map((cluster) => cluster.whole()))), routing: 'hash' };
  }

  protected override async countKeys(): Promise<number> {
    return sum(await Promise.all(this.clusters.map(countKeysOf)));
  }

  protected override read(key: Uint8Array): Promise<Uint8Array | undefined> {
    const cluster = this.clusters[shardOf(key, this.clusters.length)]!;
    return cluster.with(cluster.members[0]!, (control) => control.get(key));
  }
}

async function countKeysOf({ members }: Cluster): Promise<number> {
  const control = new Control(members[0]!.clientPort);
  const answer = await control.call('/etcdserverpb.KV/Range', COUNT, COUNT_WITHIN_MS).finally(() => control.close());
  return Number(numberIn(decodeFields(answer), 4));
}
