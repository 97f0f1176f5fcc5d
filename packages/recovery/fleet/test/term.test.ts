// The office of the controller is held by who does its work: a loop that was interrupted goes on, and one that gets nowhere
// leaves the office to another agent.
import { describe, expect, it } from 'vitest';
import { bearKilledAgents } from '../../engine/test/support/killed-rejections.js';
import { ManualClock } from '../../engine/test/support/manual-clock.js';
import { type Agent, World } from '../../engine/test/support/world.js';
import { Term } from '../src/controller/duty-loop.js';

bearKilledAgents();

interface Office {
  readonly clock: ManualClock;
  readonly term: Term;
  /** What the agent holds for its epoch. */
  readonly election: { now: number | undefined };
  readonly rounds: number[];
  readonly resigned: number[];
}

function office(work: () => Promise<void> = () => Promise.resolve()): Office {
  const clock = new ManualClock();
  const election: Office['election'] = { now: 7 };
  const rounds: number[] = [];
  const resigned: number[] = [];
  const term = new Term({
    clock,
    election: { epoch: () => election.now, resign: (epoch) => void resigned.push(epoch) },
    everyMs: 1000,
    work: (epoch) => {
      rounds.push(epoch);
      return work();
    },
  });
  return { clock, term, election, rounds, resigned };
}

describe('the work of a term', () => {
  it('goes on when the agent was unsure of its office for a moment', async () => {
    const { clock, term, election, rounds, resigned } = office();
    term.begin(7);
    await clock.advance(2500);
    election.now = undefined;
    await clock.advance(2000);
    const before = rounds.length;
    election.now = 7;
    await clock.advance(5000);
    expect(rounds.length).toBeGreaterThanOrEqual(before + 4);
    expect(resigned).toEqual([]);
  });

  it('ends with it', async () => {
    const { clock, term, rounds, resigned } = office();
    term.begin(7);
    await clock.advance(2500);
    term.end();
    const before = rounds.length;
    await clock.advance(300_000);
    expect(rounds).toHaveLength(before);
    expect(resigned).toEqual([]);
  });

  it.each([
    ['hangs', () => new Promise<void>(() => undefined)],
    ['fails each time', () => Promise.reject(new Error('a record that nobody can read'))],
  ])('that %s costs the office', async (_how, work) => {
    const { clock, term, resigned } = office(work);
    term.begin(7);
    await clock.advance(50_000);
    expect(resigned).toEqual([]);
    await clock.advance(20_000);
    expect(resigned).toEqual([7]);
  });
});

describe('a controller whose work gets nowhere', () => {
  const holder = (agents: readonly Agent[]): Agent | undefined =>
    agents.find(({ engine }) => engine.status().controller?.mine === true);

  it('leaves the office to another agent, and may be elected again later', async () => {
    const world = new World();
    const a = world.startAgent('a', ['n1', 'n2']);
    const b = world.startAgent('b', ['n3']);
    const agents = [a, b];
    await world.clock.until(() => holder(agents) !== undefined);
    const first = holder(agents)!;
    const second = agents.find((agent) => agent !== first)!;
    world.unlisted.add(first.name);
    await world.clock.until(() => holder(agents) === second);
    world.unlisted.clear();
    second.kill();
    await world.clock.until(() => holder([first]) !== undefined);
  });
});
