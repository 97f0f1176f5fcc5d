// Reads `cluster:`, the store's own nodes. A file without components may have these settings at the top level instead.

import { PORT_MAX, parseBytes } from './units.js';
import type { Field, Fields } from './yaml-reader.js';

const PROTOCOLS = ['raft', 'paxos', 'zab'] as const;
const PER_HOST = 'per-host';
export const NODES_MAX = 9;
/** A smaller quota is more likely a number whose unit was forgotten. */
const QUOTA_BYTES_MIN = 1_000_000;

/** Holds only the settings that the file states. */
export interface ClusterSettings {
  readonly nodes?: number;
  /** It is set by `nodes: per-host`: each host of the fleet runs one node with the host's name, and all have the same ports. */
  readonly perHost?: true;
  /** With `existing`, a node that has no data joins the running cluster. It applies to `perHost`. */
  readonly state?: 'new' | 'existing';
  readonly protocol?: (typeof PROTOCOLS)[number];
  readonly clientPort?: number;
  readonly portStep?: number;
  readonly dashboardPort?: number;
  /** How long a host must be gone before another takes over its node. It applies to a fleet with more hosts than nodes. */
  readonly replaceAfterMs?: number;
  /** How much history of the clients' keys is kept. The default is all of it. */
  readonly autoCompaction?: { readonly retentionMs: number } | { readonly revisions: number };
  /** Writes are refused once the clients' data are this large. The default is no limit. */
  readonly quotaBytes?: number;
}

const KEYS: readonly Exclude<keyof ClusterSettings, 'replaceAfterMs' | 'perHost' | 'state' | 'autoCompaction' | 'quotaBytes'>[] =
  ['nodes', 'protocol', 'clientPort', 'portStep', 'dashboardPort'];

/** @param wanted with 'when asked for', the result is undefined unless the file mentions the cluster */
export function readCluster(root: Fields, wanted: 'always' | 'when asked for'): ClusterSettings | undefined {
  const atTop = KEYS.filter((key) => root.has(key));
  const field = root.get('cluster');
  const isDeclared = root.has('cluster');
  if (isDeclared) for (const key of atTop) root.failAt(key, 'stands beside cluster: expected it below cluster');
  if (!isDeclared && atTop.length === 0 && wanted === 'when asked for') return undefined;
  if (!isDeclared) return readSettings(root, countOf(root));
  for (const key of atTop) root.get(key);
  const fields = clusterFields(field);
  if (fields === undefined) return {};
  const perHost = fields.get('nodes').source === PER_HOST;
  const settings = readSettings(fields, perHost ? { perHost } : countOf(fields));
  const state = fields.get('state').oneOf(['new', 'existing']);
  if (!perHost && state !== undefined) fields.failAt('state', `applies only to  nodes: ${PER_HOST}`);
  for (const key of ['portStep', 'replaceAfter'])
    if (perHost && fields.has(key)) fields.failAt(key, `does not apply to  nodes: ${PER_HOST} : remove it`);
  const replaceAfterMs = fields.get('replaceAfter').duration({ minMs: 1000 });
  const storage = { ...readAutoCompaction(fields.get('autoCompaction')), ...readQuota(fields.get('quota')) };
  fields.close();
  return {
    ...settings,
    ...storage,
    ...(state === undefined ? {} : { state }),
    ...(replaceAfterMs === undefined ? {} : { replaceAfterMs }),
  };
}

function readAutoCompaction(field: Field): ClusterSettings {
  if (!field.isPresent || field.source === 'off') return {};
  const revisions = /^([1-9]\d{0,14}) revisions$/.exec(field.source ?? '')?.[1];
  if (revisions !== undefined) return { autoCompaction: { revisions: Number(revisions) } };
  if (!/^[\d.]+ *[a-qs-zµ]/i.test(field.source ?? ''))
    return field.wrong('the history to keep, such as 1h or 10000 revisions, or off') ?? {};
  const retentionMs = field.duration({ minMs: 1000 });
  return retentionMs === undefined ? {} : { autoCompaction: { retentionMs } };
}

function readQuota(field: Field): ClusterSettings {
  if (!field.isPresent || field.source === 'off') return {};
  const quotaBytes = parseBytes(field.source ?? '') ?? 0;
  if (quotaBytes >= QUOTA_BYTES_MIN && Number.isSafeInteger(quotaBytes)) return { quotaBytes };
  return field.wrong('a size of at least 1MB, such as 8GiB, or off') ?? {};
}

/** An empty `cluster:` asks for the defaults. */
const clusterFields = (field: Field): Fields | undefined => field.fields('a map such as { nodes: 3, protocol: raft }');

function countOf(fields: Fields): ClusterSettings {
  const field = fields.get('nodes');
  if (field.closestWord([PER_HOST]) !== undefined) return field.wrong(`a number, or ${PER_HOST} below  cluster:`) ?? {};
  const nodes = field.whole(1, NODES_MAX);
  return nodes === undefined ? {} : { nodes };
}

function readSettings(fields: Fields, count: ClusterSettings): ClusterSettings {
  const protocol = fields.get('protocol').oneOf(PROTOCOLS);
  const clientPort = fields.get('clientPort').whole(1, PORT_MAX - 1);
  const portStep = fields.get('portStep').whole(2, 10_000);
  const dashboardPort = fields.get('dashboardPort').whole(1, PORT_MAX);
  return {
    ...count,
    ...(protocol === undefined ? {} : { protocol }),
    ...(clientPort === undefined ? {} : { clientPort }),
    ...(portStep === undefined ? {} : { portStep }),
    ...(dashboardPort === undefined ? {} : { dashboardPort }),
  };
}
