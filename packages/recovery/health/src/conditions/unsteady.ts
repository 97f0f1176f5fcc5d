// A primary or a host that fails again and again looks well between its failures. It is degraded for a while after each one, and is
// marked until its series is over, so that one page speaks for all of them.
import type { Millis } from '@reknit/base';
import { codeAndValues, joined, type Said, say } from '@reknit/base/codes';
import { DROPOUTS_MIN, describeAge, OUTAGES_MIN, olderBy, type Series } from '@reknit/model';
import { failingClients } from './clients.js';
import { conditionId, type HealthCondition, reasonIn } from './condition.js';
import { type HealthEvidence, isInMaintenance, type ReportingHost } from './evidence.js';

/** This leaves time for the page, and does not keep scripts waiting that have tried a failover twice. */
const DEGRADED_FOR_MS: Millis = 30_000;

interface Unsteady {
  readonly reason: Said;
  readonly agoMs: Millis;
  readonly causedBy?: string | undefined;
}

interface Database extends Series {
  readonly component: string;
  /** The hosts on which its primary has failed. */
  readonly names: readonly string[];
  readonly last: string;
}

export function withUnsteadiness(conditions: readonly HealthCondition[], evidence: HealthEvidence): readonly HealthCondition[] {
  // A host that is cut off just now still knows what the others have last said of it.
  const hosts = evidence.hosts.filter((host): host is ReportingHost => host.report !== undefined && host.ageMs !== undefined);
  const databases = unsteadyDatabases(hosts);
  const all = unsteadyHosts(
    hosts,
    databases,
    evidence.hosts.filter(({ hasLeft }) => hasLeft !== true).map(({ name }) => name),
  );
  for (const { component, names, count, spanMs, agoMs, last } of databases)
    all.set(conditionId('component', component), {
      reason: say('database.unsteady', { count, span: describeAge(spanMs), last }),
      agoMs,
      causedBy: names.map((name) => conditionId('host', name)).findLast((id) => all.has(id)),
    });
  return all.size === 0 ? conditions : conditions.map((each) => marked(each, all.get(each.id)));
}

function marked(condition: HealthCondition, unsteady: Unsteady | undefined): HealthCondition {
  if (unsteady === undefined) return condition;
  const { reason, agoMs, causedBy } = unsteady;
  const isRecent = agoMs < DEGRADED_FOR_MS;
  const serves = condition.state === 'ok' || condition.state === 'degraded';
  if (isRecent && serves && condition.outage !== true) {
    const { kind, id, name, next, nextOn } = condition;
    const [code, target] = kind === 'host' ? (['host.unsteady-now', id] as const) : (['database.unsteady-now', name] as const);
    const harm = { code, reason, next: next ?? `reknit why ${target}`, nextOn, causedBy: causedBy ?? condition.causedBy };
    return { ...failingClients(condition, harm), unsteady: 'now' };
  }
  const noted = joined([reasonIn(condition), reason]);
  return { ...condition, reason: noted.text, ...codeAndValues(noted), unsteady: isRecent ? 'now' : 'lately' };
}

/** The instance with the latest record speaks for its database. Whoever has begun a maintenance expects outages. */
function unsteadyDatabases(hosts: readonly ReportingHost[]): readonly Database[] {
  const reports = hosts.flatMap((host) => (host.report.replicas ?? []).map((report) => ({ host, report })));
  return [...new Set(reports.flatMap(({ report }) => (report.outages === undefined ? [] : report.component)))].flatMap(
    (component) => {
      const own = reports.filter(({ report }) => report.component === component);
      const isExpected = own.some(({ host, report }) =>
        host.report.subjects.some((each) => each.subject === report.subject && isInMaintenance(each, host)),
      );
      const [latest] = own.filter(({ report }) => report.outages).sort((a, b) => b.report.revision - a.report.revision);
      return isExpected ? [] : olderBy({ component, ...latest!.report.outages! }, latest!.host.ageMs);
    },
  );
}

/** Both ends of a bad link lose contact, so of two hosts the one is blamed that has lost or been lost more often. */
function unsteadyHosts(
  hosts: readonly ReportingHost[],
  databases: readonly Database[],
  names: readonly string[],
): Map<string, Unsteady> {
  const hit = (name: string): readonly string[] => databases.filter((db) => db.names.includes(name)).map((db) => db.component);
  const all = hosts.flatMap(({ name: by, ageMs, report }) =>
    (report.dropouts ?? []).flatMap((each) => olderBy({ by, ...each }, ageMs)),
  );
  const blameOf = (name: string): number =>
    all.reduce((sum, { host, by, count }) => sum + (host === name || by === name ? count : 0), 0);
  const valid = all.filter(
    ({ host, by, count }) => count >= (hit(host).length > 0 ? OUTAGES_MIN : DROPOUTS_MIN) && blameOf(host) >= blameOf(by),
  );
  return new Map(
    [...new Set(valid.map(({ host }) => host))].map((name) => {
      const own = valid.filter(({ host }) => host === name).sort((a, b) => b.count - a.count);
      const { count, spanMs } = own[0]!;
      const isIsolated = own.some(({ by }) => by === name);
      const from = (isIsolated ? names : own.map(({ by }) => by)).filter((each) => each !== name).sort();
      const reason = joined([
        say('host.unsteady', { from, count, span: describeAge(spanMs) }),
        ...(hit(name).length === 0 ? [] : [say('host.interrupted', { components: hit(name) })]),
      ]);
      return [conditionId('host', name), { reason, agoMs: Math.min(...own.map(({ agoMs }) => agoMs)) }];
    }),
  );
}
