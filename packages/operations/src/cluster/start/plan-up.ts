// Plans the nodes and components that a file and options give on this machine.
import { resolve } from 'node:path';
import type { ClusterSettings, Fleet, ReknitFile } from '@reknit/host/components';
import type { ProcessComponent } from '@reknit/kinds';
import { invalidError } from '../../common/operation-error.js';
import { GROW } from '../deploy/fixed-settings.js';
import { DATA_DEFAULT } from '../deployment/deployment.js';
import { refuseGrown } from '../deployment/growth-record.js';
import { componentsOn, type FleetHost, hostAddressesOf, hostIn, withRecordedHomes } from '../layout/fleet-host.js';
import { keyspacePortsOf, refuseUnfitKeyspacePorts } from '../layout/keyspace-ports.js';
import {
  type HostAddress,
  hasCluster,
  isPerHost,
  isSecure,
  type Layout,
  type LayoutSettings,
  planLayout,
  readLayout,
  refuseContradiction,
  withNodePerHost,
  withStore,
} from '../layout/layout.js';
import { completeSettings } from '../layout/settings.js';
import { type StoreNeeds, withNeededStore } from '../store/own-store.js';

export interface PlanOptions extends Partial<LayoutSettings> {
  readonly data?: string;
  /** This machine's name in the fleet. */
  readonly host?: string;
}

/** Without a file there are only nodes. */
export const NO_FILE: ReknitFile = { cluster: {}, components: [] };

export interface UpPlan {
  readonly dataDir: string;
  readonly layout: Layout;
  readonly host: FleetHost | undefined;
  /** The components that may run on this machine. */
  readonly components: readonly ProcessComponent[];
}

/** Plans what `up` would run, and changes nothing. `config check` uses it too. */
export function planUp(read: ReknitFile, { data, host: hostName, ...flags }: PlanOptions): UpPlan {
  const { data: dataInFile, cluster, fleet } = read;
  const host = hostOf(read, hostName);
  const components = componentsOn(host, read);
  const dataDir = resolve(data ?? dataInFile ?? DATA_DEFAULT);
  refuseGrown(dataDir);
  const given = cluster === undefined && flags.nodes === undefined ? undefined : { ...cluster, ...flags };
  const records = recordsFor(fleet, flags.store);
  if (fleet !== undefined && readLayout(dataDir)?.privateStore !== undefined)
    throw invalidError(`${dataDir} has the private store of a single machine`, GROW);
  if (cluster !== undefined) refuseOtherPlacement(dataDir, cluster, flags);
  // A plain `reknit up` adds nothing to a directory that exists.
  const needs = fleet === undefined && read !== NO_FILE ? { cluster: given, components } : undefined;
  const found = layoutFor(dataDir, given, records, needs);
  const access = fleet?.store ?? found.storeAccess;
  const planned = records.store === undefined ? found : withStore(found, { ...access, endpoints: records.store.split(',') });
  const layout = cluster?.perHost ? withNodePerHost(planned, records.seats ?? []) : planned;
  refuseUnfitKeyspacePorts(layout, keyspacePortsOf(cluster));
  const placed = host && fleet && withRecordedHomes(host, fleet, layout);
  return { dataDir, layout: read.tls === undefined ? layout : secured(dataDir, layout), host: placed, components };
}

/** The nodes of the two kinds of cluster have different names, so neither finds the other's data. */
function refuseOtherPlacement(dataDir: string, { perHost }: ClusterSettings, flags: Partial<LayoutSettings>): void {
  if (perHost && (flags.nodes ?? flags.portStep) !== undefined)
    throw invalidError('the file has  nodes: per-host', 'leave --nodes and --port-step out');
  const existing = readLayout(dataDir);
  if (existing === undefined || isPerHost(existing) === (perHost ?? false)) return;
  throw invalidError(
    `the cluster in ${dataDir} was made ${perHost ? 'without' : 'with'}  nodes: per-host`,
    'keep it so in the file, or make another cluster with --data DIR',
  );
}

/** The members of an existing cluster have stored each other's peer URLs, and must be told to change them. */
function secured(dataDir: string, layout: Layout): Layout {
  if (!hasCluster(layout) || isSecure(layout)) return layout;
  const nodes = layout.nodes.map((node) => ({ ...node, secure: true as const }));
  const stored = readLayout(dataDir);
  return {
    ...layout,
    nodes,
    ...(stored === undefined || stored.nodes.length === 0 || isSecure(stored) ? {} : { movedToTls: true }),
  };
}

function hostOf({ fleet, cluster }: ReknitFile, name: string | undefined): FleetHost | undefined {
  if (fleet !== undefined) return hostIn(fleet, cluster, name);
  if (name === undefined) return undefined;
  throw invalidError(`--host ${name} names a host of a fleet`, 'declare the fleet in a reknit.yaml:  fleet: { hosts: … }');
}

/** The token separates these records from others in the same store. It is the same on every host of a fleet. */
type Records = Pick<LayoutSettings, 'store'> & { readonly token?: string; readonly seats?: readonly HostAddress[] };

function recordsFor(fleet: Fleet | undefined, store: string | undefined): Records {
  const kept = store ?? fleet?.store?.endpoints.join(',');
  if (fleet !== undefined)
    return { ...(kept === undefined ? {} : { store: kept }), token: fleet.name, seats: hostAddressesOf(fleet) };
  return store === undefined ? {} : { store };
}

/** @param given undefined if there are no nodes */
function layoutFor(
  dataDir: string,
  given: Partial<LayoutSettings> | undefined,
  records: Records,
  needs: StoreNeeds | undefined,
): Layout {
  const completed = (layout: Layout): Layout => (needs === undefined ? layout : withNeededStore(dataDir, layout, needs));
  const stored = readLayout(dataDir);
  const existing = stored && completed(stored);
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
  return completed({
    ...layout,
    nodes,
    ...(token === undefined ? {} : { token }),
    ...(store === undefined ? {} : { mayFoundStore: true }),
  });
}
