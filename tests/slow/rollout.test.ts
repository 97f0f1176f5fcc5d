// The rules of docs/deploys.md that hold for any number of hosts, with production agents in virtual time.
import { applyFile, type ChangeResult, cancelRollout, rollBack, scaleComponent } from '@reknit/operations/apply';
import { describe, expect, test } from 'vitest';
import { inFleet, migrated, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { OPERATOR } from '../truth/virtual/commands.js';
import { HOSTS, JOB, UNMIGRATED } from '../truth/world.js';

const storyOf = ({ rollout }: ChangeResult): readonly string[] =>
  rollout!.steps!.map(({ action, subject, outcome }) => `${action} ${subject} ${outcome}`);

const scale = (fleet: VirtualFleet, instances: number) => fleet.run((options) => scaleComponent('web', instances, options));

describe.each([1, 3])('on %i hosts', (count) => {
  const hosts = HOSTS.slice(0, count);
  /** `web-2` starts on the second host. */
  const [second, last] = [hosts[1] ?? 'a', hosts.at(-1)!];
  const running: typeof inFleet = (first, scenario) => inFleet(first, scenario, { hosts });

  test('a migration comes before new code, a rollback keeps it, and its failure goes back', () =>
    running(migrated('v1', hosts), async (fleet) => {
      const began = fleet.world.now();
      const applied = await fleet.apply(migrated('v2', hosts), second);
      expect(storyOf(applied)).toEqual([`restart ${JOB}-1 done`, 'restart web-1 done', 'restart web-2 done']);
      // Two soaks and three starts take 7 s of this virtual time.
      expect(fleet.world.now() - began).toBeLessThan(8500);
      await fleet.run((options) => rollBack(undefined, options), last);
      expect(await fleet.versions()).toEqual(['v1', 'v1']);
      expect((await fleet.world.look()).migrated).toEqual(['v1', 'v2']);
      const failing = fleet.apply(migrated(UNMIGRATED, hosts));
      await fleet.untilStep(`${JOB}-1`, undefined);
      await fleet.world.apply({ kind: 'kill-instance', instance: 'web-1' });
      expect((await failing).rollout?.phase).toBe('restored');
      await expect(fleet.restart(JOB)).rejects.toThrow(/was undone/);
      await fleet.until(async () => (await fleet.versions()).length === 2);
      expect([fleet.revisions, await fleet.versions()]).toEqual([hosts.map(() => 5), ['v1', 'v1']]);
      expect([[...fleet.early], fleet.outages]).toEqual([[], []]);
    }));

  test('a rollout is cancelled, replaced and held from any host, and a late failure restores the first instance too', () =>
    running(web('v1'), async (fleet) => {
      const { world } = fleet;
      const cancelled = fleet.apply(web('503'));
      await fleet.untilStep('web-1', undefined, second);
      if (count > 1)
        await expect(world.runOn('b', () => applyFile(fleet.write('b.yaml', web('v9')), OPERATOR))).rejects.toThrow(
          /on all hosts/,
        );
      await world.runOn(last, () => cancelRollout(undefined, OPERATOR));
      expect((await cancelled).rollout).toMatchObject({ phase: 'restored', cancelledBy: 'operator' });
      const replaced = fleet.apply(web('v2')).catch(String);
      await fleet.untilStep('web-1', undefined);
      await world.wait(1000);
      expect((await fleet.apply(web('crash'), second)).rollout?.phase).toBe('restored');
      expect([await replaced, await fleet.versions()]).toEqual([expect.stringContaining('was replaced'), ['v1', 'v1']]);
      const held = fleet.apply(web('v3'));
      await fleet.until(() => fleet.served.has('v3'));
      await world.apply({ kind: 'begin-maintenance', host: last });
      await world.wait(8000);
      expect(await fleet.versions()).toEqual(['v3', 'v1']);
      await expect(fleet.apply(web('v4'))).rejects.toThrow(count > 1 ? /reknit resume --host c/ : /reknit resume$/);
      await world.apply({ kind: 'end-maintenance', host: last });
      await fleet.until(async () => (await fleet.versions())[1] === 'v3');
      await world.apply({ kind: 'kill-instance', instance: 'web-2' });
      expect([(await held).rollout?.phase, await fleet.versions(), fleet.outages]).toEqual(['restored', ['v1', 'v1'], []]);
    }));

  test.each(['restart', 'apply'])('%s takes an instance first that has just begun to hang', (command) =>
    running(web('v1', { recover: { mode: 'passive' } }), async (fleet) => {
      const machine = fleet.world.machineOn(second);
      machine.serving.find(({ subject }) => subject === 'web-2')!.process.onEnd(() => machine.setProgram('web-2', 'sound'));
      machine.setProgram('web-2', 'hang');
      const result = await (command === 'restart' ? fleet.restart('web') : fleet.apply(web('v2')));
      expect([storyOf(result), fleet.outages]).toEqual([['restart web-2 done', 'restart web-1 done'], []]);
    }),
  );

  test('the last serving instance is not scaled away in favour of one that fails', () =>
    running(web('v1', { recover: { mode: 'passive' } }), async (fleet) => {
      fleet.world.machineOn('a').setProgram('web-1', '503');
      const { phase, steps } = (await scale(fleet, 1)).rollout!;
      expect(steps![0]!.detail).toMatch(/last instance of web that serves; see {2}reknit why web-1/);
      expect([phase, fleet.outages]).toEqual(['restored', []]);
      expect(storyOf(await scale(fleet, 0))).toEqual(['remove web-2 done', 'remove web-1 done']);
      await expect(fleet.restart('web')).rejects.toThrow('web has no instances');
      await expect(fleet.restart('wbe')).rejects.toMatchObject({ code: 'invalid' });
    }));

  test('a restart that waits for another instance ends at once when it is cancelled', () =>
    running(web('v1', { recover: { mode: 'passive' } }), async (fleet) => {
      const { world } = fleet;
      const restarting = fleet.restart('web');
      fleet.onLine = (line) => /restart of web-1 done/.test(line) && world.machineOn('a').setProgram('web-1', '503');
      await fleet.untilStep('web-2', undefined);
      await world.wait(3000);
      await world.runOn(last, () => cancelRollout(undefined, OPERATOR));
      expect([storyOf(await restarting), fleet.outages]).toEqual([['restart web-1 done', 'restart web-2 skipped'], []]);
    }));

  test('neither an instance that an operator has stopped nor a single one holds a change back', () =>
    running(web('v1'), async (fleet) => {
      await fleet.world.command(second, { name: 'stop', component: 'web-2' });
      expect(storyOf(await fleet.apply(web('v2')))).toEqual(['restart web-2 skipped', 'restart web-1 done']);
      await scale(fleet, 1);
      expect(storyOf(await fleet.restart('web'))).toEqual(['restart web-1 done']);
    }));
});
