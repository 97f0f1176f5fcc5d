import { toBinaryString } from '@reknit/base';
import type { Pages, PageWrite } from '@reknit/mvcc';
import { describe, expect, test } from 'vitest';
import { backEnds, closing } from '../../suite/back-ends.js';
import { bytes, completed } from '../../support/requests.js';

const write = (pages: Pages, writes: Iterable<PageWrite>): Promise<void> => completed((done) => pages.write(writes, done));

const putting = (key: string, value: string): PageWrite => ({ table: 'records', key: bytes(key), value: bytes(value) });
const removing = (key: string): PageWrite => ({ table: 'records', key: bytes(key), value: undefined });

describe.each(backEnds())('pages on $name', ({ newHome }) => {
  test('a view does not see later writes, and a new one does', async () => {
    const pages = closing(newHome().openCurrent());
    await write(pages, [putting('a', '1')]);
    const before = closing(pages.view());
    await write(pages, [putting('a', '2'), putting('b', '3')]);
    const after = closing(pages.view());
    expect(toBinaryString(before.get('records', bytes('a'))!)).toBe('1');
    expect(before.get('records', bytes('b'))).toBeUndefined();
    expect(toBinaryString(after.get('records', bytes('a'))!)).toBe('2');
  });

  test('ranges are half-open, in the order of bytes, in both directions', async () => {
    const pages = closing(newHome().openCurrent());
    const keys = ['\x00', '\x00\x00', 'a', 'a\x00', 'ab', 'b', '\xff', '\xff\xff'];
    await write(
      pages,
      keys.toReversed().map((key) => putting(key, `value of ${key}`)),
    );
    const view = closing(pages.view());
    const within = (from?: string, to?: string, reverse = false): string[] =>
      [...view.range('records', { ...(from && { from: bytes(from) }), ...(to && { to: bytes(to) }), reverse })].map(([key]) =>
        toBinaryString(key),
      );
    expect(within()).toEqual(keys);
    expect(within(undefined, undefined, true)).toEqual(keys.toReversed());
    expect(within('a', 'b')).toEqual(['a', 'a\x00', 'ab']);
    expect(within('a', 'b', true)).toEqual(['ab', 'a\x00', 'a']);
    expect(within('a\x00\x00', '\xff')).toEqual(['ab', 'b']);
    expect(view.first('records', { from: bytes('aa') })).toEqual(
      [bytes('ab'), bytes('value of ab')].map((part) => expect.objectContaining(part)),
    );
    expect(view.first('records', { from: bytes('c'), to: bytes('d') })).toBeUndefined();
  });

  test('a view seeks any number of times, to the first key at or after the given one', async () => {
    const pages = closing(newHome().openCurrent());
    const empty = closing(pages.view());
    const long = 'm'.repeat(1900);
    await write(pages, [putting('b', '1'), putting(long, 'v'.repeat(100_000)), putting('x', '3')]);
    const view = closing(pages.view());
    const seek = (from: string) => view.first('records', { from: bytes(from) })?.map((part) => toBinaryString(part));
    expect(empty.first('records', {})).toBeUndefined();
    expect(['x', 'a', 'y', 'b', `${long}\0`].map(seek)).toEqual([['x', '3'], ['b', '1'], undefined, ['b', '1'], ['x', '3']]);
    expect(seek('c')).toEqual([long, 'v'.repeat(100_000)]);
    expect(view.first('index', {})).toBeUndefined();
  });

  test('a seek gives the right value of any size, also after reads of very large ones', async () => {
    const pages = closing(newHome().openCurrent());
    const values = [3, 0, 255, 20_000_000, 1, 256, 70_000, 29].map((size) => 'v'.repeat(size));
    await write(pages, [...values.map((value, at) => putting(`${at}`, value)), putting('x', '\xff\x01')]);
    const view = closing(pages.view());
    const seek = (from: string) => toBinaryString(view.first('records', { from: bytes(from) })![1]);
    for (const [at, value] of values.entries()) {
      expect(seek(`${at}`) === value, `value ${at}`).toBe(true);
      expect([...view.range('records', { from: bytes(`${at}`), to: bytes(`${at + 1}`) })]).toHaveLength(1);
      expect(['0', 'x'].map(seek)).toEqual(['vvv', '\xff\x01']);
    }
  });

  test('keys and values of all sizes arrive whole, wherever they fall in a batch', async () => {
    const pages = closing(newHome().openCurrent());
    const rows = Array.from({ length: 2500 }, (_, at) => {
      const key = `${String((at * 7919) % 2500).padStart(4, '0')}${'k'.repeat((at * 13) % 1975)}`;
      return [key, `${at}`.repeat(at % 700)] as const;
    });
    await write(pages, [...rows.map(([key, value]) => putting(key, value)), ...rows.slice(0, 500).map(([key]) => removing(key))]);
    const view = closing(pages.view());
    const found = Array.from(view.range('records', {}), (row) => row.map((part) => toBinaryString(part)).join());
    expect(found).toEqual(rows.slice(500).map(String).sort());
  });

  test('large values are stored wherever their keys belong, before and after a promotion', async () => {
    const home = newHome();
    const large = (key: string, mark: string): PageWrite => putting(key, mark.repeat(1000));
    home.openCurrent().close();
    const pages = closing(home.create());
    await write(pages, [large('b', '1'), large('d', '1'), large('d', '2'), putting('f', '2'), large('e', '2'), removing('f')]);
    await new Promise((done) => home.promote(done));
    await write(pages, [large('a', '3'), large('e', '3'), large('f', '3')]);
    const view = closing(pages.view());
    const found = Array.from(view.range('records', {}), ([key, value]) => toBinaryString(key) + toBinaryString(value).at(999));
    expect(found).toEqual(['a3', 'b1', 'd2', 'e3', 'f3']);
  });

  test('batches are written in order, each in its own order, however large', async () => {
    const pages = closing(newHome().openCurrent());
    function* many(): Generator<PageWrite> {
      for (let at = 0; at < 5000; at++) yield putting(`k${at % 1000}`, String(at));
      yield removing('k0');
    }
    const first = write(pages, many());
    await Promise.all([first, write(pages, [putting('k1', 'last')])]);
    const view = pages.view();
    expect(view.get('records', bytes('k0'))).toBeUndefined();
    expect(toBinaryString(view.get('records', bytes('k1'))!)).toBe('last');
    expect(toBinaryString(view.get('records', bytes('k999'))!)).toBe('4999');
    view.close();
    expect(pages.sizeBytes().inUse).toBeGreaterThan(0);
  });

  test('a created generation is current only once it is promoted', async () => {
    const home = newHome();
    const old = home.openCurrent();
    await write(old, [putting('a', 'old')]);
    const created = home.create();
    await write(created, [putting('a', 'new')]);
    const read = (pages: Pages): string => {
      const view = pages.view();
      const value = toBinaryString(view.get('records', bytes('a')) ?? bytes('nothing'));
      view.close();
      return value;
    };
    expect(read(old)).toBe('old');
    const before = home.openCurrent();
    expect(read(before)).toBe('old');
    const again = home.create();
    expect(read(again)).toBe('nothing');
    await write(again, [putting('a', 'newer')]);
    await completed((done) => home.promote(done));
    expect(read(home.openCurrent())).toBe('newer');
    expect(read(old)).toBe('old');
  });
});
