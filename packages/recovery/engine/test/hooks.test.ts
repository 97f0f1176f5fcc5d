// Declared commands, reloads and restart rules, as the engine carries them out.

import type { Hook, Policy } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { components, resolved } from './support/components.js';
import { stepsOf } from './support/incidents.js';
import { bearKilledAgents } from './support/killed-rejections.js';
import { type Skills, skills } from './support/skills.js';
import { World } from './support/world.js';

bearKilledAgents();

const ADA = { by: 'Ada', force: false };

/** Only n2 declares something. @param cure what makes it well when it is ill */
async function declared(policy: Partial<Policy>, more: Partial<Skills> = {}, cure = 'restart') {
  const broken = new Set<Hook>();
  const all = await components(
    {
      actions: ['run', 'reload'],
      policy: (subject) => ({ group: subject, voters: undefined, ...(subject === 'n2' ? policy : {}) }),
      hook: (_subject, hook) => !broken.has(hook),
      ...more,
    },
    (_subject, by) => by === cure,
    { recordsElsewhere: true },
  );
  all.skills.effects.length = 0;
  return { ...all, broken, engine: all.agent.engine };
}

const startsOf = (world: World, subject = 'n2'): number => world.starts.filter((start) => start.subject === subject).length;
const exit = (world: World, code: number, subject = 'n2'): void => world.end(world.living(subject)!.identity.pid, { code });

describe('hooks', () => {
  it('run in order around a crash', async () => {
    const all = await declared({ hooks: ['before-start', 'after-stop', 'on-incident'] });
    all.world.onStart = (subject) => void all.skills.effects.push(`${subject} start`);
    all.world.kill('n2');
    await resolved(all);
    expect(all.skills.effects).toEqual(['n2 after-stop', 'n2 on-incident', 'n2 before-start', 'n2 start']);
  });

  it('before a start that fail are failed starts: backed off, paged, and over once they succeed', async () => {
    const { world, engine, broken, skills: done } = await declared({ hooks: ['before-start'] });
    broken.add('before-start');
    world.kill('n2');
    await world.clock.advance(600_000);
    expect(engine.incidents()).toMatchObject([{ phase: { kind: 'escalated' } }]);
    expect(engine.why('n2').decisions.at(-1)?.text).toContain('its before-start command failed: exit code 1');
    expect(done.effects.length).toBeLessThan(30);
    expect(startsOf(world)).toBe(1);
    broken.clear();
    await world.clock.until(() => engine.incidents()[0]?.phase.kind === 'resolved', 70_000);
  });

  it('do not run during a pause', async () => {
    const { world, engine, skills: done } = await declared({ hooks: ['before-start', 'after-stop', 'on-incident'] });
    engine.pause({ forMs: 60_000, by: 'Ada' });
    world.kill('n2');
    await world.clock.advance(10_000);
    expect(done.effects).toEqual([]);
  });

  it('after a stop have run when the stop of everything is over', async () => {
    const hooks: Hook[] = [];
    const { world, engine } = await declared({ hooks: ['after-stop'] }, { hook: (_subject, hook) => hooks.push(hook) > 0 });
    const seen = engine.stopAll('Ada').then(() => [...hooks]);
    await world.clock.advance(100);
    expect(await seen).toEqual(['after-stop']);
  });
});

describe('a check that fails', () => {
  it('refuses an ordered restart and a reload, and leaves the process alone', async () => {
    const { world, engine, broken } = await declared({ hooks: ['check'] });
    broken.add('check');
    const orders = Promise.allSettled([engine.restart('n2', ADA), engine.mend('n2', { action: 'reload', ...ADA })]);
    await world.clock.advance(1000);
    const refused = { reason: { message: expect.stringContaining('its check command failed: exit code 1') } };
    expect(await orders).toMatchObject([refused, refused]);
    expect([startsOf(world), engine.incidents()]).toEqual([1, []]);
  });

  it('keeps the engine from restarting an ill process: a human is paged', async () => {
    const { world, engine, broken, ill, skills: done } = await declared({ hooks: ['check'] });
    broken.add('check');
    ill.add('n2');
    await world.clock.advance(60_000);
    expect(engine.incidents()).toMatchObject([
      { phase: { kind: 'escalated', reason: expect.stringContaining('check command') } },
    ]);
    expect([startsOf(world), done.effects]).toEqual([1, ['n2 check']]);
  });

  it('does not keep a process that is dead or stopped from being started again', async () => {
    const all = await declared({ hooks: ['check'] });
    all.broken.add('check');
    all.world.living('n2')!.silent = true;
    await resolved(all);
    expect([startsOf(all.world), all.skills.effects]).toEqual([2, []]);
  });
});

describe('a process that could not be started again', () => {
  const unstartable = () => declared({}, { whyNotStartable: () => 'its env file is not there' });

  it('is not stopped for an ordered restart, unless that is forced', async () => {
    const { world, engine } = await unstartable();
    await expect(engine.restart('n2', ADA)).rejects.toThrow(/left running.*its env file is not there/);
    expect([world.living('n2') !== undefined, engine.incidents()]).toEqual([true, []]);
    await engine.restart('n2', { ...ADA, force: true });
    await world.clock.until(() => startsOf(world) === 2);
  });

  it('is not stopped for being ill: a human is paged', async () => {
    const { world, engine, ill } = await unstartable();
    ill.add('n2');
    await world.clock.advance(60_000);
    expect(engine.incidents()).toMatchObject([{ phase: { kind: 'escalated', reason: expect.stringContaining('env file') } }]);
    expect(startsOf(world)).toBe(1);
  });

  it('is ended all the same if it is silent', async () => {
    const all = await unstartable();
    all.world.living('n2')!.silent = true;
    await resolved(all);
    expect(startsOf(all.world)).toBe(2);
  });
});

it.each<[string, Partial<Policy>, string[]]>([
  ['the ladder of its fault class', {}, []],
  ['a declared ladder', { ladder: [['restart'], ['relocate'], ['page']] }, ['n2 relocate']],
])('whether an action that is not offered by default is taken by %s', async (_name, policy, effects) => {
  const {
    world,
    ill,
    skills: done,
  } = await declared({ notByDefault: ['relocate'], ...policy }, { actions: ['relocate'] }, 'relocate');
  ill.add('n2');
  await world.clock.advance(120_000);
  expect(done.effects).toEqual(effects);
});

describe('a rung that runs a command', () => {
  it('names which one, and hands it the incident', async () => {
    const all = await declared({ ladder: [['run'], ['run', 'restart'], ['page']] });
    all.ill.add('n2');
    const [incident] = await resolved(all);
    expect(all.skills.orders.map(({ order }) => [order.command, JSON.parse(order.input!).id])).toEqual([
      [0, incident!.id],
      [1, incident!.id],
    ]);
  });

  it('may stand between a stop and a start', async () => {
    const all = await declared({ ladder: [['stop', 'run', 'restart'], ['page']] }, {}, 'run');
    all.ill.add('n2');
    const [incident] = await resolved(all);
    expect(stepsOf(incident!)).toEqual(['stop succeeded', 'run succeeded', 'restart succeeded']);
  });
});

describe('a reload', () => {
  it('that is not declared is refused in favour of a restart', async () => {
    const { engine } = await declared({}, { actions: [] });
    await expect(engine.mend('n2', { action: 'reload', ...ADA })).rejects.toThrow('reknit restart n2');
  });

  it('is ordered once and verified, and ends no process', async () => {
    const all = await declared({});
    void all.engine.mend('n2', { action: 'reload', ...ADA });
    expect(await resolved(all)).toMatchObject([{ request: { action: 'reload' }, phase: { kind: 'resolved' } }]);
    expect([startsOf(all.world), all.skills.orders.length]).toEqual([1, 1]);
  });

  it('that the process does not survive is followed by a start', async () => {
    const all = await declared({}, { onEffect: (subject) => all.world.kill(subject) });
    void all.engine.mend('n2', { action: 'reload', ...ADA });
    await resolved(all);
    expect(startsOf(all.world)).toBe(2);
  });
});

describe('the restart rule', () => {
  it('on-failure leaves an exit with code 0 alone, under the next agent too, until an operator restarts it', async () => {
    const { world, agent } = await declared({ restart: 'on-failure' });
    exit(world, 0);
    await world.clock.advance(10_000);
    const next = agent.restart();
    await world.clock.advance(10_000);
    expect([next.stateOf('n2'), startsOf(world), next.engine.incidents()]).toEqual(['finished', 1, []]);
    await next.engine.restart('n2', ADA);
    await next.settled();
    expect(startsOf(world)).toBe(2);
  });

  it('on-failure restarts after another code', async () => {
    const all = await declared({ restart: 'on-failure' });
    exit(all.world, 3);
    expect(await resolved(all)).toHaveLength(1);
  });

  it('never pages for a failure, and leaves it down', async () => {
    const { world, engine, agent } = await declared({ restart: 'never' });
    exit(world, 3);
    await world.clock.advance(600_000);
    expect(engine.incidents()).toMatchObject([
      { phase: { kind: 'escalated', reason: expect.stringContaining('restart: never') } },
    ]);
    expect([agent.stateOf('n2'), startsOf(world)]).toEqual(['halted', 1]);
  });
});

/** n2 is a one-shot job, and n3 depends on it. */
function startJob() {
  const policies: Record<string, Partial<Policy>> = { n2: { oneShot: true }, n3: { dependsOn: ['n2'] } };
  const policy = (subject: string) => ({ group: subject, voters: undefined, ...policies[subject] });
  const world = new World({ recordsElsewhere: true, skills: skills({ actions: [], checks: ['identity', 'soak'], policy }) });
  return { world, agent: world.startAgent() };
}

it('a one-shot job is retried until it succeeds, and its dependants start only then', async () => {
  const { world, agent } = startJob();
  await world.clock.advance(10_000);
  exit(world, 1);
  await world.clock.advance(10_000);
  expect([startsOf(world), startsOf(world, 'n3')]).toEqual([2, 0]);
  exit(world, 0);
  await world.clock.until(() => agent.stateOf('n3') === 'living', 5000);
  expect(agent.stateOf('n2')).toBe('finished');
  expect(agent.engine.incidents()).toMatchObject([{ subject: 'n2', phase: { kind: 'resolved' } }]);
});

describe('a one-shot job that has finished, and is run again', () => {
  async function runAgain(order: { readonly holdsDependants?: boolean } = {}) {
    const { world, agent } = startJob();
    await world.clock.advance(1000);
    exit(world, 0);
    await world.clock.until(() => agent.stateOf('n3') === 'living', 5000);
    await agent.engine.restart('n2', { ...ADA, ...order });
    await world.clock.advance(1000);
    return { world, agent };
  }

  it('keeps no dependant down while it runs', async () => {
    const { world } = await runAgain();
    world.kill('n3');
    await world.clock.until(() => startsOf(world, 'n3') === 2, 5000);
  });

  it('is not retried if it fails, and keeps no dependant down, also under the next agents', async () => {
    let { world, agent } = await runAgain();
    exit(world, 1);
    for (let kills = 1; kills <= 3; kills++) {
      await world.clock.advance(200_000);
      world.kill('n3');
      await world.clock.until(() => startsOf(world, 'n3') === 1 + kills, 5000);
      expect([startsOf(world), agent.stateOf('n2')]).toEqual([2, 'halted']);
      agent = agent.restart();
    }
  });

  it('is waited for and retried like a first run, if the order says so', async () => {
    const { world } = await runAgain({ holdsDependants: true });
    exit(world, 1);
    world.kill('n3');
    await world.clock.advance(10_000);
    expect([startsOf(world), startsOf(world, 'n3')]).toEqual([3, 1]);
  });

  it('is waited for again after everything was stopped', async () => {
    const { world, agent } = await runAgain();
    exit(world, 1);
    void agent.engine.stopAll('Ada');
    await world.clock.advance(5000);
    agent.restart();
    await world.clock.advance(10_000);
    expect([startsOf(world), startsOf(world, 'n3')]).toEqual([3, 1]);
  });
});
