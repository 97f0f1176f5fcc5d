import type { Clock } from '@reknit/runtime';
import { expect, it } from 'vitest';
import { type SlicedWork, Slices } from '../src/slices.js';

function manualClock(now: () => number = () => 0): { clock: Clock; turn(): boolean } {
  const due: (() => void)[] = [];
  const clock: Clock = { now, wall: () => 0, after: () => ({ cancel: () => undefined }), soon: (run) => due.push(run) };
  return {
    clock,
    turn: () => {
      const run = due.shift();
      run?.();
      return run !== undefined;
    },
  };
}

/** Notes its name at each of its slices. */
function work(name: string, slices: number, log: string[]): SlicedWork {
  let left = slices;
  return {
    step: () => {
      log.push(name);
      return --left === 0 ? 'done' : 'more';
    },
  };
}

it('small work is done at once', () => {
  const { clock, turn } = manualClock();
  const log: string[] = [];
  new Slices(clock).add(work('small', 4, log));
  expect(log).toHaveLength(4);
  expect(turn()).toBe(false);
});

it('works take turns, and no turn of the loop runs more than a few slices, however many wait', () => {
  const { clock, turn } = manualClock();
  const log: string[] = [];
  const slices = new Slices(clock);
  for (const name of ['a', 'b', 'c', 'd']) slices.add(work(name, 12, log));
  const turns: string[] = [];
  for (let before = log.length; turn(); before = log.length) turns.push(log.slice(before).join(''));
  expect(Math.max(...turns.map((each) => each.length))).toBeLessThanOrEqual(11);
  expect(log.slice(4, 21).join('')).toBe('abbbbccccddddabcd');
  expect(log.toSorted().join('')).toBe('abcd'.replace(/./g, (name) => name.repeat(12)));
});

it('much small work at once is done in several turns, and after them small work is done at once again', () => {
  let now = 0;
  const { clock, turn } = manualClock(() => now);
  const slices = new Slices(clock);
  let done = 0;
  const small: SlicedWork = {
    step: () => {
      now += 0.5;
      done++;
      return 'done';
    },
  };
  for (let at = 0; at < 100; at++) slices.add(small);
  expect(done).toBeLessThanOrEqual(5);
  for (let before = done; turn(); before = done) expect(done - before).toBeLessThanOrEqual(5);
  expect(done).toBe(100);
  slices.add(small);
  expect(done).toBe(101);
});

it('small work that takes no time waits for no turns of its own', () => {
  const { clock, turn } = manualClock();
  const slices = new Slices(clock);
  const log: string[] = [];
  slices.add(work('large', 3, log));
  for (let at = 0; at < 50; at++) slices.add(work('small', 1, log));
  turn();
  expect(log.filter((name) => name === 'small')).toHaveLength(50);
});

it('a slice that took long is the last one of its turn', () => {
  let now = 0;
  const { clock, turn } = manualClock(() => now);
  const slices = new Slices(clock);
  let done = 0;
  const slow = (): 'more' | 'done' => {
    now += 8;
    return ++done === 5 ? 'done' : 'more';
  };
  slices.add({ step: slow });
  expect(done).toBe(1);
  turn();
  expect(done).toBe(2);
  while (turn());
  expect(done).toBe(5);
});
