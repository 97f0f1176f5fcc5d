// Failovers and scaling spread a component, with production agents in virtual time.
import { expect, test } from 'vitest';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { HOSTS } from '../truth/world.js';

const layoutOf = ({ world }: VirtualFleet) =>
  HOSTS.map((host) => [1, 2, 3].filter((at) => world.machineOn(host).runs(`web-${at}`)));

test.each(['run', 'stop'])('with whenCutOff: %s, a failover avoids a sibling, and a new instance fills the gap', (whenCutOff) => {
  const onC = { driver: 'process', command: ['true'], cwd: '/', hosts: ['c', 'b'] };
  const components = (instances: number) => ({ ...web('v1', { whenCutOff, instances }), mail: onC, queue: onC });
  return inFleet(components(2), async (fleet) => {
    await fleet.world.apply({ kind: 'lose-hosts', hosts: ['a'] });
    await fleet.until(() => layoutOf(fleet).flat().length === 2);
    expect(layoutOf(fleet)).toEqual([[], [2], [1]]);
    await fleet.world.apply({ kind: 'start-hosts', hosts: ['a'] });
    await fleet.settled();
    expect((await fleet.apply(components(3))).rollout?.phase).toBe('applied');
    expect(layoutOf(fleet)).toEqual([[3], [2], [1]]);
  });
});

test('a new instance does not wait for a host that has stopped', () =>
  inFleet(web('v1'), async (fleet) => {
    await fleet.world.apply({ kind: 'stop-host', host: 'c' });
    await fleet.world.wait(3000);
    await fleet.apply(web('v1', { instances: 3 }));
    expect(layoutOf(fleet)).toEqual([[1, 3], [2], []]);
  }));
