// Changes of a database end with a write, and rollbacks keep its backup, with production agents in virtual time.
import { applyFile, rollBack } from '@reknit/operations/apply';
import { failureOfChange } from '@reknit/operations/cluster';
import { describe, expect, test } from 'vitest';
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

describe.each([
  ['one host', { hosts: ['a'], store: 'members' }],
  ['a fleet', {}],
] as const)('a database that refuses writes on %s', (_, options) => {
  const afterRefusal = (isNew: boolean, judge: (failure: string | undefined, detail: string) => void) =>
    inFleet(
      isNew ? web('v1') : undefined,
      async (fleet) => {
        refuseWrites(fleet, 'it has reached maxmemory');
        await fleet.world.wait(15_000);
        const result = await fleet.apply(db(fleet, { stop: 'SIGQUIT' }), 'a', ['web']);
        judge(failureOfChange({ kind: 'apply' }, result), `${result.rollout?.steps?.at(-1)?.detail}`);
      },
      { workload: 'postgres', ...options },
    );

  test('can be changed, and the change says that it still refuses them', () =>
    afterRefusal(false, (failure, detail) =>
      expect([failure, detail]).toEqual([undefined, expect.stringMatching(/still refuses writes.*maxmemory/)]),
    ));

  test('fails the change that adds it', () => afterRefusal(true, (failure) => expect(failure).toContain('maxmemory')));
});

test('a file removes a database, or all components, only with their names confirmed', () =>
  inFleet(
    web('v1'),
    async (fleet) => {
      const other = { other: web('v1', { ports: [1121, 1122, 1123] }).web! };
      await expect(fleet.apply(other)).rejects.toThrow(/--confirm web$/);
      await fleet.apply({ ...web('v1'), ...db(fleet, { hosts: ['c'] }) });
      await expect(fleet.apply(other, 'a', ['db'])).rejects.toThrow(/--confirm (web,db|db,web)$/);
      const file = fleet.write('without.yaml', web('v1'));
      await expect(fleet.run((options) => applyFile(file, { ...options, fleet: false }), 'c')).rejects.toThrow(/--confirm db$/);
      await fleet.run((options) => applyFile(file, { ...options, dryRun: true }));
      expect(fleet.warnings.at(-1)).toMatch(/this is refused: .*--confirm db$/);
      await fleet.world.apply({ kind: 'lose-hosts', hosts: ['c'] });
      await fleet.world.wait(60_000);
      await expect(fleet.apply(web('v1'))).rejects.toThrow(/--confirm db$/);
      expect(fleet.revisions).toEqual([2, 2, 2]);
      expect((await fleet.apply(web('v1'), 'a', ['db'])).rollout?.phase).toBe('applied');
    },
    { workload: 'postgres' },
  ));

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
