// A change fails if what it has changed does not run in the end, on one host and on three, with production agents in virtual time.
import { applyFile, cancelRollout } from '@reknit/operations/apply';
import { failureOfChange } from '@reknit/operations/cluster';
import { describe, expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { HOSTS } from '../truth/world.js';

const declared = (path: string) =>
  web('v1', { detect: [{ http: `http://127.0.0.1:\${port}${path}` }], start: { within: '20s' } });
const failureOf = (result) => failureOfChange({ kind: 'apply' }, result);
const closingSteps = ({ rollout }) =>
  rollout.steps.filter(({ isClosing }) => isClosing).map(({ subject, outcome }) => `${subject} ${outcome}`);

describe.each([
  ['one host', ['a'], 'a'],
  ['a fleet', HOSTS, 'b'],
] as const)('on %s', (_, hosts, second) => {
  const withBrokenInstance = (scenario: (fleet: VirtualFleet) => Promise<void>) =>
    inFleet(
      declared('/'),
      async (fleet) => {
        fleet.world.machineOn(second).setProgram('web-2', '503');
        await fleet.world.wait(60_000);
        await scenario(fleet);
      },
      { hosts },
    );

  test('new probes for an instance that stays down fail the change, and stay declared', () =>
    withBrokenInstance(async (fleet) => {
      const result = await fleet.apply(declared('/other'));
      expect([closingSteps(result), failureOf(result)]).toEqual([['web-2 failed'], expect.stringContaining('web-2 has failed')]);
      expect(fleet.revisions).toEqual(hosts.map(() => 2));
      expect(fleet.outages).toEqual([]);

      fleet.world.machineOn(second).setProgram('web-2', 'sound');
      await fleet.settled();
      const again = await fleet.apply(declared('/third'));
      expect([closingSteps(again), failureOf(again)]).toEqual([[], undefined]);
    }));

  test('a change succeeds if the instance recovers before the deadline that the step has named', () =>
    withBrokenInstance(async (fleet) => {
      const deadlines: number[] = [];
      const onProgress = ({ steps }, { waitingFor, leftMs }) => {
        if (!steps.at(-1).isClosing || waitingFor === undefined) return;
        deadlines.push(leftMs);
        fleet.world.machineOn(second).setProgram('web-2', 'sound');
      };
      const file = fleet.write('next.yaml', declared('/other'));
      const result = await fleet.run((options) => applyFile(file, { ...options, onProgress }));
      expect([closingSteps(result), failureOf(result)]).toEqual([['web-2 done'], undefined]);
      expect(deadlines[0]).toBeGreaterThan(0);
      expect(await fleet.versions()).toEqual(['v1', 'v1']);
    }));

  test('the next agent goes on with a closing step', () =>
    withBrokenInstance(async (fleet) => {
      const applying = fleet.apply(declared('/other'));
      await fleet.untilStep('web-2', undefined);
      await fleet.world.apply({ kind: 'kill-agent', host: second });
      await fleet.world.apply({ kind: 'start-hosts', hosts: [second] });
      expect(closingSteps(await applying)).toEqual(['web-2 failed']);
    }));

  test('a cancel during a closing step restores the previous declaration', () =>
    withBrokenInstance(async (fleet) => {
      const applying = fleet.apply(declared('/other'));
      await fleet.untilStep('web-2', undefined);
      await fleet.run((options) => cancelRollout(undefined, options));
      expect((await applying).rollout.cancelledBy).toBeDefined();
      expect(JSON.stringify(fleet.configOf('a').components)).not.toContain('/other');
    }));
});
