import { DutyLease } from '@reknit/fleet';
import { BACKUP_KEY, decodeIncident, type HumanPage, nextCommand } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { agentStore } from './support/agent-store.js';
import { stored } from './support/fleet.js';
import { skills } from './support/skills.js';
import { type Agent, World } from './support/world.js';

const FULL = { kind: 'storage-full', text: 'the bucket is full: make room' };
const DAMAGED = { kind: 'damaged', text: 'a file is damaged' };
const decided = (): boolean => false;

async function paged(): Promise<{ world: World; agent: Agent; pages: HumanPage[] }> {
  const pages: HumanPage[] = [];
  // As the real drivers do, this one throws when it is asked about a subject that it does not have.
  const known = (subject: string): void => expect(subject).toMatch(/^n\d$/);
  const policy = (subject: string): object => {
    known(subject);
    return {};
  };
  const world = new World({
    skills: skills({ actions: [], policy }),
    pages: [{ name: 'pager', resolved: true, send: async (page) => void pages.push(page) }],
  });
  world.logs.get = (subject) => void known(subject);
  return { world, agent: await world.healthy(), pages };
}

describe('a problem of the backup', () => {
  it('opens one incident, pages once, touches no process, and resolves by itself', async () => {
    const { world, agent, pages } = await paged();
    for (let round = 0; round < 5; round++) {
      agent.engine.reportBackup([{ ...FULL, text: `${FULL.text} ${round}` }], decided);
      await world.clock.advance(3000);
    }
    expect(stored(world)).toMatchObject([{ subject: 'backup', phase: { kind: 'escalated', reason: `${FULL.text} 0` } }]);
    expect(nextCommand(stored(world)[0]!)).toBe('reknit backup verify');
    expect(agent.engine.why('backup').now).toEqual([expect.stringContaining(FULL.text)]);
    agent.engine.reportBackup([], decided);
    await world.clock.advance(3000);
    expect(stored(world)).toMatchObject([{ format: 1, phase: { kind: 'resolved', by: 'itself' } }]);
    expect(world.writes.filter(({ key }) => key.includes('incidents')).every(({ value }) => decodeIncident(value))).toBe(true);
    expect(pages.map(({ resolved }) => resolved === true)).toEqual([false, true]);
    expect([world.starts.length, world.fenced.length]).toEqual([3, 0]);
  });

  it('is paged with the command that the status names for it', async () => {
    const { world, agent, pages } = await paged();
    agent.engine.reportBackup([{ ...FULL, next: 'reknit backup prune --dry-run' }], decided);
    await world.clock.advance(3000);
    expect(pages.map(({ next }) => next)).toEqual(['reknit backup prune --dry-run']);
  });

  it('stays open across a restart of the agent until it is known to be over, each kind by itself', async () => {
    const { world, agent, pages } = await paged();
    agent.engine.reportBackup([FULL, DAMAGED], decided);
    await world.clock.advance(1000);
    agent.kill();
    const { engine } = await world.healthy();
    engine.reportBackup([], () => true);
    expect(engine.status().open).toHaveLength(2);
    engine.reportBackup([DAMAGED], decided);
    await world.clock.advance(1000);
    expect(engine.status().open).toMatchObject([{ phase: { reason: DAMAGED.text } }]);
    expect(pages.filter(({ resolved }) => !resolved)).toHaveLength(2);
  });

  it('can be acknowledged, and does not keep a member from being repaired', async () => {
    const { world, agent } = await paged();
    agent.engine.reportBackup([FULL], decided);
    expect(agent.engine.acknowledge(agent.engine.status().open[0]!.id, 'ada').acknowledged?.by).toBe('ada');
    world.kill('n2');
    await world.clock.advance(10_000);
    expect(stored(world).find(({ subject }) => subject === 'n2')).toMatchObject({
      phase: { kind: 'resolved' },
      diagnosis: { verdict: 'crash' },
    });
  });

  it('is closed by the controller once its agent is gone', async () => {
    const { world, agent } = await paged();
    world.startAgent('other', []);
    agent.engine.reportBackup([FULL], decided);
    await world.clock.advance(1000);
    agent.kill();
    await world.clock.advance(20_000);
    expect(stored(world)).toMatchObject([{ phase: { kind: 'expired' } }]);
  });
});

describe('the lease of a duty', () => {
  const world = (): World => new World({ recordsElsewhere: true });
  const join = (within: World, name: string, report: () => object = () => ({})): DutyLease<object> => {
    const store = agentStore(within, { name, alive: true } as Agent);
    return new DutyLease({ clock: within.clock, store, key: BACKUP_KEY, agentId: name, report });
  };

  it('passes to another agent when the holder is cut off, and is never held by two', async () => {
    const within = world();
    const leases = new Map(['a', 'b', 'c'].map((name) => [name, join(within, name)]));
    const holders = (): string[] => [...leases].filter(([, lease]) => lease.heldForMs() > 0).map(([name]) => name);
    await within.clock.until(() => holders().length > 0);
    for (let round = 0; round < 4; round++) {
      const [lost] = holders();
      within.cutOff.clear();
      within.cutOff.add(lost!);
      for (let ms = 0; ms < 13_000; ms += 100) {
        await within.clock.advance(100);
        expect(holders().length).toBeLessThan(2);
      }
      expect(holders()).toEqual([expect.not.stringMatching(lost!)]);
    }
  });

  it('shows the report to the others, and writes only when it changes', async () => {
    const within = world();
    let report = { step: 1 };
    join(within, 'a', () => report);
    await within.clock.advance(1000);
    const other = join(within, 'b');
    await within.clock.advance(60_000);
    report = { step: 2 };
    await within.clock.advance(3000);
    expect(other.other()).toEqual({ agentId: 'a', report });
    expect(within.writes).toHaveLength(2);
  });

  it.each(['end', 'resign'] as const)('is handed over within seconds after %s', async (how) => {
    const within = world();
    const first = join(within, 'a');
    await within.clock.advance(1000);
    const second = join(within, 'b');
    void first[how]();
    await within.clock.advance(2500);
    expect([first.heldForMs() > 0, second.heldForMs() > 0]).toEqual([false, true]);
  });

  it('is taken over at once by the successor of a killed agent', async () => {
    const within = world();
    const agent = { name: 'a', alive: true } as Agent;
    new DutyLease({ clock: within.clock, store: agentStore(within, agent), key: BACKUP_KEY, agentId: 'a', report: () => ({}) });
    await within.clock.advance(1500);
    agent.alive = false;
    const successor = join(within, 'a');
    await within.clock.advance(500);
    for (let second = 0; second < 30; second++, await within.clock.advance(1000))
      expect(successor.heldForMs()).toBeGreaterThan(0);
  });
});
