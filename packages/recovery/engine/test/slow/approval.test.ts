// How much the engine may do, and what waits for a human's word: modes, plans that need an approval, and what is refused.

import type { Incident } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { type Components, components, PASSIVE } from '../support/components.js';
import { answered, killAndSettle, only, verdictsOf } from '../support/incidents.js';

/** Of the plan that waits, as whoever answers has seen it. */
function seen(incident: Incident): string {
  expect(incident.phase.kind).toBe('awaiting-approval');
  return 'fingerprint' in incident.phase ? incident.phase.fingerprint : '';
}

async function waiting(
  options: { readonly approvalMs?: number } = {},
): Promise<Components & { readonly id: string; readonly fingerprint: string }> {
  const all = await components(PASSIVE, (_subject, by) => by === 'restart', { settings: options });
  all.ill.add('n2');
  await all.world.clock.until(() => all.agent.engine.incidents().some(({ phase }) => phase.kind === 'awaiting-approval'));
  const incident = only(all.agent.engine.incidents());
  return { ...all, id: incident.id, fingerprint: seen(incident) };
}

describe('a passive component', () => {
  it('is not touched: its plan says what would be done, what it may cost, and until when it is good', async () => {
    const { world, agent, id } = await waiting();
    await world.clock.advance(60_000);
    const incident = only(agent.engine.incidents());
    expect(incident.plan).toMatchObject({
      blastRadius: 'n2 only',
      steps: [{ action: 'restart' }, { action: 'relocate' }, { action: 'page' }],
    });
    expect(incident.phase).toMatchObject({ kind: 'awaiting-approval', fingerprint: expect.stringMatching(/^[0-9a-f]{8}$/) });
    expect(incident.runs).toEqual([]);
    expect(agent.engine.why('n2').now.join('\n')).toContain(`waits for an approval, reknit approve ${id}`);
  });

  it('is mended once its plan is approved, and the record says by whom', async () => {
    const { world, agent, id, fingerprint } = await waiting();
    await answered(world, agent.engine.approve(id, { by: 'Ada', fingerprint }));
    await agent.settled();
    expect(only(agent.engine.incidents())).toMatchObject({ phase: { kind: 'resolved', by: 'engine' }, approval: { by: 'Ada' } });
  });

  it('that is dead stays down until its plan is approved', async () => {
    const { world, agent } = await components(PASSIVE, () => false);
    world.kill('n3');
    await world.clock.advance(30_000);
    expect(world.living('n3')).toBeUndefined();
    const incident = only(agent.engine.incidents());
    await answered(world, agent.engine.approve(incident.id, { by: 'Ada', fingerprint: seen(incident) }));
    await agent.settled();
    expect(only(agent.engine.incidents()).phase.kind).toBe('resolved');
  });

  it('that is dead stays down for want of an approval, whatever held it back before', async () => {
    const { world, agent } = await components(PASSIVE, () => false);
    agent.engine.setMode({ subject: 'n2', mode: { kind: 'maintenance', until: world.clock.wall() + 20_000 }, by: 'Ada' });
    agent.engine.setMode({ subject: 'n3', mode: 'observe', by: 'Ada' });
    world.kill('n2');
    world.kill('n3');
    await world.clock.advance(30_000);
    agent.engine.setMode({ subject: 'n3', mode: 'passive', by: 'Ada' });
    await world.clock.advance(10_000);
    expect([world.living('n2'), world.living('n3')]).toEqual([undefined, undefined]);
    expect(agent.engine.incidents().map(({ phase }) => phase.kind)).toEqual(['awaiting-approval', 'awaiting-approval']);
  });

  it('whose plan is approved is mended by the next agent, too', async () => {
    const { world, agent, id, fingerprint } = await waiting();
    await answered(world, agent.engine.approve(id, { by: 'Ada', fingerprint }));
    const next = agent.restart();
    await next.settled();
    expect(next.engine.incident(id)?.phase.kind).toBe('resolved');
  });

  it('that is rejected is left alone, and a mend by hand is recognised', async () => {
    const { world, agent, ill, id } = await waiting();
    agent.engine.reject(id, { by: 'Ada' }, 'it is busy');
    await world.clock.advance(60_000);
    expect(only(agent.engine.incidents()).phase).toMatchObject({ kind: 'rejected', by: 'Ada', reason: 'it is busy' });
    ill.clear();
    await world.clock.advance(3000);
    expect(only(agent.engine.incidents()).phase).toMatchObject({ kind: 'resolved', by: 'operator' });
  });
});

describe('an approval is refused', () => {
  it('when it does not say which plan was seen: that which stands is told, and nothing is done', async () => {
    const { world, agent, id, fingerprint } = await waiting();
    await expect(answered(world, agent.engine.approve(id, { by: 'Ada' }))).rejects.toThrow(
      new RegExp(`restart n2.*reknit approve ${id} --plan ${fingerprint}`),
    );
    await world.clock.advance(20_000);
    expect(only(agent.engine.incidents())).toMatchObject({ phase: { kind: 'awaiting-approval' }, runs: [] });
  });

  it('when it names an incident that is over, though the next one of the same component waits for the same', async () => {
    const { world, agent, ill, id, fingerprint } = await waiting();
    ill.clear();
    await world.clock.until(() => agent.engine.incident(id)?.phase.kind === 'resolved');
    ill.add('n2');
    const next = (): Incident | undefined =>
      agent.engine.incidents().find((each) => each.id !== id && each.phase.kind === 'awaiting-approval');
    await world.clock.until(() => next() !== undefined);
    expect(seen(next()!)).toBe(fingerprint);
    const answering = { by: 'Ada', fingerprint };
    await expect(answered(world, agent.engine.approve(id, answering))).rejects.toThrow(`incident ${id} is over`);
    expect(() => agent.engine.reject(id, answering, 'it is busy')).toThrow(`incident ${id} is over`);
    expect(next()?.approval).toBeUndefined();
  });

  it('when it is about another plan than the one that stands', async () => {
    const { world, agent, id } = await waiting();
    await expect(answered(world, agent.engine.approve(id, { by: 'Ada', fingerprint: '00000000' }))).rejects.toThrow(
      /the plan has changed/,
    );
  });

  it('when the state has changed, with what has changed', async () => {
    const { world, agent, id, fingerprint } = await waiting();
    world.living('n2')!.silent = true;
    await expect(answered(world, agent.engine.approve(id, { by: 'Ada', fingerprint }))).rejects.toThrow(
      /the diagnosis was unhealthy, and is .*its state was running, and is stopped/,
    );
  });

  it('when it comes too late; the plan is then made anew, from what is seen now', async () => {
    const { world, agent, id } = await waiting({ approvalMs: 5000 });
    const first = only(agent.engine.incidents()).phase;
    agent.engine.setMode({ mode: { kind: 'maintenance', until: world.clock.wall() + 20_000 }, by: 'the test' });
    await world.clock.advance(10_000);
    await expect(answered(world, agent.engine.approve(id, { by: 'Ada' }))).rejects.toThrow(/too late/);
    await world.clock.advance(20_000);
    const { phase } = only(agent.engine.incidents());
    expect(phase).toMatchObject({ kind: 'awaiting-approval' });
    expect(phase.at).toBeGreaterThan(first.at);
  });

  it('when nothing waits for one', async () => {
    const { world, agent } = await components({ actions: [] }, (_subject, by) => by === 'restart');
    await killAndSettle(world, agent, 'n2');
    const { id } = only(agent.engine.incidents());
    await expect(answered(world, agent.engine.approve(id, { by: 'Ada' }))).rejects.toThrow(/n2 has no plan that waits/);
    await expect(async () => agent.engine.approve('n9-xyz', { by: 'Ada' })).rejects.toThrow(/no incident n9-xyz/);
  });
});

describe('the mode', () => {
  it('observe says what is seen and would be done, and does nothing', async () => {
    const { world, agent, ill } = await components({ actions: [] }, () => false);
    agent.engine.setMode({ mode: 'observe', by: 'Ada' });
    ill.add('n1');
    world.kill('n2');
    await world.clock.advance(30_000);
    expect(world.living('n2')).toBeUndefined();
    expect(world.starts).toHaveLength(3);
    expect(verdictsOf(agent)).toEqual(['crash', 'unhealthy']);
    expect(agent.engine.why('n1').now).toEqual([
      'everything is in mode observe, set by Ada',
      expect.stringMatching(/^n1: down, not acted on: mode observe \(set for everything by Ada\): only observing/),
    ]);
    agent.engine.setMode({ mode: undefined, by: 'Ada' });
    await world.clock.advance(5000);
    expect(world.living('n2')).toBeDefined();
  });

  it('of one component leaves the others to the engine, and outlives the agent', async () => {
    const { world, agent } = await components({ actions: [] }, () => false);
    agent.engine.setMode({ subject: 'n2', mode: 'observe', by: 'Ada' });
    const next = agent.restart();
    await world.clock.advance(3000);
    for (const subject of ['n2', 'n3']) world.kill(subject);
    await world.clock.advance(5000);
    expect([world.living('n2') === undefined, world.living('n3') === undefined]).toEqual([true, false]);
    expect(next.engine.status().modes).toEqual([{ subject: 'n2', mode: 'observe', by: 'Ada' }]);
  });

  it('maintenance has an end, after which the engine acts', async () => {
    const { world, agent, ill } = await components({ actions: [] }, (_subject, by) => by === 'restart');
    agent.engine.setMode({ mode: { kind: 'maintenance', until: world.clock.wall() + 20_000 }, by: 'Ada' });
    ill.add('n2');
    await world.clock.advance(15_000);
    expect(only(agent.engine.incidents()).runs).toEqual([]);
    await world.clock.advance(20_000);
    expect(only(agent.engine.incidents()).phase.kind).toBe('resolved');
  });
});
