// Asks a member of Reknit for the random id of the history that the client's keyspace or shard has.
import { utf8Decode } from '@reknit/base';
import type { Client } from '@reknit/client';
import { ignoreUnimplemented } from '../follow/calls.js';
import { FollowError } from '../follow/changes.js';

export interface StoreIdentity {
  readonly id: string;
  /** The cluster began with a snapshot, and not empty. */
  readonly restored: boolean;
}

const IDENTIFY = { path: '/reknit.v1.History/Identify', effect: 'read' } as const;

/** Returns undefined for etcd. */
export async function readStoreIdentity(client: Client, signal: AbortSignal): Promise<StoreIdentity | undefined> {
  const answer = await client.call(IDENTIFY, new Uint8Array(), { signal }).catch(ignoreUnimplemented);
  return answer && JSON.parse(utf8Decode(answer));
}

/** Throws a FollowError if another history answers than the one for which a branch was chosen. */
export async function demandSameStore(client: Client, expected: string | undefined, signal: AbortSignal): Promise<void> {
  if (expected === undefined) return;
  const found = (await readStoreIdentity(client, signal))?.id ?? expected;
  if (found !== expected)
    throw new FollowError('other-branch', `the cluster has another history: ${found} answers instead of ${expected}`);
}
