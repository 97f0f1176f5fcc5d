// The charts of the store, and the places of its shards. Neither shows a key.
import type { Client } from '@reknit/client';
import { hash64 } from '@reknit/hashring';
import type { DashboardSources } from '@reknit/host/agent';
import type { Charts, MemberSeries, Shards } from './api.js';

export function chartsOf({ samples, stepMs }: DashboardSources['history'], after: number): Charts {
  const names = new Set(samples.flatMap(({ members }) => members.map(({ name }) => name)));
  const wanted = samples.filter(({ at }) => at > after);
  const members = [...names].sort().map((name): MemberSeries => {
    const own = wanted.map((sample) => sample.members.find((member) => member.name === name));
    const column = (field: Exclude<keyof MemberSeries, 'name'>): readonly (number | null)[] =>
      own.map((each) => each?.[field] ?? null);
    return {
      name,
      requestsPerSecond: column('requestsPerSecond'),
      latencyMs: column('latencyMs'),
      lagEntries: column('lagEntries'),
      diskBytes: column('diskBytes'),
    };
  });
  return { stepMs, at: wanted.map(({ at }) => at), members };
}

export const NO_SHARDS: Shards = { keyspaces: [], draining: [], held: false };

export async function readShards({ keyspaces }: Client): Promise<Shards> {
  const { keyspaces: listed, draining, held } = await keyspaces.overview();
  const described = await Promise.all(listed.map(({ name }) => keyspaces.describe(name)));
  return {
    draining,
    held,
    keyspaces: described.map(({ name, replicas, shards }) => ({
      name,
      replicas,
      shards: shards.map(({ index, members, unavailable, leader, keys, bytes, move, error }) => ({
        ...{ index, members, unavailable, leader, keys, bytes, move, error },
        position: hash64(`${name}/${index}`).high / 2 ** 32,
      })),
    })),
  };
}
