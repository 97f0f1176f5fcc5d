// A database is up for its dependants once it takes writes. Its process answers earlier, because each one starts as a replica.
//
// A first start waits for as long as there is no primary. Every other wait has an end: a program that has crashed may still serve
// reads, and one whose database refuses writes may be what frees the space.
import type { Millis } from '@reknit/base';
import type { RoleReport } from '@reknit/failover';
import type { HostContext } from './host-context.js';
import type { Supervisor } from './supervisor.js';

/** This covers a failover after a lost host, and the first write of the new primary. */
const WAIT_MS: Millis = 30_000;
const PROXY_SUFFIX = '-proxy';

/** Returns the dependencies that are databases, or their proxies, and for whose writes the subject's start waits. */
export function awaitedDatabases(host: HostContext, subject: string): readonly string[] {
  const dependant = host.supervisors.get(subject);
  if (dependant === undefined || dependant.process !== undefined) return [];
  return host.policy(subject).dependsOn.filter((need) => isAwaited(host, databaseOf(host, need), dependant));
}

/** True if each database that the subject waits for has a primary. */
export const hasPrimariesFor = (host: HostContext, subject: string): boolean =>
  awaitedDatabases(host, subject).every((need) =>
    host.roles.reportsOf(databaseOf(host, need)).some(({ term }) => term?.serves === true),
  );

function databaseOf(host: HostContext, need: string): string {
  const behind = need.endsWith(PROXY_SUFFIX) ? need.slice(0, -PROXY_SUFFIX.length) : need;
  return proxiesOf(host, behind).length > 0 ? behind : need;
}

const supervisorsOf = (host: HostContext, component: string): readonly Supervisor[] =>
  host.once(`supervisors of ${component}`, () =>
    [...host.supervisors.values()].filter(({ subject }) => host.policy(subject).group === component),
  );

/** Without `replication.proxy`, any program may have that name. */
function proxiesOf(host: HostContext, database: string): readonly Supervisor[] {
  const hasProxy = supervisorsOf(host, database).some(({ subject }) => host.policy(subject).replication?.proxyPort !== undefined);
  return supervisorsOf(host, `${database}${PROXY_SUFFIX}`).filter(
    ({ subject }) => hasProxy || host.driver.traffic(subject)?.standsFor === database,
  );
}

function isAwaited(host: HostContext, database: string, dependant: Supervisor): boolean {
  const instances = supervisorsOf(host, database).filter(({ subject }) => host.policy(subject).replication !== undefined);
  const reports = host.roles.reportsOf(database);
  const proxies = proxiesOf(host, database);
  if (instances.length + reports.length + proxies.length === 0) return false;
  const onset = (dependant.incident ?? dependant.handedOver)?.moments.onset;
  const isFirstStart = onset === undefined && !dependant.hasBeenReady;
  const hasPrimary = reports.some(({ term }) => term?.serves === true);
  if (isFirstStart && (!hasPrimary || instances.some(({ subject }) => host.roles.lacksDeclaredData(subject)))) return true;
  if (isFirstStart && proxies.some(({ state }) => ['new', 'looking', 'launching'].includes(state.kind))) return true;
  if (reports.some(hasTakenWrite) && proxies.every(({ state }) => state.kind === 'living')) return false;
  const starts = [...instances, ...proxies].flatMap(({ state }) =>
    state.kind === 'living' || state.kind === 'starting' ? [state.since] : [],
  );
  // A database that keeps restarting must not renew the wait for ever.
  const since = Math.min(
    Math.max(onset ?? Number.NEGATIVE_INFINITY, ...starts),
    (onset ?? Number.POSITIVE_INFINITY) + 4 * WAIT_MS,
  );
  return host.stamp() - since < WAIT_MS;
}

/** A primary that has refused writes since then holds nothing back. */
const hasTakenWrite = ({ term }: RoleReport): boolean =>
  term?.serves === true && (term.isVerified || term.verifiedAt !== undefined);
