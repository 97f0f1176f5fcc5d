// Says what works now and would not once a host has stopped in order: the store, a shard, a database or a service. It is pure.
import { lacksMajority, type PlacedShard, sayKeptFiles } from '@reknit/model';
import type { HealthCondition } from './condition.js';
import { deriveConditions } from './derive.js';
import { type HealthEvidence, isReporting, type ReportingHost, type SubjectReport } from './evidence.js';
import { isElsewhere, isServing, stateIn } from './subject-state.js';

export interface PlannedHostStop {
  readonly host: string;
  /** Its instances move to the hosts that may run them, which needs the store. */
  readonly handsOver: boolean;
  /** Only its members stop, as in an upgrade. */
  readonly keepsPrograms?: boolean | undefined;
  /** The voters of a store that has just answered, if its members were not asked. Only those count that an agent reports as serving. */
  readonly voters?: readonly string[] | undefined;
  /** This voter is removed from the store first, so the majority is that of the others. */
  readonly removedVoter?: string | undefined;
  readonly drainedHosts: readonly string[];
  readonly shards: readonly PlacedShard[];
  /** The components that must not run twice, and so run only while the store confirms their place. */
  readonly singletons: readonly string[];
}

export interface Outage {
  readonly kind: 'store' | 'keyspace' | 'database' | 'service';
  readonly name: string;
  /** One clause, which says what would end and why. */
  readonly text: string;
}

interface Situation extends PlannedHostStop {
  readonly own: readonly SubjectReport[];
  /** The hosts whose programs would go on. */
  readonly others: readonly ReportingHost[];
  /** The agents can use their store now, and could not afterwards. */
  readonly losesRecords: boolean;
  readonly hasRecords: boolean;
}

export function outagesAfterStop(evidence: HealthEvidence, stop: PlannedHostStop): readonly Outage[] {
  const reporting = evidence.hosts.filter(isReporting);
  const own = reporting.find(({ name }) => name === stop.host)?.report.subjects;
  // What a silent host had is lost already.
  if (own === undefined) return [];
  const conditions = deriveConditions(evidence);
  const others = reporting.filter(({ name, report }) => name !== stop.host && report.isStopping !== true);
  const leaving = reporting
    .filter((each) => !others.includes(each))
    .flatMap(({ report }) => report.subjects)
    .filter((each) => each.component === undefined && !isElsewhere(each))
    .map(({ subject }) => subject);
  const ofStore = storeOutage(evidence, stop, leaving);
  const hasRecords = conditions.every(({ kind, outage }) => kind !== 'store' || outage !== true);
  const losesRecords = ofStore.length > 0 && reporting.every(({ report }) => report.store?.external === undefined);
  const staying = stop.keepsPrograms ? reporting.filter((each) => others.includes(each) || each.name === stop.host) : others;
  const situation = { ...stop, own, others: staying, losesRecords, hasRecords };
  const components = conditions.filter(({ kind }) => kind === 'component' && (losesRecords || !stop.keepsPrograms));
  return [
    ...ofStore,
    ...keyspaceOutages(stop.shards, leaving),
    ...components.flatMap((each) =>
      each.roles === undefined ? serviceOutage(each.name, situation) : databaseOutage(each, situation),
    ),
  ];
}

function storeOutage(
  { members = [], hosts }: HealthEvidence,
  stop: PlannedHostStop,
  leaving: readonly string[],
): readonly Outage[] {
  const listed = stop.voters ?? members.filter(({ votes }) => votes).map(({ name }) => name);
  const reported = hosts.filter(isReporting).flatMap(({ report }) => report.subjects);
  const serving = listed.filter((name) =>
    stop.voters === undefined
      ? members.some((each) => each.name === name && each.status === 'follows-leader' && each.forked === undefined)
      : reported.some((each) => each.subject === name && stateIn(each) === 'running'),
  );
  const isLostAlready = stop.voters === undefined ? 2 * serving.length <= listed.length : listed.length === 0;
  const voters = listed.filter((name) => name !== stop.removedVoter);
  const left = voters.filter((name) => serving.includes(name) && !leaving.includes(name));
  if (isLostAlready || 2 * left.length > voters.length) return [];
  const down = voters.filter((name) => !serving.includes(name));
  const already = down.length === 0 ? '' : `, and ${down.join(', ')} ${down.length === 1 ? 'is' : 'are'} down already`;
  const text = `the store would lose its majority: ${left.length} of ${voters.length} members would be left${already}`;
  return [{ kind: 'store', name: 'store', text }];
}

function keyspaceOutages(shards: readonly PlacedShard[], leaving: readonly string[]): readonly Outage[] {
  const after = (shard: PlacedShard): PlacedShard => ({
    ...shard,
    unavailable: shard.members.filter((each) => shard.unavailable.includes(each) || leaving.includes(each)),
  });
  const lost = shards.filter((each) => !lacksMajority(each) && lacksMajority(after(each)));
  const keyspaceOf = ({ name }: PlacedShard): string => name.slice(0, name.lastIndexOf('/'));
  return [...new Set(lost.map(keyspaceOf))].map((name) => {
    const [count, all] = [lost, shards].map((some) => some.filter((each) => keyspaceOf(each) === name).length);
    return { kind: 'keyspace', name, text: `keyspace ${name} would lose the majority in ${count} of ${all} shards` };
  });
}

function databaseOutage({ name, roles = [] }: HealthCondition, { others, losesRecords }: Situation): readonly Outage[] {
  const primary = roles.find(({ role }) => role === 'primary');
  if (primary === undefined) return [];
  const outage = (why: string): readonly Outage[] => [
    { kind: 'database', name, text: `${name} would take no writes, because ${why}` },
  ];
  const staying = roles.filter((each) => others.some((other) => other.name === each.host));
  const standing = staying.filter((each) => each === primary || (each.role === 'replica' && each.isStreaming === true));
  if (standing.length === 0) return outage('no replica on another host streams from its primary');
  if (losesRecords) return outage('a primary is fenced without the store');
  const isStrict = others.some(({ report }) =>
    report.replicas?.some((each) => each.component === name && each.term?.mode === 'strict'),
  );
  return standing.length === 1 && isStrict ? outage('the mode strict needs a replica, and none would be left') : [];
}

/** A unit or a container goes on serving when Reknit stops. */
const serves = (report: SubjectReport): boolean => isServing(report) && !report.isJob && !report.isOwned;

function serviceOutage(name: string, situation: Situation): readonly Outage[] {
  const { own, others, handsOver, drainedHosts, singletons, losesRecords, hasRecords } = situation;
  const servesIt = (each: SubjectReport): boolean => each.component === name && serves(each);
  const here = own.filter(servesIt).map(({ subject }) => subject);
  const servesElsewhere = others.some(({ report }) => report.subjects.some(servesIt));
  if (here.length === 0 && !servesElsewhere) return [];
  const outage = (why: string): readonly Outage[] => [{ kind: 'service', name, text: `${name} would not serve, because ${why}` }];
  if (losesRecords && singletons.includes(name)) return outage('it is stopped without the store (whenCutOff: stop)');
  if (servesElsewhere) return [];
  const staying = own.filter(servesIt).flatMap(({ subject, files }) => (files ? sayKeptFiles(subject, files).text : []));
  if (staying.length === here.length) return outage(staying[0]!);
  if (!handsOver) return outage('it serves only here, and is not handed over');
  if (!hasRecords) return outage('it serves only here, and nothing moves without the store');
  const mayTake = ({ name: host, report }: ReportingHost): boolean =>
    !drainedHosts.includes(host) && report.subjects.some(({ subject }) => here.includes(subject));
  return others.some(mayTake) ? [] : outage('no other host that is up may run it');
}
