// The rules of docs/deploys.md that need several hosts, with production agents in virtual time.
import { applyFile, listRevisions, rollBack } from '@reknit/operations/apply';
import { findCluster, readStatus } from '@reknit/operations/cluster';
import { givenPlatform } from '@reknit/operations/platform';
import type { HostOrder } from '@reknit/rollout';
import type { Runtime } from '@reknit/runtime';
import { expect, test } from 'vitest';
import { peerOver } from '../../packages/host/src/agent/remote/run-on-host.js';
import { inFleet, migrated, stepsOf, web } from '../support/virtual-fleet.js';
import { OPERATOR } from '../truth/virtual/commands.js';
import { SECRET } from '../truth/virtual/solo-member.js';
import { HOSTS } from '../truth/world.js';

test('a change is refused if its job can run only on a host that is down', () =>
  inFleet(migrated('v1'), async (fleet) => {
    await fleet.world.apply({ kind: 'lose-hosts', hosts: ['c'] });
    await expect(fleet.apply(migrated('v2'))).rejects.toThrow(/must run first, and host c does not answer/);
  }));

test('a change of one host relies on an instance of another only after a probe, and needs no quorum', () =>
  inFleet(web('v1'), async (fleet) => {
    const { world } = fleet;
    const applyOnA = (version: string) => world.runOn('a', () => applyFile(fleet.write('a.yaml', web(version)), OPERATOR));
    world.machineOn('b').setProgram('web-2', '503');
    const applying = applyOnA('v2');
    await world.wait(2000);
    world.machineOn('b').setProgram('web-2', 'sound');
    expect([(await applying).rollout?.phase, fleet.revisions, fleet.outages]).toEqual(['applied', [2, 1, 1], []]);
    await world.apply({ kind: 'lose-store' });
    await world.apply({ kind: 'lose-hosts', hosts: ['b', 'c'] });
    expect([(await applyOnA('v3')).rollout?.phase, await fleet.versions()]).toEqual(['applied', ['v3']]);
  }));

test('a drain does not stop an instance whose sibling has just begun to hang, but a shutdown does', () =>
  inFleet(web('v1', { whenCutOff: 'stop' }), async (fleet) => {
    const { world } = fleet;
    world.machineOn('b').setProgram('web-2', 'hang');
    await world.command('a', { name: 'drain', host: 'a' });
    expect(fleet.log).toContainEqual(expect.stringMatching(/web-1: the move .* no other instance serves/));
    expect(fleet.outages).toEqual([]);
    await world.apply({ kind: 'stop-host', host: 'a' });
    expect(world.machineOn('a').runs('web-1')).toBe(false);
  }));

test('a drain keeps the old copy if the new one begins to hang during its soak', () =>
  inFleet(web('v1', { instances: 1, hosts: ['a', 'b'] }), async (fleet) => {
    const { world } = fleet;
    const draining = world.command('a', { name: 'drain', host: 'a' });
    await fleet.until(() => world.machineOn('b').serving.length > 0);
    await world.wait(2500);
    world.machineOn('b').setProgram('web-1', 'hang');
    expect([await draining, fleet.outages]).toEqual([false, []]);
  }));

test('the instance of a host that is lost in mid-rollout runs elsewhere before the last serving one stops', () =>
  inFleet(web('v1'), async (fleet) => {
    const { world } = fleet;
    const applying = fleet.apply(web('v2'), 'c');
    await fleet.until(() => fleet.served.has('v2'));
    await world.apply({ kind: 'begin-maintenance', host: 'c' });
    await fleet.untilStep('web-1', 'done');
    await world.apply({ kind: 'lose-hosts', hosts: ['a'] });
    await world.apply({ kind: 'end-maintenance', host: 'c' });
    expect(await applying).toMatchObject({ rollout: { phase: 'applied' }, behind: [{ host: 'a' }] });
    expect([await fleet.versions(), fleet.outages.length]).toEqual([['v2', 'v2'], 0]);
  }));

test('a host that is down blocks nothing and catches up, and no number gets a second meaning', () =>
  inFleet(web('v1'), async (fleet) => {
    const { world } = fleet;
    await world.apply({ kind: 'lose-hosts', hosts: ['b'] });
    expect(await fleet.apply(web('v2'))).toMatchObject({ revision: 2, rollout: { phase: 'applied' }, behind: [{ host: 'b' }] });
    fleet.write('reknit.yaml', web('v1', { stop: 'SIGINT' }));
    await world.apply({ kind: 'start-hosts', hosts: ['b'] });
    await fleet.settled();
    expect([fleet.revisions, await fleet.versions()]).toEqual([
      [3, 3, 3],
      ['v2', 'v2'],
    ]);
    expect(listRevisions(world.pathOf('b')).revisions[1]).toMatchObject({ revision: 2, by: 'reknit up' });
    await fleet.run((options) => rollBack(1, options));
    expect(HOSTS.map((host) => fleet.configOf(host).components![0]!.env.VERSION)).toEqual(['v1', 'v1', 'v1']);
  }));

test('a revision outlives an unchanged file, and hosts that differ fail only the status of the fleet', () =>
  inFleet(web('v1'), async (fleet) => {
    const { world } = fleet;
    const reboot = async (): Promise<string | undefined> => {
      await world.apply({ kind: 'lose-hosts', hosts: ['c'] });
      await world.apply({ kind: 'start-hosts', hosts: ['c'] });
      return fleet.configOf('c').components![0]!.env.VERSION;
    };
    await fleet.apply(web('v2'));
    expect([await reboot(), await reboot()]).toEqual(['v2', 'v2']);
    await fleet.settled();
    await world.runOn('a', () => rollBack(undefined, OPERATOR));
    fleet.write('reknit.yaml', web('v3'));
    expect(stepsOf(await fleet.restart('web'))).toHaveLength(2);
    expect(await fleet.versions()).toEqual(['v1', 'v2']);
    expect((await world.status('b')).conditions).toContainEqual(
      expect.objectContaining({ id: 'revision/fleet', state: 'degraded' }),
    );
    expect((await world.runOn('a', () => readStatus(findCluster(undefined), 'local'))).health).toBe('healthy');
    expect(await reboot()).toBe('v3');
    await world.wait(2000);
    expect(stepsOf(await fleet.apply(web('v2')))).toEqual(['restart web-1 on a: done']);
    await fleet.settled();
    expect([fleet.revisions, (await fleet.apply(web('v2'))).rollout]).toEqual([[4, 4, 4], undefined]);
  }));

test('an instance that fails on one host after a verified deploy moves to another', () =>
  inFleet(web('v1'), async (fleet) => {
    await fleet.apply(web('v2'));
    await fleet.world.apply({ kind: 'break-program', component: 'web', hosts: ['a'], how: 'crash' });
    await fleet.until(async () => ((await fleet.world.look()).serving['web-1'] ?? 'a') !== 'a');
    expect([await fleet.versions(), fleet.log.filter((line) => line.includes('diagnosed config-error'))]).toEqual([
      ['v2', 'v2'],
      [],
    ]);
  }));

test('a restart replaces an instance whose host was cut off when it was planned', () =>
  inFleet(web('v1'), async (fleet) => {
    const { world } = fleet;
    const { processes } = await world.look();
    await world.apply({ kind: 'cut-off', host: 'a' });
    const restarting = fleet.restart('web', 'c');
    await fleet.untilStep('web-1', undefined, 'c');
    await world.apply({ kind: 'reconnect' });
    expect(stepsOf(await restarting)).toEqual(['restart web-1 on a: done', 'restart web-2 on b: done']);
    expect((await world.look()).processes['web-1']).not.toBe(processes['web-1']);
  }));

test('a restart names a host whose instance it has missed, although that host is back at the end', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const { world } = fleet;
      await world.apply({ kind: 'cut-off', host: 'c' });
      await world.wait(10_000);
      const restarting = fleet.restart('db');
      await fleet.until(() => fleet.rolloutsOf('a').length > 0);
      await world.apply({ kind: 'reconnect' });
      expect(await restarting).toMatchObject({ rollout: { phase: 'applied' }, behind: [{ host: 'c' }] });
    },
    { workload: 'postgres' },
  ));

test('a host takes a large revision, but no earlier record, no earlier order, and nothing from another secret', () =>
  inFleet(web('v1'), async (fleet) => {
    const send = (order: HostOrder, secret = SECRET) =>
      fleet.world.runOn('c', () =>
        peerOver({ ...(givenPlatform() as unknown as Runtime), secret }, 'a:7400').call('fleet-order', { order }),
      );
    const applying = fleet.apply(web('v2', { env: { VERSION: 'v2', PADDING: 'x'.repeat(30_000) } }), 'b');
    await fleet.untilStep('web-1', undefined);
    const record = fleet.configOf('a').fleetRecord!;
    expect(await applying).toMatchObject({ rollout: { phase: 'applied' }, behind: [] });
    const [before, follow] = [fleet.configOf('a'), { kind: 'follow', record, catchesUp: false, backAgoMs: {} } as const];
    await send(follow);
    await send({ kind: 'attempt', stamp: record.stamp, backAgoMs: {} });
    const later = { ...record, stamp: { ...record.stamp, revision: 9 } };
    await expect(send({ ...follow, record: later }, new Uint8Array(32))).rejects.toThrow('another secret');
    expect(fleet.configOf('a')).toEqual(before);
  }));
