// Changes what an agent runs: checks a declaration, hands it to the agent and follows the rollout.

import { isDeepStrictEqual } from 'node:util';
import { type ProcessComponent, subjectsOf, withReleases } from '@reknit/drivers';
import {
  type ApplyAnswer,
  type ApplyRequest,
  agentConfigPath,
  type Declaration,
  type Revision,
  type Rollout,
  readHistory,
} from '@reknit/host/agent';
import type { ClusterSettings } from '@reknit/host/components';
import { pinned } from '@reknit/recovery/rollout';
import { plural } from '../common/format.js';
import { OperationError } from '../common/operation-error.js';
import { configuredSubjects, readAgentConfig } from './agent-config.js';
import { instancesNamed } from './agent-request.js';
import { checkBackupFiles } from './check-backup.js';
import { requireUsablePages } from './check-pages.js';
import { databaseWarnings, type Running, restartedInPlace } from './database-warnings.js';
import { DATA_DEFAULT, type Deployment, deploymentIn, namedDirectory, nearestDirectory } from './deployment.js';
import { requireExecutables } from './executables.js';
import { prepareStoreChange } from './existing-etcd.js';
import { fileWarnings } from './file-warnings.js';
import { type ClusterChoice, clusterIn, findCluster } from './find-cluster.js';
import { refuseOtherCluster, requireSameFleet } from './fixed-settings.js';
import { componentsOn, type FleetHost, isFixed, type NamedFile } from './fleet-host.js';
import { withRecordedNames } from './instance-names.js';
import { withStore } from './layout.js';
import { requireStayingPrimaries } from './leaving-instances.js';
import { portsFor } from './more-ports.js';
import { addressOf, inUse, isListenedOn } from './ports.js';
import { onPresentHosts } from './present-hosts.js';
import { queryAgent } from './query-agent.js';
import { followRollout, type RolloutCallbacks, requestRollout, sendDeclaration } from './rollout-client.js';
import { rolloutWarnings } from './rollout-warnings.js';
import { areSameComponents } from './same-components.js';
import { readSettingsFile } from './settings.js';
import { refuseUndoneJob } from './undone-job.js';
import { unenforcedLimits } from './unenforced-limits.js';

export interface ChangeOptions extends RolloutCallbacks {
  readonly by: string;
  readonly data?: string;
  readonly dryRun?: boolean;
  /** Gets the difference, before the rollout is followed. */
  readonly onPlanned: (plan: ChangePlan, warnings: readonly string[]) => void;
}

export type ChangePlan = Pick<ApplyAnswer, 'revision' | 'changes'> & {
  readonly dataDir: string;
  /** The sharded keyspaces that were created, or would be without the dry run. It is absent if there are none. */
  readonly keyspaces?: readonly string[];
  /** The endpoints of the existing etcd. It is absent unless `fleet.store` has changed. */
  readonly store?: readonly string[];
};

/** The rollout is absent if there was nothing to do, and after a dry run. */
export type ChangeResult = ChangePlan & { readonly rollout: Rollout | undefined };

type DeclaredKeyspace = NonNullable<ClusterSettings['keyspaces']>[number];
type Request = Omit<ApplyRequest, 'by' | 'dryRun'>;

/** Reads a file, and refuses it unless the running deployment can take it in place. @throws OperationError */
export async function readDeployedFile(
  file: string,
  data: string | undefined,
): Promise<{ read: NamedFile; deployment: Deployment; host: FleetHost | undefined }> {
  const read = await readSettingsFile(file, 'nothing was changed');
  // An empty file reads as a cluster with default settings. More likely it was cut short, and it would remove every component.
  if (read.components.length === 0 && Object.keys(read.cluster ?? {}).length === 0 && read.backup === undefined)
    throw new OperationError(`${file} declares nothing`, 'to stop everything, use  reknit down', 'invalid');
  const deployment = deploymentIn(namedDirectory(data) ?? read.data ?? DATA_DEFAULT);
  refuseOtherCluster(read, deployment.layout);
  const host = requireSameFleet(read, deployment.layout, deployment.config);
  const named = host && (await withRecordedNames(read, { dataDir: deployment.dataDir, host: host.seat.host, asks: 'always' }));
  return { read: named ?? read, deployment, host };
}

export async function applyFile(file: string, options: ChangeOptions): Promise<ChangeResult> {
  const { read, deployment, host } = await readDeployedFile(file, options.data);
  const { dataDir, layout, config } = deployment;
  const components = withReleases(componentsOn(host, read));
  if (components.length + config.nodes.length === 0 && host === undefined)
    throw new OperationError(`${file} declares nothing for this host`, 'to stop everything here, use  reknit down', 'invalid');
  if (host !== undefined) await requireStayingPrimaries(deployment, read.components);
  const declaration = { components, pages: read.pages ?? [], backup: read.backup };
  await checkBackupAndPages({ dataDir, layout, config }, declaration, options);
  const request = { declaration, scope: 'everything' } as const;
  const store = read.fleet?.store;
  const changeStore = store && (await prepareStoreChange({ dataDir, layout, config }, withStore(layout, store)));
  if (store !== undefined && changeStore !== undefined) {
    requireStartable(components, await sendDeclaration(dataDir, { ...request, by: options.by, dryRun: true }));
    if (options.dryRun !== true) await changeStore();
    return await changeAfter({ store: store.endpoints }, dataDir, request, options);
  }
  const declared = read.cluster?.keyspaces ?? [];
  if (declared.length === 0 || config.nodes.length === 0) return await change(dataDir, request, options);
  // A keyspace is never deleted again, so it is created only once the rest is known to be acceptable, and before a component needs it.
  requireStartable(components, await sendDeclaration(dataDir, { ...request, by: options.by, dryRun: true }));
  const keyspaces = await applyKeyspaces(dataDir, declared, options.dryRun === true);
  return await changeAfter(keyspaces.length === 0 ? {} : { keyspaces }, dataDir, request, options);
}

export async function checkBackupAndPages(
  { dataDir, config }: Deployment,
  declaration: Declaration,
  options: ChangeOptions,
): Promise<void> {
  const { backup } = declaration;
  if (backup !== undefined && !isDeepStrictEqual(backup, config.backup)) {
    await checkBackupFiles(backup);
    await requireBackup(dataDir, declaration, options.by);
    const { tryBackupPlace } = await import('../backup/try-backup-place.js');
    await tryBackupPlace(dataDir, { next: backup, current: config.backup }, options.dryRun === true ? 'read' : 'write');
  }
  for (const { name, backup: next } of declaration.components)
    if (next !== undefined && !isDeepStrictEqual(next, config.components?.find((each) => each.name === name)?.backup))
      await checkBackupFiles(next);
  if (!isDeepStrictEqual(declaration.pages, config.pages ?? [])) await requireUsablePages(dataDir, declaration.pages);
}

/** @param done what was changed before the rollout */
async function changeAfter(
  done: Pick<ChangePlan, 'keyspaces' | 'store'>,
  dataDir: string,
  request: Request,
  options: ChangeOptions,
): Promise<ChangeResult> {
  const onPlanned: ChangeOptions['onPlanned'] = (plan, warnings) => options.onPlanned({ ...plan, ...done }, warnings);
  return { ...(await change(dataDir, request, { ...options, onPlanned })), ...done };
}

export async function applyKeyspaces(
  dataDir: string,
  declared: readonly DeclaredKeyspace[],
  dryRun: boolean,
): Promise<readonly string[]> {
  const { createDeclaredKeyspaces, missingKeyspaces } = await import('../keyspaces/declared.js');
  const cluster = clusterIn(dataDir);
  if (dryRun) return (await missingKeyspaces(cluster, declared)).map(({ name }) => name);
  return await createDeclaredKeyspaces(cluster, declared);
}

/** An older agent would accept the declaration and leave the backup out. @throws OperationError */
async function requireBackup(dataDir: string, declaration: Declaration, by: string): Promise<void> {
  const { changes } = await sendDeclaration(dataDir, { declaration, scope: 'everything', by, dryRun: true });
  if (changes.some(({ component, causes }) => component === undefined && causes.includes('backup'))) return;
  throw new OperationError('the running agent is too old for  backup:', 'replace it first, as docs/upgrading.md says', 'invalid');
}

export async function scaleComponent(name: string, instances: number, options: ChangeOptions): Promise<ChangeResult> {
  const { dataDir, config } = deploymentIn(nearestDirectory(options.data));
  const { components = [], pages = [], backup, revision = 1 } = config;
  const component = components.find((each) => each.name === name);
  if (component === undefined) {
    const names = components.map((each) => each.name).join(', ');
    if (config.gossip !== undefined)
      throw new OperationError(
        `host ${config.gossip.host} has ${names === '' ? 'no components' : `no component "${name}", only ${names}`}`,
        config.gossip.remoteCommands === true ? 'name a host that has it with  --host NAME' : 'type this on a host that has it',
        'invalid',
      );
    const cure = names === '' ? 'the nodes of the store are changed with  reknit member' : `there are ${names}`;
    throw new OperationError(`there is no component "${name}" in ${dataDir}`, cure, 'invalid');
  }
  const ports = portsFor(component, instances, components);
  requireScalable({ ...component, ports }, instances);
  const scaled = components.map((each) => (each === component ? { ...each, instances, ports } : each));
  return await change(
    dataDir,
    { declaration: { components: scaled, pages, backup }, scope: 'instances', basedOn: revision },
    options,
  );
}

export interface History {
  readonly dataDir: string;
  /** The revision that is in force. */
  readonly current: number;
  /** The declarations are left out, because they may hold secrets. */
  readonly revisions: readonly (Omit<Revision, 'components' | 'fleet'> & { readonly isOfFleet?: true })[];
}

export function listRevisions(data: string | undefined): History {
  const { dataDir, config } = deploymentIn(nearestDirectory(data));
  const revisions = readHistory(agentConfigPath(dataDir)).map(({ components: _, fleet, ...rest }) => ({
    ...rest,
    ...(fleet && { isOfFleet: true as const }),
  }));
  return { dataDir, current: config.revision ?? 1, revisions };
}

/** Applies the components of an earlier revision. `pages` and `backup` stay as they are. */
export async function rollBack(wanted: number | undefined, options: ChangeOptions): Promise<ChangeResult> {
  const { dataDir, config } = deploymentIn(nearestDirectory(options.data));
  const { components = [], pages = [], backup, revision = 1 } = config;
  const placed = (old: ProcessComponent): ProcessComponent =>
    config.roster === undefined ? old : onPresentHosts(old, components.find(({ name }) => name === old.name) ?? old);
  const history = readHistory(agentConfigPath(dataDir)).map((each) => ({ ...each, components: each.components.map(placed) }));
  const target = history.findLast((each) =>
    wanted === undefined
      ? each.outcome === 'applied' && !areSameComponents(componentsToRestore(each.components, components), components)
      : each.revision === wanted,
  );
  if (target === undefined)
    throw wanted === undefined
      ? new OperationError('no earlier revision differs from this one', 'see  reknit history')
      : new OperationError(`revision ${wanted} is not in the history`, 'see  reknit history', 'invalid');
  const declaration = { components: componentsToRestore(target.components, components), pages, backup };
  const by = `${options.by} (rollback to ${target.revision})`;
  const onPlanned: ChangeOptions['onPlanned'] = (plan, warnings) =>
    options.onPlanned(plan, [...warnings, ...warningOfUnfinished(target)]);
  return await change(dataDir, { declaration, scope: 'everything', basedOn: revision }, { ...options, by, onPlanned });
}

/** An earlier version of a job, a migration for example, would not undo what the later one has done, so jobs stay as they are. */
export function componentsToRestore(earlier: Running['components'], present: Running['components']): Running['components'] {
  const components = earlier.map((old) => (old.policy.oneShot === true && present.find(({ name }) => name === old.name)) || old);
  const restored = pinned({ components, pages: [] }, { components: present, pages: [] });
  // A link may have moved again without an apply.
  return pinned(restored, { components: withReleases(present), pages: [] }).components;
}

export function warningOfUnfinished({
  revision,
  outcome,
  components,
}: Pick<Revision, 'revision' | 'outcome' | 'components'>): readonly string[] {
  if (outcome === 'applied') return [];
  const jobs = components.some(({ policy }) => policy.oneShot === true)
    ? ', and a rollback does not run its version of a job'
    : '';
  return [`warning: revision ${revision} was never applied completely${jobs}`];
}

/** Cancels the rollout that is under way, and follows the way back. @param file serves only to find the data directory */
export async function cancelRollout(file: string | undefined, options: ChangeOptions): Promise<ChangeResult> {
  const read = file === undefined ? undefined : await readSettingsFile(file, 'nothing was changed');
  const { dataDir } = deploymentIn(namedDirectory(options.data) ?? read?.data ?? nearestDirectory(undefined));
  const { revision, changes, rollout } = await requestRollout(dataDir, (agent) => agent.cancelRollout(options.by));
  return { dataDir, revision, changes, rollout: rollout && (await followRollout(dataDir, rollout, options)) };
}

/** Returns the data directory if the name is that of a component there, and not that of an instance or a member. */
export function directoryOfComponent(name: string, endpoints: ClusterChoice): string | undefined {
  const { dataDir } = findCluster(endpoints);
  if (dataDir === undefined || configuredSubjects(dataDir)?.includes(name) === true) return undefined;
  return readAgentConfig(dataDir)?.components?.some((each) => each.name === name) === true ? dataDir : undefined;
}

/** Restarts the instances of a component one by one. Without `wait` it returns as soon as that has begun. */
export async function restartComponent(
  dataDir: string,
  name: string,
  options: ChangeOptions & { readonly wait?: boolean },
): Promise<ChangeResult> {
  instancesNamed(dataDir, name);
  await refuseUndoneJob(dataDir, name);
  const warnings = await databaseWarnings(dataDir, [name]);
  const { revision, changes, rollout } = await requestRollout(dataDir, (agent) => agent.restartComponent(name, options.by));
  options.onPlanned({ dataDir, revision, changes }, warnings);
  const isFollowed = rollout !== undefined && options.wait !== false;
  return { dataDir, revision, changes, rollout: isFollowed ? await followRollout(dataDir, rollout, options) : rollout };
}

export function requireScalable({ name, ports, observe }: ProcessComponent, instances: number): void {
  if (observe !== undefined) throw new OperationError(`${name} is only observed`, 'scale it where it is started', 'invalid');
  if (ports.length === 0 || ports.length >= instances) return;
  throw new OperationError(
    `${name} has ${plural(ports.length, 'port')} (${ports.join(', ')}), too few for ${instances} instances`,
    `write  instances: ${instances}  in reknit.yaml, with a first port or a list of ${instances} under  ports: , and use  reknit apply -f FILE`,
    'invalid',
  );
}

async function change(dataDir: string, request: Request, options: ChangeOptions): Promise<ChangeResult> {
  const { by, dryRun = false } = options;
  const { components } = request.declaration;
  const preview = await sendDeclaration(dataDir, { ...request, by, dryRun: true });
  requireStartable(components, preview);
  const restarted = preview.changes.filter(({ kind }) => kind === 'restarted').flatMap(({ component }) => component ?? []);
  const risks = [
    ...(await rolloutWarnings(dataDir, components, preview.changes)),
    ...(await databaseWarnings(dataDir, restarted, 'refuse', restartedInPlace(dataDir, components))),
  ];
  const { changes, revision, rollout: begun } = dryRun ? preview : await sendDeclaration(dataDir, { ...request, by, dryRun });
  if (changes.length === 0 && begun === undefined && !dryRun) await requireRunning(dataDir, components);
  options.onPlanned(
    { dataDir, revision, changes },
    changes.length === 0 ? [] : [...unenforcedLimits(components), ...fileWarnings(components), ...risks],
  );
  return { dataDir, revision, changes, rollout: begun && (await followRollout(dataDir, begun, options)) };
}

/** The same file again, after a rollout that failed or with a program that was given up, must not look like a success. @throws OperationError */
async function requireRunning(dataDir: string, components: readonly ProcessComponent[]): Promise<void> {
  const { answer: status } = await queryAgent(dataDir, (agent) => agent.status());
  refuseHalted(components, status?.subjects ?? []);
}

/** @throws OperationError */
export function refuseHalted(components: Running['components'], subjects: Running['subjects']): void {
  const declared = components.filter(({ observe }) => observe === undefined).flatMap(subjectsOf);
  const down = subjects.find(({ subject, state }) => state === 'halted' && declared.includes(subject));
  if (down === undefined) return;
  throw new OperationError(
    `the declaration is unchanged, but ${down.subject} does not run${down.reason === undefined ? '' : `: ${down.reason}`}`,
    down.next === `reknit logs ${down.subject}`
      ? `see  ${down.next}`
      : `correct that, and start it with  reknit restart ${down.subject}`,
  );
}

/**
 * Checks in advance what it can, so that no instance is stopped for a change that must fail.
 * @throws OperationError
 */
function requireStartable(components: readonly ProcessComponent[], { changes, newPorts }: ApplyAnswer): void {
  const starts = changes.filter(({ kind, instances }) =>
    instances === undefined ? kind === 'added' || kind === 'restarted' : instances.to > instances.from,
  );
  const started = components.filter(({ name }) => starts.some(({ component }) => component === name));
  requireExecutables(started);
  for (const { subject, port } of newPorts) {
    const owner = started.find(({ name }) => subject.slice(0, subject.lastIndexOf('-')) === name);
    const address = owner && addressOf(owner);
    if (owner !== undefined && isFixed(owner) && isListenedOn(port, address && `${address}:${port}`))
      throw inUse(port, `${subject} needs it: stop that process, or give ${owner.name} other ports`, address);
  }
}
