// The margins of the shortest lease, each with its worst case. The faults come at every phase of the renewals.
import { ASYNC, demand, failsOver, SYNC, scenario, staysPrimary, synchronous, VOLATILE } from './script.js';

const SHORT = { leaseMs: 3000, isWorstCase: true };
/** The longest election of the store's leader that the lease is meant to outlast. */
const ELECTION_MS = 1200;

const atEachPhase = (options, script) => async (seed: number) => {
  for (let phase = 0; phase < 8; phase++) await scenario({ ...options, ...SHORT }, script)(8 * seed + phase);
};

/** No instance may take writes once an election has begun, however soon that promotes one. */
async function isFencedInTime(site) {
  const { database } = site.primary;
  demand(await site.world.runUntil(() => !database.takesWrites || !site.store.hasLease, 4000), 'the term ends');
  demand(!database.takesWrites, 'the primary is fenced before its lease has expired');
  await failsOver(site, 2000);
}

export const SHORT_LEASE_SCENARIOS = {
  'with a short lease, the watchdog on a slow clock fences the primary of a frozen agent': atEachPhase(ASYNC, async (site) => {
    site.primary.freeze('agent');
    await isFencedInTime(site);
  }),
  'with a short lease, the agent on a slow clock fences an isolated primary': atEachPhase(ASYNC, async (site) => {
    site.primary.hasWatchdog = false;
    site.isolate(site.primary);
    await isFencedInTime(site);
  }),
  "with a short lease, the primary outlasts the loss of a replica's host and the store's leader": atEachPhase(
    SYNC,
    async (site) => {
      const { database } = site.primary;
      const { process } = database;
      synchronous(site).powerOff();
      site.store.elect(ELECTION_MS);
      await site.world.run(10_000);
      demand(database.process === process && database.takesWrites, 'the primary is not fenced');
    },
  ),
  "with a short lease, a primary that is lost with the store's leader needs no approval": atEachPhase(VOLATILE, async (site) => {
    site.primary.powerOff();
    site.store.elect(3 * ELECTION_MS);
    await failsOver(site, 8000);
  }),
  'with a short lease, an outage of the store does not interrupt the primary': scenario({ ...SYNC, ...SHORT }, async (site) => {
    site.store.isUp = false;
    await staysPrimary(site, 20_000);
    site.store.resume('as they were');
    await staysPrimary(site, 10_000);
  }),
};
