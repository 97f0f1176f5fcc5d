// `apply`, `scale` and `restart`, for one host or for all. Each computes what its hosts are to run, and change.ts carries that out.

import { isDeepStrictEqual } from 'node:util';
import { say } from '@reknit/base/codes';
import { type Declaration, isUnderWay } from '@reknit/host/agent';
import type { ClusterSettings } from '@reknit/host/components';
import { isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { isFront } from '@reknit/proxy';
import * as v from 'valibot';
import { plural } from '../../common/format.js';
import { invalidError, OperationError } from '../../common/operation-error.js';
import { warnings as doubts } from '../../common/progress.js';
import { isComponentAt } from '../agent/site.js';
import { checkBackupFiles } from '../checks/check-backup.js';
import { notesOfKeptTls } from '../checks/check-certificate.js';
import { requireUsablePages } from '../checks/check-pages.js';
import { type Judged, judgeDeclaration, keepDeployed, refusalOf, warnOfKept } from '../checks/unsafe-declarations.js';
import { warningsOfRollout } from '../databases/database-warnings.js';
import { withRecordedNames } from '../databases/instance-names.js';
import { requireStayingPrimaries } from '../databases/leaving-instances.js';
import { type Deployment, deploymentIn, directoryRunning, namedDirectory, nearestDirectory } from '../deployment/deployment.js';
import { type ClusterChoice, clusterIn, findCluster } from '../deployment/find-cluster.js';
import { refuseDuringTakeover } from '../deployment/growth-record.js';
import { refuseDisturbingCopy } from '../layout/copied-directory.js';
import { componentsOn, type FleetHost, hostIn, type NamedFile } from '../layout/fleet-host.js';
import { hasCluster, withStore } from '../layout/layout.js';
import { type ReadSettings, readSettings, readSettingsFile } from '../layout/settings.js';
import { layoutToAdd, prepareStoreAddition } from '../store/add-store.js';
import { prepareStoreChange } from '../store/existing-etcd.js';
import { type ChangeOptions, type ChangePlan, type ChangeResult, change, follow } from './change.js';
import { componentsIn, type Hosts, hostsFor, NoCommonRollout, type Share, withUnknownHosts } from './changed-hosts.js';
import { warningsOfFailedJobs } from './failed-jobs.js';
import { refuseOtherCluster, requireSameFleet } from './fixed-settings.js';
import { portsFor } from './more-ports.js';
import { refuseMovedDatabases } from './moved-databases.js';
import { rollBack } from './rollback.js';
import { failureOfChange } from './rollout-client.js';
import { requireStayingFiles } from './staying-files.js';
import { refuseUndoneJob } from './undone-job.js';

export { type ChangeOptions, type ChangePlan, type ChangeResult, refuseHalted } from './change.js';
export { NoCommonRollout } from './changed-hosts.js';
export { type PlannedRelease, warningsOfWithdrawn } from './planned-releases.js';
export { componentsToRestore, type History, listRevisions, rollBack, warningOfUnfinished } from './rollback.js';

type DeclaredKeyspace = NonNullable<ClusterSettings['keyspaces']>[number];

const WHOLE = v.pipe(v.number(), v.integer(), v.minValue(0));
export const CHANGE = v.variant('kind', [
  v.object({ kind: v.picklist(['apply', 'cancel']) }),
  v.object({ kind: v.literal('restart'), name: v.string() }),
  v.object({ kind: v.literal('scale'), name: v.string(), instances: WHOLE }),
  v.object({ kind: v.literal('rollback'), revision: v.optional(WHOLE) }),
]);
export type Change = v.InferOutput<typeof CHANGE>;

/** Takes a change as data, in which form a command, another host and the dashboard ask for it. */
export function makeChange(wanted: Change, options: ChangeOptions & { readonly file?: string }): Promise<ChangeResult> {
  if (wanted.kind === 'restart') return restartComponent(nearestDirectory(options.data), wanted.name, options);
  if (wanted.kind === 'scale') return scaleComponent(wanted.name, wanted.instances, options);
  if (wanted.kind === 'rollback') return rollBack(wanted.revision, options);
  return wanted.kind === 'cancel' ? cancelRollout(options.file, options) : applyFile(options.file!, options);
}

/** Reads a file, and refuses it unless the running deployment can take it in place. @throws OperationError */
export async function readDeployedFile(
  file: string,
  { data, fleet, dryRun = false }: Pick<ChangeOptions, 'data' | 'fleet' | 'dryRun'>,
): Promise<{ read: NamedFile; deployment: Deployment; host: FleetHost | undefined }> {
  const settings = await readSettings(file, 'nothing was changed');
  const read = settings.file;
  // An empty file reads as a cluster with default settings. More likely it was cut short, and it would remove every component.
  if (read.components.length === 0 && Object.keys(read.cluster ?? {}).length === 0 && (read.backup ?? read.watch) === undefined)
    throw new OperationError(`${file} declares nothing`, 'to stop everything, use  reknit down', 'invalid');
  const deployment = deploymentIn(namedDirectory(data) ?? directoryRunning(file, read.data));
  const added = layoutToAdd(read, deployment);
  // Nodes that are still to be added have no settings to compare.
  const { cluster: _, ...withoutCluster } = read;
  refuseOtherCluster(read, added ?? deployment.layout);
  const host = requireSameFleet(added === undefined ? read : withoutCluster, deployment.layout, deployment.config);
  const named = host && (await withRecordedNames(read, { dataDir: deployment.dataDir, host: host.seat.host, asks: 'always' }));
  const judged = await refuseUnsafe(settings, hostsFor(deployment, { fleet: host && fleet }), host);
  if (dryRun) warnOfKept(judged);
  else keepDeployed(file, deployment.dataDir, judged);
  return { read: named ?? read, deployment, host };
}

/** @throws OperationError */
async function refuseUnsafe(settings: ReadSettings, hosts: Hosts, host: FleetHost | undefined): Promise<Judged> {
  const { path, file } = settings;
  const { dataDir, isFleet } = hosts;
  const proposal = { dataDir, host: host?.seat.host, wanted: isFleet ? file.components : componentsOn(host, file) };
  let judged = judgeDeclaration(settings, proposal);
  // Before the first revision of the fleet, a host knows only its own components.
  if (isFleet && judged.refused.length > 0)
    judged = judgeDeclaration(settings, { ...proposal, elsewhere: componentsIn((await hosts.ask({ kind: 'read' })).shares) });
  if (judged.refused.length > 0) throw refusalOf(path, judged.refused, 'nothing was changed');
  return judged;
}

export async function applyFile(file: string, options: ChangeOptions): Promise<ChangeResult> {
  const { read, deployment, host } = await readDeployedFile(file, options);
  if (host !== undefined && options.dryRun !== true) refuseDuringTakeover(deployment.dataDir);
  if (host === undefined && options.fleet) throw invalidError(say('command.no-fleet'), 'leave --fleet out');
  if (
    host === undefined &&
    read.components.length === 0 &&
    (read.cluster ?? read.watch) === undefined &&
    !hasCluster(deployment.layout)
  )
    throw invalidError(`${file} declares nothing for this host`, 'to stop everything here, use  reknit down');
  if (host !== undefined && !options.fleet) await requireStayingPrimaries(deployment, read.components);
  await requireStayingFiles(deployment, read.components);
  if (options.fleet) await refuseMovedDatabases(file, read, hostsFor(deployment, options));
  // The warnings of a plan are shown only if it has changes.
  for (const note of notesOfKeptTls(read.tls, deployment.layout)) doubts.publish(`reknit: warning: ${note}`);
  return await applyReadFile(read, deployment, options);
}

export async function applyReadFile(read: NamedFile, deployment: Deployment, options: ChangeOptions): Promise<ChangeResult> {
  const { fleet, cluster, pages = [], backup, watch } = read;
  const hosts = hostsFor(deployment, options);
  const shares = (options.fleet ? Object.keys(fleet!.hosts) : [hosts.own]).map(
    (host): Share => ({ host, components: componentsOn(fleet && hostIn(fleet, cluster, host), read), pages, backup, watch }),
  );
  const changeStore = fleet?.store && (await prepareStoreChange(deployment, withStore(hosts.layout, fleet.store)));
  if (changeStore && options.fleet)
    throw new NoCommonRollout('each host takes a new  fleet.store  from its own copy of the file');
  await checkBackupAndPages(
    deployment,
    shares.find(({ host }) => host === hosts.own) ?? { components: [], pages, backup },
    options,
  );
  const addition = await prepareStoreAddition(read, deployment, shares[0]?.components ?? []);
  const declared = (options.fleet || addition || hosts.config.nodes.length > 0 ? cluster?.keyspaces : undefined) ?? [];
  const dryRun = options.dryRun === true;
  const prepare = async (): Promise<Pick<ChangePlan, 'keyspaces' | 'store' | 'addedStore'>> => {
    if (!dryRun) await changeStore?.();
    if (!dryRun && addition !== undefined) {
      options.onAddingStore?.(addition.kind);
      await addition.carryOut(options.by);
    }
    const isAnswered = declared.length > 0 && !(dryRun && addition);
    const keyspaces = isAnswered ? await applyKeyspaces(hosts.dataDir, declared, dryRun) : declared.map(({ name }) => name);
    return {
      ...(changeStore && { store: fleet!.store!.endpoints }),
      ...(addition && { addedStore: addition.kind }),
      ...(keyspaces.length > 0 && { keyspaces }),
    };
  };
  const wanted = { shares, scope: 'everything', readsLinks: true, declared: read.components, prepare } as const;
  const result = await change(hosts, wanted, options);
  const isApplied = result.rollout === undefined || (!isUnderWay(result.rollout) && !failureOfChange({ kind: 'apply' }, result));
  if (!dryRun && isApplied) await addition?.awaitDatabases();
  return result;
}

export async function checkBackupAndPages(
  { dataDir, config }: Deployment,
  declaration: Declaration,
  options: ChangeOptions,
): Promise<void> {
  const { backup } = declaration;
  refuseDisturbingCopy(dataDir, { last: config, next: declaration }, 'nothing was changed');
  if (backup !== undefined && !isDeepStrictEqual(backup, config.backup)) {
    await checkBackupFiles(backup);
    const { tryBackupPlace } = await import('../../backup/try-backup-place.js');
    await tryBackupPlace(dataDir, { next: backup, current: config.backup }, options.dryRun === true ? 'read' : 'write');
  }
  for (const { name, backup: next } of declaration.components)
    if (next !== undefined && !isDeepStrictEqual(next, config.components?.find((each) => each.name === name)?.backup))
      await checkBackupFiles(next);
  if (!isDeepStrictEqual(declaration.pages, config.pages ?? [])) await requireUsablePages(dataDir, declaration.pages);
}

export async function applyKeyspaces(
  dataDir: string,
  declared: readonly DeclaredKeyspace[],
  dryRun: boolean,
): Promise<readonly string[]> {
  const { createDeclaredKeyspaces, missingKeyspaces } = await import('../../keyspaces/declared.js');
  const cluster = clusterIn(dataDir);
  if (dryRun) return (await missingKeyspaces(cluster, declared)).map(({ name }) => name);
  return await createDeclaredKeyspaces(cluster, declared);
}

export async function scaleComponent(name: string, instances: number, options: ChangeOptions): Promise<ChangeResult> {
  const hosts = hostsFor(deploymentIn(nearestDirectory(options.data)), options);
  const present = await hosts.ask({ kind: 'read' });
  const all = componentsIn(present.shares);
  const withPorts = (each: ProcessComponent): ProcessComponent => ({ ...each, ports: portsFor(each, instances, all) });
  requireScalable(withPorts(componentNamed(name, all, hosts)), instances);
  const scaled = present.shares.map((share) => ({
    ...share,
    components: share.components.map((each) => (each.name === name ? { ...withPorts(each), instances } : each)),
  }));
  const shares = withUnknownHosts(scaled, present);
  await requireStayingFiles(hosts, componentsIn(scaled));
  return await change(hosts, { shares, scope: 'instances', readsLinks: false, basedOn: present.revision }, options);
}

/** @throws OperationError */
function componentNamed(name: string, all: readonly ProcessComponent[], hosts: Hosts): ProcessComponent {
  const component = all.find((each) => each.name === name);
  if (component !== undefined) return component;
  const names = all.map((each) => each.name).join(', ');
  const { gossip } = hosts.config;
  if (gossip !== undefined && !hosts.isFleet)
    throw invalidError(
      `host ${gossip.host} has ${names === '' ? 'no components' : `no component "${name}", only ${names}`}`,
      gossip.remoteCommands === true ? 'name a host that has it with  --host NAME' : 'type this on a host that has it',
    );
  const cure = names === '' ? 'the nodes of the store are changed with  reknit member' : `there are ${names}`;
  const text = `there is no component "${name}" ${hosts.isFleet ? 'on any host that answers' : `in ${hosts.dataDir}`}`;
  throw invalidError({ ...say('command.unknown-component', { name, known: names }), text }, cure);
}

/** Cancels the rollout that is under way, and follows the way back. @param file serves only to find the data directory */
export async function cancelRollout(file: string | undefined, options: ChangeOptions): Promise<ChangeResult> {
  const read = file === undefined ? undefined : await readSettingsFile(file, 'nothing was changed');
  // The agent knows whose rollout it is, and passes the request on to the controller if need be.
  const hosts = hostsFor(deploymentIn(namedDirectory(options.data) ?? read?.data ?? nearestDirectory(undefined)), {});
  return await follow(hosts, await hosts.ask({ kind: 'cancel', by: options.by }), options);
}

/** Returns the data directory if the name is that of a component there, and not that of an instance or a member. */
export function directoryOfComponent(name: string, endpoints: ClusterChoice): string | undefined {
  const { dataDir } = findCluster(endpoints);
  return isComponentAt(dataDir, name) ? dataDir : undefined;
}

/** Restarts the instances of a component one by one. */
export async function restartComponent(directory: string, name: string, options: ChangeOptions): Promise<ChangeResult> {
  const hosts = hostsFor(deploymentIn(directory), options);
  const { dataDir, ask } = hosts;
  const { shares, subjects } = await ask({ kind: 'read' });
  const running = { components: componentsIn(shares), subjects };
  const { replication } = componentNamed(name, running.components, hosts);
  if (!shares.some(({ components }) => components.some((each) => each.name === name && each.instances > 0)))
    throw new OperationError(`${name} has no instances`, `add one with  reknit scale ${name} 1`);
  await refuseUndoneJob(dataDir, name, options.fleet ? running : undefined);
  const warnings = [...warningsOfRollout(running, [name], options.confirm), ...warningsOfFailedJobs(running, [name])];
  const begun = await ask({ kind: 'restart', component: name, by: options.by, confirm: options.confirm });
  options.onPlanned?.({ dataDir, revision: begun.revision, changes: begun.changes }, warnings);
  const result = await follow(hosts, begun, options);
  // A host that is down matters only if an instance has stayed on it.
  const wanted = [...(begun.changes[0]?.subjects ?? []), ...(replication?.peers.map(({ subject }) => subject) ?? [])];
  const isReached = (subject: string): boolean =>
    result.rollout?.steps?.some((step) => step.subject === subject && step.outcome !== 'skipped') === true;
  if (wanted.every(isReached)) return { ...result, behind: [] };
  // Nobody makes up for a restart on a host that has come back meanwhile.
  const behind = new Map([...begun.behind, ...result.behind].map((each) => [each.host, each]));
  return { ...result, behind: [...behind.values()] };
}

export function requireScalable(component: ProcessComponent, instances: number): void {
  const { name, ports, policy, replication } = component;
  if (component.schedule !== undefined)
    throw invalidError(`${name} runs on a schedule`, `to hold its runs back, use  reknit pause ${name} --for 1h`);
  if (instances > 1 && isFront(component))
    throw invalidError(`${name} has one instance on each host`, 'more instances need more hosts');
  if (instances > 1 && replication !== undefined && policy.hosts !== undefined)
    throw invalidError(`${name} has one instance on each of its hosts`, 'change its  hosts:  and use  reknit apply --fleet');
  if (instances > 1 && policy.oncePerFleet)
    throw invalidError(`${name} runs once for the fleet`, `to run it again, use  reknit restart ${name}`);
  if (!isStartedByAgent(component))
    throw new OperationError(`${name} is only observed`, 'scale it where it is started', 'invalid');
  if (ports.length === 0 || ports.length >= instances) return;
  throw new OperationError(
    `${name} has ${plural(ports.length, 'port')} (${ports.join(', ')}), too few for ${instances} instances`,
    `write  instances: ${instances}  in reknit.yaml, with a first port or a list of ${instances} under  ports: , and use  reknit apply -f FILE`,
    'invalid',
  );
}
