// When the engine must not act, or has given up: it goes on observing, says why it does nothing, and recognises a mend by hand.

import type { SwitchState } from '@reknit/repair';
import { describe, expect, it } from 'vitest';
import { components } from '../support/components.js';
import { killAndSettle, only, restart, stepsOf, verdictsOf, whyNow } from '../support/incidents.js';
import { skills } from '../support/skills.js';
import { type Agent, healthyWorld, World } from '../support/world.js';

describe('what depends on something that is down', () => {
  it('is started once that is up, and not tried in vain before', async () => {
    const policy = (subject: string) => ({ group: subject, voters: undefined, dependsOn: subject === 'n2' ? ['n1'] : [] });
    const { world, agent } = await components({ actions: [], policy }, () => false);
    agent.engine.setMode({ subject: 'n1', mode: 'observe', by: 'the test' });
    const before = world.starts.length;
    world.kill('n1');
    world.kill('n2');
    await world.clock.advance(60_000);
    expect(world.starts.length).toBe(before);
    expect(whyNow(agent, 'n2')).toMatch(/it depends on n1, which is not up/);
    agent.engine.setMode({ subject: 'n1', mode: undefined, by: 'the test' });
    await world.clock.until(() => agent.stateOf('n2') === 'living');
    expect(world.starts.length).toBe(before + 2);
  });

  it('holds up nobody of its group while it waits', async () => {
    const policy = (subject: string) => ({
      group: subject === 'n1' ? 'db' : 'web',
      voters: undefined,
      dependsOn: subject === 'n2' ? ['db'] : [],
    });
    const { world, agent, ill } = await components({ actions: [], policy }, (_, by) => by === 'restart');
    agent.engine.setMode({ subject: 'n1', mode: 'observe', by: 'the test' });
    world.kill('n1');
    world.kill('n2');
    await world.clock.advance(30_000);
    ill.add('n3');
    await world.clock.advance(60_000);
    expect(agent.engine.incidents().find(({ subject }) => subject === 'n3')?.phase.kind).toBe('resolved');
  });

  it('is started where that runs on another host', async () => {
    const world = new World({
      isFleet: true,
      recordsElsewhere: true,
      skills: skills({
        actions: [],
        checks: ['identity', 'soak'],
        policy: (subject) => ({
          group: subject === 'n2' ? 'web' : 'db',
          voters: undefined,
          dependsOn: subject === 'n2' ? ['db'] : [],
          hosts: subject === 'n3' ? ['b', 'a'] : ['a', 'b'],
        }),
      }),
    });
    const agent = world.startAgent('a');
    await world.clock.advance(3000);
    world.startAgent('b');
    await world.clock.until(() => world.living('n3')?.host === 'b' && agent.stateOf('n2') === 'living');
    agent.engine.setMode({ subject: 'n1', mode: 'observe', by: 'the test' });
    world.kill('n1');
    world.kill('n2');
    await world.clock.advance(60_000);
    expect(agent.stateOf('n2')).toBe('living');
  });
});

describe('a pause', () => {
  it('lets the engine observe and plan, but not act; at its end it acts', async () => {
    const { world, agent } = await healthyWorld();
    agent.engine.pause({ forMs: 20_000, by: 'the test' });
    world.kill('n2');
    await world.clock.advance(10_000);
    expect(world.living('n2')).toBeUndefined();
    expect(only(agent.engine.incidents())).toMatchObject({ phase: { kind: 'planned' }, diagnosis: { verdict: 'crash' } });
    expect(whyNow(agent)).toContain('healing is paused by the test for another 10 s: only observing');
    expect(whyNow(agent, 'n2')).toContain('n2: down: healing is paused by the test');
    await world.clock.advance(12_000);
    await agent.settled();
    expect(only(agent.engine.incidents()).phase).toMatchObject({ kind: 'resolved', by: 'engine' });
  });

  it('keeps a hung process from being fenced, until it is resumed', async () => {
    const { world, agent } = await healthyWorld();
    agent.engine.pause({ subject: 'n2', forMs: 600_000, by: 'the test' });
    world.living('n2')!.silent = true;
    await world.clock.advance(20_000);
    expect(world.fenced).toEqual([]);
    expect(only(agent.engine.incidents()).phase.kind).toBe('planned');
    expect(agent.engine.resume({ subject: 'n2', by: 'the test' })).toEqual([]);
    await world.clock.until(() => world.fenced.length > 0);
    await agent.settled();
  });

  it('of one subject leaves the others to the engine', async () => {
    const { world, agent } = await healthyWorld();
    agent.engine.pause({ subject: 'n2', forMs: 600_000, by: 'the test' });
    for (const subject of ['n2', 'n3']) world.kill(subject);
    await world.clock.advance(5000);
    expect(world.living('n2')).toBeUndefined();
    expect(world.living('n3')).toBeDefined();
  });

  it('outlives the agent', async () => {
    const { world, agent: first } = await healthyWorld();
    first.engine.pause({ forMs: 20_000, by: 'the test' });
    first.kill();
    world.kill('n2');
    const agent = world.startAgent();
    await world.clock.advance(5000);
    expect(world.living('n2')).toBeUndefined();
    await world.clock.advance(20_000);
    await agent.settled();
  });

  it('recognises what was mended by hand meanwhile', async () => {
    const { world, agent } = await healthyWorld();
    agent.engine.pause({ forMs: 600_000, by: 'the test' });
    world.living('n2')!.silent = true;
    world.kill('n3');
    await world.clock.advance(5000);
    world.living('n2')!.silent = false;
    world.launch('n3', 'by hand');
    await world.clock.advance(3000);
    await agent.settled();
    expect(agent.engine.incidents().map(({ phase }) => phase)).toMatchObject([
      { kind: 'resolved', by: 'operator' },
      { kind: 'resolved', by: 'operator' },
    ]);
    expect(world.starts).toHaveLength(4);
  });
});

describe('the kill switch', () => {
  const thrown = async (state: SwitchState): Promise<{ world: World; agent: Agent; killSwitch: { state: SwitchState } }> => {
    const killSwitch: { state: SwitchState } = { state: 'absent' };
    const { world, agent } = await healthyWorld({ killSwitch });
    killSwitch.state = state;
    return { world, agent, killSwitch };
  };

  it('lets the engine only observe while it is there', async () => {
    const { world, agent, killSwitch } = await thrown('present');
    world.living('n1')!.silent = true;
    world.kill('n2');
    await world.clock.advance(20_000);
    expect(world.living('n2')).toBeUndefined();
    expect(world.fenced).toEqual([]);
    expect(verdictsOf(agent)).toEqual(['crash', 'hang']);
    expect(whyNow(agent)).toContain('only observing: the kill switch /agent/kill-switch is present');
    expect(agent.engine.why('n2').decisions.at(-1)?.text).toMatch(/is down and not started: the kill switch .* is present/);
    await expect(restart(world, agent, 'n3', true)).rejects.toThrow(/kill switch .* is present/);
    killSwitch.state = 'absent';
    await world.clock.advance(3000);
    await agent.settled();
  });

  it('that cannot be read leaves reflexes to its last known value, and nothing else', async () => {
    const { world, agent } = await thrown('unreadable');
    await killAndSettle(world, agent, 'n2');
    await expect(restart(world, agent, 'n3')).rejects.toThrow(/cannot be read/);
    expect(whyNow(agent)).toContain('cannot be read');
  });

  it('that could never be read is taken for thrown', async () => {
    const world = new World({ killSwitch: { state: 'unreadable' } });
    world.startAgent();
    await world.clock.advance(10_000);
    expect(world.starts).toEqual([]);
  });
});

describe('without a majority', () => {
  it('reflexes go on, and why says that only they do', async () => {
    const { world, agent } = await healthyWorld({ bootMs: 20_000 });
    for (const subject of ['n1', 'n2']) world.kill(subject);
    await world.clock.advance(10_000);
    expect(whyNow(agent)).toContain('only local restarts happen');
    await agent.settled();
    expect(whyNow(agent)).toMatch(/^all quiet/);
  });
});

describe('a restart that somebody asks for', () => {
  it('ends the process in order, starts and verifies it, and is recorded as what it is', async () => {
    const { world, agent } = await healthyWorld();
    const { bootId } = world.living('n2')!;
    const begun = await restart(world, agent, 'n2');
    expect(begun).toMatchObject({ request: { action: 'restart', by: 'the test' }, phase: { kind: 'recovering' } });
    await agent.settled();
    const incident = only(agent.engine.incidents());
    expect(incident.phase.kind).toBe('resolved');
    expect(incident.diagnosis).toBeUndefined();
    expect(stepsOf(incident)).toEqual(['stop succeeded', 'restart succeeded']);
    expect(world.living('n2')!.bootId).not.toBe(bootId);
    expect(world.exitMarks.get('n2')).toMatchObject({ bootId, reason: 'signal SIGTERM' });
  });

  it('is refused where it would cost the majority, unless it is forced', async () => {
    const { world, agent } = await healthyWorld();
    agent.engine.pause({ subject: 'n3', forMs: 600_000, by: 'the test' });
    world.kill('n3');
    await world.clock.advance(1000);
    await expect(restart(world, agent, 'n2')).rejects.toThrow(/no majority: n3 is not healthy/);
    await restart(world, agent, 'n2', true);
    await world.clock.until(() => world.starts.length === 4);
  });

  it('is refused while the members themselves have no majority, though the engine’s own records are at hand', async () => {
    const { world, agent } = await healthyWorld({ recordsElsewhere: true });
    // A moment ago: nobody has noticed.
    for (const subject of ['n1', 'n3']) world.living(subject)!.silent = true;
    await expect(restart(world, agent, 'n2')).rejects.toThrow(/could cost the majority: no quorum answers/);
  });

  it('is refused while the engine is at work on it', async () => {
    const { world, agent } = await healthyWorld();
    world.kill('n2');
    await world.clock.until(() => world.starts.length === 4 && agent.stateOf('n2') === 'living');
    await expect(restart(world, agent, 'n2', true)).rejects.toThrow(/under repair already/);
  });

  it('is carried out during a pause, which holds back the engine and not its operator', async () => {
    const { world, agent } = await healthyWorld();
    agent.engine.pause({ forMs: 600_000, by: 'the test' });
    await restart(world, agent, 'n2');
    await agent.settled();
    expect(only(agent.engine.incidents()).phase.kind).toBe('resolved');
    expect(world.starts).toHaveLength(4);
  });

  it('starts at once what waits for its next try', async () => {
    const { world, agent } = await healthyWorld({ failing: (subject, nth) => subject === 'n2' && nth > 0 && nth < 4 });
    world.kill('n2');
    await world.clock.until(() => world.starts.length === 6 && agent.stateOf('n2') === 'waiting');
    const at = world.clock.now();
    await restart(world, agent, 'n2');
    await world.clock.until(() => world.starts.length === 7);
    expect(world.clock.now() - at).toBeLessThan(10);
    await agent.settled();
    expect(only(agent.engine.incidents()).phase).toMatchObject({ kind: 'resolved', by: 'operator' });
  });

  it('that is stopped by force does not count as a crash, and one that cannot be stopped is told to a human', async () => {
    const { world, agent } = await healthyWorld();
    world.living('n2')!.unkillable = true;
    await restart(world, agent, 'n2');
    await world.clock.advance(30_000);
    expect(only(agent.engine.incidents()).phase).toMatchObject({ kind: 'escalated', reason: expect.stringContaining('stuck') });
    expect(world.starts).toHaveLength(3);
  });
});

describe('a subject at the end of its life', () => {
  async function retireN3(world: World, agent: Agent): Promise<void> {
    world.retired.set('n3', 'its member was removed');
    world.kill('n3');
    await world.clock.until(() => agent.stateOf('n3') === 'retired');
  }

  it('stays down, and its end is no incident: not over the agent’s own restart either', async () => {
    const { world, agent: first } = await healthyWorld();
    const starts = world.starts.length;
    await retireN3(world, first);
    expect(first.engine.incidents()).toEqual([]);
    const agent = first.restart();
    await world.clock.until(() => agent.stateOf('n3') === 'retired');
    await world.clock.advance(60_000);
    expect(world.starts).toHaveLength(starts);
    expect(agent.engine.incidents()).toEqual([]);
    expect(whyNow(agent, 'n3')).toContain('its member was removed');
  });

  it('is not reported as stopped while everything is stopped', async () => {
    const { world, agent } = await healthyWorld({ hasHealth: true });
    await retireN3(world, agent);
    void agent.engine.stopAll('ada');
    await world.clock.until(() => agent.stateOf('n1') === 'parked');
    expect(agent.engine.hostReport()?.subjects.map(({ subject }) => subject)).toEqual(['n1', 'n2']);
  });

  it('is not started by who asks for it, with the reason', async () => {
    const { world, agent } = await healthyWorld();
    await retireN3(world, agent);
    await expect(restart(world, agent, 'n3')).rejects.toThrow('n3 is not restarted: its member was removed');
  });

  it('comes back as somebody else, with data of its own, when that is asked for', async () => {
    const onEffect = (subject: string): void => void world.retired.delete(subject);
    const { world, agent } = await healthyWorld({ skills: skills({ actions: ['replace'], onEffect }) });
    await world.clock.advance(3000);
    await retireN3(world, agent);
    await agent.engine.mend('n3', { action: 'replace', by: 'Ada', force: false });
    await world.clock.until(() => agent.engine.incidents().some(({ phase }) => phase.kind === 'resolved'));
    expect([agent.stateOf('n3'), only(agent.engine.incidents()).request]).toEqual(['living', { action: 'replace', by: 'Ada' }]);
  });

  it('ends the repair that was under way', async () => {
    const { world, agent } = await healthyWorld();
    world.kill('n3');
    world.retired.set('n3', 'its member was removed');
    await world.clock.until(() => agent.stateOf('n3') === 'retired');
    expect(agent.engine.incidents().every(({ phase }) => phase.kind === 'expired')).toBe(true);
  });

  it('lives again once what ended it is gone', async () => {
    const { world, agent } = await healthyWorld();
    await retireN3(world, agent);
    world.retired.delete('n3');
    await world.clock.until(() => agent.stateOf('n3') === 'living');
  });
});
