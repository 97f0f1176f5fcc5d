// Scripts for a database with one instance, whose data are moved, copied or put back.
import { historyOf, MAIN_HISTORY, withGeneration } from '@reknit/failover';
import type { Files } from '../../src/failover/files.js';
import type { FailoverSite } from '../../src/index.js';
import { demand, needsApproval, type Options, RESTORING, SYNC, scenario } from './script.js';

const ALONE: Options = { ...SYNC, hosts: 1 };

/** Stops every host, gives the primary other files, and starts it again. Returns the last write of the files that it had. */
async function exchange(site: FailoverSite, how: 'in order' | 'now', change: (files: Files) => Partial<Files>): Promise<number> {
  const host = site.primary;
  host.isParked = how === 'in order';
  if (how === 'in order') host.endProcess(how, 'its host shuts down');
  await site.world.run(how === 'in order' ? 5000 : 0);
  for (const each of site.hosts) each.powerOff();
  host.isParked = false;
  const { files } = host.database;
  host.database.exchangeFiles({ ...files, incarnation: 'another', ...change(files) });
  host.startAgent();
  return files.log.at(-1)!;
}

async function servesAgain({ world, primary: { database } }: FailoverSite, write: number): Promise<void> {
  demand(await world.runUntil(() => database.takesWrites, 4000), 'it takes writes without an approval');
  demand(database.log.includes(write), 'it has its last write');
}

const isMoved = (how: 'in order' | 'now') =>
  scenario(ALONE, async (site) => {
    const { dataset } = site.record!;
    await servesAgain(site, await exchange(site, how, () => ({})));
    demand(site.record?.dataset === dataset, 'it stays in its history');
  });

const isCopied = (options: Options, hasUnloggedRows: boolean) =>
  scenario({ ...options, hosts: 1 }, async (site) => {
    const { database } = site.primary;
    database.hasUnloggedRows = hasUnloggedRows;
    await servesAgain(site, await exchange(site, 'in order', () => ({ isCopied: true })));
    demand(database.dataset === site.record?.dataset && historyOf(database.dataset) !== MAIN_HISTORY, 'it has a new history');
    demand(database.hasUnloggedRows === hasUnloggedRows, 'it has its unlogged rows');
  });

/** A fleet has had the files, and `reknit grow --undo` names the dataset of `given`. */
function giveBack(site: FailoverSite, given: Partial<Files>, found: Partial<Files> = given): Promise<number> {
  const host = site.primary;
  return exchange(site, 'in order', ({ dataset }) => {
    host.memory = { ...host.memory, givenBack: given.dataset ?? dataset };
    return found;
  });
}

const restoredIn = (site: FailoverSite, generation: number = 1): Partial<Files> => ({
  dataset: withGeneration(site.record!.dataset!, generation),
});

const isGivenBack = (options: Options, change: (site: FailoverSite) => Partial<Files>) =>
  scenario({ ...options, hosts: 1 }, async (site) => {
    await servesAgain(site, await giveBack(site, change(site)));
    demand(site.record?.promotions?.at(-1)?.grounds === 'adopted', 'it has adopted them');
    demand(historyOf(site.record?.dataset) === MAIN_HISTORY, 'it stays in its history');
    demand(site.primary.memory.givenBack === undefined, 'it adopts only once');
  });

export const ONLY_COPY_SCENARIOS = {
  'a PostgreSQL that a fleet has restored and given back is adopted': isGivenBack(SYNC, restoredIn),
  'a Redis that a fleet has restored and given back is adopted': isGivenBack(RESTORING, restoredIn),
  'a PostgreSQL that a fleet has rebuilt and given back is adopted': isGivenBack(SYNC, () => ({})),
  'a Redis that a fleet has rebuilt and given back is adopted': isGivenBack(RESTORING, () => ({})),
  'other data than those that a fleet has given back are not adopted': scenario(
    ALONE,
    async (site) => {
      const { database } = site.primary;
      await giveBack(site, restoredIn(site, 2), restoredIn(site, 1));
      demand(!(await site.world.runUntil(() => database.takesWrites, 60_000)), 'it takes no writes');
    },
    'as it is',
  ),
  'the only copy starts after a move': isMoved('in order'),
  'the only copy starts after a move that follows a power cut': isMoved('now'),
  'the only copy keeps its unlogged rows in a move': scenario(ALONE, async (site) => {
    site.primary.database.hasUnloggedRows = true;
    await servesAgain(site, await exchange(site, 'in order', () => ({})));
    demand(site.primary.database.hasUnloggedRows, 'it has its unlogged rows');
  }),
  'a copied PostgreSQL begins a new history before its first write': isCopied(SYNC, false),
  'a copied PostgreSQL with unlogged rows begins a new history before its first write': isCopied(SYNC, true),
  'a copied Redis begins a new history before its first write': isCopied(RESTORING, false),
  'a copy begins one new history wherever its agent is killed': scenario(ALONE, async (site) => {
    const { world, primary: host } = site;
    for (let afterMs = 0; afterMs < 2500; afterMs += 100) {
      const { dataset } = site.record!;
      const write = await exchange(site, 'in order', () => ({ isCopied: true }));
      await world.run(afterMs);
      demand(!host.database.takesWrites || host.database.dataset !== dataset, 'it takes no write in the old history');
      host.powerOff();
      host.startAgent();
      demand(await world.runUntil(() => site.isWhole, 30_000), `it serves after a power cut at ${afterMs} ms`);
      demand(host.database.dataset !== dataset && host.database.log.includes(write), 'it has its writes, in a new history');
      await world.run(2000);
    }
  }),
  'an older copy of the only instance needs an approval': scenario(ALONE, async (site) => {
    const { files } = site.primary.database;
    await site.world.run(5000);
    await exchange(site, 'in order', () => ({ log: files.log }));
    await needsApproval(site, /unknown amount/);
  }),
  'files of the only Redis from before its last start need an approval': scenario(
    { ...RESTORING, hosts: 1, maxLagBytes: 1_000_000 },
    async (site) => {
      let old: Partial<Files> = {};
      await servesAgain(site, await exchange(site, 'in order', (files) => (old = files)));
      await site.world.run(3000);
      await exchange(site, 'now', () => old);
      await needsApproval(site, /unknown amount/);
    },
  ),
  'the only copy needs an approval if it lacks the last write before an orderly stop': scenario(ALONE, async (site) => {
    await exchange(site, 'in order', ({ log }) => ({ log: log.slice(0, -1) }));
    await needsApproval(site, /unknown amount/);
  }),
  'moved data of a primary that had replicas need an approval while those are away': scenario(SYNC, async (site) => {
    await exchange(site, 'now', () => ({}));
    await needsApproval(site, /changes|unknown amount/);
  }),
};
