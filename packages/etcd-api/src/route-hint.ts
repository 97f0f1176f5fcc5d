// Tells a client where the leader of a shard is. A member appends these protobuf fields to the answer of a unary call that has the
// metadata `reknit-route`. Their numbers lie far above etcd's, so the answer's own decoder skips them.
import { WireReader } from './wire-reader.js';
import { sharedWriter } from './wire-writer.js';

export const ROUTE_METADATA: string = 'reknit-route';

export interface RouteHint {
  /** The number of shards among which keys choose. It is 1 if the call has named its shard. */
  readonly shards: number;
  /** The one that this call's key has chosen. */
  readonly shard: number;
  /** The id of the member that has received the call. */
  readonly receiver: bigint;
  /** The id of the shard's leader. A member without a replica names the one to which it relays. It is 0 if there is none. */
  readonly leader: bigint;
}

const SHARDS = 2001 << 3;
const SHARD = 2002 << 3;
const RECEIVER = 2003 << 3;
const LEADER = 2004 << 3;

export function encodeRouteHint({ shards, shard, receiver, leader }: RouteHint): Uint8Array {
  const writer = sharedWriter.begin();
  writer.bigint(LEADER, leader);
  writer.bigint(RECEIVER, receiver);
  writer.number(SHARD, shard);
  writer.number(SHARDS, shards);
  return writer.finish();
}

/** Returns undefined for an answer without a hint, such as that of an older member. */
export function decodeRouteHint(answer: Uint8Array): RouteHint | undefined {
  const reader = new WireReader(answer);
  const hint = { shards: 0, shard: 0, receiver: 0n, leader: 0n };
  while (reader.at < reader.end) {
    const tag = reader.u32();
    if (tag === SHARDS) hint.shards = reader.i32();
    else if (tag === SHARD) hint.shard = reader.u32();
    else if (tag === RECEIVER) hint.receiver = reader.u64();
    else if (tag === LEADER) hint.leader = reader.u64();
    else reader.skip(tag);
  }
  reader.finish();
  return hint.shard < hint.shards ? hint : undefined;
}
