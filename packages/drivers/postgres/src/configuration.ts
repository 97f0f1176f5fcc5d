// Writes the files with which a server starts. From weakest to strongest, its settings are Reknit's defaults, postgresql.conf in the
// data, ALTER SYSTEM, `settings:`, and what failover depends on.

import { basename, join } from 'node:path';
import { attempt, shellWord } from '@reknit/base';
import { pathTo } from '@reknit/databases';
import { isSameEndpoint } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Peer } from '@reknit/model';
import { archiveSettings } from './backup/archive-command.js';
import { isOn, readSettings, settingsText, type Values } from './config-file.js';
import { majorOf } from './data-directory.js';
import { FIXED, type PostgresSettings, whyRefused } from './fields.js';
import { writeGenerated } from './generated-file.js';
import { holdSettings, withoutSchedulers } from './held-jobs.js';
import { type Layout, MB, START_SCRIPT, spaceAt } from './layout.js';
import { atLeast, floorForStart, isLimit, limitsIn, lowerLimits } from './limits.js';
import { connectionString, REPLICATION_USER, settingLine, slotOf, type User } from './names.js';
import type { Site } from './site.js';
import type { ControlData } from './tools.js';

const HEADER = '# Reknit writes this file before each start. Make changes in reknit.yaml.\n';

/** No peer has this name, because those of slots have no dashes. */
export const NOBODY = 'reknit-waits-for-a-replica';

/** The path of a socket has 107 bytes at most, and the longest name of one has 15. */
export const SOCKET_DIRECTORY_BYTES_MAX = 90;
/** The server reaches a directory with a longer path through this descriptor. */
const OWN_DESCRIPTOR = 8;

/** These are on the command line, so that no ALTER SYSTEM changes them even for a moment. */
export const PINNED: readonly string[] = ['synchronous_commit', 'fsync', 'full_page_writes', 'restart_after_crash'];

/** This file in the data gives a restored backup the settings that are otherwise only beside them. */
const FOR_BACKUPS = 'postgresql.reknit.conf';

/** Reknit's slots stay in the data. Without these a server would not start with them, or would keep all WAL for them. */
const FOR_SLOTS = ['wal_level', 'max_replication_slots', 'max_slot_wal_keep_size'];

/** These would change where the WAL receiver connects, or with which password. */
const UNSET = 'PGPASSWORD PGHOSTADDR PGSERVICE PGOPTIONS PGTARGETSESSIONATTRS POSTGRES_PASSWORD REPLICATION_PASSWORD';

export function defaults({ wal }: Layout): Readonly<Record<string, string>> {
  const share = (part: number, megabytesMax: number): string =>
    `${Math.max(32, Math.min(megabytesMax, Math.floor((spaceAt(wal).totalBytes * part) / MB)))}MB`;
  return {
    password_encryption: 'scram-sha-256',
    max_wal_senders: '20',
    // Version 0.2 copies this from the settings for backups. A line that disappears asks for a restart, even if it held the default.
    wal_level: 'replica',
    max_replication_slots: '20',
    wal_keep_size: share(0.05, 128),
    max_slot_wal_keep_size: share(0.2, 10_240),
    // A reload ends this wait, so it only delays the return to a primary that was unreachable.
    wal_retrieve_retry_interval: '500ms',
    // A shutdown waits this long for a replica that does not answer.
    wal_sender_timeout: '10s',
    wal_receiver_timeout: '10s',
    wal_receiver_status_interval: '1s',
  };
}

export const valuesOf = ({ settings = {} }: Pick<PostgresSettings, 'settings'>): Values =>
  new Map(Object.entries(settings).map(([name, value]) => [name.toLowerCase(), `${value}`]));

/** Where a server listens belongs to its host, so these are not taken from files that a clone copies. */
const OF_THE_HOST = ['listen_addresses', 'unix_socket_directories', 'stats_temp_directory'];

/** Leaves the values of a file that neither Reknit nor `settings:` overrides. */
export function inheritable(values: Values, declared: Pick<PostgresSettings, 'settings'> = {}): Values {
  const overridden = [...OF_THE_HOST, ...valuesOf(declared).keys()];
  return new Map([...values].filter(([name, value]) => !overridden.includes(name) && whyRefused(name, value) === undefined));
}

export const userSettings = (layout: Layout, file: string = layout.inData('postgresql.conf')): Values =>
  readSettings(layout, file, (path) => basename(path) !== FOR_BACKUPS);

const alterSystemFile = (layout: Layout): string => layout.inData('postgresql.auto.conf');

/** Returns what the user has set in postgresql.conf and by ALTER SYSTEM. */
export const settingsInFiles = (layout: Layout, base: Values = userSettings(layout)): Values =>
  new Map([...inheritable(base), ...inheritable(readSettings(layout, alterSystemFile(layout)))]);

/** Returns what the user has set in postgresql.conf, by ALTER SYSTEM and in `settings:`, and what holds the jobs of a copy back. */
export function chosenSettings(site: Site, base?: Values): Values {
  const ofUser = new Map([...settingsInFiles(site.layout, base), ...valuesOf(site.instance.settings)]);
  return new Map([...ofUser, ...holdSettings(site, ofUser)]);
}

export const configFile = (layout: Layout): string => layout.inOwn('postgresql.conf');
export const passwordFile = (layout: Layout): string => layout.inOwn('pgpass');

const hasLongSocketPath = ({ own }: Layout): boolean => Buffer.byteLength(own) > SOCKET_DIRECTORY_BYTES_MAX;

/** Returns a path to the directory of the server's socket that is short enough. */
export const socketDirectory = (layout: Layout, postmaster: number | 'self'): string =>
  hasLongSocketPath(layout) ? `/proc/${postmaster}/fd/${OWN_DESCRIPTOR}` : layout.own;

/** Whether the servers use TLS, which the agent then uses too. */
export const usesTls = (site: Site): boolean => isOn(chosenSettings(site).get('ssl'));

export interface Configured {
  readonly data: string;
  /** It is absent for the first copy, which replays no other server's WAL. */
  readonly control?: ControlData | undefined;
  /** By default the settings of postgresql.conf in the data. */
  readonly base?: Values;
}

export function writeSettings(site: Site, { data, control, base }: Configured): void {
  const { layout } = site;
  const ofUser = base ?? userSettings(layout, join(data, 'postgresql.conf'));
  const limits = atLeast(
    limitsIn(chosenSettings(site, ofUser), majorOf(data)),
    control === undefined ? new Map() : floorForStart(layout, control),
  );
  writeGenerated(layout, 'postgresql.conf', settingsTextOf(site, ofUser, limits));
}

/** Returns the limits of the present or last process. Version 0.2 had none on the command line. */
const startedLimits = (layout: Layout): Values =>
  limitsIn(new Map([...readSettings(layout, configFile(layout)), ...startOptions(layout)]), majorOf(layout.data));

export const chosenLimits = (site: Site): Values => limitsIn(chosenSettings(site), majorOf(site.layout.data));

/** Whether a start as the primary would lower a limit. */
export const hasLowerLimits = (site: Site): boolean =>
  fs.existsSync(configFile(site.layout)) &&
  attempt(() => lowerLimits(chosenLimits(site), startedLimits(site.layout)).length > 0) === true;

export const runningSettingsText = (site: Site): string =>
  settingsTextOf(site, userSettings(site.layout), startedLimits(site.layout));

function settingsTextOf(site: Site, base: Values, limits: Values): string {
  const { layout, instance } = site;
  const own = valuesOf(instance.settings);
  const values = new Map([...Object.entries(defaults(layout)), ...inheritable(base), ...own]);
  const withOwn = (name: string, first: string): string => [first, own.get(name) ?? ''].filter((each) => each !== '').join(',');
  const sockets = socketDirectory(layout, 'self');
  const everywhere = /^(\*|0\.0\.0\.0|::)$/.exec(own.get('listen_addresses') ?? '')?.[0];
  const strongest = {
    ...FIXED,
    ...archiveSettings(site, chosenSettings(site, base)),
    ...Object.fromEntries(limits),
    cluster_name: instance.self.subject,
    port: `${instance.self.port}`,
    listen_addresses: everywhere ?? withOwn('listen_addresses', instance.self.address),
    unix_socket_directories: withOwn('unix_socket_directories', `"${sockets.replaceAll('"', '""')}"`),
    hba_file: layout.inOwn('pg_hba.conf'),
    ident_file: layout.inOwn('pg_ident.conf'),
  };
  const includes = ['upstream.conf', 'synchronous.conf'].map((name) => settingLine('include_if_exists', name)).join('');
  return settingsText(new Map([...values, ...Object.entries(strongest)])) + includes;
}

/** A restored copy must not write into the archive of the running database. A full disk must not prevent a start. */
export function writeBackupSettings(site: Site): void {
  const { layout, instance } = site;
  const declared = [...inheritable(valuesOf(instance.settings))].filter(([name]) => !name.startsWith('archive_'));
  const inForce = new Map([...Object.entries(defaults(layout)), ...chosenSettings(site)]);
  const values = new Map([
    ...declared,
    ...startedLimits(layout),
    ...[...inForce].filter(([name]) => FOR_SLOTS.includes(name)),
    ...holdSettings(site, inForce),
  ]);
  const main = layout.inData('postgresql.conf');
  const include = `${settingLine('include_if_exists', FOR_BACKUPS).trim()} # for a server that runs without Reknit\n`;
  attempt(() => {
    layout.write(layout.inData(FOR_BACKUPS), HEADER + settingsText(values));
    // A link belongs to the user's own arrangement, and no base backup has it.
    const text = fs.lstatSync(main).isFile() ? layout.read(main) : undefined;
    if (text?.includes(FOR_BACKUPS) === false) layout.write(main, Buffer.concat([text, Buffer.from(`\n${include}`)]));
  });
}

/** Adds settings for a server that somebody starts on these data without Reknit. An instance that adopts the data drops them. */
export function addStandaloneSettings(layout: Layout, data: string, values: Values): void {
  const file = join(data, FOR_BACKUPS);
  layout.write(file, layout.readText(file) + settingsText(values));
}

/** Removes from postgresql.auto.conf, which the server reads last, all that would override Reknit or `settings:`, and returns that. */
export function cleanAlterSystem({ layout, instance }: Site): Values {
  const all = readSettings(layout, alterSystemFile(layout));
  const kept = inheritable(all, instance.settings);
  if (kept.size < all.size) layout.write(alterSystemFile(layout), settingsText(kept));
  return new Map([...all].filter(([name]) => !kept.has(name)));
}

export function writePasswords(site: Site, other: User = REPLICATION_USER): void {
  const lines = [...new Set([REPLICATION_USER, other] as const)].map(
    (user) => `*:*:*:${user}:${site.password(user).replace(/[\\:]/g, '\\$&')}\n`,
  );
  site.layout.write(passwordFile(site.layout), lines.join(''));
}

/** Returns the limits, the pinned settings and those that hold jobs back on the command line of the present or last process. */
export const startOptions = (layout: Layout): Values =>
  new Map(
    [...layout.readText(layout.inOwn(START_SCRIPT)).matchAll(/ '?--([\w.]+)=(\w+)/g)].map(([, name, value]) => [name!, value!]),
  );

/** It comes after `writeSettings`. */
export function writeStartScript(site: Site, binaries: string): void {
  const { layout } = site;
  const chosen = chosenSettings(site);
  const commit = chosen.get('synchronous_commit') ?? 'on';
  const pinned = [...new Map([...readSettings(layout, configFile(layout)), ['synchronous_commit', commit]])].filter(
    ([name]) => PINNED.includes(name) || isLimit(name),
  );
  const held = [...holdSettings(site, chosen), ...withoutSchedulers(site, chosen, new Map(pinned))];
  const options = [...new Map([...held, ...pinned])].map(([name, value]) => `--${name}=${value}`);
  const words = [join(binaries, 'postgres'), '-D', layout.data, '-c', `config_file=${configFile(layout)}`, ...options];
  const opening = hasLongSocketPath(layout) ? ` ${OWN_DESCRIPTOR}<${shellWord(layout.own)}` : '';
  layout.write(layout.inOwn(START_SCRIPT), `${HEADER}unset ${UNSET}\nexec ${words.map(shellWord).join(' ')}${opening}\n`);
}

export const SLOT_COPIES_SINCE = 17;
const FOR_SLOT_COPIES = { sync_replication_slots: 'on', hot_standby_feedback: 'on' } as const;

/** Whether its replicas copy the logical slots that have the option `failover`. */
export function copiesSlots(site: Site): boolean {
  if (majorOf(site.layout.data) < SLOT_COPIES_SINCE) return false;
  const chosen = chosenSettings(site);
  return (
    chosen.get('wal_level')?.toLowerCase() === 'logical' &&
    Object.keys(FOR_SLOT_COPIES).every((name) => isOn(chosen.get(name) ?? 'on'))
  );
}

/** Returns the parameters of libpq that lead to the peer. A tunnel admits no second encryption, because it reads the user's name. */
export const parametersFor = (peer: Peer, path: Pick<Peer, 'address' | 'port'>): Readonly<Record<string, string | number>> => ({
  host: path.address,
  port: path.port,
  ...(!isSameEndpoint(path, peer) && { sslmode: 'disable', gssencmode: 'disable' }),
});

export const upstreamOf = (
  { layout, instance }: Site,
  peer: Peer,
  path: Pick<Peer, 'address' | 'port'> = pathTo(instance, peer),
): string =>
  connectionString({
    ...parametersFor(peer, path),
    user: REPLICATION_USER,
    passfile: passwordFile(layout),
    application_name: slotOf(instance.self),
    connect_timeout: 5,
    ...(majorOf(layout.data) >= SLOT_COPIES_SINCE && { dbname: 'postgres' }),
  });

/** An empty file needs no space, so a replica with a full disk can still be detached. */
export function writeUpstream(site: Site, primary: Peer | undefined): void {
  const values = primary && {
    primary_conninfo: upstreamOf(site, primary),
    primary_slot_name: slotOf(site.instance.self),
    ...(copiesSlots(site) && FOR_SLOT_COPIES),
  };
  site.layout.write(site.layout.inOwn('upstream.conf'), settingsText(Object.entries(values ?? {})));
}

export const readUpstream = (layout: Layout): string | undefined =>
  readSettings(layout, layout.inOwn('upstream.conf')).get('primary_conninfo');

export const standbyNames = (names: readonly string[]): string =>
  names.length === 0 ? '' : `FIRST ${names.length} (${names.map((name) => `"${name}"`).join(', ')})`;

/** Returns no names for a text that Reknit has not written. */
export function parseStandbyNames(text: string): readonly string[] {
  const names = [...text.matchAll(/"([^"]+)"/g)].map(([, name]) => name!);
  return standbyNames(names) === text ? names : [];
}

export function writeSynchronous(layout: Layout, names: readonly string[]): void {
  layout.write(
    layout.inOwn('synchronous.conf'),
    names.length === 0 ? '' : settingLine('synchronous_standby_names', standbyNames(names)),
  );
}
