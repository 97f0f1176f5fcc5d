// Changes of a database end with a write, and rollbacks keep its backup, with production agents in virtual time.
import { rollBack } from '@reknit/operations/apply';
import { expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';

const db = (fleet: VirtualFleet, fields: object) => ({ db: { ...fleet.usual.db, ...fields } });

function refuseWrites({ world }: VirtualFleet, refusal: string | undefined): void {
  for (const each of world.databases!.all) each.refusal = refusal;
}

test.each([{ stop: 'SIGQUIT' }, { hosts: ['a', 'b'] }])(
  'the edit %j is undone if writes fail after it, but not if they failed before',
  (fields) =>
    inFleet(
      undefined,
      async (fleet) => {
        const applying = fleet.apply(db(fleet, fields));
        await fleet.until(() => fleet.revisions[0] === 2);
        refuseWrites(fleet, 'it is read-only');
        await fleet.until(() => fleet.revisions[0] === 3);
        refuseWrites(fleet, undefined);
        const { phase, steps = [] } = (await applying).rollout!;
        expect([phase, steps.find(({ outcome }) => outcome === 'failed')?.detail]).toEqual([
          'restored',
          expect.stringMatching(/takes none now.*read-only/),
        ]);
        expect(steps.at(-1)).toMatchObject({
          isRestoring: true,
          outcome: 'done',
          dataset: fleet.world.databases!.all[0]!.dataset,
        });
        refuseWrites(fleet, 'it is read-only');
        await fleet.world.wait(5000);
        expect((await fleet.apply(db(fleet, fields))).rollout?.phase).toBe('applied');
      },
      { workload: 'postgres' },
    ),
);

test('a rollback neither redirects nor ends a backup, and removes no database that has one', () =>
  inFleet(
    web('v1'),
    async (fleet) => {
      const declared = () => fleet.configOf('b').components!.find(({ name }) => name === 'db')!;
      const later = { backup: '/new', settings: { archive_mode: 'on' }, stop: 'SIGQUIT' };
      for (const fields of [{}, { backup: '/old' }, later]) await fleet.apply({ ...web('v2'), ...db(fleet, fields) });
      const { backup, kind } = declared();
      for (const revision of [3, 2, 1]) {
        await fleet.run((options) => rollBack(revision, options));
        expect(declared()).toMatchObject({ backup, kind, stop: { signal: 'SIGINT' } });
      }
      expect([backup?.to, await fleet.versions()]).toEqual(['/new', ['v1', 'v1']]);
      expect(fleet.warnings).toContainEqual(expect.stringContaining('db stays'));
    },
    { workload: 'postgres' },
  ));
