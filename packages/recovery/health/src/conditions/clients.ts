// A component whose instances pass their probes may still fail its clients: other hosts cannot reach it, or its new release is much
// worse than the last. Such a component is degraded, and is paged for as soon as an outage would be.
import type { Millis } from '@reknit/base';
import { codeAndValues, joined, type Said, say } from '@reknit/base/codes';
import { ofChange } from './changes.js';
import { conditionId, type HealthCondition, reasonIn } from './condition.js';
import { type HealthEvidence, isInMaintenance, isReporting, nameIfRemote, type ReportingHost } from './evidence.js';

/** A proxy remembers a flapping path for a little less. */
const DROPOUT_EXPLAINS_MS: Millis = 75_000;

export interface Harm extends Pick<HealthCondition, 'next' | 'closedLinks'> {
  readonly reason: Said;
  /** The code of the condition. */
  readonly code?: 'host.unsteady-now' | 'database.unsteady-now' | undefined;
  readonly causedBy?: string | undefined;
  readonly nextOn?: string | undefined;
}

/** The proxy on `from` cannot connect to an instance that serves on `to`. */
interface ClosedPath {
  readonly from: ReportingHost;
  readonly to: ReportingHost;
  readonly proxy: string;
  readonly component: string;
  readonly address: string;
  readonly error: string;
  /** A path that flaps has closed this many times. */
  readonly count: number | undefined;
}

export function withHarmToClients(components: readonly HealthCondition[], evidence: HealthEvidence): readonly HealthCondition[] {
  const paths = closedPaths(evidence);
  return components.map((condition) => {
    const harm = condition.outage ? undefined : (ofPaths(condition.name, paths) ?? ofChange(condition, components));
    return harm === undefined ? condition : failingClients(condition, harm);
  });
}

export function failingClients(condition: HealthCondition, harm: Harm): HealthCondition {
  const { code = 'component.degraded', next, nextOn, causedBy, closedLinks } = harm;
  const { expected: _, causedBy: _cause, nextOn: _on, ...rest } = condition;
  const reason = say(code, { reason: condition.kind === 'host' ? harm.reason : joined([harm.reason, reasonIn(condition)]) });
  const told = { reason: reason.text, ...codeAndValues(reason), next, ...(nextOn && { nextOn }), ...(causedBy && { causedBy }) };
  return { ...rest, state: 'degraded', failsClients: true, ...told, ...(closedLinks && { closedLinks }) };
}

function closedPaths({ hosts }: HealthEvidence): readonly ClosedPath[] {
  const present = hosts.filter(isReporting).filter((host) => !host.report.isStopping && !isInMaintenance(host.report, host));
  return present.flatMap((from) =>
    from.report.subjects.flatMap(({ component: proxy = '', notices = [] }) =>
      notices.flatMap(({ kind, values }) => {
        const [address, error] = [`${values?.address}`, `${values?.error}`];
        const count = typeof values?.count === 'number' ? values.count : undefined;
        // The probes of its own host judge the path from there.
        const others =
          kind === 'unreachable' ? present.filter((to) => to !== from && !(count !== undefined && dropsOut(from, to))) : [];
        return others.flatMap((to) =>
          servingAt(to, address, values?.routeOf).map((component) => ({ from, to, proxy, component, address, error, count })),
        );
      }),
    ),
  );
}

/** Whether the agents keep losing each other too. The condition of the host tells of that. */
function dropsOut(one: ReportingHost, other: ReportingHost): boolean {
  const misses = ({ report }: ReportingHost, { name }: ReportingHost): boolean =>
    (report.dropouts ?? []).some(({ host, count, agoMs }) => host === name && count > 1 && agoMs < DROPOUT_EXPLAINS_MS);
  return misses(one, other) || misses(other, one);
}

/** Returns the component whose instance serves at this address of the host, or behind its route there, if one does. */
function servingAt({ report: { replicas = [], upstreams } }: ReportingHost, wanted: string, routeOf: unknown): readonly string[] {
  const bare = (address: string): string => address.replace(/[[\]]/g, '');
  const isAt = ({ component, address, port }: (typeof replicas)[number]): boolean =>
    component === routeOf ? bare(address) === bare(wanted).replace(/:\d+$/, '') : bare(`${address}:${port}`) === bare(wanted);
  return [
    ...replicas.filter((each) => each.term?.serves === true && isAt(each)),
    ...(upstreams?.backends ?? []).filter(({ state, address }) => state === 'ready' && address === wanted),
  ].map(({ component }) => component);
}

function ofPaths(name: string, paths: readonly ClosedPath[]): Harm | undefined {
  const own = paths.filter(({ component, proxy }) => component === name || proxy === name);
  const [first] = own;
  if (first === undefined) return undefined;
  const clauses = [...new Set(own.map(({ address }) => address))].map((address) => {
    const alike = own.filter((each) => each.address === address);
    const { component, to, error } = alike[0]!;
    const path = { from: alike.map(({ from }) => from.name), component, host: to.name, address, error };
    const count = Math.max(...alike.map((each) => each.count ?? 0));
    return count === 0 ? say('component.unreachable', path) : say('component.unreachable-often', { ...path, count });
  });
  return {
    reason: joined([...clauses, say('component.agents-reach')]),
    next: `nc -vz ${first.address.replace(/^\[?(.+?)\]?:(\d+)$/, '$1 $2')}`,
    nextOn: nameIfRemote(first.from),
    closedLinks: [...new Set(own.map(({ from, to }) => [from.name, to.name].sort().join(' ')))].sort(),
    ...(first.proxy === name && { causedBy: conditionId('component', first.component) }),
  };
}
