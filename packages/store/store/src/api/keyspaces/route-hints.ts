// Appends to an answer where the client should send the next call for that shard.
import { concatBytes, copyOf } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { encodeRouteHint } from '@reknit/etcd-api';
import type { ShardRecord } from '../../shards/table.js';
import type { ApiMember } from '../context.js';
import type { Address } from './addressing.js';
import type { Sink } from './exchange.js';
import { relayTarget, servingReplica } from './shard-call.js';

interface EncodedHint {
  readonly leader: NodeId | undefined;
  readonly shards: number;
  readonly bytes: Uint8Array;
}

export class RouteHints {
  readonly #member: ApiMember;
  readonly #latest = new WeakMap<ShardRecord, EncodedHint>();

  constructor(member: ApiMember) {
    this.#member = member;
  }

  /** The hint is made with the answer, because the call may have waited for an election. */
  appendTo(sink: Sink, address: Address, index: number): Sink {
    const send: Sink['send'] = (response, more) => {
      const { bytes } = this.#hintFor(address, index);
      // An answer of one piece leaves without a queue.
      return more === undefined ? sink.send(concatBytes([response, bytes]), undefined) : sink.send(response, [...more, bytes]);
    };
    return { send, end: (failure) => sink.end(failure) };
  }

  #hintFor(address: Address, index: number): EncodedHint {
    const member = this.#member;
    const record = address.keyspace.shards[index]!;
    const local = servingReplica(member, record.id);
    const leader = local === undefined ? relayTarget(member, record) : local.group.status.leader;
    const shards = address.index === undefined ? address.keyspace.shards.length : 1;
    const latest = this.#latest.get(record);
    if (latest?.shards === shards && latest.leader === leader) return latest;
    const hint = { shards, shard: index % shards, receiver: member.self.id, leader: BigInt(`0x${leader ?? 0}`) };
    const encoded = { leader, shards, bytes: copyOf(encodeRouteHint(hint)) };
    this.#latest.set(record, encoded);
    return encoded;
  }
}
