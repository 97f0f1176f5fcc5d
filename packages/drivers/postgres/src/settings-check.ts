// Reports the settings in force, and those that keep clients from writing or weaken the guarantees.
import { readRules } from './access-rules.js';
import type { Findings, Inspected } from './check.js';
import type { Values } from './config-file.js';
import { chosenLimits, chosenSettings, inheritable, startOptions } from './configuration.js';
import { awaitingRestart } from './configuration-keeper.js';
import { whyRefused } from './fields.js';
import { digestOf } from './generated-file.js';
import { isLimit, limitsOfWal, lowerLimits } from './limits.js';
import { sqlText } from './names.js';
import { readControlData } from './tools.js';

const OVERRIDES_NAMED_MAX = 3;
/** Reknit sets these by the role of the instance. */
const BY_ROLE = ['synchronized_standby_slots', 'sync_replication_slots', 'hot_standby_feedback'];

interface Setting {
  readonly name: string;
  readonly value: string;
  readonly source: string;
  readonly isText: boolean;
  readonly isDefault: boolean;
}

export async function checkSettings(inspected: Inspected): Promise<Findings> {
  const { site, server, call } = inspected;
  const chosen = chosenSettings(site);
  const names = [...chosen.keys(), ...chosenLimits(site).keys()];
  const rows = await server.query<Setting>(
    `select lower(name) as name, current_setting(name) as value, source, vartype = 'string' as "isText",
      reset_val = boot_val as "isDefault" from pg_settings where lower(name) in (${names.map(sqlText)})`,
    call,
  );
  const problems = [
    ...(await checkStartValues(inspected, chosen, new Map(rows.map(({ name, value }) => [name, value])))),
    ...(await asynchronousOverrides(inspected)),
    ...(await lackOfConnections(inspected)),
  ];
  return { problems, settings: comparable(inspected, chosen, rows) };
}

/** What `settings:` names is in force anyway, and may differ by host. Texts that could hold a secret appear as digests. */
function comparable({ site: { layout, instance } }: Inspected, chosen: Values, rows: readonly Setting[]): Record<string, string> {
  const settings = [...inheritable(chosen, instance.settings)].flatMap(([name, written]) => {
    const row = rows.find((each) => each.name === name);
    // The agent's session overrides a few settings, and the server does not list those of an application.
    const isShown = row !== undefined && (['configuration file', 'default'].includes(row.source) || isLimit(name));
    if ((isShown && row.isDefault) || BY_ROLE.includes(name)) return [];
    const value = isShown && row.value !== '(disabled)' ? row.value : written;
    const mayBeSecret = row?.isText !== false && (/\.|command|conninfo/.test(name) || value.length > 40);
    return [[name, mayBeSecret ? `#${digestOf(value)}` : value]];
  });
  const files = ['pg_hba.conf', 'pg_ident.conf'].flatMap((name) => {
    const rules = readRules(layout, layout.inData(name));
    return rules.length === 0 ? [] : [[name, `#${digestOf(rules.join('\n'))}`]];
  });
  return Object.fromEntries([...settings, ...files]);
}

/** Checks the settings that Reknit itself fixes at each start. */
async function checkStartValues(inspected: Inspected, chosen: Values, running: Values): Promise<readonly string[]> {
  const { site, server, status, call } = inspected;
  if (status.replayWait === 'RecoveryPause') {
    const [tooLow] = lowerLimits(running, limitsOfWal(await readControlData(site.tools(call), site.layout.data)));
    // Its replay has stopped for good. This makes it exit, and its next start has the primary's limits.
    if (tooLow !== undefined) await server.query('select pg_wal_replay_resume()', call);
  }
  const waitsForApply = (values: Values): boolean => values.get('synchronous_commit')?.toLowerCase() === 'remote_apply';
  const options = startOptions(site.layout);
  const wanted = chosenLimits(site);
  const pending = [
    ...lowerLimits(running, wanted),
    ...(options.has('synchronous_commit') && waitsForApply(options) !== waitsForApply(chosen) ? ['synchronous_commit'] : []),
  ];
  const higher = lowerLimits(wanted, running).map(
    (name) =>
      `${name} is ${running.get(name)} instead of ${wanted.get(name)}, because the primary must have the lower value first: give all instances the same one, and run  reknit restart ${site.instance.component}`,
  );
  return [...(pending.length === 0 ? [] : [awaitingRestart(site, pending)]), ...higher];
}

/** These are part of the data, so Reknit leaves them to their owner. */
async function asynchronousOverrides({ site, server, status, call }: Inspected): Promise<readonly string[]> {
  if (status.isStandby || site.instance.mode === 'async') return [];
  const rows = await server.query<{ target: string; value: string }>(
    `select coalesce('ROLE ' || nullif(setrole, 0)::regrole || coalesce(' IN DATABASE ' || quote_ident(datname), ''),
        'DATABASE ' || quote_ident(datname), 'ROLE ALL') as target, split_part(entry, '=', 2) as value
      from pg_db_role_setting left join pg_database d on d.oid = setdatabase, unnest(setconfig) entry
      where starts_with(entry, 'synchronous_commit=') order by 1`,
    call,
  );
  return rows
    .filter(({ value }) => whyRefused('synchronous_commit', value) !== undefined)
    .slice(0, OVERRIDES_NAMED_MAX)
    .map(
      ({ target, value }) =>
        `some sessions begin with synchronous_commit = ${value}, so a failover can lose their commits: run  ALTER ${target} RESET synchronous_commit`,
    );
}

async function lackOfConnections({ server, call }: Inspected): Promise<readonly string[]> {
  const full = await server.query<{ limit: string }>(
    `select current_setting('max_connections') as limit from pg_stat_get_activity(null) where backend_type = 'client backend'
      having count(*) >= current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
        - coalesce(current_setting('reserved_connections', true)::int, 0)`,
    call,
  );
  return full.map(
    ({ limit }) => `new clients are refused, because max_connections (${limit}) is reached: close idle sessions, or raise it`,
  );
}
