import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RisingIdMap } from '../src/rising-id-map.js';

const steps = fc.array(fc.tuple(fc.constantFrom('add', 'add', 'delete', 'delete', 'walk'), fc.nat(40)), {
  maxLength: 600,
  size: 'max',
});

test('behaves like a Map, also for a walk during which it changes', async () => {
  await fc.assert(
    fc.property(steps, (all) => {
      const [map, model] = [new RisingIdMap<{ id: number }>(), new Map<number, { id: number }>()];
      let [walk, modelWalk] = [map.values(), model.values()];
      let id = 0;
      for (const [step, number] of all) {
        if (step === 'add') {
          id += 1 + (number % 3);
          model.set(id, { id });
          map.add(id, model.get(id)!);
        } else if (step === 'delete') {
          for (const each of [map, model]) each.delete([...model.keys()].at(-1 - (number % 5)) ?? number);
        } else {
          const next = walk.next().value;
          expect(next).toBe(modelWalk.next().value);
          if (next === undefined) [walk, modelWalk] = [map.values(), model.values()];
        }
        expect([map.size, map.get(id - number)]).toEqual([model.size, model.get(id - number)]);
      }
      expect([...map.values()]).toEqual([...model.values()]);
    }),
    { numRuns: 50 },
  );
});

test('keeps a lasting value through a burst of others, and refuses an id that does not rise', () => {
  const map = new RisingIdMap<number[]>();
  for (let id = 0; id < 10_000; id++) map.add(id, [id]);
  for (let id = 1; id < 10_000; id++) map.delete(id);
  map.add(10_000, [10_000]);
  expect([...map.values()]).toEqual([[0], [10_000]]);
  expect(() => map.add(10_000, [])).toThrow('ids rise');
  map.clear();
  expect([map.size, map.get(0), ...map.values()]).toEqual([0, undefined]);
});
