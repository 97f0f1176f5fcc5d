// A database with a verified backup, under three production agents in virtual time.

import type { HealthCondition } from '@reknit/health';
import { backUpDatabase, restoreDatabase } from '@reknit/operations/cluster';
import { expect } from 'vitest';
import { BackupChecker } from '../database-backup.js';
import { openPages } from '../timeline.js';
import { HOSTS, type Host } from '../world.js';
import { VirtualWorld } from './virtual-world.js';

const HOUR_MS = 3_600_000;
const SCHEDULE = { to: '/mnt/db', everyMs: HOUR_MS, keepMs: HOUR_MS, verifyEveryMs: HOUR_MS };

function siteIn(world: VirtualWorld) {
  const databases = world.databases!;
  const { place } = databases;
  const claimOn = async (host: Host) =>
    (await world.status(host)).conditions?.find(({ id }) => id === 'backup/db') as HealthCondition | undefined;
  const checker = new BackupChecker({
    now: () => world.now(),
    wait: (ms) => world.wait(ms),
    claims: () => Promise.all(HOSTS.map(claimOn)),
    completeUntil: async () => world.now() - databases.lostByRestoreMs(),
    breakPlace: (how) => place.break(how),
    mendPlace: () => place.mend(),
    openPages: () =>
      openPages(
        world.pages().filter(({ subject }) => subject === 'backup/db'),
        world.now(),
      ).length,
  });
  return {
    ...{ world, databases, place, checker, claimOn },
    primary: () => databases.all.find(({ takesWrites }) => takesWrites)?.name as Host,
    order: (host: Host, job: Parameters<typeof backUpDatabase>[1]) => world.runOn(host, () => backUpDatabase('db', job)),
    restore: (host: Host, options: object) => world.runOn(host, () => restoreDatabase('db', { by: 'operator', ...options })),
    count: (call: string) => place.calls.filter((each) => each.startsWith(call)).length,
  };
}

/** An odd seed models PostgreSQL, and an even one Redis. */
export async function inSite(
  schedule: object,
  scenario: (site: ReturnType<typeof siteIn>) => Promise<void>,
  seed = 1,
): Promise<void> {
  const world = new VirtualWorld({
    seed,
    hosts: HOSTS,
    store: 'external',
    workload: seed % 2 === 1 ? 'postgres' : 'redis',
    steps: [],
  });
  const site = siteIn(world);
  site.place.settings = { ...SCHEDULE, ...schedule };
  try {
    await world.time.during(
      world
        .start()
        .then(() => site.checker.awaitVerified())
        .then(() => scenario(site)),
    );
    expect(site.databases.look().breaches).toEqual([]);
  } finally {
    await world.time.during(world.close());
  }
}
