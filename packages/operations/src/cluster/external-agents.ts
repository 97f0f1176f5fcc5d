// Upgrades agents that keep their records in an external etcd. No member there sees which version they run, so the command checks
// that itself and writes the level of their records.
import { FIRST_RELEASED_LEVEL, utf8Decode } from '@reknit/base';
import type { ClusterConfiguration } from '@reknit/client';
import { levelIn } from '@reknit/drivers';
import { agentKey, LEVEL_KEY } from '@reknit/recovery';
import { connectTo } from './connections.js';
import type { FoundCluster } from './find-cluster.js';
import { externalRecords } from './incident-source.js';

export type Upgrade = NonNullable<ClusterConfiguration['upgrade']>;

export interface ExternalAgents {
  readonly level: number;
  /** The unfinished upgrade, if there is one. */
  readonly upgrade: Upgrade | undefined;
}

const CALL_TIMEOUT_MS = 2000;

/** Returns undefined if there is no external etcd. Rejects with EtcdError if it does not answer. */
export async function readExternalAgents(cluster: FoundCluster): Promise<ExternalAgents | undefined> {
  const records = externalRecords(cluster);
  if (records === undefined) return undefined;
  await using client = connectTo(cluster, { endpoints: records.endpoints, secret: undefined, timeoutMs: CALL_TIMEOUT_MS });
  const [stored, agents] = await Promise.all([
    client.kv.range({ key: records.prefix + LEVEL_KEY }),
    client.kv.range({ key: records.prefix + agentKey(''), prefix: true }),
  ]);
  const level = levelIn(stored.kvs[0] && utf8Decode(stored.kvs[0].value));
  const speakers = agents.kvs.map(({ value }) => speakerOf(utf8Decode(value)));
  const to = Math.max(level, ...speakers.map((speaker) => speaker.level));
  const waitsFor = speakers.filter((speaker) => speaker.level < to);
  return { level, upgrade: to === level ? undefined : { to, waitsFor } };
}

export async function raiseExternalAgents(cluster: FoundCluster, level: number): Promise<void> {
  const records = externalRecords(cluster);
  if (records === undefined) return;
  await using client = connectTo(cluster, { endpoints: records.endpoints, secret: undefined, timeoutMs: CALL_TIMEOUT_MS });
  await client.kv.put({ key: records.prefix + LEVEL_KEY, value: String(level) });
}

function speakerOf(text: string): Upgrade['waitsFor'][number] & { readonly level: number } {
  const { observer, level }: { readonly observer?: unknown; readonly level?: unknown } = Object(JSON.parse(text));
  return { kind: 'agent', name: String(observer), level: typeof level === 'number' ? level : FIRST_RELEASED_LEVEL };
}
