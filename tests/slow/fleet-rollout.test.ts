// The rules of docs/deploys.md across hosts, with production agents in virtual time.
import { applyFile, cancelRollout, listRevisions, rollBack } from '@reknit/operations/apply';
import { findCluster, readStatus } from '@reknit/operations/cluster';
import { restartInFleet, rollBackFleet } from '@reknit/operations/fleet-rollout';
import { givenPlatform } from '@reknit/operations/platform';
import type { HostOrder } from '@reknit/recovery/rollout';
import type { Runtime } from '@reknit/runtime';
import { expect, test } from 'vitest';
import { peerOver } from '../../packages/host/src/agent/remote/run-on-host.js';
import { inFleet, migrated, stepsOf, web } from '../support/virtual-fleet.js';
import { OPERATOR } from '../truth/virtual/commands.js';
import { SECRET } from '../truth/virtual/solo-member.js';
import { HOSTS, JOB, UNMIGRATED } from '../truth/world.js';

test('a migration on one host comes before new code on any, and a failure goes back on all', () =>
  inFleet({}, async (fleet) => {
    expect((await fleet.apply(migrated('v1'))).rollout?.phase).toBe('applied');
    const began = fleet.world.now();
    expect(stepsOf(await fleet.apply(migrated('v2'), 'b'))).toEqual([
      `restart ${JOB}-1 on c: done`,
      'restart web-1 on a: done',
      'restart web-2 on b: done',
    ]);
    // Two soaks and three starts take 7 s of this virtual time.
    expect(fleet.world.now() - began).toBeLessThan(8500);
    await fleet.run(() => rollBackFleet(undefined, OPERATOR), 'c');
    expect([await fleet.versions(), (await fleet.world.look()).migrated]).toEqual([
      ['v1', 'v1'],
      ['v1', 'v2'],
    ]);
    const failing = fleet.apply(migrated(UNMIGRATED));
    await fleet.untilStep(`${JOB}-1`, undefined);
    await fleet.world.apply({ kind: 'kill-instance', instance: 'web-1' });
    expect((await failing).rollout?.phase).toBe('restored');
    await expect(fleet.run(() => restartInFleet(JOB, OPERATOR))).rejects.toThrow(/was undone/);
    await fleet.until(async () => (await fleet.versions()).length === 2);
    expect([fleet.revisions, await fleet.versions()]).toEqual([
      [6, 6, 6],
      ['v1', 'v1'],
    ]);
    await fleet.world.apply({ kind: 'lose-hosts', hosts: ['c'] });
    await expect(fleet.apply(migrated('v3'))).rejects.toThrow(/must run first, and host c does not answer/);
    expect([[...fleet.early], fleet.outages.length]).toEqual([[], 0]);
  }));

test('a rollout is cancelled, replaced and held from any host, and a late failure restores the first host too', () =>
  inFleet(web('v1'), async (fleet) => {
    const { world } = fleet;
    const cancelled = fleet.apply(web('503'));
    await fleet.untilStep('web-1', undefined, 'b');
    await expect(world.runOn('b', () => applyFile(fleet.write('b.yaml', web('v9')), OPERATOR))).rejects.toThrow(/on all hosts/);
    await world.runOn('c', () => cancelRollout(undefined, OPERATOR));
    expect((await cancelled).rollout).toMatchObject({ phase: 'restored', cancelledBy: 'operator' });
    const replaced = fleet.apply(web('v2')).catch(String);
    await fleet.untilStep('web-1', undefined);
    await world.wait(1000);
    expect((await fleet.apply(web('crash'), 'b')).rollout?.phase).toBe('restored');
    expect([await replaced, await fleet.versions()]).toEqual([expect.stringContaining('was replaced'), ['v1', 'v1']]);
    const held = fleet.apply(web('v3'));
    await fleet.until(() => fleet.served.has('v3'));
    await world.apply({ kind: 'begin-maintenance', host: 'c' });
    await world.wait(8000);
    expect(await fleet.versions()).toEqual(['v3', 'v1']);
    await expect(fleet.apply(web('v4'))).rejects.toThrow(/reknit resume --host c/);
    await world.apply({ kind: 'end-maintenance', host: 'c' });
    await fleet.until(async () => (await fleet.versions())[1] === 'v3');
    await world.apply({ kind: 'kill-instance', instance: 'web-2' });
    expect([(await held).rollout?.phase, await fleet.versions(), fleet.outages.length]).toEqual(['restored', ['v1', 'v1'], 0]);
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
    await fleet.run(() => rollBackFleet(1, OPERATOR));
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
    expect(stepsOf(await fleet.run(() => restartInFleet('web', OPERATOR)))).toHaveLength(2);
    expect(await fleet.versions()).toEqual(['v1', 'v2']);
    expect((await world.status('b')).conditions).toContainEqual(
      expect.objectContaining({ id: 'revision/fleet', state: 'degraded' }),
    );
    expect((await world.runOn('a', () => readStatus(findCluster(undefined), 'local'))).health).toBe('healthy');
    expect(await reboot()).toBe('v3');
    await world.wait(2000);
    expect(stepsOf(await fleet.apply(web('v2')))).toEqual(['restart web-1 on a: done']);
    await fleet.settled();
    expect([fleet.revisions, (await fleet.apply(web('v2'))).rollout]).toEqual([[6, 6, 6], undefined]);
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
    const restarting = fleet.run(() => restartInFleet('web', OPERATOR), 'c');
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
      const restarting = fleet.run(() => restartInFleet('db', OPERATOR));
      await fleet.until(() => fleet.configOf('a').rollout !== undefined);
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
