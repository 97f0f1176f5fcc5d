// A history that is taken from one keyspace and loaded into another.
import {
  CorruptRecordError,
  type HistoryVersion,
  type KeySpace,
  type LoadOutcome,
  type LoadSource,
  loadKeySpace,
  memoryPagesHome,
  openKeySpace,
  type Pages,
  type PagesHome,
} from '@reknit/mvcc';
import { describe, expect, test } from 'vitest';
import { backEnds, closing } from './suite/back-ends.js';
import {
  ALL,
  compactPhysically,
  deleteOf,
  finish,
  flush,
  granted,
  hashOf,
  leaseOf,
  positionAt,
  putOf,
  rangeOf,
} from './support/requests.js';

const OPTIONS = { branch: 'b' };

/** Each entry overwrites and deletes keys all over the keyspace, and replaces a lease. */
function applyNext(space: KeySpace): void {
  const index = space.applied.index + 1;
  space.grantLease(leaseOf(BigInt(index), 60, index));
  for (let at = 0; at < 20; at++) space.put(putOf(`key\0${(index * 61 + at * 37) % 300}`, `${index}`));
  for (const key of [`${'l'.repeat(1000)}${index % 7}`, `leased ${index % 2}`])
    space.put(putOf(key, 'v', { lease: BigInt(index) }));
  space.put(putOf('large', 'v'.repeat(index % 10 === 0 ? 9000 : 1)));
  space.deleteRange(deleteOf(`key\0${(index * 13) % 300}`));
  space.revokeLease(BigInt(index - 3));
  space.end(positionAt(index));
}

const load = (home: PagesHome, source: LoadSource): Promise<LoadOutcome> =>
  new Promise((done) => loadKeySpace(home, source, done));

const observed = async (space: KeySpace) => ({
  kvs: granted(space.range(rangeOf(ALL))).kvs.map((kv) => Object.values(kv).join()),
  keys: space.statistics().keys,
  hash: await hashOf(space),
  leases: Array.from(space.leases, (lease) => [lease.id, lease.ttl, lease.keys()].join()).sort(),
  damaged: (await finish(space.scrubJob())).damaged,
});

describe.each(backEnds())('over $name', ({ newHome }) => {
  test('a loaded keyspace equals its source, and stays equal under the same entries', async () => {
    const source = openKeySpace(newHome(), OPTIONS);
    for (let entry = 1; entry <= 40; entry++) {
      applyNext(source);
      if (entry === 30) await flush(source);
    }
    source.compact(source.revision - 300);
    const history = source.history();
    function* versions() {
      for (const version of history.versions()) if (version !== undefined) yield version;
    }
    const home = newHome();
    const outcome = await load(home, { ...history, versions, position: source.applied, configuration: source.configuration });
    history.close();
    expect(outcome).toMatchObject({ ok: true, keys: source.statistics().keys });
    const loaded = openKeySpace(home, OPTIONS);
    expect(await observed(loaded)).toEqual(await observed(source));
    for (const space of [source, loaded]) {
      for (let entry = 0; entry < 5; entry++) applyNext(space);
      space.compact(space.revision - 10);
      await compactPhysically(space);
    }
    expect(await observed(loaded)).toEqual({ ...(await observed(source)), damaged: [] });
    for (const space of [source, loaded]) space.close();
  });

  test('a history stays the same through writes, compaction and defragmentation', async () => {
    const space = closing(openKeySpace(newHome(), OPTIONS));
    for (let entry = 0; entry < 20; entry++) applyNext(space);
    await flush(space);
    const history = closing(space.history());
    const walk = (): string[] => Array.from(history.versions(), (version) => Object.values(version ?? {}).join());
    const before = walk();
    for (let entry = 0; entry < 20; entry++) applyNext(space);
    space.compact(space.revision);
    await compactPhysically(space);
    expect(await new Promise((done) => space.defragment(done))).toBeUndefined();
    expect([walk(), before.length]).toEqual([before, expect.toSatisfy((count) => count > 400)]);
  });

  test.each([
    ['overwritten', (space: KeySpace) => space.put(putOf('key 1', 'again'))],
    ['deleted', (space: KeySpace) => space.deleteRange(deleteOf('key 1'))],
  ])('a compaction after a load has work only from where the first key was %s', async (_, change) => {
    const source = openKeySpace(newHome(), OPTIONS);
    for (let at = 0; at < 5; at++) source.put(putOf(`key ${at}`, 'v'));
    const untouched = source.revision;
    change(source);
    source.put(putOf('last', 'v'));
    source.end(positionAt(1));
    const history = source.history();
    const versions = () => history.versions() as Iterable<HistoryVersion>;
    const home = newHome();
    await load(home, { ...history, versions, position: source.applied, configuration: source.configuration });
    history.close();
    const loaded = openKeySpace(home, OPTIONS);
    const finishedAtOnce = [untouched, untouched + 1].map((revision) => loaded.compact(revision).ok && loaded.compactionFinished);
    expect(finishedAtOnce).toEqual([true, false]);
    for (const space of [source, loaded]) {
      space.compact(space.revision);
      await compactPhysically(space);
    }
    expect([loaded.counts.compactedVersions, await observed(loaded)]).toEqual([
      source.counts.compactedVersions,
      await observed(source),
    ]);
    for (const space of [source, loaded]) space.close();
  });

  test('a walk for sizes gives the same numbers and lengths as one for content', async () => {
    const space = closing(openKeySpace(newHome(), OPTIONS));
    for (let entry = 1; entry <= 30; entry++) {
      applyNext(space);
      if (entry === 25) await flush(space);
    }
    space.compact(space.revision - 300);
    const history = closing(space.history());
    const walk = (wanted: 'sizes' | 'content') =>
      Array.from(history.versions(wanted), (each) => each && { ...each, key: each.key.length, value: each.value.length });
    expect(walk('sizes')).toEqual(walk('content'));
  });

  test('an error of the source ends the load, and leaves no state', async () => {
    const error = new Error('unreadable');
    function* versions() {
      const key = Uint8Array.of(1);
      yield { revision: 2, sub: 0, deleted: false, key, value: key, createRevision: 2, version: 1, lease: 0n };
      throw error;
    }
    const home = newHome();
    const source = { revision: 2, compactRevision: -1, leases: [], position: positionAt(1), configuration: new Uint8Array(0) };
    expect(await load(home, { ...source, versions })).toEqual({ ok: false, error });
    const space = closing(openKeySpace(home, OPTIONS));
    expect(space.flushed.index).toBe(0);
  });
});

test('a record that is read wrongly only in the walk for sizes fails the walk for content', async () => {
  const home = memoryPagesHome();
  let flipped = 1;
  const misreading = (pages: Pages): Pages => ({
    write: (batch, done) => pages.write(batch, done),
    sizeBytes: () => pages.sizeBytes(),
    close: () => pages.close(),
    view: () => {
      const view = pages.view();
      const range = view.range.bind(view);
      view.range = (table, options) =>
        Array.from(
          range(table, options),
          ([key, value]) => [key.slice(), value.map((byte, at) => (at === 9 ? byte ^ flipped : byte))] as const,
        ).values();
      return view;
    },
  });
  const space = openKeySpace({ openCurrent: () => misreading(home.openCurrent()) } as PagesHome, OPTIONS);
  space.put(putOf('key', 'value'));
  await flush(space);
  const history = space.history();
  expect([...history.versions('sizes')]).toMatchObject([{ version: 0 }]);
  flipped = 0;
  expect(() => [...history.versions()]).toThrow(CorruptRecordError);
  expect([...space.history().versions()]).toMatchObject([{ version: 1 }]);
});
