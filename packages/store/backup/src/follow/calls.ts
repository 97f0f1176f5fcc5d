// The reads by which a cluster is followed, apart from the watch.
import { type Client, Code, EtcdError } from '@reknit/client';
import {
  type AlarmMember,
  type AuthStatusResponse,
  createAlarmRequest,
  decodeAlarmResponse,
  decodeAuthStatusResponse,
  encodeAlarmRequest,
} from '@reknit/etcd-api';

export const FIRST_KEY: Uint8Array = Uint8Array.of(0);

/** A range counts all its keys, whatever its limit, which takes a busy member with millions of them longer than other calls. */
export const SCAN_TIMEOUT_MS: number = 60_000;

/** A hundred calls at once keep a connection busy, and stay far below a server's limit of streams. */
const CALLS_AT_ONCE = 100;

/** Whether the same call may succeed later or on another member. */
export const isTransient = (error: unknown): boolean =>
  error instanceof EtcdError &&
  (error.reason === 'unreachable' ||
    error.reason === 'timeout' ||
    error.code === Code.unavailable ||
    error.code === Code.deadlineExceeded ||
    // etcd answers so while its lessor changes with the leader.
    error.code === Code.unknown ||
    error.message.includes('too many requests'));

/** The read is linearizable, so no write that was acknowledged before the call has a higher revision. */
export async function readHead(client: Client): Promise<{ readonly revision: number; readonly clusterId: bigint }> {
  const { header } = await client.kv.range({ key: FIRST_KEY, countOnly: true });
  return { revision: header?.revision ?? 0, clusterId: header?.clusterId ?? 0n };
}

/** Returns undefined if the lease does not exist. One that has expired exists until its keys are deleted. */
export async function readGrantedTtl(client: Client, id: bigint): Promise<number | undefined> {
  const { grantedTTL } = await client.leases.timeToLive(id);
  return grantedTTL > 0 ? grantedTTL : undefined;
}

export const readLeaseIds = async (client: Client): Promise<Set<bigint>> =>
  new Set((await client.leases.list()).leases.map(({ ID }) => ID));

/** Returns undefined for etcd 3.4, which does not have this call. */
export const readAuthStatus = (client: Client): Promise<AuthStatusResponse | undefined> =>
  client
    .call({ path: '/etcdserverpb.Auth/AuthStatus', effect: 'read' }, new Uint8Array())
    .then(decodeAuthStatusResponse, ignoreUnimplemented);

export function ignoreUnimplemented(error: unknown): undefined {
  if (error instanceof EtcdError && error.code === Code.unimplemented) return undefined;
  throw error;
}

export async function readAlarms(client: Client): Promise<readonly AlarmMember[]> {
  const request = encodeAlarmRequest(createAlarmRequest());
  return decodeAlarmResponse(await client.call({ path: '/etcdserverpb.Maintenance/Alarm', effect: 'read' }, request)).alarms;
}

/** Returns the results in the order of the items. */
export async function callForEach<Item, Result>(items: Iterable<Item>, call: (item: Item) => Promise<Result>): Promise<Result[]> {
  const all = [...items];
  const results: Result[] = [];
  for (let at = 0; at < all.length; at += CALLS_AT_ONCE)
    results.push(...(await Promise.all(all.slice(at, at + CALLS_AT_ONCE).map(call))));
  return results;
}
