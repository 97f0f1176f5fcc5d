// `apply`, `scale` and `restart`, for one host or for all. What depends on the file is checked here. The agent plans the rest.

import { isDeepStrictEqual } from 'node:util';
import { say } from '@reknit/base/codes';
import {
  checkFailedJobs,
  checkPrimaries,
  componentsIn,
  type Declaration,
  isUnderWay,
  type Share,
  sayUnknownComponent,
} from '@reknit/host/agent';
import type { ClusterSettings } from '@reknit/host/components';
import * as v from 'valibot';
import { invalidError, OperationError } from '../../common/operation-error.js';
import { warnings as doubts } from '../../common/progress.js';
import { checkBackupFiles } from '../checks/check-backup.js';
import { notesOfKeptTls } from '../checks/check-certificate.js';
import { requireUsablePages } from '../checks/check-pages.js';
import { type Judged, judgeDeclaration, keepDeployed, refusalOf, warnOfKept } from '../checks/unsafe-declarations.js';
import { withRecordedNames } from '../databases/instance-names.js';
import { type Deployment, deploymentIn, directoryRunning, namedDirectory, nearestDirectory } from '../deployment/deployment.js';
import { clusterIn } from '../deployment/find-cluster.js';
import { refuseDuringTakeover } from '../deployment/growth-record.js';
import { refuseBesideWatch } from '../deployment/running-watch.js';
import { refuseDisturbingCopy } from '../layout/copied-directory.js';
import { componentsOn, type FleetHost, hostIn, type NamedFile } from '../layout/fleet-host.js';
import { hasCluster, withStore } from '../layout/layout.js';
import { type ReadSettings, readSettings, readSettingsFile } from '../layout/settings.js';
import { layoutToAdd, prepareStoreAddition } from '../store/add-store.js';
import { prepareStoreChange } from '../store/existing-etcd.js';
import { type ChangeOptions, type ChangeResult, change, follow, type Prepared, warningLines } from './change.js';
import { type Hosts, hostsFor, NoCommonRollout } from './changed-hosts.js';
import { refuseOtherCluster, requireSameFleet } from './fixed-settings.js';
import { refuseMovedDatabases } from './moved-databases.js';
import { failureOfChange } from './rollout-client.js';
import { refuseUndoneJob } from './undone-job.js';

export { type ChangeOptions, type ChangeResult, type PlannedChange, warningLines } from './change.js';
export { NoCommonRollout } from './changed-hosts.js';
export { type History, listRevisions } from './history.js';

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
  const directory = namedDirectory(data) ?? directoryRunning(file, read.data);
  if (namedDirectory(data) === undefined) refuseBesideWatch(file, directory);
  const deployment = deploymentIn(directory);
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
  if (options.fleet) await refuseMovedDatabases(file, read, hostsFor(deployment, options));
  // The warnings of a plan are shown only if it has changes.
  for (const note of notesOfKeptTls(read.tls, deployment.layout)) doubts.publish(`reknit: warning: ${note}`);
  return await applyReadFile(read, deployment, { ...options, mayMoveData: false });
}

/** A change of the hosts and `grow` have checks of their own for the data that leave a host. */
export async function applyReadFile(
  read: NamedFile,
  deployment: Deployment,
  { mayMoveData = true, ...options }: ChangeOptions & { readonly mayMoveData?: boolean },
): Promise<ChangeResult> {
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
  const prepare = async (): Promise<Prepared> => {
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
  const wanted = { kind: 'apply', shares, declared: read.components, mayMoveData } as const;
  const result = await change(hosts, wanted, options, changeStore || addition || declared.length > 0 ? prepare : undefined);
  const isApplied = result.rollout === undefined || (!isUnderWay(result.rollout) && !failureOfChange({ kind: 'apply' }, result));
  if (!dryRun && isApplied) await addition?.awaitDatabases();
  return result;
}

async function checkBackupAndPages(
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

async function applyKeyspaces(
  dataDir: string,
  declared: readonly DeclaredKeyspace[],
  dryRun: boolean,
): Promise<readonly string[]> {
  const { createDeclaredKeyspaces, missingKeyspaces } = await import('../../keyspaces/declared.js');
  const cluster = clusterIn(dataDir);
  if (dryRun) return (await missingKeyspaces(cluster, declared)).map(({ name }) => name);
  return await createDeclaredKeyspaces(cluster, declared);
}

const nearestHosts = (options: ChangeOptions): Hosts => hostsFor(deploymentIn(nearestDirectory(options.data)), options);

export async function scaleComponent(name: string, instances: number, options: ChangeOptions): Promise<ChangeResult> {
  return await change(nearestHosts(options), { kind: 'scale', name, instances }, options);
}

export async function rollBack(revision: number | undefined, options: ChangeOptions): Promise<ChangeResult> {
  return await change(nearestHosts(options), { kind: 'rollback', revision }, options);
}

/** Cancels the rollout that is under way, and follows the way back. @param file serves only to find the data directory */
export async function cancelRollout(file: string | undefined, options: ChangeOptions): Promise<ChangeResult> {
  const read = file === undefined ? undefined : await readSettingsFile(file, 'nothing was changed');
  // The agent knows whose rollout it is, and passes the request on to the controller if need be.
  const hosts = hostsFor(deploymentIn(namedDirectory(options.data) ?? read?.data ?? nearestDirectory(undefined)), {});
  return await follow(hosts, await hosts.ask({ kind: 'cancel', by: options.by }), options);
}

/** Restarts the instances of a component one by one. */
export async function restartComponent(directory: string, name: string, options: ChangeOptions): Promise<ChangeResult> {
  const hosts = hostsFor(deploymentIn(directory), options);
  const { dataDir, ask } = hosts;
  const { shares, subjects } = await ask({ kind: 'read' });
  const running = { components: componentsIn(shares), subjects };
  const component = running.components.find((each) => each.name === name);
  if (component === undefined)
    throw new OperationError(sayUnknownComponent(hosts, name, running.components), undefined, 'invalid');
  if (!shares.some(({ components }) => components.some((each) => each.name === name && each.instances > 0)))
    throw new OperationError(`${name} has no instances`, `add one with  reknit scale ${name} 1`);
  await refuseUndoneJob(dataDir, name, options.fleet ? running : undefined);
  const warnings = warningLines([
    ...checkPrimaries({ components: [component], subjects }, options.confirm),
    ...checkFailedJobs(running, [name]),
  ]);
  const begun = await ask({ kind: 'restart', component: name, by: options.by, confirm: options.confirm, isOrder: true });
  options.onPlanned?.({ dataDir, revision: begun.revision, changes: begun.changes }, warnings);
  const result = await follow(hosts, begun, options);
  // A host that is down matters only if an instance has stayed on it.
  const wanted = [...(begun.changes[0]?.subjects ?? []), ...(component.replication?.peers.map(({ subject }) => subject) ?? [])];
  const isReached = (subject: string): boolean =>
    result.rollout?.steps?.some((step) => step.subject === subject && step.outcome !== 'skipped') === true;
  if (wanted.every(isReached)) return { ...result, behind: [] };
  // Nobody makes up for a restart on a host that has come back meanwhile.
  const behind = new Map([...begun.behind, ...result.behind].map((each) => [each.host, each]));
  return { ...result, behind: [...behind.values()] };
}
