// The agent that restores a database in place is killed at each step, in virtual time.
import { generationOf } from '@reknit/failover';
import { expect, test } from 'vitest';
import { inSite } from '../truth/virtual/backed-up-site.js';

type Site = Parameters<Parameters<typeof inSite>[1]>[0];

const restored = ({ databases }: Site) => databases.all.find(({ dataset = '' }) => generationOf(dataset) > 0);

const BEFORE_THE_RECORD: Readonly<Record<string, (site: Site) => boolean>> = {
  'it reads the backup': ({ count }) => count('restore') > 0,
  'the newest writes are being stored': ({ count }) => count('backUp') > 0,
};
const STEPS: typeof BEFORE_THE_RECORD = {
  ...BEFORE_THE_RECORD,
  'the primary has stopped': ({ primary }) => primary() === undefined,
  'the data are installed': (site) => restored(site) !== undefined,
  'they are promoted': (site) => restored(site)?.isPrimary === true,
  'they are being stored': ({ count }) => count('backUp') > 1,
};

const CASES = Object.keys(STEPS).flatMap((step) =>
  (['a', 'b'] as const).flatMap((host) => [1, 2].map((seed) => ({ step, host, seed }))),
);

test.each(CASES)('a restore on $host completes and can be undone after a kill when $step (seed $seed)', ({ step, host, seed }) =>
  inSite(
    {},
    async (site) => {
      const { world, databases, place, checker, order, restore } = site;
      const request = { to: (await order('a', 'now')).backups.at(-1)!.time, confirm: 'db' };
      await world.wait(3000);
      const mistake = databases.all[0]!.log.at(-10)!;
      const holders = () => databases.all.filter(({ log }) => log.includes(mistake)).length;
      place.calls.length = 0;
      const interrupted = restore(host, request).then(({ outcome }) => outcome, String);
      while (!STEPS[step]!(site)) await world.wait(5);
      await world.apply({ kind: 'kill-agent', host });
      await world.wait(500);
      await world.apply({ kind: 'start-hosts', hosts: [host] });
      expect(await interrupted).toContain(step in BEFORE_THE_RECORD ? 'the agent has exited during the restore' : 'restored');
      await world.wait(20_000);
      if (step in BEFORE_THE_RECORD) {
        expect([holders(), databases.all.some(({ staged }) => staged.size > 0)]).toEqual([3, false]);
        await restore(host, request);
      }
      await checker.awaitVerified(generationOf(restored(site)!.dataset!));
      await world.wait(5000);
      expect([holders(), databases.all.some(({ hasDataAside }) => hasDataAside)]).toEqual([0, false]);
      expect(place.folder.snapshots.at(-1)!.log).not.toContain(mistake);
      await restore('c', { to: (await order('c', 'list')).undoTo, confirm: 'db' });
      expect(databases.all[2]!.log).toContain(mistake);
    },
    seed,
  ),
);
