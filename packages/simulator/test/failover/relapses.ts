// A primary that fails again and again, each time for less than its lease.
import type { FailoverSite } from '../../src/index.js';
import { ASYNC, demand, SYNC, scenario, synchronous } from './script.js';

/** The cut outlasts the primary's deadline, but not its lease. */
async function flap(site: FailoverSite, host = site.primary): Promise<void> {
  site.isolate(host);
  await site.world.run(8000);
  site.world.cuts.clear();
  await site.world.run(12_000);
}

const outagesOf = (site: FailoverSite): number => site.record?.outages?.length ?? 0;

export const RELAPSE_SCENARIOS = {
  'the synchronous replica takes over at the second outage, and keeps the role': scenario(SYNC, async (site) => {
    const first = site.primary;
    await flap(site);
    demand(site.primary === first && outagesOf(site) === 1, 'the first outage is counted, and ends with a promotion in place');
    const [successor, { epoch }] = [synchronous(site), site.record!];
    await flap(site);
    demand(site.primary === successor && site.record!.epoch === epoch + 1, 'the next promotion is that of the replica');
    await flap(site, first);
    await site.world.run(700_000);
    demand(site.primary === successor && outagesOf(site) === 2, 'nothing moves back, and the loss of a replica is no outage');
  }),
  'an asynchronous primary returns from its second outage, and then hands over without loss': scenario(ASYNC, async (site) => {
    const first = site.primary;
    await flap(site);
    await flap(site);
    const grounds = site.record!.promotions!.map((each) => each.grounds).slice(-3);
    demand(site.primary !== first, 'the role has moved');
    demand(grounds.join() === 'last-primary,last-primary,final', `no promotion has waived a write (${grounds})`);
    demand(outagesOf(site) === 2, 'the switchover is no outage');
  }),
  'an outage is counted although the replicas have long stopped hearing the primary': scenario(ASYNC, async (site) => {
    const first = site.primary;
    await flap(site);
    site.cut(first.name, ['a', 'b', 'c'], 'one way');
    await site.world.run(30_000);
    demand(site.primary === first && outagesOf(site) === 1, 'the store still confirms its lease');
    site.isolate(first);
    await site.world.run(20_000);
    demand(outagesOf(site) === 2, 'the replica that finds the lease expired counts the outage');
  }),
  'a primary with data that do not replicate does not hand over by itself': scenario(ASYNC, async (site) => {
    const first = site.primary;
    // A kill empties unlogged tables, and the clients fill them again.
    site.onStep = () => void (first.database.hasUnloggedRows ||= first.database.takesWrites);
    for (let count = 0; count < 3; count++) await flap(site);
    demand(site.primary === first && outagesOf(site) === 3, 'it stays the primary');
  }),
  'a primary that keeps failing stays where failovers need an approval': scenario(SYNC, async (site) => {
    const first = site.primary;
    for (const host of site.hosts) host.restraint = { kind: 'passive', text: 'the mode is passive' };
    for (let count = 0; count < 3; count++) await flap(site);
    demand(site.primary === first && first.database.takesWrites, 'it returns in place each time');
  }),
  'outages that lie over ten minutes apart are no series': scenario(SYNC, async (site) => {
    const first = site.primary;
    await flap(site);
    await site.world.run(600_000);
    await flap(site);
    demand(site.primary === first && outagesOf(site) === 1, 'it stays the primary');
  }),
  'switchovers and ordered restarts are no outages': scenario(SYNC, async (site) => {
    for (let count = 0; count < 2; count++) {
      site.switchOver(site.primary);
      await site.settle();
      site.primary.endProcess('in order', 'an operator restarts it');
      await site.settle();
    }
    demand(site.record!.epoch >= 5 && outagesOf(site) === 0, 'four promotions have counted no outage');
  }),
};
