// Remembers the leader of each shard, from the hints in answers. A route only chooses among the client's own endpoints, and a stale
// one costs a hop, because every member serves every shard.
import { decodeRouteHint } from '@reknit/etcd-api';
import { shardOf } from '@reknit/hashring';

export class Routes {
  /** The endpoint at which each member has last answered. */
  readonly #endpoints = new Map<bigint, string>();
  readonly #leaders = new Map<number, bigint>();
  #shards = 1;

  /** Returns undefined while the leader of the key's shard is unknown, or has not answered at any endpoint. */
  endpointOf(key: Uint8Array): string | undefined {
    return this.#endpoints.get(this.#leaders.get(shardOf(key, this.#shards)) ?? 0n);
  }

  learn(endpoint: string, answer: Uint8Array): void {
    const hint = decodeRouteHint(answer);
    if (hint === undefined) return this.#forget(endpoint);
    if (hint.shards !== this.#shards) this.#leaders.clear();
    this.#shards = hint.shards;
    this.#leaders.set(hint.shard, hint.leader);
    if (this.#endpoints.get(hint.receiver) === endpoint) return;
    this.#forget(endpoint);
    this.#endpoints.set(hint.receiver, endpoint);
  }

  /** Another member answers at this endpoint now, or an older version that could not correct a stale route. */
  #forget(endpoint: string): void {
    for (const [member, known] of this.#endpoints) if (known === endpoint) this.#endpoints.delete(member);
  }
}
