// The plan that an agent makes of a change, with production agents in virtual time.
import { COMMANDS } from '@reknit/host/commands';
import { applyFile, type ChangeOptions, type ChangeResult, rollBack, scaleComponent } from '@reknit/operations/apply';
import { changeRestraints } from '@reknit/operations/cluster';
import { describe, expect, onTestFinished, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { HOSTS } from '../truth/world.js';

const PASSIVE = { recover: { mode: 'passive' } };
const DRY = { dryRun: true };

const back = (fleet: VirtualFleet, how: Partial<ChangeOptions> = {}) =>
  fleet.run((options) => rollBack(1, { ...options, ...how }));
const modeIn = (fleet: VirtualFleet): string => fleet.configOf('a').components![0]!.policy.mode;
const named = (steps: NonNullable<ChangeResult['plan']>['steps']) =>
  steps!.filter(({ isClosing }) => !isClosing).map(({ action, subject }) => `${action} ${subject}`);

describe.each([
  ['one machine', { hosts: ['a'], store: 'members' }],
  ['a fleet', { hosts: HOSTS }],
] as const)('on %s', (_, world) => {
  test('a dry run of apply, scale and rollback has the plan that is then carried out', () =>
    inFleet(
      web('v1'),
      async (fleet) => {
        const file = fleet.write('next.yaml', web('v2'));
        const changes: readonly ((options: ChangeOptions) => Promise<ChangeResult>)[] = [
          (options) => applyFile(file, options),
          (options) => scaleComponent('web', 3, options),
          (options) => rollBack(1, options),
        ];
        for (const change of changes) {
          const before = fleet.revisions;
          const { plan } = await fleet.run((options) => change({ ...options, ...DRY }));
          expect([fleet.revisions, named(plan!.steps).length > 0]).toEqual([before, true]);
          const done = await fleet.run((options) => change({ ...options, fingerprint: plan!.fingerprint }));
          expect([done.plan, done.rollout!.phase, named(done.rollout!.steps)]).toEqual([plan, 'applied', named(plan!.steps)]);
          await fleet.settled();
        }
      },
      world,
    ));

  test('a rollback names the mode that it removes and no secret, and is refused once its confirmed plan has changed', () =>
    inFleet(
      web('v1', { env: { VERSION: 'v1', TOKEN: 'first-secret' } }),
      async (fleet) => {
        await fleet.apply(web('v1', { ...PASSIVE, env: { VERSION: 'v1', TOKEN: 'second-secret' } }));
        const shown = await back(fleet, DRY);
        expect(shown.plan).toMatchObject({
          returnsTo: 1,
          settings: [{ component: 'web', field: 'recover.mode', from: 'passive', to: 'active' }],
          warnings: [{ code: 'change.repairs-unasked', values: { name: 'web', mode: 'passive' } }],
        });
        expect(JSON.stringify(shown)).not.toContain('-secret');

        // Only a value differs that no plan shows.
        await fleet.apply(web('v1', { ...PASSIVE, env: { VERSION: 'v1', TOKEN: 'third-secret' } }));
        await expect(back(fleet, { fingerprint: shown.plan!.fingerprint })).rejects.toMatchObject({
          detail: { code: 'change.plan-outdated' },
        });
        expect(modeIn(fleet)).toBe('passive');

        const { fingerprint } = (await back(fleet, DRY)).plan!;
        await back(fleet, { fingerprint });
        expect(modeIn(fleet)).toBe('active');
        await expect(back(fleet, { fingerprint })).rejects.toThrow('no longer the one that was confirmed');
      },
      world,
    ));

  test('a dry run lists the missing confirmation and the pause, and each refuses the change', () =>
    inFleet(
      web('v1'),
      async (fleet) => {
        const file = fleet.write('next.yaml', { other: web('v1', { ports: 1101 }).web! });
        const apply = (how: Partial<ChangeOptions>) => fleet.run((options) => applyFile(file, { ...options, ...how }));
        await fleet.world.runOn('a', () => changeRestraints(undefined, undefined, (agent) => agent.pause(600_000)));
        expect((await apply(DRY)).plan!.refusals).toMatchObject([
          { kind: 'unconfirmed', code: 'change.file-lacks' },
          { kind: 'not-now', text: expect.stringContaining('reknit resume') },
        ]);
        await expect(apply({})).rejects.toMatchObject({ code: 'invalid', detail: { code: 'change.file-lacks' } });
        await expect(apply({ confirm: ['web'] })).rejects.toThrow(/^nothing was changed; .*reknit resume/);
        expect(new Set(fleet.revisions)).toEqual(new Set([1]));
      },
      world,
    ));

  test('the command plans by itself, with the same checks, for an agent that has no planner', () => {
    const { plan, change } = COMMANDS;
    for (const kind of ['plan', 'change']) Reflect.deleteProperty(COMMANDS, kind);
    onTestFinished(() => void Object.assign(COMMANDS, { plan, change }));
    return inFleet(
      web('v1'),
      async (fleet) => {
        await expect(fleet.apply({ other: web('v1', { ports: 1101 }).web! })).rejects.toThrow(/--confirm web$/);
        await fleet.apply(web('v2', PASSIVE));
        expect((await back(fleet)).plan!.warnings).toMatchObject([{ code: 'change.repairs-unasked' }]);
        expect(await fleet.versions()).toEqual(['v1', 'v1']);
      },
      world,
    );
  });
});
