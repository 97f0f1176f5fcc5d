// Changes all hosts of a fleet in one revision: computes each host's share, hands them to the controller and follows the rollout.

import type { ProcessComponent } from '@reknit/drivers';
import { AgentError, agentConfigPath, type Declaration, type FleetReply, type Revision, readHistory } from '@reknit/host/agent';
import type { FleetAnswer, FleetRequest, WantedShare } from '@reknit/recovery/rollout';
import { invalidError, OperationError } from '../common/operation-error.js';
import {
  applyKeyspaces,
  type ChangeOptions,
  type ChangeResult,
  checkBackupAndPages,
  componentsToRestore,
  readDeployedFile,
  refuseHalted,
  requireScalable,
  warningOfUnfinished,
} from './apply.js';
import { restartedInPlace, warningsOfDatabases } from './database-warnings.js';
import { type Deployment, deploymentIn, nearestDirectory } from './deployment.js';
import { prepareStoreChange } from './existing-etcd.js';
import { fileWarnings } from './file-warnings.js';
import { componentsOn, hostIn, type NamedFile } from './fleet-host.js';
import { withStore } from './layout.js';
import { portsFor } from './more-ports.js';
import { hostsOf, onPresentHosts } from './present-hosts.js';
import { refuseSplitRelease, warningOfLinks } from './release-links.js';
import { followRollout, requestRollout } from './rollout-client.js';
import { warningsOfMoves, warningsOfRestarts } from './rollout-warnings.js';
import { areSameComponents } from './same-components.js';
import { refuseUndoneJob } from './undone-job.js';
import { unenforcedLimits } from './unenforced-limits.js';

export type FleetResult = ChangeResult & Pick<FleetAnswer, 'hosts' | 'behind'>;
/** With `loop` nothing was changed, and the hosts have to be changed one after the other, for this reason. */
export type FleetOutcome = FleetResult | Loop;

type Loop = Exclude<FleetReply, FleetAnswer>;
type Share = WantedShare<Declaration>;
type Answer = Omit<FleetAnswer, 'shares'> & { readonly shares: readonly Share[] };

interface Wanted extends Omit<Extract<FleetRequest, { readonly kind: 'apply' }>, 'kind' | 'by' | 'dryRun'> {
  readonly warnings?: readonly string[];
  /** It runs once every host has accepted its share, and returns the keyspaces that it has created. */
  readonly prepare?: () => Promise<readonly string[]>;
}

export async function applyToFleet(file: string, options: ChangeOptions): Promise<FleetOutcome> {
  const { read, deployment } = await readDeployedFile(file, options.data);
  return await applyReadFile(read, deployment, options);
}

/** Returns each component of the fleet once. @throws OperationError */
export async function runningComponents(dataDir: string): Promise<readonly ProcessComponent[]> {
  const present = await ask(dataDir, { kind: 'read' });
  if ('loop' in present) throw new OperationError('the hosts cannot be changed together', present.loop);
  // A host that is away, or has only just started, may be behind.
  const revisionOf = (share: Share): number => present.hosts.find(({ host }) => host === share.host)?.revision ?? 0;
  return componentsIn(present.shares.toSorted((a, b) => revisionOf(a) - revisionOf(b)));
}

export async function applyReadFile(read: NamedFile, deployment: Deployment, options: ChangeOptions): Promise<FleetOutcome> {
  const { dataDir, layout } = deployment;
  const { fleet, cluster, pages = [], backup } = read;
  if (fleet === undefined) throw invalidError('this host is in no fleet', 'leave --fleet out');
  if (fleet.store !== undefined && (await prepareStoreChange(deployment, withStore(layout, fleet.store))) !== undefined)
    return { loop: 'each host takes a new  fleet.store  from its own copy of the file' };
  const shares = Object.keys(fleet.hosts).map((host) => ({
    host,
    components: componentsOn(hostIn(fleet, cluster, host), read),
    pages,
    backup,
  }));
  await checkBackupAndPages(deployment, { components: deployment.config.components ?? [], pages, backup }, options);
  const keyspaces = cluster?.keyspaces ?? [];
  const prepare = async () => (keyspaces.length === 0 ? [] : await applyKeyspaces(dataDir, keyspaces, options.dryRun === true));
  return await change(dataDir, { shares, scope: 'everything', readsLinks: true, prepare }, options);
}

export async function scaleFleet(name: string, instances: number, options: ChangeOptions): Promise<FleetOutcome> {
  const { dataDir } = deploymentIn(nearestDirectory(options.data));
  const present = await ask(dataDir, { kind: 'read' });
  if ('loop' in present) return present;
  const all = componentsIn(present.shares);
  const component = all.find((each) => each.name === name);
  if (component === undefined)
    throw invalidError(
      `no host that answers has a component "${name}"`,
      `there are ${all.map((each) => each.name).join(', ') || 'none'}`,
    );
  const withPorts = (each: ProcessComponent): ProcessComponent => ({ ...each, ports: portsFor(each, instances, all) });
  requireScalable(withPorts(component), instances);
  const scaled = present.shares.map((share) => ({
    ...share,
    components: share.components.map((each) => (each.name === name ? { ...withPorts(each), instances } : each)),
  }));
  const shares = withUnknownHosts(scaled, present);
  return await change(dataDir, { shares, scope: 'instances', readsLinks: false, basedOn: present.revision }, options);
}

/** Gives each host the components that it had in an earlier revision of the fleet. `pages` and `backup` stay as they are. */
export async function rollBackFleet(wanted: number | undefined, options: ChangeOptions): Promise<FleetOutcome> {
  const { dataDir, config } = deploymentIn(nearestDirectory(options.data));
  const present = await ask(dataDir, { kind: 'read' });
  if ('loop' in present) return present;
  const restored = ({ shares }: Earlier): readonly Share[] =>
    present.shares.map((share) => {
      if (config.roster !== undefined && hostsIn(shares) !== hostsIn(withUnknownHosts(present.shares, present)))
        return { ...share, components: componentsToRestore(acrossHostChange(shares, share, present.shares), share.components) };
      const then = shares.find(({ host, isPartial }) => host === share.host && !isPartial)?.components;
      const alike = share.components.map((now) => sharedIn(shares, share.host).find(({ name }) => name === now.name) ?? now);
      return { ...share, components: componentsToRestore(then ?? alike, share.components) };
    });
  const differs = (earlier: Earlier): boolean =>
    restored(earlier).some(({ components }, at) => !areSameComponents(components, present.shares[at]!.components));
  const target = earlierRevisions(dataDir).findLast((each) =>
    wanted === undefined ? each.outcome === 'applied' && differs(each) : each.revision === wanted,
  );
  const cure = 'see  reknit history , or go back on one host with  reknit rollback --host NAME';
  if (target === undefined)
    throw wanted === undefined
      ? new OperationError('no earlier revision of the fleet differs from this one', cure)
      : invalidError(`this host knows no revision ${wanted} of the whole fleet`, cure);
  const warnings = warningOfUnfinished({ ...target, components: componentsIn(target.shares) });
  const shares = withUnknownHosts(restored(target), present);
  const by = `${options.by} (rollback to ${target.revision})`;
  return await change(
    dataDir,
    { shares, scope: 'everything', readsLinks: false, basedOn: present.revision, warnings },
    { ...options, by },
  );
}

/** Restarts the instances of a component on all hosts, one by one. Without `wait` it returns as soon as that has begun. */
export async function restartInFleet(name: string, options: ChangeOptions & { readonly wait?: boolean }): Promise<FleetOutcome> {
  const { dataDir } = deploymentIn(nearestDirectory(options.data));
  const present = await ask(dataDir, { kind: 'read' });
  if ('loop' in present) return present;
  const components = componentsIn(present.shares);
  await refuseUndoneJob(dataDir, name, { components, subjects: present.subjects });
  const warnings = warningsOfDatabases({ components, subjects: present.subjects }, [name]);
  const begun = await ask(dataDir, { kind: 'restart', component: name, by: options.by });
  if ('loop' in begun) return begun;
  options.onPlanned({ dataDir, revision: begun.revision, changes: begun.changes }, warnings);
  const result = options.wait === false ? resultOf(dataDir, begun) : await follow(dataDir, begun, options);
  // A host that is down matters only if an instance has stayed on it.
  const { subjects = [] } = begun.changes[0] ?? {};
  const peers = components.find((each) => each.name === name)?.replication?.peers.map(({ subject }) => subject) ?? [];
  const isReached = (subject: string): boolean =>
    result.rollout?.steps?.some((step) => step.subject === subject && step.outcome !== 'skipped') === true;
  if ([...subjects, ...peers].every(isReached)) return { ...result, behind: [] };
  // Nobody makes up for a restart on a host that has come back meanwhile.
  const behind = new Map([...begun.behind, ...result.behind].map((each) => [each.host, each]));
  return { ...result, behind: [...behind.values()] };
}

/** A host that has just been removed has no share, but the others' components still name it. */
const hostsIn = (shares: readonly Share[]): string =>
  [...new Set(shares.flatMap(({ host, components }) => [host, ...components.flatMap(hostsOf)]))].sort().join();

/** Returns what a host is to run of a revision from before the hosts of the fleet changed. */
function acrossHostChange(earlier: readonly Share[], own: Share, present: readonly Share[]): readonly ProcessComponent[] {
  const then = earlier.find(({ host }) => host === own.host)?.components;
  const kept = own.components.flatMap((now) => {
    const old = [...(then ?? []), ...componentsIn(earlier)].find(({ name }) => name === now.name);
    return old === undefined ? [] : [onPresentHosts(old, now)];
  });
  return [...kept, ...(then ?? []).filter(({ name }) => componentsIn(present).every((each) => each.name !== name))];
}

type Earlier = Pick<Revision, 'revision' | 'outcome'> & { readonly shares: readonly Share[] };

/** What the hosts ran before a revision counts too, because they may have got that one by one. */
function earlierRevisions(dataDir: string): readonly Earlier[] {
  return readHistory(agentConfigPath(dataDir)).flatMap(({ revision, outcome, fleet }) => [
    ...(fleet?.before === undefined ? [] : [{ ...fleet.before, outcome: 'applied' as const }]),
    ...(fleet === undefined ? [] : [{ revision, outcome, shares: fleet.shares }]),
  ]);
}

const componentsIn = (shares: readonly Share[]): readonly ProcessComponent[] => [
  ...new Map(shares.flatMap(({ components }) => components.map((each) => [each.name, each] as const))).values(),
];

/** Returns the components that other hosts have in common with this one. */
const sharedIn = (shares: readonly Share[], host: string): readonly ProcessComponent[] =>
  componentsIn(shares).filter(({ policy }) => policy.hosts?.includes(host));

/** Before the first revision of the fleet, nobody knows all that a host declares while it is down. */
const withUnknownHosts = (shares: readonly Share[], { behind }: Answer): readonly Share[] => [
  ...shares,
  ...behind
    .filter(({ host }) => !shares.some((share) => share.host === host))
    .map(({ host }) => ({ host, components: sharedIn(shares, host), pages: [], isPartial: true as const })),
];

async function change(
  dataDir: string,
  { warnings = [], prepare, ...wanted }: Wanted,
  options: ChangeOptions,
): Promise<FleetOutcome> {
  const { by, dryRun = false } = options;
  const preview = await ask(dataDir, { ...wanted, kind: 'apply', by, dryRun: true });
  if ('loop' in preview) return preview;
  if (wanted.readsLinks && componentsIn(preview.shares).some(({ name }) => warningOfLinks(name, preview.shares).length > 0)) {
    const present = await ask(dataDir, { kind: 'read' });
    if ('loop' in present) return present;
    refuseSplitRelease({ present: present.shares, wanted: preview.shares });
  }
  const risks = [...warningsOf(dataDir, preview), ...warnings];
  const keyspaces = (await prepare?.()) ?? [];
  const created = keyspaces.length === 0 ? {} : { keyspaces };
  const begun = dryRun ? preview : await ask(dataDir, { ...wanted, kind: 'apply', by, dryRun });
  if ('loop' in begun) return begun;
  const { revision, changes, rollout, subjects, shares } = begun;
  if (rollout === undefined && !dryRun) for (const { components } of shares) refuseHalted(components, subjects);
  options.onPlanned({ dataDir, revision, changes, ...created }, changes.length === 0 ? [] : risks);
  return { ...(await follow(dataDir, begun, options)), ...created };
}

/** @throws OperationError if a database would lose writes */
function warningsOf(dataDir: string, { shares, subjects, changes, hosts }: Answer): readonly string[] {
  const components = componentsIn(shares);
  const restarted = changes.filter(({ kind }) => kind === 'restarted').flatMap(({ component }) => component ?? []);
  return [
    ...unenforcedLimits(components),
    ...fileWarnings(components),
    ...components.flatMap(({ name }) => warningOfLinks(name, shares)),
    ...warningsOfMoves(
      components,
      changes,
      hosts.flatMap((host) => host.changes),
    ),
    ...warningsOfRestarts(components, changes, subjects),
    ...warningsOfDatabases({ components, subjects }, restarted, 'refuse', restartedInPlace(dataDir, components)),
  ];
}

const resultOf = (dataDir: string, { revision, changes, rollout, hosts, behind }: Answer): FleetResult => ({
  ...{ dataDir, revision, changes },
  ...{ rollout, hosts, behind },
});

async function follow(dataDir: string, begun: Answer, options: ChangeOptions): Promise<FleetResult> {
  if (begun.rollout === undefined) return resultOf(dataDir, begun);
  const rollout = await followRollout(dataDir, begun.rollout, options);
  // Hosts may have gone or come back meanwhile. The outcome stands even if nobody can say which.
  const after = await ask(dataDir, { kind: 'read' }).catch(() => begun);
  return resultOf(dataDir, { ...begun, rollout, behind: 'loop' in after ? begun.behind : after.behind });
}

function ask(dataDir: string, request: FleetRequest): Promise<Answer | Loop> {
  return requestRollout(dataDir, async (agent) => {
    try {
      // Shares pass through the controller unchanged, so they have the agents' type of component.
      return (await agent.call('fleet-change', { request })).reply as Answer | Loop;
    } catch (error) {
      if (error instanceof AgentError && error.code === 'outdated') return { loop: 'the agent of this host is older' };
      throw error;
    }
  });
}
