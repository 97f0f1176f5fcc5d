// Ladders: what comes after what, when it is futile, and how an act that may have been done is never done twice.

import type { Action, Ladder } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { alarm } from '../../engine/test/support/canonical-facts.js';
import { components, resolved } from '../../engine/test/support/components.js';
import { only, stepsOf } from '../../engine/test/support/incidents.js';
import type { Skills } from '../../engine/test/support/skills.js';

/** n2 falls ill, and only `cure` makes it well. */
async function illUntil(cure: Action | 'never', actions: readonly Action[] = [], ladder?: Ladder, outcome?: Skills['outcome']) {
  const policy = ladder && { policy: () => ({ group: 'web', ladder }) };
  const all = await components({ actions, outcome, ...policy }, (_subject, by) => by === cure);
  all.ill.add('n2');
  return all;
}

describe('a subject that answers and is ill', () => {
  it('is suspected by its detectors, diagnosed, restarted, verified', async () => {
    const ill = await illUntil('restart');
    const incident = only(await resolved(ill));
    expect(incident).toMatchObject({ phase: { kind: 'resolved', by: 'engine' }, diagnosis: { verdict: 'unhealthy' } });
    expect(stepsOf(incident)).toEqual(['restart succeeded']);
    expect(incident.moments.onsetSource).toBe('signal');
    expect(ill.world.fenced).toEqual([]);
    expect(ill.world.collisions).toBe(0);
  });

  it('that is well again before anything was done is verified and left alone', async () => {
    const ill = await components({ actions: [] }, () => false);
    ill.agent.engine.setMode({ mode: 'observe', by: 'the test' });
    ill.ill.add('n2');
    await ill.world.clock.advance(2000);
    ill.ill.clear();
    const incident = only(await resolved(ill));
    expect(incident.phase).toMatchObject({ kind: 'resolved', by: 'itself' });
    expect(incident.runs).toEqual([]);
  });
});

describe('a rung that does not help', () => {
  it('leads to the next one', async () => {
    const ill = await illUntil('relocate', ['relocate']);
    const incident = only(await resolved(ill));
    expect(stepsOf(incident)).toEqual(['restart succeeded', 'relocate succeeded']);
    expect(incident.phase.kind).toBe('resolved');
    expect(ill.skills.effects).toEqual(['n2 relocate']);
  });

  it('that the driver cannot carry out is skipped, and the plan says so', async () => {
    const ill = await illUntil('never');
    await ill.world.clock.until(() => ill.agent.engine.incidents().some(({ phase }) => phase.kind === 'escalated'));
    const incident = only(ill.agent.engine.incidents());
    expect(incident.plan?.steps.map(({ action, skipped }) => [action, skipped === undefined])).toEqual([
      ['restart', true],
      ['relocate', false],
      ['page', true],
    ]);
    expect(stepsOf(incident)).toEqual(['restart succeeded']);
  });

  it.each([
    { offered: [], planned: ['restart', 'page'], effects: [] },
    { offered: ['throttle'], planned: ['throttle', 'restart', 'page'], effects: ['n2 throttle'] },
  ] as const)('is planned as throttle only if the driver offers that: $planned', async ({ offered, planned, effects }) => {
    const ill = await illUntil('restart', offered, [['throttle'], ['restart'], ['page']]);
    const incident = only(await resolved(ill));
    expect(incident.plan?.steps.map(({ action, rung }) => [rung, action])).toEqual([...planned.entries()]);
    expect(ill.skills.effects).toEqual(effects);
  });

  it('as the last but one asks a human, once; and when it is mended by hand, that is recognised and verified', async () => {
    const ill = await illUntil('never');
    await ill.world.clock.advance(60_000);
    expect(only(ill.agent.engine.incidents()).phase.kind).toBe('escalated');
    ill.ill.clear();
    await ill.world.clock.advance(2000);
    expect(only(ill.agent.engine.incidents()).phase).toMatchObject({ kind: 'resolved', by: 'operator' });
  });
});

describe('what ends again and again', () => {
  it('is looked at again each time: a graver cause that shows by then is acted upon, not restarted through the whole budget', async () => {
    let rebuilt = false;
    let starts = 0;
    const rot = { ...alarm('rot', 'its log is damaged below what is durable'), at: Number.POSITIVE_INFINITY };
    const all = await components(
      {
        actions: ['rebuild'],
        signals: (subject) => (subject === 'n2' && starts >= 2 && !rebuilt ? [rot] : []),
        onEffect: () => {
          rebuilt = true;
        },
      },
      () => false,
      { failing: (subject, nth) => subject === 'n2' && nth > 0 && !rebuilt },
    );
    all.world.onStart = () => void starts++;
    all.world.kill('n2');
    const [incident] = await resolved(all);
    expect(incident).toMatchObject({ phase: { kind: 'resolved' }, diagnosis: { verdict: 'corruption' } });
    expect(incident?.runs.filter(({ action }) => action === 'restart').length).toBeLessThanOrEqual(3);
    expect(incident?.runs.at(-1)).toMatchObject({ action: 'rebuild', outcome: 'succeeded' });
  });
});

describe('an act of the driver', () => {
  const ladder = [['compact'], ['relocate'], ['page']] as const;

  it.each([
    ['retry', ['compact failed', 'compact failed', 'compact failed', 'relocate succeeded']],
    ['not-here', ['compact failed', 'relocate succeeded']],
    ['nowhere', ['compact failed']],
  ] as const)('that answers %s is followed by what that means', async (kind, expected) => {
    const outcome = (action: Action) => (action === 'compact' ? kind : 'done');
    const ill = await illUntil('relocate', ['compact', 'relocate'], [...ladder, ['restart']], outcome);
    await ill.world.clock.until(() =>
      ill.agent.engine.incidents().some(({ phase }) => phase.kind === 'resolved' || phase.kind === 'escalated'),
    );
    expect(stepsOf(only(ill.agent.engine.incidents()))).toEqual(expected);
  });

  it('whose outcome nobody knows is asked for again with the same order, and takes effect once', async () => {
    const ill = await illUntil('compact', ['compact'], [['compact'], ['restart'], ['page']], () => 'unknown');
    only(await resolved(ill));
    expect(ill.skills.effects).toEqual(['n2 compact']);
    expect(ill.skills.orders).toHaveLength(2);
    expect(ill.skills.orders[1]?.order).toEqual(ill.skills.orders[0]?.order);
  });

  it('that comes after somebody else’s is asked for again as often as it takes, and nothing of the ladder is spent', async () => {
    const ill = await illUntil('compact', ['compact'], [['compact'], ['page']], (_action, nth) => (nth < 12 ? 'busy' : 'done'));
    expect(only(await resolved(ill)).phase.kind).toBe('resolved');
    expect(ill.skills.orders).toHaveLength(13);
  });

  it('that reaches further than its machine is not begun without a quorum', async () => {
    const ill = await illUntil('never', ['relocate'], [['relocate'], ['restart'], ['page']]);
    ill.world.cutOff.add('test');
    const first = () => ill.agent.engine.incidents()[0]?.runs[0];
    await ill.world.clock.until(() => first()?.outcome !== undefined);
    expect(first()).toMatchObject({ action: 'relocate', outcome: 'failed', detail: expect.stringContaining('quorum') });
    expect(ill.skills.orders).toEqual([]);
  });

  it('waits for a controller that is not yet elected', async () => {
    const ill = await illUntil('relocate', ['relocate'], [['relocate'], ['page']]);
    ill.world.cutOff.add('test');
    await ill.world.clock.until(() => ill.agent.engine.incidents().some(({ phase }) => phase.kind === 'planned'));
    await ill.world.clock.advance(5000);
    expect(ill.skills.orders).toEqual([]);
    ill.world.cutOff.delete('test');
    const [incident] = await resolved(ill);
    expect(incident?.runs[0]).toMatchObject({ action: 'relocate', outcome: 'succeeded' });
  });

  it('names the controller’s epoch, the life that it is about, and when it is over', async () => {
    const ill = await illUntil('relocate', ['relocate'], [['relocate'], ['restart'], ['page']]);
    const { identity } = ill.world.living('n2')!;
    const incident = only(await resolved(ill));
    const epoch = ill.agent.engine.status().controller?.epoch;
    expect(epoch).toBeGreaterThan(0);
    expect(ill.skills.orders[0]?.order).toMatchObject({ incident: incident.id, step: 0, attempt: 1, epoch, process: identity });
  });
});
