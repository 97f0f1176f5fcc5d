// The configuration of a local cluster's agent. Each `up` rewrites it, because the command that starts a node names this
// installation.

import { mkdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { readJson } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import {
  type AgentConfig,
  agentConfigPath,
  areSameComponents,
  type Declared,
  foundComponents,
  inheritedFrom,
  initialCluster,
  placesOf,
  type RememberedNames,
  readFound,
  recordInheritingPrograms,
  rememberNames,
  withWatchSection,
  writeConfigFile,
} from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { PRIVATE_STORE_VARIABLE } from '@reknit/runtime/save-memory';
import * as v from 'valibot';
import { settleHome } from './copied-directory.js';
import { asBoundOn, everyClientUrl, type FleetHost, nodesOn } from './fleet-host.js';
import { MAIN } from './installation.js';
import { configuredKeyspacePorts, type KeyspacePorts, keyspaceFlags } from './keyspace-ports.js';
import {
  cannotWrite,
  clientUrl,
  LAYOUT_DEFAULTS,
  type Layout,
  type LayoutNode,
  nodeDirectory,
  nodeLog,
  peerUrl,
  secretPath,
} from './layout.js';
import { configuredPlacementFlags, type PlacementFlags } from './placement-flags.js';
import { withStartReleases } from './restored-releases.js';
import { configuredStorageFlags } from './storage-flags.js';

/** Owners report exits at once, and declared probes have their own pace. So a watch looks seldom, which saves half of its CPU time. */
const WATCH_EVERY_MS = 2000;

export interface AgentSettings {
  /** How long a healed node must hold before its incident is resolved. Default: the agent's. */
  readonly soakMs?: number | undefined;
  /** The components that the agent supervises beside the nodes. */
  readonly components?: readonly ProcessComponent[];
  readonly watch?: AgentConfig['watch'];
  /** The command is `reknit watch`. */
  readonly isOfWatch?: boolean;
  readonly instanceNames?: RememberedNames | undefined;
  readonly pages?: AgentConfig['pages'];
  readonly source?: AgentConfig['source'];
  readonly withdrawn?: AgentConfig['withdrawn'];
  readonly tls?: AgentConfig['tls'] | undefined;
  /** Settings without this field keep the backup that the directory has, so that a plain `reknit up` never ends it. */
  readonly backup?: AgentConfig['backup'];
  /** The members' flags for compaction, quota and copies. Settings without them keep those that the directory has. */
  readonly storageFlags?: readonly string[] | undefined;
  /** The members' weights and failure domains. Settings without them keep those that the directory has. */
  readonly placementFlags?: PlacementFlags | undefined;
  /** The keyspaces' own listeners. Settings without them keep those that the directory has. */
  readonly keyspacePorts?: KeyspacePorts | undefined;
  readonly metricsPort?: number | undefined;
  /** The default is the layout's. */
  readonly dashboardPort?: number | undefined;
  /** The directory is the only one of its deployment, even if it looks like a copy. */
  readonly isMoved?: boolean | undefined;
  /** Lets the dashboard kill, freeze and cut off members. It needs `faultSwitches`. */
  readonly isDemo?: boolean;
  /** This machine's place in a fleet. It is absent if the machine runs alone. */
  readonly host?: FleetHost | undefined;
  /** Lets a drill that knows the secret inject faults into the nodes. The default is false. */
  readonly faultSwitches?: boolean;
}

/** No agent may be running in the directory. */
export function writeAgentConfig(dataDir: string, layout: Layout, settings: AgentSettings): void {
  const last = readAgentConfig(dataDir);
  const { components = [], source, withdrawn } = settings;
  const storageFlags = settings.storageFlags ?? configuredStorageFlags(last);
  const placementFlags = settings.placementFlags ?? configuredPlacementFlags(last);
  const keyspacePorts = settings.keyspacePorts ?? configuredKeyspacePorts(last, layout);
  const config = agentConfigOf(dataDir, layout, {
    backup: last?.backup,
    ...settings,
    components: source?.outlived === undefined ? withStartReleases(dataDir, components, last?.components ?? []) : components,
    storageFlags,
    placementFlags,
    keyspacePorts,
  });
  const fleetRecord = config.gossip?.remoteCommands === true ? last?.fleetRecord : undefined;
  const next = {
    ...config,
    ...revisionAfter(last, config),
    ...(fleetRecord && { fleetRecord }),
    ...(config.gossip && last?.roster && { roster: last.roster }),
    ...(source && { source }),
    ...(withdrawn && { withdrawn }),
  };
  settleHome(dataDir, { last, next, isMoved: settings.isMoved });
  // An unchanged cluster starts on a full disk too.
  const asStored = (each: AgentConfig): unknown => JSON.parse(JSON.stringify({ components: [], pages: [], ...each }));
  if (last !== undefined && isDeepStrictEqual(asStored(last), asStored(next))) return;
  const directory = join(config.dataDir, 'agent');
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    recordInheritingPrograms(dataDir, last);
    writeConfigFile(agentConfigPath(dataDir), next);
  } catch (error) {
    throw cannotWrite(directory, error);
  }
  if (settings.instanceNames !== undefined) rememberNames(dataDir, settings.instanceNames);
}

/** The same declaration keeps its revision and its rollout. For another one the agent restarts the instances that run the old one. */
function revisionAfter(last: AgentConfig | undefined, next: AgentConfig): Pick<AgentConfig, 'revision' | 'previous' | 'rollout'> {
  if (last === undefined) return { revision: 1 };
  const { revision = 1, components = [], pages = [], backup, watch, previous, rollout } = last;
  const inherited = inheritedFrom(rollout, next.components ?? [], { subjectsOf });
  // No controller could finish the rollout of a fleet on a host that takes no commands.
  const isOrphaned = rollout?.isOfFleet === true && next.gossip?.remoteCommands !== true;
  // A failure is forgotten at a new start, unless the agent still has to undrain an instance.
  const isKept = rollout !== undefined && !isOrphaned && (rollout.phase !== 'failed' || inherited.drained !== undefined);
  const hasSameSections =
    JSON.stringify(watch) === JSON.stringify(next.watch) && isDeepStrictEqual([pages, backup], [next.pages ?? [], next.backup]);
  if (hasSameSections && areSameComponents(components, next.components ?? []))
    return { revision, ...(previous && { previous }), ...(isKept && { rollout }) };
  return {
    revision: revision + 1,
    previous: { revision, components, pages, ...(backup && { backup }), ...(watch && { watch }) },
    rollout: { revision: revision + 1, by: 'reknit up', phase: 'applying', onFailure: 'stop', changes: [], ...inherited },
  };
}

export function agentConfigOf(dataDir: string, layout: Layout, settings: AgentSettings): AgentConfig {
  const { soakMs, components = [], pages, host, tls, backup, watch, isOfWatch, metricsPort } = settings;
  const onlyWatches = watch !== undefined && layout.nodes.length === 0 && components.every(({ policy }) => policy.isOwned);
  const root = resolve(dataDir);
  const store = etcdIn(layout);
  return {
    dataDir: root,
    nodes: nodesOn(host, layout).map((node) => specOf(root, layout, node, settings)),
    ...(components.length === 0 ? {} : { components }),
    ...(watch && { watch }),
    ...(isOfWatch && { isOfWatch }),
    ...(onlyWatches && { probeEveryMs: WATCH_EVERY_MS }),
    secretFile: host?.secretFile ?? secretPath(root),
    ...(host === undefined ? {} : { gossip: host.gossip, observer: `agent of ${host.gossip.host}` }),
    clientEndpoints: everyClientUrl(host, layout),
    ...(store && { store }),
    ...(tls === undefined ? {} : { tls }),
    ...(metricsPort === undefined
      ? {}
      : { metricsListen: `${host?.gossip.listenHost ?? host?.seat.address ?? '127.0.0.1'}:${metricsPort}` }),
    ...dashboardOf(layout, settings),
    ...(soakMs === undefined ? {} : { soakMs }),
    ...(pages === undefined ? {} : { pages }),
    ...(backup === undefined ? {} : { backup }),
  };
}

function dashboardOf(layout: Layout, { dashboardPort, isDemo }: AgentSettings): Pick<AgentConfig, 'dashboard'> {
  const port = dashboardPort ?? (layout.dashboardPort === LAYOUT_DEFAULTS.dashboardPort ? undefined : layout.dashboardPort);
  const dashboard = { ...(port === undefined ? {} : { port }), ...(isDemo === true ? { isDemo } : {}) };
  return Object.keys(dashboard).length === 0 ? {} : { dashboard };
}

export const configuredComponents = (dataDir: string): readonly ProcessComponent[] => readAgentConfig(dataDir)?.components ?? [];

/** Returns the secret with which the nodes authenticate, or undefined if no agent was ever configured. */
export const configuredSecret = (dataDir: string): string | undefined => readAgentConfig(dataDir)?.secretFile;

/** The file is written atomically, by `writeAgentConfig` or by the agent. */
export const readAgentConfig = (dataDir: string): AgentConfig | undefined =>
  withWatchSection(readJson(v.looseObject({}), () => readFileSync(agentConfigPath(dataDir), 'utf8'))) as AgentConfig | undefined;

/** For commands that take the name of a component: its `components` include those that the watch has found. */
export function readConfigWithFound(dataDir: string): (AgentConfig & Pick<Declared, 'found'>) | undefined {
  const config = readAgentConfig(dataDir);
  if (config?.watch === undefined) return config;
  const found = foundComponents({ ...config, host: config.gossip?.host }, readFound(dataDir).services);
  return { ...config, components: [...(config.components ?? []), ...found], found: found.map(({ name }) => name) };
}

/** Returns the existing etcd, if there is one. By default the token keeps this cluster's records apart from those of others. */
export function etcdIn({ store, storeAccess, mayFoundStore, token }: Layout): AgentConfig['store'] {
  if (store === undefined) return undefined;
  const prefix = storeAccess?.prefix ?? `${token}/`;
  return { endpoints: store.split(','), ...storeAccess, prefix, ...(mayFoundStore && { mayFound: true }) };
}

export function specOf(
  root: string,
  layout: Layout,
  planned: LayoutNode,
  { faultSwitches = false, host, tls, storageFlags = [], placementFlags, keyspacePorts }: AgentSettings = {},
): AgentConfig['nodes'][number] {
  const isAway = planned.home !== undefined && planned.home.host !== host?.seat.host;
  const node = isAway && host !== undefined ? { ...planned, home: host.seat } : planned;
  const bound = asBoundOn(host, node);
  const flags: Readonly<Record<string, string>> = {
    name: node.name,
    'data-dir': nodeDirectory(root, node.name),
    'listen-client-urls': clientUrl(bound),
    'advertise-client-urls': clientUrl(node),
    'listen-peer-urls': peerUrl(bound),
    'initial-advertise-peer-urls': peerUrl(node),
    'initial-cluster': initialCluster(layout.nodes, node, isAway ? (host?.spares ?? []) : []),
    'initial-cluster-token': layout.token,
    protocol: layout.protocol,
    'secret-file': host?.secretFile ?? secretPath(root),
    ...(host?.gossip.insecure === true ? { insecure: 'true' } : {}),
    ...(tls === undefined || layout.privateStore !== undefined ? {} : tlsFlags(tls)),
    ...(layout.movedToTls ? { 'move-to-tls': 'true' } : {}),
    ...(isAway || host?.joins === true ? { 'initial-cluster-state': 'existing' } : {}),
    ...(layout.hasGrown ? { join: 'true' } : {}),
    ...(faultSwitches ? { 'fault-switches': 'true' } : {}),
  };
  return {
    name: node.name,
    command: process.execPath,
    args: [
      MAIN,
      'node',
      ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
      ...keyspaceFlags(layout, node, keyspacePorts, bound),
      ...storageFlags,
      ...(placementFlags?.get(host?.seat.host ?? node.name) ?? []),
    ],
    env: layout.privateStore === undefined ? {} : { [PRIVATE_STORE_VARIABLE]: '1' },
    clientUrl: clientUrl(node),
    dataDir: nodeDirectory(root, node.name),
    logFile: nodeLog(root, node.name),
    ...placesOf(planned, host?.spares ?? [], host?.replaceAfterMs),
  };
}

/** Clients and peers must show a certificate. Peers also prove the secret, so a host with several addresses may dial from any. */
const tlsFlags = ({ ca, cert, key, crl }: NonNullable<AgentConfig['tls']>): Readonly<Record<string, string>> => ({
  'cert-file': cert,
  'key-file': key,
  'trusted-ca-file': ca,
  'client-cert-auth': 'true',
  'peer-cert-file': cert,
  'peer-key-file': key,
  'peer-trusted-ca-file': ca,
  'peer-skip-client-san-verification': 'true',
  ...(crl === undefined ? {} : { 'client-crl-file': crl, 'peer-crl-file': crl }),
});
