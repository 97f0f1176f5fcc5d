// The store client of an agent that has no store. Such an agent relies on reflexes and its journal alone. No controller
// is elected, nothing is published, and actions that need a quorum are refused as if the store were unreachable.
import { type StoreClient, StoreError } from '../store-client.js';

const refuse = (): Promise<never> => Promise.reject(new StoreError('unavailable', 'this agent has no store'));

/** Callers recognise this object by its identity and skip their calls. */
export const NO_STORE: StoreClient = {
  get: refuse,
  put: refuse,
  putIf: refuse,
  listKeys: refuse,
  transact: refuse,
  grantLease: refuse,
  keepLease: refuse,
  revokeLease: refuse,
  status: refuse,
  hashKV: refuse,
};
