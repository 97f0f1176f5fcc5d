import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hash64, hashTag, jump, shardOf, shardOfRange } from '../src/index.js';
import { expectRefusal, keysNamed } from './support.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test('the shards of these keys never change', () => {
  const keys = ['', 'a', 'user:42', 'orders/{ada}/1', 'ada', '{}x', 'größe', Uint8Array.of(0, 0xff, 0x80), 'x'.repeat(10_000)];
  expect(keys.map((key) => [2, 16, 64].map((shards) => shardOf(key, shards)).join(' '))).toMatchInlineSnapshot(`
    [
      "1 15 39",
      "0 15 15",
      "1 12 12",
      "1 1 1",
      "1 1 1",
      "1 1 33",
      "1 9 57",
      "1 1 49",
      "0 10 19",
    ]
  `);
});

test('the shard is the jump hash of the tag, with each byte as one unit of the hashed text', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 9000, size: 'max' }), fc.integer({ min: 1, max: 64 }), (key, shards) => {
      const { high, low } = hash64(Buffer.from(hashTag(key)).toString('latin1'));
      expect(shardOf(key, shards)).toBe(jump(high, low, shards));
    }),
  );
});

test.each([
  ['{user1000}.following', 'user1000'],
  ['foo{}{bar}', 'foo{}{bar}'],
  ['foo{{bar}}zap', '{bar'],
  ['foo{bar}{zap}', 'bar'],
  ['foo}bar{', 'foo}bar{'],
])('the tag of %s is %s, as in Redis Cluster', (key, tag) => {
  expect(hashTag(bytes(key))).toEqual(bytes(tag));
});

test('numbered keys spread evenly', () => {
  const counts = Array<number>(16).fill(0);
  for (const key of keysNamed(32_000)) counts[shardOf(key, 16)]!++;
  for (const count of counts) expect(Math.abs(count - 2000)).toBeLessThan(160);
});

test('a range has a shard if it is one key or lies within one tag', () => {
  const of = (key: string, end: string, shards = 16): number | undefined => shardOfRange(bytes(key), bytes(end), shards);
  expect(of('plain', '')).toBe(shardOf('plain', 16));
  for (const [key, end] of [
    ['a{b}', 'a{b~'],
    ['a{b}/', 'a{b}0'],
  ] as const)
    expect(of(key, end)).toBe(shardOf('b', 16));
  for (const end of ['\0', 'a{b~x', 'a{c}', 'b']) expect(of('a{b}', end)).toBeUndefined();
  expect(of('a', 'b')).toBeUndefined();
  expect(of('\0', '\0', 1)).toBe(0);
});

test('every key of a range with a shard belongs to that shard', async () => {
  const tail = fc.string({ unit: fc.constantFrom('a', '{', '}', '~', '|'), maxLength: 3 });
  let checked = 0;
  await fc.assert(
    fc.property(fc.constantFrom('{', '{a', '{a}'), fc.tuple(tail, tail, tail), (head, tails) => {
      const [first, key, end] = tails.map((each) => head + each).sort();
      const shard = shardOfRange(bytes(first!), bytes(end!), 64);
      if (shard === undefined || key === end) return;
      checked++;
      expect(shardOf(key!, 64)).toBe(shard);
    }),
    { numRuns: 3000 },
  );
  expect(checked).toBeGreaterThan(100);
});

test.each([0, -1, 1.5, Number.NaN])('%d shards are refused', (shards) => {
  expectRefusal(() => shardOf('a', shards), 'bad-option');
});
