// Logical slots with the option `failover`, which the standbys of PostgreSQL 17 and later copy.
//
// A consumer that got ahead of the next primary would skip that one's first changes. So it waits for the replicas that may be
// promoted, and for no others, because a replica that is down would stall it.
import type { Call } from '@reknit/model';
import { readSettings } from './config-file.js';
import { chosenSettings, copiesSlots, parseStandbyNames, readUpstream } from './configuration.js';
import type { LocalServer, Status } from './local-server.js';
import { settingLine, slotOf } from './names.js';
import type { Site } from './site.js';

const SETTING = 'synchronized_standby_slots';

/** @returns the problem, if ALTER SYSTEM overrides that */
export async function holdConsumersBack(site: Site, server: LocalServer, status: Status, call: Call): Promise<readonly string[]> {
  const { layout, instance } = site;
  if (status.isStandby || !copiesSlots(site)) return [];
  if (readSettings(layout, layout.inData('postgresql.auto.conf')).has(SETTING))
    return [
      `ALTER SYSTEM has set ${SETTING}, so consumers can miss changes after a failover: reset it, and name your own slots in  settings:`,
    ];
  const [inForce] = await server.query<{ value: string }>(`select current_setting('${SETTING}') as value`, call);
  // The status may be older than a call that has run meanwhile, but the files are not.
  if (readUpstream(layout) !== undefined) return [];
  const successors =
    instance.mode === 'async'
      ? status.senders.filter(({ state }) => state === 'streaming').map(({ name }) => name)
      : parseStandbyNames(readSettings(layout, layout.inOwn('synchronous.conf')).get('synchronous_standby_names') ?? '');
  const slots = instance.peers.map(slotOf).filter((name) => successors.includes(name));
  const value = [...slots, chosenSettings(site).get(SETTING) ?? ''].filter((each) => each !== '').join();
  // A primary has no other use for this file, and each start empties it.
  layout.write(layout.inOwn('upstream.conf'), slots.length === 0 ? '' : settingLine(SETTING, value));
  if (inForce?.value !== value) await server.reload(call);
  return [];
}

/** A former primary copies no slot as long as it has its own of that name. */
export async function dropSupersededSlots(site: Site, server: LocalServer, call: Call): Promise<void> {
  if (copiesSlots(site))
    await server.query(
      'select pg_drop_replication_slot(slot_name) from pg_replication_slots where failover and not synced and not active and pg_is_in_recovery()',
      call,
    );
}
