// The trial restart: when it comes, how it is repeated, and what holds it back.

import type { Page } from '@reknit/diagnosis';
import type { Policy, RootCause } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { components } from '../support/components.js';

const PASSWORD: RootCause = {
  name: 'credentials-rejected',
  summary: 'db rejects its credentials',
  confidence: 'confirmed',
  location: 'deployment',
  restartCures: false,
  evidence: [],
  nextStep: 'give it the password',
};
const DOWN: RootCause = {
  ...PASSWORD,
  name: 'dependency-down',
  location: 'dependency',
  blamed: { kind: 'component', name: 'n3' },
};
const ALL = ['n1', 'n2', 'n3'];

describe.each(['never ready', 'ready but ill'] as const)('if a restarted process is %s', (manner) => {
  async function site(policy: (subject: string) => Partial<Policy> = () => ({})) {
    const fault = { cause: PASSWORD as RootCause | undefined, isCuredByStart: false, passesCheck: true };
    const newSettings = new Set<string>();
    const pages: Page[] = [];
    const starts: { subject: string; at: number }[] = [];
    let [isIll, now] = [(_subject: string) => false, () => 0];
    const { world, agent, ill } = await components(
      {
        actions: [],
        checks: ['identity', 'probe', 'soak', 'metrics'],
        policy: (subject) => ({ group: 'web', voters: undefined, hooks: ['check'], ...policy(subject) }),
        hook: () => fault.passesCheck,
        isReady: (subject) => manner === 'ready but ill' || !isIll(subject),
        examine: async (subject) => ({
          ...{ at: 0, unavailable: [], history: [], answersBadly: true },
          ...(fault.cause && { rootCause: fault.cause }),
          ...(newSettings.has(subject) && { hasNewSettings: true }),
        }),
      },
      (subject) => {
        if (isIll(subject)) starts.push({ subject, at: now() });
        newSettings.delete(subject);
        return fault.isCuredByStart;
      },
      {
        recordsElsewhere: true,
        hasHealth: true,
        pages: [{ name: 'test', resolved: true, send: async (page) => void pages.push(page) }],
      },
    );
    [isIll, now] = [(subject) => ill.has(subject), () => world.clock.now() / 1000];
    const pass = (seconds: number) => world.clock.advance(seconds * 1000);
    const failFor = (seconds: number, subjects = ALL) => {
      for (const subject of subjects) ill.add(subject);
      return pass(seconds);
    };
    /** They are in seconds, rounded down to tens. */
    const pauses = () => starts.slice(1).map(({ at }, index) => 10 * Math.floor((at - starts[index]!.at + 1) / 10));
    return {
      agent,
      ill,
      fault,
      newSettings,
      pages,
      pass,
      failFor,
      pauses,
      restarted: () => starts.map(({ subject }) => subject),
    };
  }

  it('the others follow a trial that helps, each time', async () => {
    const { fault, failFor, pass, ill } = await site();
    fault.isCuredByStart = true;
    for (const _ of [1, 2]) {
      await failFor(15);
      expect([...ill]).toEqual([]);
      await pass(70);
    }
  });

  it('one instance is restarted with back-off, with one page', async () => {
    const { fault, failFor, pass, pauses, restarted, pages, ill } = await site();
    await failFor(480);
    expect(new Set(restarted()).size).toBe(1);
    fault.isCuredByStart = true;
    await pass(320);
    expect(pauses()).toEqual([30, 60, 120, 240, 300, 0, 0]);
    expect([...ill]).toEqual([]);
    expect(pages).toMatchObject([{ rootCause: PASSWORD }, { resolved: true }]);
  });

  it.each([
    ['a likely', { ...PASSWORD, confidence: 'likely' }],
    ['an unknown', undefined],
  ] as const)('the trial is repeated for %s cause', async (_, cause) => {
    const { fault, failFor, pauses } = await site();
    fault.cause = cause;
    await failFor(110);
    expect(pauses()).toEqual([30, 60]);
  });

  it('one of two failing instances is tried and paged while a third serves', async () => {
    const { failFor, restarted, pages } = await site();
    await failFor(25, ['n1', 'n2']);
    expect(restarted()).toHaveLength(1);
    expect(pages).toMatchObject([{ rootCause: PASSWORD }]);
  });

  it('another instance gets a restart after 15 minutes, and the first follows if that helps', async () => {
    const { fault, failFor, pass, restarted, ill } = await site((name) => (name === 'n3' ? { group: name } : {}));
    await failFor(890, ['n1', 'n2']);
    expect(new Set(restarted()).size).toBe(1);
    fault.isCuredByStart = true;
    await pass(30);
    expect([...ill]).toEqual([]);
  });

  it.each(['its settings change', 'the cause is gone'])('the trial is repeated at once when %s', async (news) => {
    const { fault, newSettings, failFor, pass, ill } = await site();
    await failFor(130);
    fault.isCuredByStart = true;
    if (news === 'the cause is gone') fault.cause = undefined;
    else for (const subject of ALL) newSettings.add(subject);
    await pass(20);
    expect([...ill]).toEqual([]);
  });

  it('the next agent keeps the instance and the back-off', async () => {
    const { agent, failFor, pass, pauses, restarted } = await site();
    await failFor(50);
    agent.restart();
    await pass(200);
    expect(pauses()).toEqual([30, 60, 120]);
    expect(new Set(restarted()).size).toBe(1);
  });

  it.each([0, 1])('a check that fails after %i trials leaves the process running until it passes', async (trials) => {
    const { fault, failFor, pass, restarted } = await site();
    if (trials > 0) await failFor(15);
    fault.passesCheck = false;
    await failFor(100);
    expect(restarted()).toHaveLength(trials);
    fault.passesCheck = true;
    await pass(130);
    expect(restarted().length).toBeGreaterThan(trials);
  });

  it('a declared start limit is not cut short for an unknown cause', async () => {
    const { fault, failFor, restarted } = await site(() => ({ startWithinMs: 100_000 }));
    fault.cause = undefined;
    await failFor(50, ['n1']);
    expect(restarted()).toHaveLength(manner === 'never ready' ? 1 : 2);
  });

  it('a pause holds the next trial back', async () => {
    const { agent, failFor, pass, restarted } = await site();
    await failFor(15);
    agent.engine.pause({ forMs: 200_000, by: 'test' });
    await pass(195);
    expect(restarted()).toHaveLength(1);
    await pass(15);
    expect(restarted()).toHaveLength(2);
  });

  it.each<Partial<Policy>>([{ state: 'volatile' }, { restart: 'never' }, { mode: 'passive' }])(
    'there is no trial with %j',
    async (policy) => {
      const { failFor, restarted, newSettings } = await site(() => policy);
      newSettings.add('n1');
      await failFor(40, ['n1']);
      expect(restarted()).toEqual([]);
    },
  );

  it('a program whose declared dependency is down gets a trial only with new settings', async () => {
    const { fault, failFor, pass, restarted, newSettings } = await site((name) =>
      name === 'n3' ? { group: name, restart: 'never' } : { dependsOn: ['n3'] },
    );
    fault.cause = DOWN;
    await failFor(3, ['n3']);
    await failFor(100, ['n1']);
    expect(restarted()).toEqual([]);
    newSettings.add('n1');
    await pass(10);
    expect(restarted()).toEqual(['n1']);
    await pass(200);
    expect(restarted()).toEqual(['n1']);
  });
});
