// Upgrades agents that keep their records in an external etcd. No member there sees which version they run, so the command checks
// that itself and writes the level of their records.
import { FIRST_RELEASED_LEVEL, utf8Decode } from '@reknit/base';
import type { ClusterConfiguration } from '@reknit/client';
import { levelIn } from '@reknit/members';
import { agentKey, LEVEL_KEY } from '@reknit/model';
import type { FoundCluster } from '../deployment/find-cluster.js';
import { askEtcd, etcdFailure, existingEtcdOf } from '../store/existing-etcd.js';

export type Upgrade = NonNullable<ClusterConfiguration['upgrade']>;

export interface ExternalAgents {
  readonly level: number;
  /** The highest level that each running agent knows. */
  readonly known: readonly number[];
  /** The unfinished upgrade, if there is one. */
  readonly upgrade: Upgrade | undefined;
}

/** Returns undefined if there is no external etcd. Rejects if it cannot be read. */
export async function readExternalAgents(cluster: FoundCluster): Promise<ExternalAgents | undefined> {
  const etcd = existingEtcdOf(cluster);
  if (etcd === undefined) return undefined;
  const [stored, agents] = await askEtcd(etcd, ({ kv }) =>
    Promise.all([kv.range({ key: etcd.prefix + LEVEL_KEY }), kv.range({ key: etcd.prefix + agentKey(''), prefix: true })]),
  ).catch((cause: unknown) => {
    throw new Error(etcdFailure(etcd, cause), { cause });
  });
  const level = levelIn(stored.kvs[0] && utf8Decode(stored.kvs[0].value));
  const speakers = agents.kvs.map(({ value }) => speakerOf(utf8Decode(value)));
  const known = speakers.map((speaker) => speaker.level);
  const to = Math.max(level, ...known);
  const waitsFor = speakers.filter((speaker) => speaker.level < to);
  return { level, known, upgrade: to === level ? undefined : { to, waitsFor } };
}

export async function raiseExternalAgents(cluster: FoundCluster, level: number): Promise<void> {
  const etcd = existingEtcdOf(cluster);
  if (etcd !== undefined) await askEtcd(etcd, ({ kv }) => kv.put({ key: etcd.prefix + LEVEL_KEY, value: String(level) }));
}

function speakerOf(text: string): Upgrade['waitsFor'][number] & { readonly level: number } {
  const { observer, level }: { readonly observer?: unknown; readonly level?: unknown } = Object(JSON.parse(text));
  return { kind: 'agent', name: String(observer), level: typeof level === 'number' ? level : FIRST_RELEASED_LEVEL };
}
