// A replica whose replay stands still, with production agents in virtual time.
import { expect, test } from 'vitest';
import { inFleet } from '../support/virtual-fleet.js';

test('a blocked replay is paged with its cause once it lasts, and the replica is left alone', () =>
  inFleet(
    undefined,
    async ({ world }) => {
      const replica = world.databases!.all.find(({ isPrimary }) => !isPrimary)!;
      const { process } = replica;
      replica.replayStoppedAt = replica.log.length;
      await world.wait(300_000);
      expect([(await world.status('a')).health, world.pages()]).toEqual(['degraded', []]);
      await world.wait(90_000);
      expect(world.pages().map(({ text }) => text)).toEqual([expect.stringMatching(/applied no write.*blocked by a long query/)]);
      expect(replica.process).toBe(process);
    },
    { workload: 'postgres', hosts: ['a'], store: 'members' },
  ));
