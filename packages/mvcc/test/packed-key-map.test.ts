import fc from 'fast-check';
import { expect, test } from 'vitest';
import { PackedKeyMap } from '../src/packed-key-map.js';

// Zeroes look like padding, and high bytes like signs.
const key = fc.array(fc.constantFrom('\0', '\x01', 'a', '\x80', '\xff'), { maxLength: 9 }).map((chars) => chars.join(''));
const keys = (minLength: number) => fc.array(key, { minLength, maxLength: 1000, size: 'max' });

test('holds what a map holds, in the order of bytes', () => {
  fc.assert(
    fc.property(keys(0), key, (added, probe) => {
      const map = new PackedKeyMap();
      const model = new Map<string, number>();
      const before = added.map((made, at) => [map.set(made, at), model.get(made), model.set(made, at)]);
      expect(before.filter(([found, expected]) => found !== expected)).toEqual([]);
      const sorted = [...model].sort(([left], [right]) => (left < right ? -1 : 1));
      expect([...map.entries('')]).toEqual(sorted);
      expect([...map.entries(probe)]).toEqual(sorted.filter(([found]) => found >= probe));
      expect([probe, ...added].map((made) => map.get(made))).toEqual([probe, ...added].map((made) => model.get(made)));
    }),
    { numRuns: 30 },
  );
});

test('a walk goes on from its key, whatever is added or looked up between its steps', () => {
  fc.assert(
    fc.property(keys(200), keys(200), (first, later) => {
      const map = new PackedKeyMap();
      const model = new Set(first);
      for (const made of first) map.set(made, 0);
      let last: string | undefined;
      const following = () => [...model].filter((made) => last === undefined || made > last).sort()[0];
      for (const [found] of map.entries('')) {
        expect(found).toBe(following());
        last = found;
        map.get(`${found}a`);
        for (const made of later.splice(0, found.length % 4)) {
          map.set(made, 0);
          model.add(made);
        }
      }
      expect(following()).toBeUndefined();
    }),
    { numRuns: 5 },
  );
});

test('takes a key that is larger than all its memory', () => {
  const map = new PackedKeyMap();
  const large = 'k'.repeat(100_001);
  map.set('l', 1);
  map.set(large, 2);
  expect([...map.entries('')]).toEqual([
    [large, 2],
    ['l', 1],
  ]);
});
