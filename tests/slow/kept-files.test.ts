// Planned changes leave an instance with its files, with the production agents in virtual time. `web-1` and `web-2` begin on a and b.
import { applyFile } from '@reknit/operations/apply';
import { drainHost, outlookOfStop, rebalance } from '@reknit/operations/moves';
import { expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';

const BY = { by: 'operator' };
const LOCAL = { files: 'local', instances: 1 };
const REASON = /web has {2}files: local/;

const hostsOf = ({ hosts, world }: VirtualFleet): readonly string[] =>
  hosts.filter((host) => world.machineOn(host).runs('web-1'));

test('a drain leaves it with its files, and moves it once they are declared as shared', () =>
  inFleet(web('1', LOCAL), async (fleet) => {
    const drain = () => fleet.world.runOn('c', () => drainHost('a', BY));
    expect(await drain()).toMatchObject({ ok: false, steps: [{ state: 'failed', detail: expect.stringMatching(REASON) }] });
    await fleet.world.wait(20_000);
    expect(hostsOf(fleet)).toEqual(['a']);
    await fleet.apply(web('1', { ...LOCAL, files: 'shared' }));
    await fleet.settled();
    expect(await drain()).toMatchObject({ ok: true });
    expect(hostsOf(fleet)).toEqual(['b']);
  }));

test('the stop of its host is announced as an outage, hands nothing over, and is paged', () =>
  inFleet(web('1', LOCAL), async (fleet) => {
    const { world } = fleet;
    const outages = await world.runOn('a', () => outlookOfStop(world.pathOf('a'), { handsOver: true }));
    expect(outages).toMatchObject([{ name: 'web', text: expect.stringMatching(REASON) }]);
    await world.apply({ kind: 'stop-host', host: 'a' });
    await world.wait(60_000);
    expect(await world.runOn('c', () => drainHost('a', BY))).toMatchObject({ ok: false });
    expect(hostsOf(fleet)).toEqual([]);
    expect(world.pages().map(({ text }) => text)).toContainEqual(expect.stringMatching(REASON));
    await world.apply({ kind: 'start-hosts', hosts: ['a'] });
    await fleet.until(() => hostsOf(fleet).length > 0);
    expect(hostsOf(fleet)).toEqual(['a']);
  }));

test('more hosts and a rebalance move no instance, and its host cannot be taken out', () =>
  inFleet(web('1', { files: 'local', hosts: ['b'] }), async (fleet) => {
    await fleet.apply(web('1', { files: 'local' }));
    await fleet.settled();
    expect(await fleet.world.runOn('c', () => rebalance(BY))).toMatchObject({ steps: [] });
    await expect(fleet.apply(web('1', { files: 'local', hosts: ['a', 'c'] }))).rejects.toThrow(REASON);
    expect(fleet.world.machineOn('b').serving).toHaveLength(2);
  }));

test('a singleton without files stays where it runs when it gets more hosts, although the others learn of that first', () => {
  const singleton = { instances: 1, whenCutOff: 'stop', files: 'disposable' };
  return inFleet(web('1', { ...singleton, hosts: ['b'] }), async (fleet) => {
    await fleet.world.runOn('a', () => applyFile(fleet.write('next.yaml', web('1', singleton)), BY));
    await fleet.world.wait(20_000);
    expect(hostsOf(fleet)).toEqual(['b']);
    await fleet.apply(web('1', singleton));
    await fleet.settled();
    expect(hostsOf(fleet)).toEqual(['b']);
  });
});

test('a drain moves an instance with data in its memory only after an operator has stopped it', () =>
  inFleet(web('1', { instances: 1, state: 'volatile' }), async (fleet) => {
    const drain = () => fleet.world.runOn('c', () => drainHost('a', BY));
    expect(await drain()).toMatchObject({ ok: false, steps: [{ detail: expect.stringContaining('reknit stop web-1') }] });
    expect(hostsOf(fleet)).toEqual(['a']);
    await fleet.world.command('a', { name: 'stop', component: 'web' });
    expect(await drain()).toMatchObject({ ok: true });
  }));

test('a host that has had it earlier does not take it back when it is among its hosts again', () =>
  inFleet(web('1', { ...LOCAL, hosts: ['a'] }), async (fleet) => {
    for (const fields of [{ files: 'shared', hosts: ['c'] }, { hosts: ['c'] }, {}]) {
      await fleet.apply(web('1', { ...LOCAL, ...fields }));
      await fleet.settled();
      expect(hostsOf(fleet)).toEqual(['c']);
      await fleet.world.wait(3000);
    }
    expect(fleet.log.filter((line) => line.includes('it is to run on c') && line.includes('stopping pid'))).toEqual([]);
  }));
