// The limits of a database's lease. docs/contributing/adr/0022-database-failover.md derives them.
import type { Millis } from '@reknit/base';

const LONG_LEASE_MS: Millis = 10_000;

/** An older position of the primary says nothing about the loss. Reports and the store's elections are no quicker with a short lease. */
export const positionAgeMsMax = ({ leaseMs }: { readonly leaseMs: Millis }): Millis => 2 * Math.max(leaseMs, LONG_LEASE_MS);
