// A majority that is gone for good: seen, waited for, and given up only by a human's word, which is bound to what it costs.

import type { Foresight, Incident } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { answered } from '../support/incidents.js';
import { bearKilledAgents, startNextAgent } from '../support/killed-rejections.js';
import { type Skills, skills } from '../support/skills.js';
import { type Agent, healthyWorld, World } from '../support/world.js';

bearKilledAgents();

interface Loss {
  readonly world: World;
  readonly agent: Agent;
  readonly skills: Skills;
  /** What n1 says of the loss. */
  said: Foresight;
}

const POSSIBLE: Foresight = {
  kind: 'possible',
  blastRadius: 'n1 goes on as the only voter',
  expectedLoss: 'what only n2 and n3 held after entry 7',
  grounds: 'state-7',
};

/** n2 and n3 cannot start any more, and are down. */
async function lose(endsAfterMs = 0): Promise<Loss> {
  const lost = new Set<string>();
  const all = skills({
    actions: ['unsafe-recover'],
    checks: ['identity', 'probe', 'canary', 'soak'],
    foresee: () => loss.said,
    outcome: () => 'unknown',
    onEffect: (subject) => {
      // The member takes the order and ends; alone it is a majority.
      world.majority = 1;
      if (endsAfterMs === 0) return world.kill(subject);
      world.living(subject)!.silent = true;
      world.clock.after(endsAfterMs, () => world.kill(subject));
    },
  });
  const world = new World({ skills: all, failing: (subject) => lost.has(subject), settings: { patienceMs: 2000 } });
  const loss: Loss = { world, agent: await world.healthy(), skills: all, said: POSSIBLE };
  await world.clock.advance(3000);
  for (const subject of ['n2', 'n3']) lost.add(subject);
  for (const subject of ['n2', 'n3']) world.kill(subject);
  return loss;
}

const ofSurvivor = ({ engine }: Agent): Incident | undefined => engine.incidents().findLast(({ subject }) => subject === 'n1');

async function waiting(endsAfterMs?: number): Promise<Loss & { readonly id: string }> {
  const loss = await lose(endsAfterMs);
  await loss.world.clock.until(() => ofSurvivor(loss.agent)?.phase.kind === 'awaiting-approval');
  return Object.assign(loss, { id: ofSurvivor(loss.agent)!.id });
}

/** The engine looks once more before it takes an approval. */
async function approve({ world }: Loss, agent: Agent, id: string): Promise<Incident> {
  const { phase } = agent.engine.incident(id)!;
  const asked = agent.engine.approve(id, { by: 'Ada', ...('fingerprint' in phase ? { fingerprint: phase.fingerprint } : {}) });
  return answered(world, asked);
}

describe('a majority that is lost', () => {
  it('is waited for first; then a plan says what may be lost, and nothing is done by itself, however long', async () => {
    const loss = await waiting();
    const { moments, plan, runs } = ofSurvivor(loss.agent)!;
    expect(runs).toMatchObject([{ action: 'wait', outcome: 'failed' }]);
    expect(plan).toMatchObject({ expectedLoss: POSSIBLE.expectedLoss, blastRadius: POSSIBLE.blastRadius, grounds: 'state-7' });
    expect(moments.detected! - moments.onset).toBeGreaterThanOrEqual(10_000);
    await loss.world.clock.advance(300_000);
    expect(ofSurvivor(loss.agent)?.phase.kind).toBe('awaiting-approval');
    expect(loss.skills.orders).toEqual([]);
  });

  it('is given up by an approval: the survivor serves alone, and the incident is resolved as what it was', async () => {
    const loss = await waiting();
    await approve(loss, loss.agent, loss.id);
    await loss.world.clock.until(() => ofSurvivor(loss.agent)?.phase.kind === 'resolved');
    expect(ofSurvivor(loss.agent)).toMatchObject({ diagnosis: { verdict: 'quorum-lost' }, approval: { by: 'Ada' } });
    expect(loss.skills.effects).toEqual(['n1 unsafe-recover']);
    expect(new Set(loss.skills.orders.map(({ order }) => order.grounds))).toEqual(new Set(['state-7']));
    expect(loss.world.starts.filter(({ subject }) => subject === 'n1')).toHaveLength(2);
  });

  it('is given up as what it was, though the survivor is silent for a while before it ends as ordered', async () => {
    const loss = await waiting(3000);
    await approve(loss, loss.agent, loss.id);
    await loss.world.clock.until(() => ofSurvivor(loss.agent)?.phase.kind === 'resolved');
    expect(ofSurvivor(loss.agent)?.diagnosis?.verdict).toBe('quorum-lost');
    expect(loss.world.fenced).toEqual([]);
  });

  it('is not given up by an approval of another loss than the one that stands now', async () => {
    const loss = await waiting();
    loss.said = { ...POSSIBLE, grounds: 'state-8' };
    await expect(approve(loss, loss.agent, loss.id)).rejects.toThrow(/the expected effect of the plan of .* has changed/);
    await loss.world.clock.advance(20_000);
    expect(loss.skills.orders).toEqual([]);
    await approve(loss, loss.agent, loss.id);
    await loss.world.clock.until(() => ofSurvivor(loss.agent)?.phase.kind === 'resolved');
    expect(loss.skills.orders[0]?.order.grounds).toBe('state-8');
  });

  it('is not offered to be given up where something milder may help, and why says so', async () => {
    const loss = await lose();
    loss.said = { kind: 'refused', reason: 'n2 lives and holds its data' };
    await loss.world.clock.advance(200_000);
    expect(ofSurvivor(loss.agent)?.phase.kind).toBe('recovering');
    expect(loss.agent.engine.why('n1').now.join('\n')).toContain('not offered: n2 lives and holds its data');
    loss.said = POSSIBLE;
    await loss.world.clock.until(() => ofSurvivor(loss.agent)?.phase.kind === 'awaiting-approval');
  });

  /** The next one had to find out anew, took the wait for a success, and went to and fro between a proof and the question. */
  it('is asked about once, though the agent dies while it waits for the others', async () => {
    const { world, agent } = await lose();
    await world.clock.until(() => ofSurvivor(agent)?.phase.kind === 'recovering');
    const next = agent.restart();
    await world.clock.until(() => ofSurvivor(next)?.phase.kind === 'awaiting-approval');
    await world.clock.advance(30_000);
    const asked = ofSurvivor(next)!.history.filter(({ phase }) => phase === 'awaiting-approval');
    expect(asked).toHaveLength(1);
  });

  it('by planned stops is no loss', async () => {
    const { world, agent } = await healthyWorld();
    for (const subject of ['n2', 'n3']) void agent.engine.plannedStop(subject, 600_000, 'Ada');
    await world.clock.advance(300_000);
    expect(agent.engine.incidents()).toEqual([]);
  });

  it('is no accusation by an agent that stood still itself', async () => {
    const { world, agent } = await healthyWorld();
    for (let pause = 0; pause < 5; pause++) {
      world.clock.stall(20_000);
      await world.clock.advance(3000);
    }
    expect(agent.engine.incidents()).toEqual([]);
  });

  it('is given up once, though the agent dies before any single effect after the approval', async () => {
    const last = await diesAt(Number.POSITIVE_INFINITY);
    expect(last).toBeGreaterThan(3);
    for (let death = 1; death <= last; death++) await diesAt(death);
  });
});

/** @returns effects until it was resolved */
async function diesAt(death: number): Promise<number> {
  const loss = await waiting();
  const { world } = loss;
  await approve(loss, loss.agent, loss.id).catch(() => undefined);
  world.effects = 0;
  world.killAtEffect = death;
  const isOver = (): boolean => ofSurvivor(world.agent!)?.phase.kind === 'resolved';
  await world.clock.until(() => !world.agent!.alive || isOver());
  const effects = world.effects;
  while (!world.agent!.alive) {
    world.killAtEffect = Number.POSITIVE_INFINITY;
    startNextAgent(world);
    await world.clock.until(isOver);
  }
  const where = `death before effect ${death}`;
  expect(loss.skills.effects, where).toEqual(['n1 unsafe-recover']);
  expect(ofSurvivor(world.agent!)?.diagnosis?.verdict, where).toBe('quorum-lost');
  expect(world.collisions, where).toBe(0);
  return effects;
}
