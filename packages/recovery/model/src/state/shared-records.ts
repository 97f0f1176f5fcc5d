// Guards the records that agents share. Nothing that an older agent could not read goes into `_system` until the
// cluster's level has risen (levels.ts of `@reknit/base`). The key's prefix gives the kind of a record, and its field
// `format` the format.
//
// Below the floor older agents may still run. Such a store takes no record from this one, which behaves as if it were cut off.
import { assert, FORMATS, type Format, mayWrite, parseJson } from '@reknit/base';
import type { CallOptions, Keyspace, StoreClient } from '../store-client.js';
import type { AgentsLevel } from './agents-level.js';
import { NO_STORE } from './no-store.js';

/** Every version shares these with the same meaning. Without them the agent would take a healthy member for a failed one. */
const AT_ANY_LEVEL: readonly Format[] = ['reknit/canary/', 'reknit/turns/'];

export function sharedRecords(
  store: StoreClient,
  level: Pick<AgentsLevel, 'inUse' | 'hasReachedFloor' | 'requireFloor'>,
): StoreClient {
  if (store === NO_STORE) return store;
  const check = (keyspace: Keyspace, key: string, value: string): void => {
    if (keyspace !== '_system') return;
    const kind = KINDS.find((each) => key.startsWith(each));
    const isKnown = kind !== undefined && mayWrite(kind, formatOf(value), level.inUse);
    assert(isKnown, 'a record is shared once every agent reads it, as levels.ts says', () => [key, level.inUse()]);
  };
  const atFloor = <T>(keyspace: Keyspace, keys: readonly string[], options: CallOptions, write: () => Promise<T>): Promise<T> =>
    keyspace !== '_system' || level.hasReachedFloor || keys.every((key) => AT_ANY_LEVEL.some((kind) => key.startsWith(kind)))
      ? write()
      : level.requireFloor(options).then(write);
  return {
    get: (...call) => store.get(...call),
    put: (keyspace, key, value, options) => {
      check(keyspace, key, value);
      return atFloor(keyspace, [key], options, () => store.put(keyspace, key, value, options));
    },
    putIf: (keyspace, key, value, modRevision, options) => {
      check(keyspace, key, value);
      return atFloor(keyspace, [key], options, () => store.putIf(keyspace, key, value, modRevision, options));
    },
    listKeys: (...call) => store.listKeys(...call),
    transact: (keyspace, transaction, options) => {
      for (const write of transaction.writes) if (write.kind === 'put') check(keyspace, write.key, write.value);
      const keys = transaction.writes.map(({ key }) => key);
      return atFloor(keyspace, keys, options, () => store.transact(keyspace, transaction, options));
    },
    grantLease: (...call) => store.grantLease(...call),
    keepLease: (...call) => store.keepLease(...call),
    revokeLease: (...call) => store.revokeLease(...call),
    status: (...call) => store.status(...call),
    hashKV: (...call) => store.hashKV(...call),
    ...(store.level === undefined ? {} : { level: (options) => store.level!(options) }),
  };
}

const KINDS = Object.keys(FORMATS).filter((name): name is Format => name.startsWith('reknit/'));

function formatOf(value: string): number {
  const { format }: { readonly format?: unknown } = Object(parseJson(value));
  return typeof format === 'number' ? format : 1;
}
