// Who is restarted when n1 calls n2, and n2 calls n3.

import type { RootCause } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { BUG, chain, type Options } from '../support/chain-of-programs.js';
import { failing } from '../support/components.js';
import { LEAK, site } from '../support/examined-programs.js';

describe.each([
  ['declared', ['n2']],
  ['not declared', []],
])('if the dependency is %s', (_, dependsOn) => {
  const policies = { n1: { dependsOn } };

  it('a callee that fails its own probe is restarted, and its caller is not', async () => {
    const { fail, pass, restarted } = await chain({ policies, sign: 'named' });
    fail('n2');
    await pass(120);
    expect(new Set(restarted())).toEqual(new Set(['n2']));
  });

  it('a callee that passes its probe gets the trial if the errors of its caller name it', async () => {
    const { pass, restarted, curedByRestartOf, agent } = await chain({ policies, sign: 'named' });
    curedByRestartOf('n2');
    await pass(60);
    expect(restarted()).toEqual(['n2']);
    expect(agent.engine.status().open).toEqual([]);
  });

  it('a caller that still fails is restarted 15 s after its callee passes its probe again', async () => {
    const { fail, ill, pass, restartsOf } = await chain({ policies, sign: 'named' });
    fail('n2');
    await pass(60);
    ill.delete('n2');
    await pass(14);
    expect(restartsOf('n1')).toBe(0);
    await pass(16);
    expect(restartsOf('n1')).toBe(1);
  });

  it('a caller with a firm link gets a trial every 15 minutes if nothing else helps', async () => {
    const { fail, pass, restartsOf } = await chain({ policies, sign: 'named' });
    fail('n2');
    await pass(890);
    expect(restartsOf('n1')).toBe(0);
    await pass(30);
    expect(restartsOf('n1')).toBe(1);
    await pass(120);
    expect(restartsOf('n1')).toBe(1);
  });

  it('a caller is never restarted for missing a callee that was stopped on request', async () => {
    const { agent, pass, restarted, heldBy } = await chain({ policies, sign: 'refused' });
    void agent.engine.plannedStop('n2', 3_600_000, 'Ada');
    await pass(930);
    expect(restarted()).toEqual([]);
    if (dependsOn.length === 0) expect(heldBy('n1')).toEqual(['restraint.callee-stopped']);
  });
});

describe('the trial of a callee that passes its probe', () => {
  it('is repeated after five minutes, and passing the probe again is no recovery', async () => {
    const { pass, restarted, heldBy, pages } = await chain({ sign: 'named' });
    await pass(290);
    expect([restarted(), heldBy('n1'), pages.length]).toEqual([['n2'], ['restraint.callee-fails'], 1]);
    await pass(40);
    expect(restarted()).toEqual(['n2', 'n2']);
  });

  it('goes to the last program of a longer chain', async () => {
    const { pass, restarted, calls, causes, fail } = await chain({ sign: 'named' });
    fail('n2');
    calls.n2 = { sign: 'named' };
    causes.set('n3', BUG);
    await pass(120);
    expect(restarted()).toEqual(['n3']);
  });

  it('waits for an approval in the mode passive', async () => {
    const { pass, restarted, heldBy, approve } = await chain({ sign: 'named', policies: { n2: { mode: 'passive' } } });
    await pass(60);
    expect([restarted(), heldBy('n2')]).toEqual([[], ['restraint.approval']]);
    void approve('n2');
    await pass(5);
    expect(restarted()).toEqual(['n2']);
  });

  it.each(['n1', 'n2'])('is not made while %s is paused', async (subject) => {
    const { pass, restarted, agent } = await chain({ sign: 'named' });
    agent.engine.pause({ subject, forMs: 100_000, by: 'Ada' });
    await pass(95);
    expect(restarted()).toEqual([]);
    await pass(20);
    expect(restarted()).toEqual(['n2']);
  });

  it('is not made for a failure that ends within seconds', async () => {
    const { pass, restarted, ill } = await chain({ sign: 'named' });
    await pass(4);
    ill.clear();
    await pass(60);
    expect(restarted()).toEqual([]);
  });

  it('is repeated within a minute if its settings have changed', async () => {
    const { pass, restarted, rest } = await chain({ sign: 'named' });
    await pass(70);
    rest.n2 = { hasNewSettings: true };
    await pass(20);
    expect(restarted()).toEqual(['n2', 'n2']);
  });

  it('waits while the newest probe of the caller has passed', async () => {
    const { pass, restarted, skills, world, agent } = await chain({ sign: 'named' });
    let outcome = 'bad';
    const signals = (subject: string) => (subject === 'n1' ? [{ ...failing(world.clock.wall()), outcome }] : []);
    Object.assign(skills, { signals });
    agent.engine.pause({ subject: 'n2', forMs: 30_000, by: 'Ada' });
    await pass(29.9);
    outcome = 'good';
    await pass(10);
    expect(restarted()).toEqual([]);
    outcome = 'bad';
    await pass(5);
    expect(restarted()).toEqual(['n2']);
  });

  it('is not made if the packets of the caller do not reach it', async () => {
    const { pass, restarted, heldBy } = await chain({ sign: 'lost' });
    await pass(120);
    expect([restarted(), heldBy('n1')]).toEqual([[], ['restraint.fault-behind']]);
  });

  it('is made if it has closed its listener', async () => {
    const { pass, restarted, signs } = await chain({ sign: 'refused' });
    signs.n2 = { listensAt: [] };
    await pass(60);
    expect(restarted()).toEqual(['n2']);
  });

  it('is only offered if the caller fails by a pattern in its log', async () => {
    const { pass, restarted, heldBy, skills, world } = await chain({ sign: 'named' });
    const line = { kind: 'log', name: 'errors', line: 'n2 fails', count: 9, alarming: true };
    Object.assign(skills, { signals: (subject: string) => (subject === 'n1' ? [{ ...line, at: world.clock.wall() }] : []) });
    await pass(60);
    expect([restarted(), heldBy('n2')]).toEqual([[], ['restraint.offered']]);
  });
});

describe('a database that was stopped on request', () => {
  /** n3 is the database, and the errors of n2 name it. */
  async function stopped(probeOfCaller: 'fails' | 'passes') {
    const made = await chain({ sign: 'named', policies: { n3: { state: 'volatile' } } });
    made.ill.clear();
    await made.pass(35);
    void made.agent.engine.plannedStop('n3', 7_200_000, 'Ada');
    await made.pass(1);
    made.calls.n2 = { sign: 'refused' };
    made.causes.set('n2', BUG);
    made.fail('n1');
    if (probeOfCaller === 'fails') made.fail('n2');
    return made;
  }

  it.each(['fails', 'passes'] as const)(
    'is named, and no restart is made or offered, if the probe of its caller %s',
    async (probe) => {
      const { pass, restarted, heldBy, pages } = await stopped(probe);
      await pass(330);
      const held = ['restraint.callee-stopped'];
      expect([restarted(), heldBy('n1'), heldBy('n2')]).toEqual([[], held, probe === 'fails' ? held : []]);
      expect(pages.at(-1)?.text).toMatch(/stopped by Ada.*reknit start n3/s);
    },
  );

  it('gives its caller 15 s to reconnect once it is started, and the program in front longer', async () => {
    const { pass, restarted, agent, calls } = await stopped('fails');
    await pass(930);
    calls.n2 = { sign: 'named' };
    void agent.engine.restart('n3', { by: 'Ada' });
    await pass(14);
    expect(restarted()).toEqual(['n3']);
    await pass(16);
    expect(restarted()).toEqual(['n3', 'n2']);
  });
});

describe('with a weak link', () => {
  async function offered() {
    const made = await chain({});
    made.causes.set('n2', BUG);
    await made.pass(60);
    return made;
  }

  it('the restart of the callee is offered, and one page says so', async () => {
    const { restarted, heldBy, pages } = await offered();
    expect([restarted(), heldBy('n1'), heldBy('n2')]).toEqual([[], ['restraint.callee-offered'], ['restraint.offered']]);
    expect(pages).toMatchObject([{ text: expect.stringContaining('a restart of n2 is offered') }]);
  });

  it('an approval restarts the callee', async () => {
    const { pass, restarted, approve, curedByRestartOf, agent } = await offered();
    curedByRestartOf('n2');
    void approve('n2');
    await pass(30);
    expect([restarted(), agent.engine.status().open]).toEqual([['n2'], []]);
  });

  it('the offer ends with the failure', async () => {
    const { pass, restarted, ill, agent } = await offered();
    ill.clear();
    await pass(15);
    expect([restarted(), agent.engine.status().open]).toEqual([[], []]);
  });

  it('a callee that goes on to fail its own probe needs no approval', async () => {
    const { pass, restarted, fail } = await offered();
    fail('n2');
    await pass(10);
    expect(restarted()).toEqual(['n2']);
  });

  it('the caller gets a trial after five minutes', async () => {
    const { pass, restarted } = await offered();
    await pass(230);
    expect(restarted()).toEqual([]);
    await pass(30);
    expect(restarted()).toEqual(['n1']);
  });

  it('the caller is restarted 15 s after the error of the callee has ceased', async () => {
    const { pass, restarted, signs } = await offered();
    signs.n2 = { causeSeenMs: 10_000 };
    await pass(14);
    expect(restarted()).toEqual([]);
    await pass(16);
    expect(restarted()).toEqual(['n1']);
  });

  it('a callee that was stopped long before holds nothing back', async () => {
    const { pass, restarted, agent, ill, signs } = await chain({});
    ill.clear();
    void agent.engine.plannedStop('n2', 3_600_000, 'Ada');
    await pass(60);
    signs.n1 = { troubleMs: 1000 };
    ill.add('n1');
    await pass(15);
    expect(restarted()).toEqual(['n1']);
  });
});

it.each([
  ['both name the other', 'named', ['n1', 'n2']],
  ['only n1 names the other', undefined, ['n2']],
] as const)('two failing programs that call each other do not wait for each other if %s', async (_, sign, expected) => {
  const { pass, restarted, calls, fail } = await chain({ sign: 'named' });
  calls.n2 = { sign, address: 'n1' };
  fail('n2');
  await pass(25);
  expect(new Set(restarted())).toEqual(new Set(expected));
});

describe('a caller gets its own trial at once', () => {
  type Made = Awaited<ReturnType<typeof chain>>;
  const PASSWORD: RootCause = { ...BUG, name: 'credentials-rejected', location: 'deployment', restartCures: false };

  it.each<[string, (made: Made) => unknown]>([
    ['its settings have changed', ({ rest }) => (rest.n1 = { hasNewSettings: true })],
    ['its credentials are refused', ({ causes }) => causes.set('n1', PASSWORD)],
    ['its callee logs that it refuses them', ({ causes }) => causes.set('n2', { ...PASSWORD, code: 'cause.refuses-callers' })],
    [
      'it holds the connections of its callee',
      ({ causes, calls }) => {
        causes.set('n2', { ...LEAK, name: 'descriptors-exhausted' });
        calls.n1 = { sign: 'named', connections: 50 };
      },
    ],
    ['its callee has left the address that it calls', ({ signs }) => (signs.n2 = { listensAt: ['elsewhere'] })],
    ['the system shows a fault in it', ({ signs }) => (signs.n1 = { ownCause: 'shows' })],
    ['its last error about the callee is old', ({ calls }) => (calls.n1 = { sign: 'named', namedMs: 60_000 })],
    ['only its log knows that address', ({ calls }) => (calls.n1 = { sign: 'named', isKnown: false })],
  ])('if %s', async (_, arrange) => {
    const made = await chain({ sign: 'named' });
    arrange(made);
    await made.pass(25);
    expect(new Set(made.restarted())).toEqual(new Set(['n1']));
  });

  it.each<[string, Options['policies']]>([
    ['its callee is volatile', { n2: { state: 'volatile' } }],
    ['it has a ladder', { n1: { ladder: [['restart'], ['page']] }, n2: { restart: 'never' } }],
  ])('if %s', async (_, policies) => {
    const { pass, restarted } = await chain({ sign: 'named', policies });
    await pass(15);
    expect(restarted()).toEqual(['n1']);
  });

  it('if its callee is a database that Reknit does not manage', async () => {
    const { pass, restarted, skills, ill } = await chain({ sign: 'named' });
    const { traffic } = skills;
    Object.assign(skills, { traffic: (subject: string) => ({ ...traffic(subject), holdsData: subject === 'n2' }) });
    ill.clear();
    await pass(35);
    ill.add('n1');
    await pass(25);
    expect(restarted()).toEqual(['n1']);
  });

  it.each<[string, (made: Made) => unknown]>([
    ['exits', ({ crash }) => crash()],
    ['is suspended', ({ world }) => (world.living('n1')!.silent = true)],
  ])('if it %s while it is left running for its callee', async (_, strike) => {
    const made = await chain({ sign: 'named' });
    await made.pass(40);
    strike(made);
    await made.pass(10);
    expect(made.restartsOf('n1')).toBe(1);
  });
});

it('a complaint in the report of another host leads to one trial', async () => {
  let [reported, onset] = [false, 0];
  const hosts = () => {
    const complaint = { caller: 'edge-1', subject: 'n2', link: 'firm', agoMs: world.clock.wall() - onset };
    return [{ name: 'b', ageMs: 0, report: { subjects: [], canPage: false, alarms: [], complaints: [complaint] } }];
  };
  const { world, pass, restarted } = await site({ fleet: { hosts: () => (reported ? hosts() : []), announce: () => {} } });
  await pass(30);
  [reported, onset] = [true, world.clock.wall()];
  await pass(120);
  expect(restarted()).toEqual(['n2']);
});
