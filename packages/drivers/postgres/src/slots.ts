// Replication slots, which keep WAL for absent replicas up to max_slot_wal_keep_size. Slots with other names are left alone.
import type { Millis } from '@reknit/base';
import type { Call, Peer } from '@reknit/model';
import type { LocalServer } from './local-server.js';
import { ARCHIVE_SLOT, SLOT_PREFIX, slotOf, sqlText } from './names.js';

/** Each slot is synced to the disk. */
const SLOTS_MS: Millis = 10_000;

/** Leaves one usable slot for each of these peers, and none for any other. A standby can do that before its promotion. */
export async function keepSlotsFor(server: LocalServer, peers: readonly Peer[], call: Call): Promise<void> {
  const wanted = `array[${peers.map((peer) => sqlText(slotOf(peer))).join(', ')}]::name[]`;
  await server.query(
    `select pg_drop_replication_slot(slot_name) from pg_replication_slots
      where starts_with(slot_name, ${sqlText(SLOT_PREFIX)}) and slot_type = 'physical' and not active
        and slot_name <> ${sqlText(ARCHIVE_SLOT)}
        and (slot_name <> all (${wanted}) or restart_lsn is null or wal_status = 'lost');
    select pg_create_physical_replication_slot(name, true) from unnest(${wanted}) name
      where name not in (select slot_name from pg_replication_slots)`,
    call,
    SLOTS_MS,
  );
}
