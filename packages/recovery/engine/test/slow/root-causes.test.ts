// What the engine does with a root cause: which repair it chooses, what it never delays, and what the pages say.

import type { Policy, RootCause } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { nextCommand } from '../../../model/src/advice.js';
import { failing } from '../support/components.js';
import { ALL, DISK, LEAK, SLOW, site } from '../support/examined-programs.js';
import { fleet, hostsOf, stored } from '../support/fleet.js';

const ONE_PROGRAM = () => ({ group: 'web' });

it('an incident follows the faults of a deployment as they are corrected one by one', async () => {
  const { fail, pass, world } = await site({ restartCures: false });
  const variable = (name) => ({ ...DISK, name: 'missing-variable', location: 'deployment', values: { name } });
  const file = { ...DISK, name: 'missing-file', location: 'deployment', confidence: 'likely' };
  for (const cause of [variable('A'), variable('B'), file]) {
    fail('n1', cause);
    await pass(20);
    expect(world.agent.engine.incidents().filter(({ subject }) => subject === 'n1')).toMatchObject([{ rootCause: cause }]);
  }
});

describe('an examination that runs out of time', () => {
  it('does not count as the end of a known cause', async () => {
    const { fail, pass, late, restarted, conditionOf } = await site();
    fail('n1', DISK);
    await pass(30);
    late.add('n1');
    await pass(60);
    expect(conditionOf('n1')?.rootCause).toEqual(DISK);
    expect(restarted()).toEqual([]);
  });

  it('is repeated for a program that has exited and stays down', async () => {
    const { crash, pass, late, causes, conditionOf } = await site({ policy: () => ({ restart: 'never' }) });
    causes.set('n1', DISK);
    late.add('n1');
    crash();
    await pass(8);
    expect(conditionOf('n1')?.rootCause).toBeUndefined();
    late.clear();
    await pass(15);
    expect(conditionOf('n1')?.rootCause).toEqual(DISK);
  });
});

describe('a confirmed cause that would keep the next process from starting', () => {
  it('gets one page and no restart, each time that it comes', async () => {
    const { fail, pass, restarted, pages, ill, causes } = await site();
    for (const _ of [1, 2]) {
      fail('n1', DISK);
      await pass(400);
      causes.clear();
      await pass(8);
      ill.clear();
      await pass(30);
      expect(pages.splice(0)).toMatchObject([
        { rootCause: DISK, text: expect.stringContaining('the disk of /srv is full (confirmed)') },
        { resolved: true },
      ]);
    }
    expect(restarted()).toEqual([]);
  });

  it('is paged although other instances serve', async () => {
    const { fail, pass, pages, agent } = await site({ policy: ONE_PROGRAM });
    fail('n1', DISK);
    await pass(20);
    expect(pages).toMatchObject([{ subject: 'n1', rootCause: DISK }]);
    expect(agent.engine.why('n1').now.join()).not.toContain('reknit why');
  });

  it('is followed by a restart if the program stays ill without it', async () => {
    const { fail, pass, restarted, causes } = await site();
    fail('n1', DISK);
    await pass(60);
    causes.clear();
    await pass(25);
    expect(restarted()).toEqual(['n1']);
  });

  it('withholds the restart for 15 minutes at most', async () => {
    const { fail, pass, restarted } = await site();
    fail('n1', DISK);
    await pass(890);
    expect(restarted()).toEqual([]);
    await pass(20);
    expect(restarted()).toEqual(['n1']);
  });

  it('holds for the next agent too, but not for an operator', async () => {
    const { fail, pass, restarted, agent } = await site();
    fail('n1', DISK);
    await pass(30);
    const next = agent.restart();
    await pass(60);
    expect(restarted()).toEqual([]);
    await Promise.all([next.engine.restart('n1', { by: 'test', force: false }), pass(5)]);
    expect(restarted()).toEqual(['n1']);
  });

  it.each([
    ['host', ['relocate']],
    ['dependency', []],
  ] as const)('in the %s leads to %j for an instance that may move', async (location, actions) => {
    let isIll = (_subject: string): boolean => false;
    const { world } = await fleet(
      {},
      {
        signals: (subject) => (isIll(subject) ? [failing(world.clock.wall())] : []),
        examine: async () => ({ at: 0, unavailable: [], history: [], rootCause: { ...DISK, location } }),
      },
    );
    isIll = (subject) => subject === 'n1' && hostsOf(world, subject).includes('a');
    await world.clock.advance(30_000);
    expect(stored(world).flatMap(({ runs }) => runs.map(({ action }) => action))).toEqual(actions);
    expect(hostsOf(world, 'n1')).toEqual([location === 'host' ? expect.stringMatching(/[bc]/) : 'a']);
  });

  it('does not protect a process that hangs', async () => {
    const { world, pass, restarted, causes } = await site();
    causes.set('n1', DISK);
    world.living('n1')!.silence = { since: world.clock.now(), how: 'idle' };
    await pass(15);
    expect(restarted()).toEqual(['n1']);
  });
});

it.each<[string, RootCause | undefined, Options]>([
  ['the cause is inside it', LEAK, {}],
  ['only its log names an outside cause', { ...DISK, confidence: 'likely' }, {}],
  ['its declared ladder says so', DISK, { policy: () => ({ ladder: [['restart'], ['page']] }) }],
  ['the cause is unknown', undefined, {}],
  ['the examination hangs', undefined, { examinationMs: 3_600_000 }],
])('a program is examined and then restarted if %s', async (_, cause, options) => {
  const { fail, pass, restarted, agent } = await site(options);
  fail('n1', cause);
  await pass(8);
  expect(restarted()).toEqual(['n1']);
  expect(agent.engine.incidents().map(({ rootCause }) => rootCause)).toEqual([cause]);
});

it('neither the start after a crash nor the fence of a stopped process waits for the examination', async () => {
  const { world, crash, pass, restarted, causes, agent } = await site({ examinationMs: 2500, policy: () => ({ soakMs: 3000 }) });
  causes.set('n1', DISK);
  crash();
  await pass(0.05);
  expect(restarted()).toEqual(['n1']);
  await pass(5);
  expect(agent.engine.incidents()).toMatchObject([{ rootCause: DISK, examination: { samples: [{ descriptors: 7 }] } }]);
  world.living('n2')!.silent = true;
  await pass(1);
  expect(restarted()).toEqual(['n1', 'n2']);
});

it('a kill is no longer the cause once the next process exits by itself', async () => {
  const { world, crash, pass, causes, agent } = await site({ policy: () => ({ soakMs: 30_000 }) });
  const named = () => agent.engine.incidents().map(({ rootCause }) => rootCause?.name);
  causes.set('n1', { ...LEAK, name: 'signalled' });
  crash();
  await pass(2);
  expect(named()).toEqual(['signalled']);
  causes.clear();
  world.end(world.living('n1')!.identity.pid, { code: 3 });
  await pass(2);
  expect(named()).toEqual([undefined]);
});

it.each(['new-error', 'not-listening'])('a kill is no longer the cause once the next process fails with %s', async (name) => {
  const { crash, fail, pass, causes, agent } = await site({ restartCures: false });
  fail('n1', { ...LEAK, name: 'signalled', confidence: 'likely' });
  crash();
  await pass(0.5);
  expect(agent.engine.incidents()).toMatchObject([{ rootCause: { name: 'signalled' } }]);
  causes.set('n1', { ...LEAK, name, confidence: 'likely' });
  await pass(20);
  expect(agent.engine.incidents()).toMatchObject([{ rootCause: { name } }]);
});

it('a cause that is found after the page follows it, once', async () => {
  const { fail, pass, pages, causes } = await site({ restartCures: false });
  fail('n1');
  await pass(40);
  causes.set('n1', DISK);
  await pass(120);
  expect(pages.map(({ rootCause }) => rootCause)).toEqual([undefined, DISK]);
  expect(pages[1]?.incident).toBe(pages[0]?.incident);
});

it('the callers of a slow dependency are left running, point to it, and share one page', async () => {
  const { fail, pass, pages, restarted, conditionOf } = await site({
    policy: (name) => ({ dependsOn: name === 'n3' ? [] : ['n3'] }),
  });
  fail('n1', SLOW);
  await pass(3);
  fail('n2', SLOW);
  await pass(400);
  expect(restarted()).toEqual([]);
  expect(ALL.map(conditionOf)).toMatchObject([{ causedBy: 'component/n3' }, { causedBy: 'component/n3' }, { state: 'degraded' }]);
  expect(pages).toMatchObject([{ rootCause: SLOW, text: expect.stringContaining('n2 is down') }]);
});

describe('of instances that all fail alike', () => {
  it('one is restarted as a trial, and the others follow', async () => {
    const { fail, pass, restarted, conditionOf } = await site({ policy: ONE_PROGRAM });
    for (const _ of [1, 2]) {
      for (const subject of ALL) fail(subject);
      await pass(20);
      expect(conditionOf('web')?.state).toBe('ok');
      await pass(60);
    }
    expect(restarted().sort()).toEqual([...ALL, ...ALL].sort());
  });

  it('none is restarted while they still serve, and all once they do not', async () => {
    const { world, skills, fail, pass, restarted } = await site({ policy: ONE_PROGRAM });
    const { signals } = skills;
    const logged = { kind: 'log', name: 'errors', line: 'pool is low', count: 9, alarming: true };
    Object.assign(skills, { signals: () => [{ ...logged, at: world.clock.wall() }] });
    await pass(20);
    expect(restarted()).toEqual([]);
    Object.assign(skills, { signals });
    for (const subject of ALL) fail(subject);
    await pass(20);
    expect(restarted().sort()).toEqual(ALL);
  });

  it.each([2, 3])('only one of %i is restarted if that does not help', async (count) => {
    const instances = ALL.slice(0, count);
    const { fail, pass, restarted } = await site({
      policy: (name) => (instances.includes(name) ? ONE_PROGRAM() : {}),
      restartCures: false,
    });
    for (const subject of instances) fail(subject);
    await pass(400);
    expect(new Set(restarted()).size).toBe(1);
  });

  it.each<[string, Partial<Policy>, RootCause | undefined]>([
    ['they vote', { voters: true }, undefined],
    ['their data are in memory', { state: 'volatile' }, undefined],
    ['their disk is full', {}, DISK],
  ])('none is restarted if %s', async (_, policy, cause) => {
    const { fail, pass, restarted } = await site({ policy: () => ({ group: 'web', ...policy }) });
    for (const subject of ALL) fail(subject, cause);
    await pass(200);
    expect(restarted()).toEqual([]);
  });
});

it('of programs that fail together for different causes, the one that a restart cures is restarted', async () => {
  const { fail, pass, restarted, agent } = await site();
  fail('n1', DISK);
  fail('n2', DISK);
  await pass(2);
  fail('n3', LEAK);
  await pass(5);
  expect(agent.engine.incidents().at(-1)).toMatchObject({ subject: 'n3', diagnosis: { verdict: 'correlated' } });
  expect(restarted()).toEqual(['n3']);
});

it('repairs that only wait leave their slots to the dependency that they wait for', async () => {
  const { agent, fail, pass, restarted } = await site({ policy: (name) => ({ dependsOn: name === 'n3' ? [] : ['n3'] }) });
  agent.engine.pause({ subject: 'n3', forMs: 45_000, by: 'test' });
  fail('n3');
  await pass(35);
  fail('n1');
  fail('n2');
  await pass(5);
  expect(agent.engine.incidents().flatMap(({ runs }) => runs.map(({ action }) => action))).toEqual(['wait', 'wait']);
  await pass(10);
  expect(restarted()).toEqual(['n3']);
});

it.each([
  [1, 'degraded', [{ text: expect.stringContaining('it has crashed 5 times') }, { resolved: true }]],
  [0, 'ok', []],
])('a program that exits with code %i after each soak is %s', async (code, state, expected) => {
  const { crash, pass, pages, conditionOf } = await site();
  for (let count = 0; count < 11; count++) {
    crash(code);
    await pass(5);
  }
  expect(conditionOf('n1')?.state).toBe(state);
  await pass(90);
  expect(pages).toMatchObject(expected);
});

it('a program that keeps exiting with code 0 after a stack trace is paged', async () => {
  const { crash, pass, pages } = await site({ hidesCrash: true, examinationMs: 100 });
  for (let count = 0; count < 5; count++) {
    crash(0);
    await pass(5);
  }
  expect(pages).toMatchObject([{ text: expect.stringContaining('it has crashed 5 times') }]);
});

it.each([
  [true, [{ code: 'page.doubtful-finish', subject: 'n1' }]],
  [false, []],
])('a program that finishes is paged only after a stack trace (%s), and is not started again', async (hidesCrash, expected) => {
  const { agent, crash, pass, pages } = await site({ hidesCrash, policy: () => ({ restart: 'on-failure' }) });
  crash(0);
  await pass(30);
  expect(pages).toMatchObject(expected);
  expect(agent.engine.incidents()).toEqual([]);
});

it('a notice, and an examination on demand, change nothing', async () => {
  const { agent, notices, causes, pass, pages, conditionOf } = await site();
  notices.push({ subject: 'n1', kind: 'memory-growth', since: 0, summary: 'it grows', evidence: [], nextStep: 'find the leak' });
  causes.set('n1', LEAK);
  const [examined] = await Promise.all([agent.engine.examine('n1'), pass(400)]);
  expect(examined).toMatchObject([{ subject: 'n1', rootCause: LEAK }]);
  expect(agent.engine.why('n1').notices).toEqual(notices);
  expect([conditionOf('n1')?.state, pages, agent.engine.incidents()]).toEqual(['ok', [], []]);
});

it('the times of an incident count from the first failed probe', async () => {
  const { world, skills, ill, fail, pass, agent } = await site();
  const since = world.clock.wall();
  Object.assign(skills, { signals: (subject: string) => (ill.has(subject) ? [{ ...failing(world.clock.wall()), since }] : []) });
  await pass(7);
  fail('n1');
  await pass(5);
  expect(agent.engine.incidents()[0]?.times.mttr).toBeGreaterThan(7000);
});

describe('a failure that is traced along learnt calls', () => {
  const callees = { n1: 'n2', n2: 'n3', n3: 'n1' };

  it('gets one page with the chain, however late another link fails, each time that it comes', async () => {
    const { fail, pass, pages, ill, causes, restarted, conditionOf } = await site({
      callees: { n1: 'n2', n2: 'n3' },
      restartCures: false,
    });
    await pass(10);
    expect(conditionOf('n1')?.calls).toEqual(['n2']);
    for (const _ of [1, 2]) {
      causes.set('n3', DISK);
      fail('n1');
      await pass(30);
      fail('n2');
      await pass(60);
      expect(pages).toMatchObject([{ text: expect.stringMatching(/n3: the disk of \/srv is full.*\nchain +n1 → n2 → n3/s) }]);
      causes.clear();
      ill.clear();
      await pass(60);
      expect(pages.splice(0)).toMatchObject([{}, { resolved: true }]);
    }
    expect(restarted()).not.toContain('n3');
  });

  it.each([
    [true, 'disk-full'],
    [false, undefined],
  ])('after examinations that are partial (%s) and find nothing has the cause %s', async (isPartial, name) => {
    const { fail, pass, causes, conditionOf } = await site({ callees, isPartial, restartCures: false });
    causes.set('n2', DISK);
    fail('n1');
    await pass(15);
    causes.clear();
    await pass(30);
    expect(conditionOf('n1')?.rootCause?.name).toBe(name);
  });

  it('is not paged again for another guess about the same root, unless that lasts', async () => {
    const { fail, pass, causes, pages } = await site({ callees: { n1: 'n2' }, restartCures: false });
    const guess = (name: string): RootCause => ({ ...DISK, name, summary: name, confidence: 'likely' });
    await pass(10);
    causes.set('n2', guess('busy-loop'));
    fail('n1');
    await pass(30);
    causes.set('n2', guess('cpu-starved'));
    await pass(12);
    expect(pages.map(({ rootCause }) => rootCause?.name)).toEqual(['busy-loop']);
    await pass(30);
    expect(pages.slice(1)).toMatchObject([{ isCorrection: true, rootCause: { name: 'cpu-starved' } }]);
  });

  it('says on its page that the examination did not finish', async () => {
    const { fail, pass, pages, conditionOf } = await site({ stuck: 'n1', restartCures: false });
    fail('n1');
    await pass(30);
    expect(conditionOf('n1')?.facts).toMatchObject([{ kind: 'unchecked' }]);
    expect(pages[0]?.text).toContain('could not examine it');
  });

  it('does not say that its own host did not answer if a callee is examined too late', async () => {
    const { fail, pass, conditionOf } = await site({ callees, stuck: 'n2', restartCures: false });
    await pass(10);
    for (const subject of ['n1', 'n2']) fail(subject);
    await pass(30);
    const told = JSON.stringify(conditionOf('n1')?.rootCause);
    expect(told).toContain('its examination did not finish');
    expect(told).not.toContain('did not answer');
  });

  async function courseOf(options: Options) {
    const { fail, pass, pages, agent } = await site({ ...options, restartCures: false });
    await pass(10);
    for (const subject of ALL) fail(subject);
    await pass(60);
    const incidents = agent.engine.incidents();
    const repairs = ALL.map((name) => incidents.find(({ subject }) => subject === name)?.moments.firstAction);
    return { pagedAt: pages[0]!.at, repairs };
  }

  it('is first paged as without them, and repaired at most 3 s later, if the calls form a circle', async () => {
    const [traced, plain] = [await courseOf({ callees }), await courseOf({})];
    expect([traced.pagedAt, traced.repairs.map(Boolean)]).toEqual([plain.pagedAt, plain.repairs.map(Boolean)]);
    for (const [at, time = 0] of traced.repairs.entries()) expect(time).toBeLessThanOrEqual((plain.repairs[at] ?? 0) + 3000);
  });

  it('is paged no later than without them, and ends at a callee that cannot be examined', async () => {
    const [traced, plain] = [await courseOf({ callees, stuck: 'n3' }), await courseOf({ stuck: 'n3' })];
    expect(traced.pagedAt).toBeLessThanOrEqual(plain.pagedAt);
    expect(traced.repairs.map(Boolean)).toEqual([false, false, true]);
  });
});

it('programs that fail on one outside service share a page', async () => {
  const { fail, pass, pages } = await site({ restartCures: false });
  for (const subject of ['n1', 'n2']) {
    fail(subject, { ...SLOW, blamed: { kind: 'address', name: '10.0.0.9:443' } });
    await pass(60);
  }
  expect(pages).toHaveLength(1);
});

it('a program with a cause of its own is paged beside its failing dependency', async () => {
  const { fail, pass, pages } = await site({
    restartCures: false,
    policy: (subject) => ({ dependsOn: subject === 'n1' ? ['n3'] : [] }),
  });
  fail('n3', { ...DISK, name: 'mount-lost' });
  fail('n1', DISK);
  await pass(60);
  expect(pages.map(({ rootCause }) => rootCause?.name).sort()).toEqual(['disk-full', 'mount-lost']);
});

it.each([undefined, DISK, SLOW])('no restart is advised once one has not helped, or would not (%#)', async (cause) => {
  const { fail, pass, pages, agent } = await site({
    restartCures: false,
    policy: (name) => (name === 'n3' ? {} : ONE_PROGRAM()),
  });
  fail('n1', cause);
  fail('n2', cause);
  for (const seconds of [25, 40]) {
    await pass(seconds);
    const advised = [...pages, ...agent.engine.status().subjects, ...agent.engine.conditions()].map(({ next }) => next);
    expect([...advised, ...agent.engine.incidents().map(nextCommand)].join()).not.toContain('restart');
  }
  expect(pages).not.toEqual([]);
});

it.each([
  ['one', 0, 1],
  ['one', 60, 1],
  ['two', 0, 2],
])('programs on the full disks one and %s that fail %i s apart get %i pages, each time', async (sharedKey, apart, count) => {
  const { fail, pass, pages, ill, causes } = await site();
  for (const _ of [1, 2]) {
    fail('n1', { ...DISK, sharedKey: 'one' });
    await pass(apart);
    fail('n2', { ...DISK, sharedKey });
    await pass(60);
    expect(pages).toHaveLength(count);
    if (apart === 0) expect(pages.map(({ subject, text }) => subject + text).join()).toMatch(/n1.*n2|n2.*n1/s);
    causes.clear();
    ill.clear();
    await pass(60);
    expect(pages.splice(0)).toHaveLength(2 * count);
  }
});

it("a restart that hides a program's own cause does not shift the blame to its callee", async () => {
  const { fail, pass, causes, conditionOf } = await site({ callees: { n1: 'n2', n2: 'n3' }, restartCures: false });
  await pass(10);
  causes.set('n3', DISK);
  fail('n2', LEAK);
  fail('n1');
  await pass(20);
  expect([causes.get('n2'), conditionOf('n1')?.rootCause?.name]).toEqual([undefined, 'leak']);
});
