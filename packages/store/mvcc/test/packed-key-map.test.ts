import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PackedKeyMap } from '../src/packed-key-map.js';

// Zeroes look like padding, and high bytes like signs.
const key = fc.array(fc.constantFrom('\0', '\x01', 'a', '\x80', '\xff'), { maxLength: 9 }).map((chars) => chars.join(''));
const keys = (minLength: number) => fc.array(key, { minLength, maxLength: 1000, size: 'max' });

test('holds what a map holds, in the order of bytes', async () => {
  await fc.assert(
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

test('a walk goes on from its key, whatever is added or looked up between its steps', async () => {
  await fc.assert(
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

test('orders many keys that share long prefixes, whenever their order is asked for', () => {
  const map = new PackedKeyMap();
  const made = Array.from(
    { length: 20_000 },
    (_, at) => `/${'p'.repeat((at % 3) * 20)}/${at % 7}/${Math.imul(at, 0x9e37_79b1) >>> 0}`,
  );
  for (const [at, each] of made.entries()) {
    map.set(each, at);
    if (at % 9000 === 100) expect(map.entries(each).next().value).toEqual([each, at]);
  }
  expect([...map.valuesInOrder()].flat().map((at) => made[at])).toEqual(made.toSorted());
  expect(made.filter((each, at) => map.get(each) !== at)).toEqual([]);
});

test('finds keys that were chosen to collide in its hash table', () => {
  const hashOf = (text: string): number => {
    const hash = [...text].reduce((sum, char) => Math.imul(sum ^ char.charCodeAt(0), 0x0100_0193), 0x811c_9dc5);
    return hash ^ (hash >>> 15);
  };
  const colliding = Array.from({ length: 60_000 }, (_, at) => `${at}`).filter((each) => (hashOf(each) & 511) === 0);
  expect(colliding.length).toBeGreaterThan(100);
  const map = new PackedKeyMap();
  // The other keys make the table grow, which parts the colliding ones.
  const made = [...colliding.slice(1), ...Array.from({ length: 3000 }, (_, at) => `other ${at}`)];
  for (const [at, each] of made.entries()) {
    expect([map.set(each, 0), map.set(each, at), map.get(colliding[0]!)]).toEqual([undefined, 0, undefined]);
  }
  expect(made.filter((each, at) => map.get(each) !== at)).toEqual([]);
});
