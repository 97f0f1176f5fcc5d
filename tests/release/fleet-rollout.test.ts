// The rarer paths of a fleet's rollouts, with production agents in virtual time.
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { utf8Decode } from '@reknit/base';
import { cancelRollout, rollBack, scaleComponent } from '@reknit/operations/apply';
import { askAgent } from '@reknit/operations/cluster';
import { expect, test } from 'vitest';
import { inFleet, stepsOf, web } from '../support/virtual-fleet.js';
import { OPERATOR } from '../truth/virtual/commands.js';
import { HOSTS } from '../truth/world.js';

test('instances are added, removed and taken to other hosts, also past a host that is cut off', () =>
  inFleet(web('v1'), async (fleet) => {
    const { world } = fleet;
    await world.apply({ kind: 'cut-off', host: 'b' });
    await fleet.run((options) => scaleComponent('web', 0, options));
    await world.apply({ kind: 'reconnect' });
    await fleet.settled();
    expect(await fleet.versions()).toEqual([]);
    await fleet.run((options) => scaleComponent('web', 3, options));
    expect(await fleet.versions()).toEqual(['v1', 'v1', 'v1']);
    fleet.outages.length = 0;
    for (const hosts of [['a', 'c'], ['a'], ['b']]) {
      expect((await fleet.apply(web('v1', { hosts }))).rollout?.phase).toBe('applied');
      expect(Object.values((await world.look()).serving)).toEqual([expect.toBeOneOf(hosts), expect.toBeOneOf(hosts)]);
    }
    await fleet.settled();
    expect(fleet.outages.length).toBe(0);
  }));

test('a link that points to a new release is deployed, and a rollback names the old one', () =>
  inFleet({}, async (fleet) => {
    const release = (name: string) => {
      mkdirSync(fleet.world.pathOf(name));
      rmSync(fleet.world.pathOf('current'), { force: true });
      symlinkSync(name, fleet.world.pathOf('current'));
      return fleet.apply(web('v1', { cwd: 'current' }));
    };
    for (const name of ['current', 'r1']) fleet.world.makeDirectory(fleet.world.pathOf(name));
    await release('r1');
    expect(await release('r2')).toMatchObject({
      changes: [{ kind: 'restarted', causes: ['cwd'] }],
      rollout: { phase: 'applied' },
    });
    expect(stepsOf(await fleet.run((options) => rollBack(undefined, options)))).toHaveLength(2);
    for (const host of HOSTS) expect(fleet.configOf(host).components![0]!.cwd).toMatch(/\/r1$/);
  }));

test('the store holds no declaration, and old, wrong or missing records in it change nothing that runs', () =>
  inFleet(web('v1'), async (fleet) => {
    const { world } = fleet;
    const { kv } = world.client;
    const [all, key] = [{ key: 'truth/', prefix: true }, 'truth/reknit/rollout'];
    await fleet.apply(web('v2', { env: { VERSION: 'v2', TOKEN: 'a-private-value' } }));
    const old = (await kv.range({ key })).kvs[0]!.value;
    expect((await kv.range(all)).kvs.map(({ value }) => utf8Decode(value)).join()).not.toContain('a-private-value');
    await world.apply({ kind: 'lose-hosts', hosts: ['c'] });
    await fleet.apply(web('v3'));
    fleet.served.clear();
    for (const value of [old, JSON.stringify({ ...JSON.parse(utf8Decode(old)), issued: 1000, spread: 1000 })]) {
      await kv.deleteRange(all);
      await kv.put({ key, value });
      if (value === old) await world.apply({ kind: 'start-hosts', hosts: ['c'] });
      await world.wait(3000);
      await fleet.settled();
    }
    expect([fleet.revisions, [...fleet.served]]).toEqual([[3, 3, 3], ['v3']]);
    expect(await fleet.apply(web('v4'))).toMatchObject({ revision: 4, rollout: { phase: 'applied' } });
  }));

test('a host that returns alone does not go on with a rollout that the others have undone', () =>
  inFleet(web('v1', { hosts: ['a', 'b'] }), async (fleet) => {
    const { world } = fleet;
    const applying = fleet.apply(web('503', { hosts: ['a', 'b'] }));
    await fleet.untilStep('web-1', undefined, 'c');
    await world.apply({ kind: 'lose-hosts', hosts: ['c'] });
    await Promise.all([applying, world.runOn('a', () => cancelRollout(undefined, OPERATOR))]);
    await world.apply({ kind: 'lose-hosts', hosts: ['a', 'b'] });
    await world.apply({ kind: 'start-hosts', hosts: ['c'] });
    const report = () => world.runOn('c', () => askAgent(undefined, undefined, (agent) => agent.rollout(0)));
    await fleet.until(async () => (await report()).waitingFor?.startsWith('a host that has revision 3') === true, 1000);
    await world.apply({ kind: 'start-hosts', hosts: ['a', 'b'] });
    await fleet.settled();
    expect([fleet.revisions, await fleet.versions()]).toEqual([
      [3, 3, 3],
      ['v1', 'v1'],
    ]);
  }));

test('a host on which a missed revision fails goes back alone, and says why it is behind', () =>
  inFleet(web('v1', { hosts: ['c'] }), async (fleet) => {
    const { world } = fleet;
    await world.apply({ kind: 'cut-off', host: 'c' });
    expect((await fleet.apply(web('crash', { hosts: ['c'] }))).behind).toMatchObject([{ host: 'c' }]);
    await world.apply({ kind: 'reconnect' });
    await fleet.until(() => fleet.configOf('c').rollout?.phase === 'restored');
    const condition = (await world.status('a')).conditions.find(({ id }) => id === 'revision/fleet');
    expect([condition?.reason, condition?.expected]).toEqual([
      expect.stringMatching(/host c is behind.*failed at web-1/),
      undefined,
    ]);
    await fleet.apply(web('v1', { hosts: ['c'] }));
    await fleet.settled();
    expect([fleet.revisions, await fleet.versions()]).toEqual([
      [4, 4, 4],
      ['v1', 'v1'],
    ]);
  }));

test('a host without remoteCommands takes no revision, and its fleet is changed by the loop', () =>
  inFleet(web('v1'), async (fleet) => {
    await fleet.world.apply({ kind: 'lose-hosts', hosts: ['c'] });
    await fleet.apply(web('v2'));
    fleet.write('reknit.yaml', web('v1'), { remoteCommands: false });
    await fleet.world.apply({ kind: 'start-hosts', hosts: ['c'] });
    await fleet.world.wait(8000);
    await expect(fleet.apply(web('v3'))).rejects.toThrow(/cannot be changed together; the agent of host c/);
    expect(fleet.revisions).toEqual([2, 2, 1]);
  }));

test('the replicas of a database restart before its primary, whichever host has that', () =>
  inFleet(
    undefined,
    async (fleet) => {
      const { roles } = (await fleet.world.status('a')).conditions.find(({ id }) => id === 'component/db')!;
      const { subject, host } = roles!.find(({ role }) => role === 'primary')!;
      const env = { VERSION: 'v2', REDIS_PASSWORD: '' };
      const steps = stepsOf(await fleet.apply({ ...fleet.usual, db: { ...fleet.usual.db, env } }));
      expect(steps).toEqual([
        expect.stringMatching(/done$/),
        expect.stringMatching(/done$/),
        `restart ${subject} on ${host}: done`,
      ]);
    },
    { workload: 'redis' },
  ));
