// `reknit up`: nodes of a store, components, or both, in the foreground under one agent, until a signal.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { ProcessComponent } from '@reknit/drivers';
import type { ClusterSettings, Fleet, ReknitFile } from '@reknit/host/components';
import {
  completeSettings,
  componentsOn,
  DATA_DEFAULT,
  type FleetHost,
  findAgent,
  type HostAddress,
  hostAddressesOf,
  hostIn,
  isPerHost,
  isSecure,
  type Layout,
  type LayoutSettings,
  planLayout,
  readLayout,
  readSettingsFile,
  refuseContradiction,
  storageFlagsOf,
  withJoining,
  withNodePerHost,
} from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import { createTerminal, silentTerminal } from '../output/terminal.js';
import { runInForeground } from './foreground.js';
import { describeLayout } from './member-table.js';

export interface UpOptions extends Partial<LayoutSettings> {
  readonly file?: string;
  readonly data?: string;
  /** This machine's name in the fleet. */
  readonly host?: string;
  readonly json?: boolean;
}

const FILE_NAMES = ['reknit.yaml', 'reknit.yml'];
/** Without a file there are only nodes. */
export const NO_FILE: ReknitFile = { cluster: {}, components: [] };

export async function up(options: UpOptions): Promise<number> {
  const { file, json = false, ...rest } = options;
  const read = file === undefined ? NO_FILE : await readSettingsFile(file);
  const { pages, tls, metricsPort } = read;
  await finishInterruptedRestore(resolve(rest.data ?? read.data ?? DATA_DEFAULT));
  const plan = planUp(read, rest);
  const { dataDir, layout, components } = plan;
  const host = await withJoining(plan, tls);
  const hint = unreadFileHint(file);
  if (layout.nodes.length + components.length === 0) await requireAgent(dataDir, hint);
  const declared =
    file === undefined ? {} : { components, backup: read.backup, storageFlags: read.cluster && storageFlagsOf(read.cluster) };
  return await runInForeground(
    { dataDir, layout, settings: { ...declared, host, tls, metricsPort, ...(pages === undefined ? {} : { pages }) } },
    {
      command: 'reknit up',
      about: aboutBoth(layout, components, dataDir),
      terminal: json ? silentTerminal() : createTerminal(),
      json,
      hint,
    },
  );
}

/** The store's code is loaded only if a restore was killed after its commit. */
async function finishInterruptedRestore(dataDir: string): Promise<void> {
  if (existsSync(join(dataDir, 'restore.ready'))) (await import('@reknit/host/member')).finishRestore(dataDir);
}

export interface UpPlan {
  readonly dataDir: string;
  readonly layout: Layout;
  readonly host: FleetHost | undefined;
  /** The components that may run on this machine. */
  readonly components: readonly ProcessComponent[];
}

/** Plans what `up` would run, and changes nothing. `config check` uses it too. */
export function planUp(read: ReknitFile, { data, host: hostName, ...flags }: Omit<UpOptions, 'file' | 'json'>): UpPlan {
  const { data: dataInFile, cluster, fleet } = read;
  const host = hostOf(read, hostName);
  const components = host === undefined ? read.components : componentsOn(host.gossip.host, read.components);
  const dataDir = resolve(data ?? dataInFile ?? DATA_DEFAULT);
  const given = cluster === undefined && flags.nodes === undefined ? undefined : { ...cluster, ...flags };
  const records = recordsFor(fleet, flags.store);
  if (cluster !== undefined) refuseOtherPlacement(dataDir, cluster, flags);
  const planned = layoutFor(dataDir, given, records);
  const layout = cluster?.perHost ? withNodePerHost(planned, records.seats ?? []) : planned;
  return { dataDir, layout: read.tls === undefined ? layout : secured(dataDir, layout), host, components };
}

/** The nodes of the two kinds of cluster have different names, so neither finds the other's data. */
function refuseOtherPlacement(dataDir: string, { perHost }: ClusterSettings, flags: Partial<LayoutSettings>): void {
  if (perHost && (flags.nodes ?? flags.portStep) !== undefined)
    throw new OperationError('the file has  nodes: per-host', 'leave --nodes and --port-step out', 'invalid');
  const existing = readLayout(dataDir);
  if (existing === undefined || isPerHost(existing) === (perHost ?? false)) return;
  throw new OperationError(
    `the cluster in ${dataDir} was made ${perHost ? 'without' : 'with'}  nodes: per-host`,
    'keep it so in the file, or make another cluster with --data DIR',
    'invalid',
  );
}

/** The members of an existing cluster have stored each other's peer URLs, and must be told to change them. */
function secured(dataDir: string, layout: Layout): Layout {
  if (layout.nodes.length === 0 || isSecure(layout)) return layout;
  const nodes = layout.nodes.map((node) => ({ ...node, secure: true as const }));
  const stored = readLayout(dataDir);
  return { ...layout, nodes, ...(stored === undefined || isSecure(stored) ? {} : { movedToTls: true }) };
}

/** A file is read only when it is named, because it runs commands. */
function unreadFileHint(named: string | undefined): string | undefined {
  const found = named === undefined ? FILE_NAMES.find((name) => existsSync(name)) : undefined;
  return found === undefined ? undefined : `./${found} is not read; to run what it declares, use  reknit up -f ${found}`;
}

/** Without nodes and without a file, `up` can only attach to a running agent. */
async function requireAgent(dataDir: string, hint: string | undefined): Promise<void> {
  const agent = await findAgent(dataDir);
  agent?.close();
  if (agent !== undefined) return;
  throw new OperationError(
    `${dataDir} has no nodes, and nothing of what it last ran still runs`,
    hint ??
      'start that again as it was started:  reknit run -- COMMAND  or  reknit up -f FILE ; for a cluster choose another directory with --data',
    'invalid',
  );
}

function hostOf({ fleet, cluster }: ReknitFile, name: string | undefined): FleetHost | undefined {
  if (fleet !== undefined) return hostIn(fleet, cluster, name);
  if (name === undefined) return undefined;
  throw new OperationError(
    `--host ${name} names a host of a fleet`,
    'say in a reknit.yaml what the fleet is:  fleet: { hosts: … }',
    'invalid',
  );
}

/** The token separates these records from others in the same store. It is the same on every host of a fleet. */
type Records = Pick<LayoutSettings, 'store'> & { readonly token?: string; readonly seats?: readonly HostAddress[] };

function recordsFor(fleet: Fleet | undefined, store: string | undefined): Records {
  const kept = store ?? fleet?.store?.join(',');
  if (fleet !== undefined)
    return { ...(kept === undefined ? {} : { store: kept }), token: fleet.name, seats: hostAddressesOf(fleet) };
  return store === undefined ? {} : { store };
}

/** @param given undefined if there are no nodes */
function layoutFor(dataDir: string, given: Partial<LayoutSettings> | undefined, records: Records): Layout {
  const existing = readLayout(dataDir);
  const { token, seats = [], store } = records;
  const kept = store === undefined ? {} : { store };
  if (existing !== undefined) {
    refuseContradiction(dataDir, existing, given ?? kept);
    return existing;
  }
  const settings = given === undefined ? { ...completeSettings({ nodes: 1 }), ...kept, nodes: 0 } : completeSettings(given);
  const layout = planLayout(settings, 'cluster');
  // Every host of a fleet plans the same.
  const nodes = layout.nodes.map((node, at) => (seats[at] === undefined ? node : { ...node, home: seats[at] }));
  return { ...layout, nodes, ...(token === undefined ? {} : { token }) };
}

function aboutBoth(layout: Layout, components: readonly ProcessComponent[], dataDir: string): string {
  const declared = components.map(({ name, instances }) => `${name} × ${instances}`);
  if (declared.length === 0) return describeLayout(layout, dataDir);
  return [
    ...(layout.nodes.length === 0 ? [] : [describeLayout(layout, dataDir)]),
    ...declared,
    ...(layout.nodes.length === 0 ? [dataDir] : []),
  ].join(' · ');
}
