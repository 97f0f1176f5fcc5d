// Guards the records that agents share. Nothing that an older agent could not read goes into `_system` until the
// cluster's level has risen (levels.ts of `@reknit/base`). The key's prefix gives the kind of a record, and its field
// `format` the format.
import { assert, FORMATS, type Format, mayWrite, parseJson } from '@reknit/base';
import type { Keyspace, StoreClient } from '../model/store-client.js';
import { NO_STORE } from './no-store.js';

/** @param level returns the level that the agents use now */
export function sharedRecords(store: StoreClient, level: () => number): StoreClient {
  if (store === NO_STORE) return store;
  const check = (keyspace: Keyspace, key: string, value: string): void => {
    if (keyspace !== '_system') return;
    const kind = KINDS.find((each) => key.startsWith(each));
    const isKnown = kind !== undefined && mayWrite(kind, formatOf(value), level);
    assert(isKnown, 'a record is shared once every agent reads it, as levels.ts says', () => [key, level()]);
  };
  return {
    get: (...call) => store.get(...call),
    put: (keyspace, key, value, options) => {
      check(keyspace, key, value);
      return store.put(keyspace, key, value, options);
    },
    putIf: (keyspace, key, value, modRevision, options) => {
      check(keyspace, key, value);
      return store.putIf(keyspace, key, value, modRevision, options);
    },
    listKeys: (...call) => store.listKeys(...call),
    transact: (keyspace, transaction, options) => {
      for (const write of transaction.writes) if (write.kind === 'put') check(keyspace, write.key, write.value);
      return store.transact(keyspace, transaction, options);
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
