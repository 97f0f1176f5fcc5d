import { ByteWriter, crc32c } from '@reknit/base';
import { CorruptRecordError, DamagedStateError, FormatError, openKeySpace, type PagesHome, type PageWrite } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { carriedBytes, flipIn, flips } from '../../../../../../tests/support/large-bytes.js';
import { backEnds, closing } from '../../suite/back-ends.js';
import {
  ALL,
  deleteOf,
  finish,
  flush,
  flushAt,
  get,
  granted,
  openSpace,
  put,
  putOf,
  rangeOf,
  text,
} from '../../support/requests.js';

const LONG = 'l'.repeat(1500);

/** Changes every stored entry of a table that `damage` gives another value for. */
async function corrupt(
  home: PagesHome,
  table: string,
  damage: (key: Uint8Array, value: Uint8Array) => Uint8Array | undefined,
): Promise<void> {
  const pages = home.openCurrent();
  const view = pages.view();
  const writes: PageWrite[] = [];
  for (const [key, value] of view.range(table, {})) {
    const damaged = damage(key, value);
    if (damaged !== undefined) writes.push({ table, key: key.slice(), value: damaged });
  }
  view.close();
  expect(writes.length).toBeGreaterThan(0);
  await new Promise<void>((resolve) => pages.write(writes, () => resolve()));
  pages.close();
}

const flipLast =
  (at: number) =>
  (_key: Uint8Array, value: Uint8Array): Uint8Array => {
    const damaged = value.slice();
    damaged[at < 0 ? damaged.length + at : at]! ^= 0x10;
    return damaged;
  };

describe.each(backEnds())('damage on $name', ({ name, newHome }) => {
  const prepared = async (): Promise<PagesHome> => {
    const home = newHome();
    const space = openSpace(home);
    put(space, 'a', 'first');
    put(space, 'b', 'other');
    put(space, 'a', 'second');
    granted(space.deleteRange(deleteOf('b')));
    granted(space.compact(4));
    await flushAt(space, 5);
    space.close();
    return home;
  };

  test.each([0, 1, 9, 17, 25, 29, -5, -1])('a record with a flipped bit at byte %i is never read', async (at) => {
    const home = await prepared();
    await corrupt(home, 'records', flipLast(at));
    const space = closing(openSpace(home));
    expect(() => get(space, 'a')).toThrow(CorruptRecordError);
    expect(() => space.range(rangeOf(ALL))).toThrow(/table records at 0000000000000004/);
    await expect(finish(space.hashJob(0))).rejects.toThrow(CorruptRecordError);
    await expect(finish(space.compactionJob()!)).rejects.toThrow(CorruptRecordError);
  });

  test('a large record, whose checksum was carried, is read until a byte of it changes', async () => {
    const property = fc.property(carriedBytes, flips, async (make, flip) => {
      const [home, value] = [newHome(), make()];
      const space = openSpace(home);
      granted(space.put(putOf('a', '', { value })));
      await flushAt(space);
      expect(Buffer.compare(granted(space.range(rangeOf({ key: 'a' }))).kvs[0]!.value, value)).toBe(0);
      space.close();
      await corrupt(home, 'records', (_key, record) => {
        const damaged = new Uint8Array(record);
        flipIn(damaged, flip);
        return damaged;
      });
      expect(() => get(closing(openSpace(home)), 'a')).toThrow(CorruptRecordError);
    });
    await fc.assert(property, { numRuns: 15 });
  });

  test('a large value that changed in memory before it was stored is never read from the pages', async () => {
    const property = fc.property(carriedBytes, flips, async (make, flip) => {
      const [space, value] = [closing(openSpace(newHome())), make()];
      // The ends are read again, so only what lies between them is protected.
      flipIn(value.subarray(8192, -8192), flip);
      granted(space.put(putOf('a', '', { value })));
      await flushAt(space);
      expect(() => get(space, 'a')).toThrow(CorruptRecordError);
    });
    await fc.assert(property, { numRuns: 5 });
  });

  test.each([0, 1, 9, 17, -1])('an index entry with a flipped bit at byte %i is never read', async (at) => {
    const home = await prepared();
    await corrupt(home, 'index', flipLast(at));
    const read = (key: string) => (): unknown => get(openSpace(home), key);
    expect(read('a')).toThrow(name === 'LMDB' ? DamagedStateError : CorruptRecordError);
    expect(read('a')).toThrow(name === 'LMDB' ? /an entry of the index .* has a wrong checksum/ : /table index at 610000/);
  });

  test("a record that stands in another one's place is never read", async () => {
    const home = await prepared();
    let first: Uint8Array | undefined;
    await corrupt(home, 'records', (_key, value) => {
      first ??= value.slice();
      return first;
    });
    const space = closing(openSpace(home));
    expect(() => get(space, 'a')).toThrow(CorruptRecordError);
  });

  test('a record of another keyspace is never read', async () => {
    const home = await prepared();
    expect(() => openKeySpace(home, { branch: 'b', keyspace: 'other' })).toThrow(CorruptRecordError);
  });

  test('a state of an unknown format is refused at the start', async () => {
    const home = await prepared();
    const future = new ByteWriter().u16(4);
    future.u32(crc32c(future.view()));
    await corrupt(home, 'meta', (key) => (text(key) === 'state' ? future.copy() : undefined));
    expect(() => openSpace(home)).toThrow(FormatError);
  });

  test('a damaged state record is refused at the start', async () => {
    const home = await prepared();
    await corrupt(home, 'meta', (key, value) => (text(key) === 'state' ? flipLast(5)(key, value) : undefined));
    expect(() => openSpace(home)).toThrow(/table meta/);
  });

  test('a damaged record of a long key is found at the start', async () => {
    const home = newHome();
    const space = openSpace(home);
    put(space, LONG, '1');
    await flush(space);
    space.close();
    await corrupt(home, 'records', flipLast(-1));
    expect(() => openSpace(home)).toThrow(CorruptRecordError);
  });
});
