// Reads incidents from the store's system keyspace, without a quorum from the agent, and without an agent from its journal. The
// result names its source, because only the store has the incidents of all agents.
import { concatBytes, utf8Decode, utf8Encode } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Client } from '@reknit/client';
import { findIncident as findAmong, readLastKnown } from '@reknit/host/agent';
import { decodeIncident, INCIDENT_PREFIX, type Incident } from '@reknit/model';
import { OperationError, unreachableError } from '../../common/operation-error.js';
import { queryAgent } from '../agent/query-agent.js';
import { connectTo } from '../deployment/connections.js';
import type { FoundCluster } from '../deployment/find-cluster.js';
import { askEtcd, existingEtcdOf } from '../store/existing-etcd.js';

export type Source = 'store' | 'agent' | 'journal';

export interface KnownIncidents {
  readonly source: Source;
  /** The number of matching incidents. It exceeds the length of the list if only the last ones were asked for. */
  readonly total: number;
  /** The oldest comes first. */
  readonly incidents: readonly Incident[];
}

export interface WantedIncidents {
  /** How many of the newest incidents to return. The default is 10,000. */
  readonly last?: number;
  /** A prefix of the id. */
  readonly id?: string;
  /** The component that the incidents are about. */
  readonly subject?: string;
}

/** This many records take about 80 MB. */
const LAST_DEFAULT = 10_000;
/** A record is about 8 kB: a page is read within a fraction of the timeout, and fits into one answer. */
const PAGE_RECORDS = 200;

/** A quorum read of a healthy cluster takes a millisecond; an election may be under way. */
const READ_TIMEOUT_MS = 2000;

export async function readIncidents(cluster: FoundCluster, wanted: WantedIncidents = {}): Promise<KnownIncidents> {
  const incidents = (await fromStore(cluster, wanted)) ?? (await fromAgent(cluster, wanted)) ?? fromJournal(cluster, wanted);
  if (incidents !== undefined) return incidents;
  throw unreachableError(
    `no member with a quorum answers at ${cluster.endpoints.join(', ')}, and no agent is known here`,
    'start the cluster with  reknit up , or name another with --endpoints',
  );
}

async function fromStore(cluster: FoundCluster, wanted: WantedIncidents): Promise<KnownIncidents | undefined> {
  const etcd = existingEtcdOf(cluster);
  const inStore = (listed: Promise<Listed>): Promise<KnownIncidents | undefined> =>
    listed.then(
      (found) => ({ source: 'store', ...found }),
      () => undefined,
    );
  if (etcd !== undefined) return await inStore(askEtcd(etcd, (client) => listIncidents(client, etcd.prefix, wanted)));
  // Where only components run, the agent's journal is all there is.
  if (cluster.endpoints.length === 0) return undefined;
  await using client = connectTo(cluster, { keyspace: '_system', timeoutMs: READ_TIMEOUT_MS });
  return await inStore(listIncidents(client, '', wanted));
}

type Listed = Omit<KnownIncidents, 'source'>;

/** Reads page by page, because the incidents may not fit into one response or into memory. */
export async function listIncidents(client: Pick<Client, 'kv'>, prefix: string, wanted: WantedIncidents): Promise<Listed> {
  const begin = utf8Encode(prefix + INCIDENT_PREFIX + (wanted.id ?? ''));
  const rangeEnd = behindPrefix(begin);
  let listed: Listed = { total: 0, incidents: [] };
  for (let key = begin; ;) {
    const { kvs, more } = await client.kv.range({ key, rangeEnd, limit: PAGE_RECORDS });
    // A record that a later version wrote decodes to undefined.
    const page = kvs.map(({ value }) => decodeIncident(utf8Decode(value))).filter((incident) => incident !== undefined);
    const { total, incidents } = newest([...listed.incidents, ...page], wanted);
    listed = { total: listed.total - listed.incidents.length + total, incidents };
    const last = kvs.at(-1);
    if (!more || last === undefined) return listed;
    key = concatBytes([last.key, Uint8Array.of(0)]);
  }
}

/** Returns the first key after the prefix. The last byte cannot overflow, because UTF-8 never contains 0xff. */
const behindPrefix = (prefix: Uint8Array): Uint8Array => prefix.with(-1, prefix.at(-1)! + 1);

async function fromAgent({ dataDir }: FoundCluster, wanted: WantedIncidents): Promise<KnownIncidents | undefined> {
  const { answer: incidents } = await queryAgent(dataDir, (agent) => agent.incidents());
  if (incidents === undefined) return undefined;
  return { source: 'agent', ...newest(incidents, wanted) };
}

function fromJournal({ dataDir }: FoundCluster, wanted: WantedIncidents): KnownIncidents | undefined {
  const known = dataDir === undefined ? undefined : readLastKnown(dataDir);
  return known === undefined ? undefined : { source: 'journal', ...newest(known.incidents, wanted) };
}

function newest(incidents: readonly Incident[], { last = LAST_DEFAULT, id = '', subject }: WantedIncidents): Listed {
  const asked = incidents.filter((each) => each.id.startsWith(id) && (subject === undefined || each.subject === subject));
  return { total: asked.length, incidents: asked.sort((left, right) => left.moments.onset - right.moments.onset).slice(-last) };
}

/** Returns a note for the reader if the cluster has a store but the incidents came from elsewhere. */
export function sourceNote(source: Source, cluster: FoundCluster): string | undefined {
  switch (source) {
    case 'store':
      return undefined;
    case 'agent':
      if (existingEtcdOf(cluster) !== undefined) return 'The etcd cannot be read: showing the records of the local agent.';
      return cluster.endpoints.length === 0 ? undefined : 'No quorum answers: showing the records of the local agent.';
    case 'journal':
      return 'No quorum and no agent answers: showing the journal of the last agent.';
  }
}

/** @param id the whole id, or the beginning of exactly one */
export const findIncident = (all: readonly Incident[], id: string): Incident =>
  findAmong(all, id, (reason, cure) => new OperationError(say('command.unknown-incident', { reason }), cure));
