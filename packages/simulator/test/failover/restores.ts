// Restores in place, with faults at each of their steps.
import type { FailoverSite } from '../../src/index.js';
import { demand, nobodyWrites, type Options, RESTORING, STRICT, SYNC, scenario, third, VOLATILE } from './script.js';

type Host = FailoverSite['primary'];

async function restores(site: FailoverSite, host: Host, withinMs = 10_000): Promise<string> {
  const dataset = site.restore(host);
  const isDone = () => host.database.takesWrites && host.database.dataset === dataset;
  demand(await site.world.runUntil(isDone, withinMs), 'the restored data take writes');
  return dataset;
}

const allHave = (site: FailoverSite, dataset: string | undefined): boolean =>
  site.hosts.every(({ database }) => database.dataset === dataset);

async function missesRestore(site: FailoverSite): Promise<{ away: Host; others: Host[]; dataset: string }> {
  const away = third(site);
  await site.world.run(20_000);
  away.powerOff();
  const dataset = await restores(site, site.primary);
  await site.world.run(4000);
  return { away, others: site.hosts.filter((host) => host !== away), dataset };
}

/** The agent that has caused the n-th effect of a restore dies, for each n. */
const withKilledAgents = (options: Options, choose: (site: FailoverSite) => Host) =>
  scenario(options, async (site) => {
    for (let count = 1, left = 0; left <= 0; count++) {
      left = count;
      site.onEffect = (host) => {
        if (--left !== 0) return;
        host.killAgent();
        site.world.after(500, () => host.startAgent());
      };
      const dataset = site.restore(choose(site));
      await site.world.run(2000);
      site.onEffect = () => undefined;
      await site.settle();
      demand(allHave(site, dataset) && site.approvals === 0, `the restore is completed after a kill at effect ${count}`);
    }
  });

export const RESTORE_SCENARIOS = {
  'a restore on a replica of a strict primary survives a killed agent after each effect': withKilledAgents(STRICT, third),
  'a restore on the primary survives a killed agent after each effect': withKilledAgents(RESTORING, (site) => site.primary),
  'a replica that was away during a restore is never promoted': scenario(SYNC, async (site) => {
    const { away, others, dataset } = await missesRestore(site);
    for (const host of others) host.powerOff();
    await site.world.run(15_000);
    // It starts on its old data before it can read the record.
    site.store.isUp = false;
    away.startAgent();
    away.restraint = { kind: 'held', text: 'it is paused' };
    await site.world.run(3000);
    site.store.resume('as they were');
    await site.world.run(15_000);
    away.restraint = undefined;
    await site.world.run(15_000);
    away.approve();
    await site.world.run(5000);
    demand(nobodyWrites(site), 'not even an approval promotes it');
    await site.settle();
    demand(allHave(site, dataset), 'it gets the restored data');
  }),
  'a replica that was away during a restore is not promoted after the loss of the record': scenario(
    SYNC,
    async (site) => {
      const { away, others, dataset } = await missesRestore(site);
      for (const host of others) host.powerOff();
      site.store.backUp('nothing')();
      site.heal();
      await site.world.run(20_000);
      demand(!away.approve() && others.some((host) => host.approve()), 'only a restored copy asks');
      await site.world.run(5000);
      demand(site.primary.database.takesWrites && site.record?.dataset === dataset, 'the restored data serve');
    },
    'as it is',
  ),
  'a restore whose host is lost is abandoned without a loss': scenario(SYNC, async (site) => {
    const [host, before] = [third(site), site.record?.dataset];
    const dataset = site.restore(host);
    demand(await site.world.runUntil(() => host.database.dataset === dataset, 5000), 'the data are installed');
    host.powerOff();
    demand(await site.world.runUntil(() => !nobodyWrites(site), 45_000), 'the old data serve again');
    await site.settle();
    demand(allHave(site, before) && site.approvals === 0, 'the abandoned data make way');
  }),
  'a restore whose staged data are gone is abandoned without a loss': scenario(SYNC, async (site) => {
    const before = site.record?.dataset;
    site.primary.database.staged.delete(site.restore(site.primary));
    await site.world.run(2000);
    await site.settle();
    demand(allHave(site, before) && site.approvals === 0, 'the old data serve again');
  }),
  'a long copy from another disk is awaited while it advances, and abandoned when it stalls': scenario(SYNC, async (site) => {
    const host = third(site);
    host.database.copyStepsMs = [160_000, 160_000];
    const dataset = await restores(site, host, 330_000);
    await site.settle();
    third(site).database.copyStepsMs = [330_000];
    site.restore(third(site));
    await site.world.run(320_000);
    demand(!nobodyWrites(site) && site.record?.dataset === dataset, 'the old data serve again');
    await site.world.run(15_000);
  }),
  'a restore fences a primary that has lost the store': scenario(SYNC, async (site) => {
    site.cut(site.primary.name, ['store']);
    await site.world.run(15_000);
    await restores(site, third(site), 20_000);
  }),
  'a restore without persistence survives a kill of its server before the promotion': scenario(VOLATILE, async (site) => {
    const { database } = site.primary;
    const dataset = site.restore(site.primary);
    const isLoading = () => database.dataset === dataset && database.process !== undefined;
    demand((await site.world.runUntil(isLoading, 10_000)) && !database.isPrimary, 'the server starts on the restored data');
    database.end('killed');
    await site.settle();
    demand(allHave(site, dataset) && site.approvals === 0, 'the restore is completed');
  }),
  'a restore needs no primary': scenario(VOLATILE, async (site) => {
    for (const { database } of site.hosts) database.end('killed');
    await site.world.run(10_000);
    await restores(site, site.primary);
  }),
};
