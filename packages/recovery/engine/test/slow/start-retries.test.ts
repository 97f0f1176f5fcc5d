// The starts that follow a page: how long they may take, when they end, and what their failures reveal.
import { describe, expect, it } from 'vitest';
import type { Action, Policy } from '../../../model/src/actions.js';
import { condense, emptyMemory, recall, remember } from '../../../model/src/state/journal/entries.js';
import { FULL_BUDGET } from '../../../model/src/state/journal/marks.js';
import { components } from '../support/components.js';

const LIMIT_MS = 2000;

async function service(policy: Partial<Policy> = {}, actions: readonly Action[] = []) {
  const pages: string[] = [];
  const program = { fails: false };
  const { world, agent } = await components(
    {
      actions,
      policy: () => ({ group: 'web', voters: undefined, ...policy }),
      onEffect: () => {
        program.fails = false;
      },
    },
    () => false,
    {
      failing: () => program.fails,
      settings: { readyTimeoutMs: LIMIT_MS },
      pages: [{ name: 'test', send: async ({ text }) => void pages.push(text) }],
    },
  );
  const startsTake = (bootMs: number): void => void Object.assign(world.options, { bootMs });
  const restarts = (): number => world.starts.length - world.subjects.length;
  return { world, agent, pages, program, startsTake, restarts };
}

describe('an undeclared start limit', () => {
  it('doubles after each start that was ended, also across agents', async () => {
    const { world, agent, pages, startsTake } = await service();
    startsTake(3 * LIMIT_MS);
    world.kill('n2');
    await world.clock.until(() => world.fenced.length === 2 && agent.stateOf('n2') === 'halted');
    const next = agent.restart();
    await world.clock.advance(20_000);
    expect([next.stateOf('n2'), world.fenced.length, pages.length]).toEqual(['living', 2, 1]);
  });

  it('allows for a slow start that an earlier agent saw', async () => {
    const { world, agent, startsTake } = await service();
    startsTake(0.9 * LIMIT_MS);
    world.kill('n2');
    await world.clock.advance(10_000);
    const next = agent.restart();
    await next.settled();
    startsTake(1.5 * LIMIT_MS);
    world.kill('n2');
    await world.clock.advance(10_000);
    expect([next.stateOf('n2'), world.fenced]).toEqual(['living', []]);
  });

  it('survives the compaction of the journal', () => {
    const [before, after] = [emptyMemory(), emptyMemory()];
    remember(before, { kind: 'budget', subject: 'db', budget: FULL_BUDGET, slowestStartMs: 150_000 });
    remember(before, { kind: 'budget', subject: 'db', budget: FULL_BUDGET });
    for (const entry of condense(before)) remember(after, entry);
    expect(recall(after, 'db').slowestStartMs).toBe(150_000);
  });
});

describe('a declared policy', () => {
  it('ends the retries of a crash loop when the budget is spent, and says so in a page', async () => {
    const { world, pages, program, restarts } = await service({ budget: { repairs: 10, withinMs: 3_600_000 } });
    program.fails = true;
    world.kill('n2');
    await world.clock.advance(15 * 60_000);
    expect(restarts()).toBe(10);
    expect(pages).toEqual([expect.stringContaining('crash loop'), expect.stringContaining('budget of 10')]);
  });

  it('leaves the last start of its budget running, however slow it is', async () => {
    const { world, startsTake, restarts } = await service({ startWithinMs: 1000, budget: { repairs: 3, withinMs: 3_600_000 } });
    startsTake(Number.POSITIVE_INFINITY);
    world.kill('n2');
    await world.clock.advance(11 * 60_000);
    expect([restarts(), world.fenced.length]).toEqual([3, 2]);
  });

  it('only pages for a slow start if its ladder has no restart', async () => {
    const { world, agent, pages, startsTake } = await service({ ladder: [['page']] });
    startsTake(3 * LIMIT_MS);
    await agent.engine.restart('n2', { by: 'Ada', force: false });
    await world.clock.advance(20_000);
    expect([agent.stateOf('n2'), world.fenced.length, pages.length]).toEqual(['living', 0, 1]);
  });
});

describe('a retry that ends on damaged data', () => {
  async function damaged(actions: readonly Action[]) {
    const all = await service({}, actions);
    const { world, agent, program } = all;
    program.fails = true;
    world.logs.set('n2', ['port 3000 is in use']);
    world.kill('n2');
    await world.clock.advance(180_000);
    await world.clock.until(() => agent.stateOf('n2') === 'halted');
    const before = all.restarts();
    world.logs.set('n2', ['the write-ahead log in /data is damaged']);
    await world.clock.advance(180_000);
    return { ...all, retries: all.restarts() - before };
  }

  it('leads to a rebuild', async () => {
    const { agent } = await damaged(['rebuild']);
    expect(agent.engine.incidents().find(({ diagnosis }) => diagnosis?.verdict === 'corruption')).toMatchObject({
      phase: { kind: 'resolved' },
      runs: [{ action: 'rebuild', outcome: 'succeeded' }],
    });
  });

  it('is the last one, with a new page, where no rebuild is possible', async () => {
    const { pages, retries } = await damaged([]);
    expect(pages).toEqual([expect.stringContaining('port 3000'), expect.stringContaining('corruption')]);
    expect(retries).toBe(1);
  });
});

describe.each(['starting', 'living'])('a process with rebuilt data that ends while it is %s', (state) => {
  async function ended(exit: object, times: number) {
    const all = await service({}, ['rebuild']);
    const { world, agent } = all;
    world.logs.set('n2', ['the write-ahead log in /data is damaged']);
    world.end(world.living('n2')!.identity.pid, { code: 1 });
    for (let start = 1; start <= times; start++) {
      await world.clock.until(() => all.restarts() === start && agent.stateOf('n2') === state);
      world.logs.set('n2', ['fetching a snapshot']);
      world.end(world.living('n2')!.identity.pid, exit);
    }
    await world.clock.advance(90_000);
    return { ...all, incidents: agent.engine.incidents() };
  }

  it.each([{ signal: 'SIGKILL' }, { code: 0 }, {}])('is started again after %j, and is not rebuilt twice', async (exit) => {
    const { incidents, pages } = await ended(exit, 2);
    expect(incidents).toMatchObject([{ phase: { kind: 'resolved' }, runs: [{ action: 'rebuild', outcome: 'succeeded' }] }]);
    expect(pages).toEqual([]);
  });

  it('is left to a human after the fourth kill, with a page that names the kills', async () => {
    const { pages, restarts } = await ended({ signal: 'SIGKILL' }, 4);
    expect([pages, restarts()]).toEqual([[expect.stringMatching(/4.*SIGKILL.*fetching a snapshot/s)], 4]);
  });

  it.each([{ code: 1 }, { signal: 'SIGBUS' }])('is not started again after its own failure with %j', async (exit) => {
    const { pages, restarts } = await ended(exit, 1);
    expect([pages.length, restarts()]).toEqual([1, 1]);
  });
});
