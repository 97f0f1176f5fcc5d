// Turns the reknit.yaml of a single machine into that of a fleet, and checks that an edited one still leads to the same data. It does no I/O.

import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parseFile, valuesOf, withFields, withTransplant } from '@reknit/config/read';
import { hostsOf } from '@reknit/host/agent';
import { REKNIT_SCHEMA, type ReknitFile } from '@reknit/host/components';
import { asRunnable, isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import { componentsOn, hostIn } from '../cluster/layout/fleet-host.js';
import { describeProblems } from '../cluster/layout/settings.js';
import { isDatabase } from '../cluster/store/own-store.js';
import { invalidError } from '../common/operation-error.js';
import { portUsesIn } from '../machines/port-uses.js';

/** The deployment that grows. */
export interface Origin {
  readonly host: string;
  readonly path: string;
  readonly text: string;
  /** The user who runs it. */
  readonly user: string;
}

export interface ReadOrigin extends Origin {
  readonly file: ReknitFile;
  readonly paths: ReadonlyMap<string, string>;
}

/** @throws OperationError if it cannot grow */
export function readOrigin(origin: Origin): ReadOrigin {
  const paths = new Map<string, string>();
  const where = `${origin.host}:${origin.path}`;
  const read = parseFile(REKNIT_SCHEMA, origin.text, posix.dirname(origin.path), (place, path) => paths.set(place, path));
  if (!read.ok)
    throw invalidError(
      describeProblems(where, read.problems),
      "correct that; a component with a driver's module has to be taken out, and added to the fleet afterwards",
    );
  const { fleet, cluster, components } = read.file;
  if (fleet !== undefined) throw invalidError(`${where} declares a fleet already`, 'give it more hosts with  reknit host add');
  if (components.length === 0) throw invalidError(`${where} declares no components`, 'move a store with  reknit import');
  if (cluster !== undefined)
    throw invalidError(
      `${where} has a store of its own, whose keys would stay behind`,
      'move them to the fleet with  reknit import , point its clients there, and take  cluster:  out of the file',
    );
  const replicated = components.find((each) => isDatabase(each) && each.instances > 1);
  if (replicated !== undefined)
    throw invalidError(
      `${replicated.name} has several instances on ${origin.host}, and a host of a fleet has one`,
      `write  instances: 1  there, and run  reknit apply`,
    );
  return { ...origin, file: read.file, paths };
}

const isProxied = ({ proxy, upstreams }: ProcessComponent): boolean => (proxy ?? upstreams) !== undefined;
const hasFiles = ({ policy }: ProcessComponent): boolean => policy.state !== 'volatile';

const isProgram = (each: ProcessComponent): boolean =>
  !isDatabase(each) && isStartedByAgent(each) && each.policy.oneShot !== true;
const hasDirectClients = (each: ProcessComponent): boolean => each.ports.length > 0 && !isProxied(each);

/** Returns the programs that keep files on the machine or may do so, and their jobs, which may work on those files. */
function namesWithFiles({ components }: ReknitFile, withoutFiles: readonly string[]): ReadonlySet<string> {
  const mayKeepFiles = (each: ProcessComponent): boolean =>
    each.policy.files === undefined ? isProgram(each) && !withoutFiles.includes(each.name) : each.policy.files === 'local';
  const keeping = components.filter(mayKeepFiles);
  // Nothing is known of the files of a scheduled job, and only this machine knows which of its due times have had their run.
  const scheduled = components.filter(({ schedule }) => schedule !== undefined);
  const jobs = components.filter(
    ({ name, policy }) =>
      policy.oneShot && policy.files === undefined && keeping.some((each) => each.policy.dependsOn.includes(name)),
  );
  return new Set([...keeping, ...jobs, ...scheduled].map(({ name }) => name));
}

/**
 * Clients keep their addresses: a database's proxy takes the port of its server, and a program that is reached without a proxy stays where
 * it is. The first of a component's hosts gets its first instance, which thus keeps its name.
 * @param withoutFiles the programs that are known to keep no files; all others stay too
 */
export function grownText(origin: ReadOrigin, fleetText: string, settings: ReknitFile, withoutFiles: readonly string[]): string {
  const { host, user, file, paths, text: source } = origin;
  const hosts = [host, ...Object.keys(settings.fleet!.hosts).filter((name) => name !== host)];
  const withFiles = namesWithFiles(file, withoutFiles);
  const taken = new Set([file, settings].flatMap(portUsesIn).map(({ port }) => port));
  const freeAfter = (port: number): number => {
    if (taken.has(port + 1)) return freeAfter(port + 1);
    taken.add(port + 1);
    return port + 1;
  };
  const ofDatabase = (database: ProcessComponent): Readonly<Record<string, unknown>> => {
    const { proxyPort, sentinelPort, routePort } = database.replication!;
    const [port = 0] = database.ports;
    const adopt = hasFiles(database) ? host : undefined;
    const placed = { hosts, instances: undefined, whenCutOff: undefined };
    if ((proxyPort ?? sentinelPort) !== undefined) return { ...placed, ports: port, replication: { adopt } };
    const route = routePort ?? freeAfter(port);
    return { ...placed, ports: freeAfter(port), replication: { adopt, proxy: port, route } };
  };
  const ofStarted = (each: ProcessComponent): Readonly<Record<string, unknown>> => ({
    cwd: each.cwd,
    ...(user !== 'root' && each.user === undefined && { user }),
    ...(isDatabase(each) ? ofDatabase(each) : { hosts: hasDirectClients(each) || withFiles.has(each.name) ? [host] : hosts }),
  });
  const fieldsOf = (each: ProcessComponent): Readonly<Record<string, unknown>> =>
    isStartedByAgent(each) ? ofStarted(each) : { hosts: [host] };
  const fields = Object.fromEntries(file.components.map((each) => [each.name, fieldsOf(each)]));
  return withTransplant(fleetText, { source, paths, fields });
}

/** Returns the databases whose files the single machine has. */
export const databasesOf = ({ file }: ReadOrigin): readonly ProcessComponent[] =>
  file.components.filter((each) => isDatabase(each) && hasFiles(each));

/** Returns the fleet's file with only the original copy of each database. */
export function withoutReplicas({ host, file }: ReadOrigin, text: string): string {
  const alone = { hosts: [host], instances: undefined, replication: { neverPromote: undefined, mode: undefined } };
  return withFields(text, Object.fromEntries(file.components.filter(isDatabase).map(({ name }) => [name, alone])));
}

/** The first of a program's hosts gets its first instance, and during the takeover no other host can run that. */
export function withOriginFirst({ host, file }: ReadOrigin, grown: ReknitFile, text: string): string {
  const programs = grown.components.filter((each) => !isDatabase(each) && isStartedByAgent(each));
  const here = programs.filter((each) => hostsOf(each).includes(host) || file.components.some(({ name }) => name === each.name));
  return withFields(text, Object.fromEntries(here.map((each) => [each.name, { hosts: [...new Set([host, ...hostsOf(each)])] }])));
}

/** A rollout starts one instance after the other, so clients would wait for the sum of all soaks. The last `soak` of a list counts. */
export function withoutSoaks(grown: ReknitFile, text: string): string {
  const { components } = Object(valuesOf(text));
  const soaked = grown.components.filter((each) => asRunnable(each).policy.oneShot !== true && isStartedByAgent(each));
  const verifyOf = (name: string): unknown => [components[name].verify ?? [], { soak: '0s' }].flat();
  return withFields(text, Object.fromEntries(soaked.map(({ name }) => [name, { verify: verifyOf(name) }])));
}

export function directoryOf(database: ProcessComponent): string {
  const { cwd, target } = instantiate(database, { instance: 1, port: database.ports[0] });
  return posix.resolve(cwd, `${target?.settings.data}`);
}

/** Returns the data directories of a host by their databases. */
export const directoriesOn = (host: string, grown: ReknitFile): ReadonlyMap<string, string> =>
  new Map(
    componentsOn(hostIn(grown.fleet!, grown.cluster, host), grown)
      .filter(isDatabase)
      .map((each) => [each.name, directoryOf(each)]),
  );

/** Other files that a command names may be ones that the program writes. */
const SCRIPT = /\.([cm]?[jt]s|py|rb|php|pl|sh|jar|dll)$/;

/** Returns the working directories of the programs that may run on a host, and the scripts that their commands name. */
export function programPathsOn(host: string, { components }: ReknitFile): readonly string[] {
  const programs = components.filter((each) => !isDatabase(each) && isStartedByAgent(each) && hostsOf(each).includes(host));
  const paths = programs.flatMap((each) => {
    const { cwd, args, hooks } = instantiate(each, { instance: 1, port: each.ports[0] });
    // The hook may be what builds the script.
    const scripts = hooks?.['before-start'] === undefined ? args.filter((word) => SCRIPT.test(word)) : [];
    return [cwd, ...scripts.map((script) => posix.resolve(cwd, script))];
  });
  return [...new Set(paths)];
}

/** Returns why the fleet would not serve the present data. Each text has its cure. @param path that of the grown file */
export function whyDataLeft(origin: ReadOrigin, grown: ReknitFile, path: string): readonly string[] {
  const { host } = origin;
  const directories = directoriesOn(host, grown);
  return databasesOf(origin).flatMap((old) => {
    const adopt = grown.components.find(({ name }) => name === old.name)?.replication?.adopt;
    if (adopt === host && directories.get(old.name) === directoryOf(old)) return [];
    return `${old.name} would not start from its data; in ${path} give it ${host} in  hosts:  and  replication.adopt , and  data: ${directoryOf(old)}`;
  });
}

/** The proxies of a fleet connect to a host's address. Only a program that is started as before is known to listen as before. */
export function whyUnreachable({ file }: ReadOrigin, grown: ReknitFile, loopbackPorts: readonly number[]): readonly string[] {
  const startOf = ({ command, env, envFiles, config }: ProcessComponent): unknown => [command, env, envFiles, config];
  return grown.components
    .filter((next) => isProxied(next) && loopbackPorts.includes(next.ports[0] ?? 0))
    .filter((next) => file.components.some((old) => old.name === next.name && isDeepStrictEqual(startOf(old), startOf(next))))
    .map(
      ({ name }) =>
        `${name} listens only on the loopback, where the proxies of a fleet do not reach it; let it listen on 0.0.0.0`,
    );
}

export const declaredRulesOf = (name: string, { components }: ReknitFile): readonly unknown[] =>
  components
    .filter((each) => each.name === name)
    .flatMap((each) => instantiate(each, { instance: 1, port: each.ports[0] }).target?.settings.hba ?? []);

/** Replicas and proxies connect from the addresses of the hosts, and an adopted PostgreSQL keeps its rules. */
export function admitsOnlyLoopback(rules: string): boolean {
  const addresses = [...rules.matchAll(/^\s*host\w*\s+\S+\s+\S+\s+(\S+)/gm)].map(([, address]) => address!);
  return !/^\s*include/m.test(rules) && addresses.every((each) => /^(127\.|::1\b|localhost$|samehost$)/.test(each));
}

/** Names the programs that stay on the machine although their clients would reach them on any host. */
export const pinnedIn = ({ components }: ReknitFile): readonly string[] =>
  components
    .filter((each) => isProgram(each) && !hasDirectClients(each) && hostsOf(each).length === 1 && each.policy.files === undefined)
    .map(({ name }) => name);

/** Lists the databases whose backup goes to a folder, which all their hosts must share. */
export const backupFoldersIn = ({ components }: ReknitFile): readonly { name: string; to: string; hosts: readonly string[] }[] =>
  components.flatMap((each) =>
    each.backup?.to.startsWith('/') === true ? { name: each.name, to: each.backup.to, hosts: hostsOf(each) } : [],
  );

export const warningsOf = ({ file }: ReadOrigin): readonly string[] =>
  file.components
    .filter((each) => isDatabase(each) && !hasFiles(each))
    .map(({ name }) => `${name} keeps its data only in memory, and starts empty`);
