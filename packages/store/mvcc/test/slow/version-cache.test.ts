// A read of one key may skip the index by a cache. It must answer as a range does, which never asks the cache.
import type { KeySpace, PagesHome } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hashOfKey } from '../../src/key-hash.js';
import { VersionCache } from '../../src/version-cache.js';
import { type CrashingHome, crashingHome } from '../support/crashing-home.js';
import { deleteOf, get, granted, openSpace, positionAt, put, rangeOf } from '../support/requests.js';

function keysOfOneHash(): [string, string] {
  const seen = new Map<number, string>();
  for (let at = 0; ; at++) {
    const key = (Math.imul(at, 0x9e37_79b1) >>> 0).toString(36);
    const other = seen.get(hashOfKey(key));
    if (other !== undefined) return [other, key];
    seen.set(hashOfKey(key), key);
  }
}

const KEYS = [...keysOfOneHash(), 'a', 'l'.repeat(901)];

function beginFlush(space: KeySpace): void {
  space.end(positionAt(space.applied.index + 1));
  space.flush((error) => expect(error).toBeUndefined());
}

function flushNow(space: KeySpace, home: CrashingHome): void {
  home.settle();
  beginFlush(space);
  home.settle();
}

function compactNow(space: KeySpace, home: CrashingHome): void {
  space.compact(space.revision);
  flushNow(space, home);
  for (const job = space.compactionJob(); job !== undefined && job.step() === undefined;) home.settle();
}

test('a key reads as its range does, at any revision and whatever is flushed, compacted or restarted when', async () => {
  const kind = fc.constantFrom('put', 'put', 'put', 'delete', 'read', 'read', 'read', 'flush', 'settle', 'compact', 'restart');
  const steps = fc.array(fc.tuple(kind, fc.constantFrom(...KEYS), fc.nat(6)), { minLength: 60, maxLength: 120 });
  const property = fc.property(steps, (taken) => {
    const home = crashingHome();
    let space = openSpace(home);
    for (const [at, [what, key, back]] of taken.entries()) {
      if (what === 'put') put(space, key, `${at}`);
      if (what === 'delete') granted(space.deleteRange(deleteOf(key)));
      if (what === 'flush' || what === 'settle') home.settle();
      if (what === 'flush') beginFlush(space);
      if (what === 'compact') compactNow(space, home);
      if (what === 'restart') {
        flushNow(space, home);
        space = openSpace(home);
      }
      const revision = what === 'read' ? Math.max(space.revision - back, 1) : 0;
      expect(space.range(rangeOf({ key, revision }))).toEqual(space.range(rangeOf({ key, rangeEnd: `${key}\0`, revision })));
    }
  });
  await fc.assert(property, { numRuns: 200 });
});

test('a key that was flushed or read before is read without the index, until damage is known', () => {
  const home = crashingHome();
  let seeks = 0;
  let damageKnown = false;
  const counting: PagesHome = {
    ...home,
    openCurrent: () => {
      const pages = home.openCurrent();
      const view = pages.view.bind(pages);
      pages.view = () => {
        const opened = view();
        const first = opened.first.bind(opened);
        opened.first = (...given) => {
          seeks++;
          return first(...given);
        };
        return Object.defineProperty(opened, 'damageKnown', { get: () => damageKnown });
      };
      return pages;
    },
  };
  const seeksOfGet = (space: KeySpace): number => {
    seeks = 0;
    expect(get(space, 'a')).toBe('1');
    return seeks;
  };
  const writer = openSpace(counting);
  put(writer, 'a', '1');
  flushNow(writer, home);
  expect(seeksOfGet(writer)).toBe(0);
  const restarted = openSpace(counting);
  expect([seeksOfGet(restarted), seeksOfGet(restarted)]).toEqual([1, 0]);
  damageKnown = true;
  expect(seeksOfGet(restarted)).toBe(1);
});

test('an installed snapshot replaces what was cached', () => {
  const [home, otherHome] = [crashingHome(), crashingHome()];
  const [space, other] = [openSpace(home), openSpace(otherHome)];
  for (const each of [space, other]) put(each, 'a', 'old');
  put(other, 'a', 'new');
  flushNow(space, home);
  for (let flushes = 0; flushes < 2; flushes++) flushNow(other, otherHome);
  const source = other.snapshot();
  const sink = space.beginInstall(source.position);
  for (let piece = source.next(1000); piece !== undefined; piece = source.next(1000)) sink.add(piece);
  sink.finish((error) => expect(error).toBeUndefined());
  home.settle();
  expect(get(space, 'a')).toBe('new');
});

test('a read of an older view does not replace a version that is being flushed', () => {
  const cache = new VersionCache();
  cache.flushing(7, 20, 1);
  cache.found(7, { main: 5, sub: 0 }, 10);
  expect(cache.get(7)).toEqual({ main: 20, sub: 1 });
});

test('a version is given back exactly, or not at all if its numbers are too large', () => {
  const cache = new VersionCache();
  for (const version of [
    { main: 2 ** 31 + 1, sub: 65_535 },
    { main: 2 ** 47 - 1, sub: 3 },
  ]) {
    cache.flushing(-1, version.main, version.sub);
    expect(cache.get(-1)).toEqual(version);
  }
  for (const [main, sub] of [
    [2 ** 47, 0],
    [9, 65_536],
  ] as const) {
    cache.flushing(-1, 8, 0);
    cache.flushing(-1, main, sub);
    expect(cache.get(-1)).toBeUndefined();
  }
});

test('the cache grows, and keeps most of a hundred thousand keys', () => {
  const cache = new VersionCache();
  const hashes = Array.from({ length: 100_000 }, (_, at) => hashOfKey(`/key/${Math.imul(at, 0x9e37_79b1)}`));
  for (const [at, hash] of hashes.entries()) cache.flushing(hash, at + 1, 0);
  expect(hashes.filter((hash, at) => cache.get(hash)?.main === at + 1).length).toBeGreaterThan(85_000);
});

test('two hashes that fall on one slot are both kept, and none ever shows an older version', async () => {
  const cache = new VersionCache();
  const newest = new Map();
  const flush = (hash) => {
    const main = 1 + Math.max(0, ...newest.values());
    cache.flushing(hash, main, 0);
    newest.set(hash, main);
  };
  const hashes = [1 << 20, 2 << 20, 3 << 20, 0, 1, (1 << 20) + 1];
  for (const hash of hashes.slice(0, 2)) flush(hash);
  expect(hashes.slice(0, 2).map((hash) => cache.get(hash)?.main)).toEqual([1, 2]);
  const property = fc.property(fc.constantFrom(...hashes), (flushed) => {
    flush(flushed);
    for (const hash of hashes) expect([undefined, newest.get(hash)]).toContain(cache.get(hash)?.main);
  });
  await fc.assert(property, { numRuns: 500 });
});
