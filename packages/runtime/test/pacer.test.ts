import { expect, it } from 'vitest';
import { Pacer } from '../src/index.js';

function bench() {
  const time = { now: 0 };
  const due: (() => void)[] = [];
  const done: string[] = [];
  const soon = (callback: () => void): void => void due.push(callback);
  const after = (_: number, callback: () => void) => {
    soon(callback);
    return { cancel: () => undefined };
  };
  const pacer = new Pacer({ now: () => time.now, wall: () => 0, soon, after });
  const add = (names: string, costMs: number): void => {
    for (const name of names.split(' '))
      pacer.run(name[0]!, () => {
        time.now += costMs;
        done.push(name);
      });
  };
  /** Returns the work of each turn that had some. */
  const turns = (): readonly string[] => {
    const all = [done.splice(0).join(' ')];
    while (due.length > 0) {
      for (const callback of due.splice(0)) callback();
      all.push(done.splice(0).join(' '));
    }
    return all.filter(Boolean);
  };
  return { add, turns };
}

it('runs the first pieces of each burst at once, and the others in one turn each', () => {
  const { add, turns } = bench();
  for (let bursts = 0; bursts < 2; bursts++) {
    add('a1 a2 a3 a4 a5 a6', 0);
    expect(turns()).toEqual(['a1 a2 a3 a4', 'a5', 'a6']);
  }
});

it('ends the turn after a slow piece, and lets a short queue pass a long one', () => {
  const { add, turns } = bench();
  add('a1 a2 a3 a4 a5 b1 b2', 50);
  expect(turns()).toEqual(['a1', 'a2', 'b1', 'a3', 'b2', 'a4', 'a5']);
});
