import { memoryPagesHome, openKeySpace } from '@reknit/mvcc';
import { expect, test } from 'vitest';
import { StorageMaintenance } from '../src/group/storage-maintenance.js';
import { ShardBudget } from '../src/shards/budget.js';

test('quiet shards count their keys one after the other, and one that closes lets the next go on', () => {
  const due: (() => void)[] = [];
  const clock = { now: () => 0, after: (_delay: number, run: () => void) => due.push(run) };
  const budget = new ShardBudget();
  const shards = [0, 1].map(() => {
    const space = openKeySpace(memoryPagesHome(), { branch: 'b' });
    for (let at = 0; at < 6000; at++) space.put({ key: Buffer.from(`k${at}`), value: Uint8Array.of(1), lease: 0n });
    const options = { random: () => 0, permits: budget.join({}) };
    return { space, maintenance: new StorageMaintenance(space, clock, options, { base: () => 0 }) };
  });
  for (const { maintenance } of shards) maintenance.tick(0);
  expect(due).toHaveLength(1);
  shards[0]!.maintenance.close();
  shards[1]!.maintenance.tick(0);
  while (due.length > 0) due.shift()!();
  expect(shards.map(({ space }) => space.countAhead('quiet'))).toEqual([true, false]);
});
