// A view of one transaction that reads and checks the file's pages itself, so that a thread needs no LMDB. It only reads forwards.
import { assert, compareBytes } from '@reknit/base';
import type { PageRange, PagesView } from '../../pages.js';
import { DirectEntries } from '../leaf-walk.js';
import type { Tree } from '../page-layout.js';
import type { Entry, PageReader } from '../page-reader.js';

/** No stored key is empty. */
const FIRST_KEY = new Uint8Array(1);

/** Reads throw PageDamage. */
export class FileView implements PagesView {
  readonly #reader: PageReader;
  readonly #tables: ReadonlyMap<string, Tree>;

  constructor(reader: PageReader, tables: ReadonlyMap<string, Tree>) {
    this.#reader = reader;
    this.#tables = tables;
  }

  get(table: string, key: Uint8Array): Uint8Array | undefined {
    const entry = this.first(table, { from: key });
    return entry !== undefined && compareBytes(entry[0], key) === 0 ? entry[1] : undefined;
  }

  first(table: string, range: PageRange): Entry | undefined {
    const [entry] = this.range(table, range);
    return entry;
  }

  range(table: string, { from = FIRST_KEY, to, reverse }: PageRange): IterableIterator<Entry> {
    assert(reverse !== true, 'a file is read forwards');
    const tree = this.#tables.get(table);
    return tree === undefined ? [].values() : new DirectEntries(this.#reader, tree, from, to, (error) => error as Error);
  }

  close(): void {}
}
