// The layout of a local cluster. It is kept in DIR/cluster.json, so that every later `up` runs the same cluster. DIR also
// holds the secret, one data directory and one log per node, and the agent's directory.

import { randomBytes } from 'node:crypto';
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { attempt, readJson } from '@reknit/base';
import { clientUrl, type HostAddress, type LayoutNode, layoutPath, peerUrl } from '@reknit/host/agent';
import type { StoreSettings } from '@reknit/host/components';
import type { ProtocolName } from '@reknit/host/embedded';
import { makeOpenParents, replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import { orElse } from '../../common/files.js';
import { formatBytes } from '../../common/format.js';
import { hideFromGit } from '../../common/git-ignore.js';
import { hasCode, invalidError, OperationError, systemReason } from '../../common/operation-error.js';
import { refuseOrphanedAgent } from './left-running.js';

/** This repeats the store's list, so that printing the help does not load the store. */
export const PROTOCOLS: readonly ProtocolName[] = ['raft', 'paxos', 'zab'];
export type Protocol = ProtocolName;

export { clientUrl, type HostAddress, type LayoutNode, peerUrl };

export interface Layout {
  readonly format: 1;
  readonly purpose: 'cluster' | 'demo';
  readonly nodes: readonly LayoutNode[];
  readonly protocol: Protocol;
  /** Tells this cluster from every other that has the same URLs. */
  readonly token: string;
  readonly clientPort: number;
  /** It is 0 if each host of a fleet has one node. The nodes then follow reknit.yaml at each start. */
  readonly portStep: number;
  /** The default, 7400, stands for no choice, because it is also the usual port of a fleet's agents. */
  readonly dashboardPort: number;
  /** Where the engine keeps its records, `http://host:port,…`. Default: in the cluster's own keyspace `_system`. */
  readonly store?: string;
  /** The other settings of that etcd. They hold the paths of secrets, never a secret. */
  readonly storeAccess?: Omit<StoreSettings, 'endpoints'>;
  /** A version that knows levels has created this directory, so an empty store is a new one. */
  readonly mayFoundStore?: true;
  /** The cluster began without TLS and was moved to it. */
  readonly movedToTls?: true;
  /** The only node was not asked for, and serves the databases. `peerPort` is the one that its member has recorded. */
  readonly privateStore?: { readonly peerPort: number };
  /** The cluster began as a private store, so a node without data joins it instead of founding one. */
  readonly hasGrown?: true;
  /** `apply` has added these nodes, and has not seen them serve yet. */
  readonly isBeingAdded?: true;
}

export interface LayoutSettings {
  readonly nodes: number;
  readonly protocol: Protocol;
  readonly clientPort: number;
  readonly portStep: number;
  readonly dashboardPort: number;
  readonly store?: string;
}

export const LAYOUT_DEFAULTS: LayoutSettings = {
  nodes: 3,
  protocol: 'raft',
  clientPort: 2379,
  portStep: 10,
  dashboardPort: 7400,
};

const SECRET_BYTES = 32;
/** Two log segments of 64 MiB each are allocated before the first write. The rest is room to grow. */
const NODE_BYTES_MIN = 160 * 1024 * 1024;

export const secretPath = (dataDir: string): string => join(dataDir, 'secret');
export const nodeDirectory = (dataDir: string, name: string): string => join(dataDir, name);
export const nodeLog = (dataDir: string, name: string): string => join(dataDir, `${name}.log`);
export const portIn = (address: string): number => Number(address.slice(address.lastIndexOf(':') + 1));
export const isSecure = ({ nodes }: Pick<Layout, 'nodes'>): boolean => nodes.some(({ secure }) => secure);
/** Whether the nodes run on several hosts. */
export const isSpread = ({ nodes }: Pick<Layout, 'nodes'>): boolean => nodes.some(({ home }) => home !== undefined);
export const isPerHost = ({ portStep }: Pick<Layout, 'portStep'>): boolean => portStep === 0;
/** Whether it has nodes that somebody has asked for. */
export const hasCluster = ({ nodes, privateStore }: Layout): boolean => nodes.length > 0 && privateStore === undefined;
export const clientUrls = (layout: Layout): readonly string[] => layout.nodes.map(clientUrl);

export function planLayout(settings: LayoutSettings, purpose: Layout['purpose']): Layout {
  const { nodes: count, protocol, clientPort, portStep, dashboardPort, store } = settings;
  const nodes = Array.from({ length: count }, (_, at) => {
    const port = clientPort + at * portStep;
    return { name: `n${at + 1}`, clientPort: port, peerPort: port + 1 };
  });
  const token = `reknit-${randomBytes(8).toString('hex')}`;
  const records = store === undefined ? {} : { store };
  return { format: 1, purpose, nodes, protocol, token, clientPort, portStep, dashboardPort, ...records };
}

/** Returns the layout with these settings of its existing etcd. */
export function withStore({ storeAccess: _, ...layout }: Layout, { endpoints, ...access }: StoreSettings): Layout {
  return { ...layout, store: endpoints.join(','), ...(Object.keys(access).length === 0 ? {} : { storeAccess: access }) };
}

/** Gives each host one node, with the host's name. */
export function withNodePerHost(layout: Layout, hosts: readonly HostAddress[]): Layout {
  const { clientPort } = layout;
  const common = { clientPort, peerPort: clientPort + 1, ...(isSecure(layout) ? { secure: true as const } : {}) };
  return { ...layout, portStep: 0, nodes: hosts.map((home) => ({ name: home.host, ...common, home })) };
}

/** Returns undefined if the directory holds no cluster. */
export function readLayout(dataDir: string): Layout | undefined {
  const text = readIfThere(layoutPath(dataDir));
  if (text === undefined) return undefined;
  const layout: Partial<Layout> | undefined = readJson(v.looseObject({}), () => text);
  if (layout?.format === 1 && Array.isArray(layout.nodes)) return layout as Layout;
  throw invalidError(
    `${layoutPath(dataDir)} does not describe a cluster of this version`,
    'restore the file, or choose another directory with --data',
  );
}

/** Returns the name of the private store's member, which messages leave out while it is well. */
export function privateMemberIn(dataDir: string | undefined): string | undefined {
  const layout = dataDir === undefined ? undefined : attempt(() => readLayout(dataDir));
  return layout?.privateStore === undefined ? undefined : layout.nodes[0]?.name;
}

/** Creates the directory of a new cluster atomically. It is durable on return, because no member's data can be used without it. */
export function writeLayout(dataDir: string, layout: Layout): void {
  refuseForeign(dataDir);
  refuseFull(dataDir, layout.nodes.length);
  const made = makeDirectory(dataDir);
  hideDataFromGit(dataDir, layout);
  try {
    writeFileSync(secretPath(dataDir), randomBytes(SECRET_BYTES), { mode: 0o600, flag: 'wx' });
    sync(secretPath(dataDir));
    storeLayout(dataDir, layout);
    if (made !== undefined) for (let at = resolve(dataDir); at.startsWith(made); at = dirname(at)) sync(dirname(at));
  } catch (error) {
    if (made !== undefined) rmSync(made, { recursive: true, force: true });
    throw cannotWrite(dataDir, error);
  }
}

/** The directory may be the project itself, so everything is hidden only if it is empty or has Reknit's name. */
export function hideDataFromGit(dataDir: string, { nodes }: Layout): void {
  const isOwn = resolve(dataDir).endsWith('.reknit') || orElse(() => readdirSync(dataDir).length === 0, false);
  hideFromGit(
    dataDir,
    'data and secrets',
    isOwn ? ['*'] : ['/secret', '/secret.*', '/agent/', '/components/', ...nodes.map(({ name }) => `/${name}/`)],
  );
}

/** Replaces the stored layout atomically if its nodes or its store differ. */
export function updateLayout(dataDir: string, layout: Layout): void {
  const changeable = (each: Layout | undefined): unknown => [
    each?.nodes,
    each?.store,
    each?.storeAccess,
    each?.privateStore,
    each?.isBeingAdded,
  ];
  const stored = readLayout(dataDir);
  if (isDeepStrictEqual(changeable(stored), changeable(layout))) return;
  if (stored !== undefined && !hasCluster(stored)) refuseFull(dataDir, layout.nodes.length - stored.nodes.length);
  try {
    storeLayout(dataDir, layout);
  } catch (error) {
    throw cannotWrite(dataDir, error);
  }
}

const storeLayout = (dataDir: string, layout: Layout): void =>
  replaceNodeFile(layoutPath(dataDir), `${JSON.stringify(layout, null, 2)}\n`, { mode: 0o644 });

/** @throws OperationError when `writeLayout` would fail. Writes nothing. */
export function requireUsableDirectory(dataDir: string, layout: Layout): void {
  refuseForeign(dataDir);
  refuseFull(dataDir, layout.nodes.length);
  try {
    accessSync(`${nearestExisting(resolve(dataDir))}/.`, constants.W_OK);
  } catch (error) {
    throw cannotWrite(dataDir, error);
  }
}

/** Syncs a file or a directory. */
export function sync(path: string): void {
  // Windows syncs no directory, and a file only if it is open for writing.
  const isWindows = process.platform === 'win32';
  if (isWindows && statSync(path).isDirectory()) return;
  const descriptor = openSync(path, isWindows ? 'r+' : 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Refuses a directory that has a cluster's files but no layout. They belong to another cluster or to a partly deleted one. */
function refuseForeign(dataDir: string): void {
  const entries = orElse(() => readdirSync(dataDir), []);
  const foreign = entries.find((name) => /^n\d+$/.test(name) || name === 'agent' || name === 'secret');
  if (foreign === undefined) return;
  refuseOrphanedAgent(dataDir, 'invalid');
  throw invalidError(
    `${dataDir} holds "${foreign}" but no cluster.json: it is not a directory that "reknit up" made`,
    'choose another with --data',
  );
}

/** A node without room would end in the middle of its first start. */
function refuseFull(dataDir: string, nodes: number): void {
  const disk = orElse(() => statfsSync(nearestExisting(resolve(dataDir))), undefined);
  const free = disk && disk.bavail * disk.bsize;
  const needed = nodes * NODE_BYTES_MIN;
  if (free === undefined || free >= needed) return;
  throw new OperationError(
    `${dataDir} is on a disk with ${formatBytes(free)} free, and ${nodes === 1 ? 'the store needs' : `${nodes} nodes need`} ${formatBytes(needed)} to begin`,
    'free some space there, or choose another directory with --data',
  );
}

const nearestExisting = (path: string): string => (existsSync(path) ? path : nearestExisting(dirname(path)));

/** @returns the topmost directory that had to be made */
function makeDirectory(dataDir: string): string | undefined {
  try {
    const parent = makeOpenParents(dataDir);
    const own = mkdirSync(resolve(dataDir), { recursive: true, mode: 0o700 });
    return parent ?? own;
  } catch (error) {
    throw cannotWrite(dataDir, error);
  }
}

export const cannotWrite = (path: string, error: unknown): OperationError =>
  new OperationError(
    `cannot write to ${path}: ${systemReason(error)}`,
    hasCode(error, 'ENOSPC', 'EDQUOT')
      ? `free some space there, or choose another directory with --data`
      : 'choose another directory with --data',
    'failed',
    { cause: error },
  );

function readIfThere(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR')) return undefined;
    throw new OperationError(
      `cannot read ${path}: ${systemReason(error)}`,
      hasCode(error, 'EACCES')
        ? `run this as the owner of ${dirname(path)}, for example with sudo, or choose another directory with --data`
        : `choose another directory with --data, or repair ${dirname(path)}`,
    );
  }
}

export type Given = Partial<LayoutSettings>;

/** Refuses flags that contradict the stored layout, because a restart does not change a cluster's shape. */
export function refuseContradiction(dataDir: string, layout: Layout, given: Given): void {
  const is: LayoutSettings = { ...layout, nodes: layout.nodes.length };
  for (const [name, flag] of FLAGS) {
    const wanted = given[name];
    // The endpoints of an existing etcd may change.
    if (wanted === undefined || wanted === is[name] || (name === 'store' && is.store !== undefined)) continue;
    // The layout records only the initial protocol. The members know the current one.
    const [has, change] =
      name === 'protocol'
        ? ['began with', `change it while it runs with  reknit protocol switch ${wanted}`]
        : ['has', 'make another cluster with --data DIR'];
    throw invalidError(
      `the cluster in ${dataDir} ${has} ${is[name] === undefined ? `no ${flag}` : `${flag} ${is[name]}`}, not ${wanted}`,
      `leave ${flag} out to run it, or ${change}`,
    );
  }
}

const FLAGS: readonly (readonly [keyof LayoutSettings, string])[] = [
  ['nodes', '--nodes'],
  ['protocol', '--protocol'],
  ['clientPort', '--client-port'],
  ['portStep', '--port-step'],
  ['store', '--store'],
];
