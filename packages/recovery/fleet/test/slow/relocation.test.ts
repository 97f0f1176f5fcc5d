// Instances that may run on several hosts: on one at a time, whichever host, agent or controller is lost, cut off or slow.
import { describe, expect, it } from 'vitest';
import { failing } from '../../../engine/test/support/components.js';
import { controllerOf, fleet, HOSTS, hostsOf, stored } from '../../../engine/test/support/fleet.js';
import { answered, stepsOf } from '../../../engine/test/support/incidents.js';
import { bearKilledAgents } from '../../../engine/test/support/killed-rejections.js';

bearKilledAgents();

describe('an instance that may run on several hosts', () => {
  it('runs on one of them, each on its own', async () => {
    const { world, agents } = await fleet();
    expect(world.subjects.map((subject) => hostsOf(world, subject))).toEqual([['a'], ['b'], ['c']]);
    expect(agents.get('a')!.stateOf('n2')).toBe('elsewhere');
    expect(stored(world)).toEqual([]);
    expect(world.collisions).toBe(0);
  });

  it('appears on another host when its own is lost, and is verified there', async () => {
    const { world, agents } = await fleet();
    world.loseHost(agents.get('a')!);
    await world.clock.until(() => stored(world).some(({ phase }) => phase.kind === 'resolved'));
    const [incident] = stored(world);
    expect(hostsOf(world, 'n1')).toHaveLength(1);
    expect(hostsOf(world, 'n1')).not.toEqual(['a']);
    expect(incident).toMatchObject({
      subject: 'n1',
      owner: `agent of ${hostsOf(world, 'n1')[0]}`,
      cause: { evidence: expect.stringContaining('its host a is gone') },
      runs: [{ action: 'relocate', outcome: 'succeeded' }],
    });
    expect(incident!.readings.length).toBeGreaterThan(0);
    expect(world.collisions).toBe(0);
  });

  it('is not started on its new host before the incident that it was moved for has been read there', async () => {
    const { world, agents } = await fleet();
    world.loseHost(agents.get('a')!);
    await world.clock.until(() => stored(world).length > 0);
    const read = world.store.get.bind(world.store);
    world.store.get = (key) => {
      if (key.includes('reknit/incidents/')) throw new Error('no answer in time');
      return read(key);
    };
    await world.clock.advance(6000);
    expect(hostsOf(world, 'n1')).toEqual([]);
    world.store.get = read;
    await world.clock.until(() => stored(world)[0]?.phase.kind === 'resolved', 10_000);
    expect(hostsOf(world, 'n1')).toHaveLength(1);
  });

  it('is ended on a host that is cut off, before another host begins it; and not when the host is back', async () => {
    const { world } = await fleet();
    world.cutOff.add('a');
    await world.clock.until(() => hostsOf(world, 'n1').length === 0);
    await world.clock.until(() => hostsOf(world, 'n1').length === 1, 30_000);
    expect(hostsOf(world, 'n1')).not.toEqual(['a']);
    world.cutOff.clear();
    await world.clock.advance(60_000);
    expect(hostsOf(world, 'n1')).toHaveLength(1);
    expect(hostsOf(world, 'n1')).not.toEqual(['a']);
    expect(world.collisions).toBe(0);
  });

  it('is ended by the fencing watchdog when its agent is dead and it lives on', async () => {
    const { world, agents } = await fleet();
    agents.get('a')!.kill();
    await world.clock.advance(5000);
    expect(hostsOf(world, 'n1')).toEqual(['a']);
    await world.clock.until(() => stored(world).some(({ phase }) => phase.kind === 'resolved'));
    expect(hostsOf(world, 'n1')).toHaveLength(1);
    expect(world.collisions).toBe(0);
  });

  it('stays where it is when its agent comes back in time, or has left in order', async () => {
    const { world, agents } = await fleet();
    const pid = world.living('n1')!.identity.pid;
    agents.get('a')!.kill();
    await world.clock.advance(5000);
    const next = world.startAgent('a');
    await world.clock.advance(30_000);
    await answered(world, next.engine.stop(), 2000);
    next.kill();
    await world.clock.advance(60_000);
    expect(world.living('n1')).toMatchObject({ host: 'a', identity: { pid } });
    expect(stored(world)).toEqual([]);
  });

  it('goes on while the whole store is gone, where it was declared so; otherwise it ends, and comes back with the store', async () => {
    for (const whenCutOff of ['run', 'stop'] as const) {
      const { world } = await fleet({ whenCutOff });
      for (const host of HOSTS) world.cutOff.add(host);
      await world.clock.advance(60_000);
      expect(world.processes.size).toBe(whenCutOff === 'run' ? 3 : 0);
      world.cutOff.clear();
      await world.clock.advance(60_000);
      expect(world.processes.size).toBe(3);
      expect(world.collisions).toBe(0);
    }
  });

  it('is started by one attempt once a quorum answers, where it ended before its new agent had one', async () => {
    const { world, agents } = await fleet();
    world.cutOff.add('a');
    const next = agents.get('a')!.restart();
    await world.clock.until(() => hostsOf(world, 'n1').length === 0);
    await world.clock.advance(500);
    world.cutOff.clear();
    await world.clock.until(() => next.engine.incidents().some(({ phase }) => phase.kind === 'resolved'));
    expect(world.starts.filter(({ subject }) => subject === 'n1')).toHaveLength(2);
    expect(hostsOf(world, 'n1')).toEqual(['a']);
  });

  it('is mended where it runs, whatever runs elsewhere', async () => {
    const ill = new Set<string>();
    const { world, agents } = await fleet({}, { signals: (subject) => (ill.has(subject) ? [failing(world.clock.wall())] : []) });
    world.onStart = (subject) => void ill.delete(subject);
    expect(agents.get('a')!.engine.why().now).toEqual([expect.stringMatching(/^all quiet for .*: n1 running and answering$/)]);
    ill.add('n1');
    await world.clock.until(() => stored(world).some(({ phase }) => phase.kind === 'resolved'));
    expect(hostsOf(world, 'n1')).toEqual(['a']);
  });

  it('moves when its ladder says so, and the incident goes with it', async () => {
    const { world, agents } = await fleet(
      { ladder: [['restart'], ['relocate'], ['page']], budget: { repairs: 2, withinMs: 600_000 } },
      { failing: (subject, nth, host) => subject === 'n1' && host === 'a' && nth > 0 },
    );
    world.kill('n1');
    await world.clock.until(() => stored(world).some(({ phase }) => phase.kind === 'resolved'));
    const [incident] = stored(world);
    expect(stored(world)).toHaveLength(1);
    expect(stepsOf(incident!)).toContain('relocate succeeded');
    expect(incident!.owner).not.toBe('agent of a');
    expect(agents.get('a')!.stateOf('n1')).toBe('elsewhere');
    expect(agents.get('a')!.engine.status().open).toEqual([]);
    expect(world.collisions).toBe(0);
  });
});

describe('an instance that is in no hurry to move', () => {
  it('is waited for as long as was declared', async () => {
    const { world, agents } = await fleet({ moveAfterMs: 60_000 });
    world.loseHost(agents.get('a')!);
    await world.clock.advance(70_000);
    expect(hostsOf(world, 'n1')).toEqual([]);
    await world.clock.advance(10_000);
    expect(hostsOf(world, 'n1')).toHaveLength(1);
  });

  it('is not taken from a host whose agent is dead, while it proves to others that it lives', async () => {
    const { world, agents } = await fleet({ whenCutOff: 'run' }, { checks: ['identity', 'canary', 'soak'] });
    agents.get('a')!.kill();
    await world.clock.advance(60_000);
    expect(hostsOf(world, 'n1')).toEqual(['a']);
    world.loseHost(agents.get('a')!);
    await world.clock.advance(20_000);
    expect(hostsOf(world, 'n1')).toHaveLength(1);
    expect(world.options.skills!.effects).toEqual(['n1 settle']);
  });
});

describe('what cannot be replaced at its address', () => {
  it('runs on another host before a human is asked', async () => {
    const { world, agents } = await fleet({}, { replace: 'not-here' });
    await agents.get('a')!.engine.mend('n1', { action: 'replace', by: 'the test', force: false });
    await world.clock.until(() => stored(world).some(({ phase }) => phase.kind === 'resolved'));
    expect(stepsOf(stored(world)[0]!)).toEqual(['replace failed', 'relocate succeeded']);
    expect(hostsOf(world, 'n1')).not.toEqual(['a']);
    expect(world.options.skills!.effects).toEqual(['n1 settle']);
  });
});

describe('what has no spare', () => {
  it.each([
    ['once', 1, 'resolved'],
    ['again and again', 50, 'escalated'],
  ])('is restarted if it crashes %s after an ordered move', async (_, crashes, end) => {
    const { world, agents } = await fleet({}, { actions: [] });
    const { id } = await agents.get('a')!.engine.mend('n1', { action: 'replace', by: 'the test', force: false });
    const incident = () => stored(world).find((each) => each.id === id);
    await world.clock.until(() => incident()?.phase.kind === 'verifying');
    for (let left = crashes; left > 0 && incident().phase.kind !== 'escalated'; left--) {
      await world.clock.until(() => world.living('n1') !== undefined);
      world.end(world.living('n1').identity.pid, { code: 1 });
      await world.clock.advance(500);
    }
    await world.clock.until(() => ['resolved', 'escalated'].includes(incident().phase.kind));
    expect([incident().phase.kind, ...stepsOf(incident()).slice(0, 2)]).toEqual([end, 'relocate succeeded', 'restart succeeded']);
  });

  it('runs on another host when an operator has it replaced', async () => {
    const { world, agents } = await fleet({}, { actions: [] });
    await agents.get('a')!.engine.mend('n1', { action: 'replace', by: 'the test', force: false });
    await world.clock.until(() => stored(world).some(({ phase }) => phase.kind === 'resolved'));
    expect(stepsOf(stored(world)[0]!)).toEqual(['relocate succeeded']);
    expect(hostsOf(world, 'n1')).toHaveLength(1);
    expect(hostsOf(world, 'n1')).not.toEqual(['a']);
  });
});

describe('a host that is declared no more', () => {
  it('gives up what it had, once nothing of it lives there', async () => {
    let hosts: readonly string[] | undefined;
    const { world, agents } = await fleet(() => (hosts === undefined ? {} : { hosts }));
    hosts = ['b', 'c'];
    for (const host of ['b', 'c']) agents.set(host, agents.get(host)!.restart());
    await world.clock.advance(30_000);
    expect(hostsOf(world, 'n1')).toEqual(['a']);
    await answered(world, agents.get('a')!.engine.stopAll('the test'), 100);
    await answered(world, agents.get('a')!.engine.stop(), 100);
    agents.get('a')!.kill();
    await world.clock.until(() => hostsOf(world, 'n1').length === 1);
    expect(hostsOf(world, 'n1')).not.toEqual(['a']);
    expect(world.collisions).toBe(0);
  });
});

describe('the order to another host', () => {
  it.each(['its ladder', 'the loss of its host'] as const)(
    'for %s is finished whichever agent dies before whichever of its effects, and takes effect once',
    async (why) => {
      const mortals = why === 'its ladder' ? HOSTS : HOSTS.slice(1);
      let deaths = 0;
      for (const mortal of mortals)
        for (let death = 1; ; death++) {
          const { world, agents } = await fleet(
            { ladder: [['relocate'], ['page']] },
            { failing: (subject, nth, host) => subject === 'n1' && host === 'a' && nth > 0 },
          );
          world.counted = agents.get(mortal)!;
          world.effects = 0;
          world.killAtEffect = death;
          if (why === 'its ladder') world.kill('n1');
          else world.loseHost(agents.get('a')!);
          await world.clock.advance(why === 'its ladder' ? 8000 : 22_000);
          world.killAtEffect = Number.POSITIVE_INFINITY;
          const hasDied = !agents.get(mortal)!.alive;
          if (hasDied) world.startAgent(mortal);
          await world.clock.advance(45_000);
          const { collisions } = world;
          expect({ mortal, death, runs: hostsOf(world, 'n1').length, collisions }).toEqual({
            mortal,
            death,
            runs: 1,
            collisions: 0,
          });
          expect(stored(world).filter(({ phase }) => !['resolved', 'expired'].includes(phase.kind))).toEqual([]);
          if (!hasDied) break;
          deaths++;
        }
      // Of the agent that gives it up, the one that takes it, and the controller.
      expect(deaths).toBeGreaterThan(20);
    },
  );

  it('is not taken from a controller that is deposed, nor when it has expired', async () => {
    const given = await fleet();
    const { world, agents } = given;
    const controller = controllerOf(given);
    const patient = HOSTS.find((host) => host !== controller.name)!;
    const subject = world.subjects[HOSTS.indexOf(patient)]!;
    world.loseHost(agents.get(patient)!);
    const key = `_system/reknit/placement/places/${subject}`;
    await world.clock.until(() => world.store.get(key)!.value.includes('"ordered"'));
    const { epoch } = controller.engine.status().controller!;
    await answered(world, controller.engine.stop(), 5);
    controller.kill();
    await world.clock.advance(60_000);
    const taken = world.transactions.filter(
      ({ transaction, committed }) =>
        committed && transaction.writes.some(({ key: each }) => each.endsWith(subject)) && transaction.when.length === 3,
    );
    expect(taken).toHaveLength(1);
    expect(taken[0]!.transaction.when[1]!.createRevision).not.toBe(epoch);
    expect(hostsOf(world, subject)).toHaveLength(1);
  });
});
