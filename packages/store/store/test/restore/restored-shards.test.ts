import type { NodeId } from '@reknit/consensus';
import { expect, it } from 'vitest';
import type { Configuration } from '../../src/configuration/record.js';
import { restoredTable } from '../../src/restore/restored-shards.js';

it('restored shards are placed only once every founder has named its failure domain', () => {
  const ids = ['1', '2', '3'] as NodeId[];
  const members = ids.map((id) => ({ id, name: id, peerUrls: [], role: 'voter' as const }));
  const now: Configuration = { version: 0, epoch: 1, protocol: 'raft', members, removed: [], requests: [] };
  const restored = { keyspaces: [{ name: 'orders', shards: 2, replicas: 3, hash: 1 }] };
  const directory = { restored, genesis: { voters: { 1: 'a', 2: 'b', 3: 'c' } } } as unknown as Parameters<
    typeof restoredTable
  >[0];
  const tableWith = (heard: readonly NodeId[]) =>
    restoredTable(directory, now, (id) =>
      heard.includes(id) ? { hasRoom: true, placement: { weight: 1, domain: id } } : undefined,
    );
  expect(tableWith(ids.slice(1))).toBeUndefined();
  expect(tableWith(ids)?.placements.map(({ domain }) => domain)).toEqual(ids);
});
