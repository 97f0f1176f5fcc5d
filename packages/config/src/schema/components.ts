// `components:`, and the rules that hold between components.
import { resolve } from 'node:path';
import type { Policy, ReplicationSettings, Schedule } from '@reknit/model';
import * as v from 'valibot';
import { frontNamesOf, frontsOf } from '../fronts.js';
import { slowDigest } from '../slow-digest.js';
import { fillIn } from '../variables.js';
import type { Field } from '../yaml/reader.js';
import { type DatabaseBackupSettings, liesIn } from './backup.js';
import { DEFAULT_DRIVER } from './component.js';
import type { ProgramProxy } from './proxy.js';
import { anyMap, notEmpty, type Schema } from './schema.js';
import { checkUpstreams, type WithUpstreams } from './upstreams.js';

/** What the file's own rules need to know of a component of any kind. */
export interface Component extends WithUpstreams {
  readonly name: string;
  readonly instances: number;
  readonly ports: readonly number[];
  readonly policy: Policy;
  readonly proxy?: ProgramProxy;
  readonly schedule?: Schedule;
  readonly replication?: ReplicationSettings;
  readonly cwd: string;
  readonly unit?: string;
  readonly container?: string;
  readonly backup?: DatabaseBackupSettings;
}

const COMPONENTS_MAX = 100;
/** A service that an owner runs costs the agent much less than a program. */
const WITH_OWNED_MAX = 1000;
const NAME = /^[a-z][a-z0-9-]{0,40}$/;
/** The store itself, for components that cannot be without it. */
const STORE = 'store';

export function components<Kind extends Component>(component: Schema<Kind>): Schema<readonly Kind[]> {
  const shape = v.pipe(v.record(v.pipe(v.string(), v.regex(NAME)), component.shape), v.maxEntries(WITH_OWNED_MAX));
  return anyMap('a map of components by their names', v.nullable(shape), (given, scope) => {
    const { names } = given;
    const programs = names.filter((name) => !given.get(name).has('unit') && !given.get(name).has('container')).length;
    const [count, max] = programs > COMPONENTS_MAX ? [programs, COMPONENTS_MAX] : [names.length, WITH_OWNED_MAX];
    if (count > max) given.fail(`has ${count} entries: expected ${max} at most`);
    const all = names.slice(0, max).flatMap((name) => {
      const each = given.get(name);
      if (!NAME.test(name) || /-\d+$/.test(name))
        each.fail(
          'is not a valid name: expected lower-case letters, digits and dashes, such as web or orders-db, without a number at its end',
        );
      return notEmpty(component).read(each, { ...scope, component: name }) ?? [];
    });
    refuseSharedPorts(all, given);
    refuseSharedPlaces(all, given);
    refuseSharedServices(all, given);
    refuseBackupsInData(all, given);
    refuseNamesOfFronts(all, given);
    refuseUnknownDependencies(all, given);
    refuseCycles(all, given);
    checkUpstreams(all, given);
    for (const each of all) checkProxy(each, given.get(each.name).get('proxy'));
    // Only the hosts of a fleet compare digests, and computing one is slow on purpose.
    if (scope.fleetHosts === undefined || given.isInWrongFile) return all;
    return all.map((each) => ({
      ...each,
      policy: {
        ...each.policy,
        digest: digestOf(each.name, given.get(each.name)),
        ...jobsNeededBy(each, all),
        ...markOfJob(each, all),
      },
    }));
  });
}

function jobsNeededBy({ policy: { dependsOn } }: Component, all: readonly Component[]): Pick<Policy, 'jobs'> {
  const jobs = dependsOn.filter((need) => all.some(({ name, policy }) => name === need && policy.oneShot === true));
  return jobs.length === 0 ? {} : { jobs };
}

/** The host of a job does not get the components that run only on others. */
const markOfJob = ({ name, policy }: Component, all: readonly Component[]): Pick<Policy, 'hasNoDependants'> =>
  policy.oneShot === true && all.every((each) => !each.policy.dependsOn.includes(name)) ? { hasNoDependants: true } : {};

function refuseSharedPorts(all: readonly Component[], given: Field): void {
  const owners = new Map<number, string>();
  for (const each of all) {
    const { name, ports, replication } = each;
    for (const port of [ports, frontsOf(each).map((front) => front.port), replication?.routePort ?? []].flat()) {
      const owner = owners.get(port) ?? name;
      if (owner === name) owners.set(port, name);
      else given.get(name).fail(`has port ${port}, which ${owner} has already: expected ports of its own`);
    }
  }
}

/** Two components would each restart the service. */
function refuseSharedServices(all: readonly Component[], given: Field): void {
  for (const kind of ['unit', 'container'] as const) {
    const owned = all.filter((each) => each[kind] !== undefined);
    for (const each of owned) {
      const { hosts } = each.policy;
      const first = owned.find(
        (other) => other[kind] === each[kind] && (hosts?.some((host) => other.policy.hosts?.includes(host)) ?? true),
      );
      if (first !== each) given.get(each.name).get(kind).fail(`is also that of ${first?.name}: expected one component for it`);
    }
  }
}

function refuseSharedPlaces(all: readonly Component[], given: Field): void {
  const places = all.flatMap(({ name, backup }) => (backup === undefined ? [] : { name, to: backup.to }));
  for (const { name, to } of places) {
    const owner = places.find((each) => liesIn(to, each.to) || liesIn(each.to, to))?.name;
    if (owner !== name)
      given.get(name).get('backup').fail(`overlaps the destination of ${owner}: expected a destination of its own`);
  }
}

/** A restore or a new copy of the primary may replace a data directory with all that is in it. */
function refuseBackupsInData(all: readonly Component[], given: Field): void {
  const directories = all.flatMap((each) => dataDirectoriesOf(each, given.get(each.name)));
  for (const { name, backup } of all) {
    for (const path of [backup?.to, backup?.scratch, backup?.keyFile, backup?.envFile, ...(backup?.oldKeyFiles ?? [])]) {
      const data = path && directories.find((each) => liesIn(path, each));
      if (data)
        given.get(name).get('backup').fail(`has ${path}, which would be lost with the data: expected a path outside ${data}`);
    }
  }
}

const dataDirectoriesOf = ({ name, cwd, replication }: Component, given: Field): readonly string[] =>
  (replication?.peers ?? []).map(({ subject, port }, at) =>
    fillIn(resolve(cwd, given.get('data').source ?? ''), { component: name, subject, instance: `${at + 1}`, port: `${port}` }),
  );

function refuseNamesOfFronts(all: readonly Component[], given: Field): void {
  for (const { name, kind } of all.flatMap(frontsOf).filter((each) => given.has(each.name))) {
    const origin = kind === 'balancer' ? 'proxy that  proxy:' : `${kind} that  replication.${kind}`;
    given.get(name).fail(`is the name of the ${origin}  adds: expected another name`);
  }
}

function checkProxy({ proxy, ports, replication, policy }: Component, given: Field): void {
  if (proxy === undefined) return;
  if (replication !== undefined) given.fail('cannot tell the primary from its replicas: use  replication.proxy');
  else if (policy.oneShot === true) given.fail('would lead nowhere, because a job serves no requests: remove it');
  else if (ports.length === 0)
    given.fail('leads to the ports of the instances, but they have none: add  ports:  with the first of them');
  else if (ports.includes(proxy.port))
    given.fail(`is ${proxy.port}, which is among its  ports: , too: expected a port of its own`);
}

/** Pairs each dependency with its place in the file. One that comes from the component's kind has the place of the component. */
function dependenciesOf({ name, policy }: Component, given: Field): readonly (readonly [string, Field])[] {
  const written = given.get(name).get('recover').get('dependsOn');
  const places = (written.isList ? written.items : [written]).values();
  return policy.dependsOn.map((other) => {
    for (const place of places) if (place.source === other) return [other, place];
    return [other, given.get(name)];
  });
}

function refuseUnknownDependencies(all: readonly Component[], given: Field): void {
  const unread = given.names.filter((name) => !all.some((each) => each.name === name));
  const names = [...given.names, ...all.flatMap(frontsOf).map(({ name }) => name), STORE];
  // A component that could not be read has its own error, and nobody knows which proxies it asks for.
  const mayBeFront = (name: string): boolean => unread.some((owner) => frontNamesOf(owner).includes(name));
  for (const each of all) {
    for (const [name, place] of dependenciesOf(each, given)) {
      if (name === each.name) place.fail('is the component itself: expected another one');
      else if (all.some((other) => other.name === name && other.schedule !== undefined))
        place.fail(`is "${name}", which runs on a schedule, so nothing can wait for it: remove it here`);
      if (!names.includes(name) && !mayBeFront(name))
        place.fail(`is "${name}", which is not a component: ${place.hint(names, name)}`);
    }
  }
}

/** Components that wait for each other would never be repaired. */
function refuseCycles(all: readonly Component[], given: Field): void {
  const unvisited = new Map(all.map((each) => [each.name, each]));
  const visit = (name: string, path: readonly string[]): void => {
    const each = unvisited.get(name);
    if (each === undefined) return;
    for (const [next, place] of dependenciesOf(each, given)) {
      if (path.includes(next))
        place.fail(`forms a dependency cycle: ${[...path.slice(path.indexOf(next)), next].join(' needs ')}`);
      else visit(next, [...path, next]);
    }
    unvisited.delete(name);
  };
  for (const { name } of all) visit(name, [name]);
}

/**
 * The digest by which the hosts of a fleet tell whether they declare a component alike. It is taken from what the file says, before
 * paths are resolved and defaults filled in, so it depends neither on where the file lies nor on the version of Reknit. The number
 * of instances does not count, so a component that is scaled keeps its digest. Neither does it count whether `driver: process` is written.
 */
function digestOf(name: string, given: Field): string {
  const names = [...new Set(['driver', ...given.names])].filter((each) => each !== 'instances').toSorted();
  const written = (field: string): unknown => (given.has(field) ? given.get(field).plain('source') : DEFAULT_DRIVER);
  const declaration = JSON.stringify(names.map((each) => [each, written(each)]));
  return slowDigest(declaration, `reknit component ${name}`);
}
