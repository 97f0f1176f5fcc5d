// A copy of a database has the subscriptions and the scheduled jobs of its original. They would consume the original's replication
// slots and repeat its work, so a mark in the data keeps their workers from starting. Every clone and rewind copies that mark.
import { createHash } from 'node:crypto';
import { basename, join } from 'node:path';
import { attempt } from '@reknit/base';
import { HOME_FILE, homeOf, isCopied } from '@reknit/databases';
import { readText } from '@reknit/linux/guarded-fs';
import { type Findings, type Inspected, listed } from './check.js';
import type { Values } from './config-file.js';
import type { Layout } from './layout.js';
import type { Site } from './site.js';

/** It holds the name of the copy, which `runJobs` must repeat. A later copy gets another name, so it inherits no permission. */
const HOLD_FILE = 'reknit-held-jobs';

/** These libraries schedule nothing. Any other may. */
const WITHOUT_JOBS =
  /^(pg_stat_\w+|pg_qualstats|pg_wait_sampling|pg_prewarm|pg_hint_plan|pgaudit|auto_explain|auth_delay|passwordcheck|pl(pgsql|perl|python3)|postgis.*|vector|wal2json|decoderbufs)$/;

/** A standby cannot lower `max_worker_processes` (limits.ts), so these schedulers are also turned off by their own settings. */
const SWITCHES: Values = new Map([
  ['pg_cron', 'cron.max_running_jobs'],
  ['timescaledb', 'timescaledb.max_background_workers'],
]);

/** With these a side copy runs no job, however it is started. */
export const WITHOUT_WORKERS: Values = new Map([
  ['max_worker_processes', '0'],
  ['max_logical_replication_workers', '0'],
]);

export const ENABLED_SUBSCRIPTIONS = 'select subname as name from pg_subscription where subenabled order by 1';

const nameOfCopy = (data: string): string => readText(join(data, HOLD_FILE)).trim();

const nameFor = (identity: string): string => `copy-${createHash('sha256').update(identity).digest('hex').slice(0, 8)}`;

/** @param identity tells this copy from every other */
export function holdJobs(layout: Layout, data: string, identity: string): void {
  layout.write(join(data, HOLD_FILE), `${nameFor(identity)}\n`);
}

/** Only backed-up data note their directory, so the one beside them tells of other copies. */
const isNewCopy = ({ layout, instance }: Site): boolean =>
  instance.peers.length === 1 && [layout.data, layout.own].some(isCopied);

export const releaseJobs = (layout: Layout, data: string): void => layout.remove(join(data, HOLD_FILE));

/** Gives restored data the mark that the instance's present data have, or none. */
export function keepHold(layout: Layout, restored: string): void {
  const name = nameOfCopy(layout.data);
  if (name === '') releaseJobs(layout, restored);
  else layout.write(join(restored, HOLD_FILE), `${name}\n`);
}

/** It comes before each start. A copy that is enabled loses its mark, so that `runJobs` can be removed from the declaration afterwards. */
export function settleHold(site: Site): void {
  const { layout, instance } = site;
  if (isNewCopy(site)) holdJobs(layout, layout.data, homeOf(layout.data));
  attempt(() => layout.write(layout.inOwn(HOME_FILE), homeOf(layout.own)));
  if (instance.settings.runJobs === nameOfCopy(layout.data)) releaseJobs(layout, layout.data);
}

/** The role of a start is chosen before `settleHold`, and only a start as the primary can do without workers. So a new copy counts already. */
export function areJobsHeld(site: Site, data: string = site.layout.data): boolean {
  const { runJobs } = site.instance.settings;
  const name = data === site.layout.data && isNewCopy(site) ? nameFor(homeOf(data)) : nameOfCopy(data);
  return runJobs === false || !['', runJobs].includes(name);
}

const nameOfLibrary = (entry: string): string => basename(entry.trim().replaceAll('"', ''), '.so');

const schedulersIn = (libraries: string): readonly string[] =>
  libraries
    .split(',')
    .map(nameOfLibrary)
    .filter((name) => name !== '' && !WITHOUT_JOBS.test(name));

/** Returns the settings that override the user's. Parallel queries keep their workers unless a library may schedule jobs. */
export function holdSettings(site: Site, chosen: Values): Values {
  if (!areJobsHeld(site)) return new Map();
  const schedulers = schedulersIn(chosen.get('shared_preload_libraries') ?? '');
  const ofSchedulers = schedulers.flatMap((name) => ['max_worker_processes', SWITCHES.get(name) ?? []].flat());
  return new Map(['max_logical_replication_workers', ...ofSchedulers].map((name) => [name, '0']));
}

/**
 * Data that were copied from a running server must start as a standby, which keeps its workers when it is promoted. So that process
 * does not load the schedulers that have no switch. @param started the limits of the process
 */
export function withoutSchedulers(site: Site, chosen: Values, started: Values): Values {
  if (site.instance.peers.length > 1 || started.get('max_worker_processes') === '0' || !areJobsHeld(site)) return new Map();
  const libraries = (chosen.get('shared_preload_libraries') ?? '').split(',');
  const kept = libraries.filter((each) => schedulersIn(each).every((name) => SWITCHES.has(name)));
  return new Map(kept.length < libraries.length ? [['shared_preload_libraries', kept.join()]] : []);
}

interface Jobs {
  readonly subscriptions: readonly string[];
  /** The value of `shared_preload_libraries`. */
  readonly libraries: string;
}

/** Returns one sentence about what the mark in these data holds back, or none if that is nothing. */
export function describeHeld({ instance }: Site, data: string, { subscriptions, libraries }: Jobs): readonly string[] {
  const held = [...listed('subscription', subscriptions), ...schedulersIn(libraries).map((name) => `the workers of ${name}`)];
  if (held.length === 0) return [];
  const what = `${instance.component} is a copy of another database, so it does not run ${held.join(' or ')}`;
  if (instance.settings.runJobs === false) return [`${what}, as  runJobs: false  declares`];
  return [
    `${what}: declare  runJobs: ${nameOfCopy(data)}  if its original is gone, or else  runJobs: false , and run  reknit apply`,
  ];
}

export async function checkHeldJobs({ site, server, status, call }: Inspected): Promise<Findings> {
  if (status.isStandby || site.instance.settings.runJobs === false || !areJobsHeld(site)) return {};
  const subscriptions = (await server.query<{ name: string }>(ENABLED_SUBSCRIPTIONS, call)).map(({ name }) => name);
  // The running process may lack some of these libraries.
  const [row] = await server.query<Pick<Jobs, 'libraries'>>(
    "select setting as libraries from pg_file_settings where name = 'shared_preload_libraries' order by seqno desc limit 1",
    call,
  );
  return { problems: describeHeld(site, site.layout.data, { subscriptions, libraries: row?.libraries ?? '' }) };
}
