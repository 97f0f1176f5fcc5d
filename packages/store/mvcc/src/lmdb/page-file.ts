// Checks whether LMDB can safely open a file. LMDB maps the file and trusts it: a page that is cut off, zeroed or changed ends the
// process by a signal, hides keys or gives pages away that are in use. So every page that the newest transaction reaches is
// checked before the file is mapped, and each tree must have as many pages and entries as its root record says.
//
// The checksums of records are not compared here: the index names each record, and whoever reads one compares its checksum.
import { closeSync, fstatSync, openSync } from 'node:fs';
import {
  type Bounds,
  boundsOfChild,
  childAt,
  countOf,
  META_PAGES,
  newPage,
  nodeAt,
  type Page,
  PageDamage,
  readU64,
  type Tree,
  UNBOUNDED,
} from './page-layout.js';
import { PageReader } from './page-reader.js';
import type { ReadAhead } from './read-ahead.js';

/**
 * Describes the first damage in a sentence. Returns undefined if the file is sound or empty.
 * @param salt the salt of the index checksums
 */
export function findDamage(path: string, salt: number): string | undefined {
  const file = openSync(path, 'r');
  try {
    const size = fstatSync(file).size;
    if (size > 0) new PageFile(new PageReader(file, salt), size).check();
    return undefined;
  } catch (error) {
    if (error instanceof PageDamage) return error.message;
    throw error;
  } finally {
    closeSync(file);
  }
}

export interface FreeList {
  /** Holds 1 for each page that is free or belongs to the list itself. */
  readonly marks: Uint8Array;
  /** Each row holds only falling page numbers, which is all that LMDB itself can read. */
  readonly isPlain: boolean;
}

/** The file must be sound. */
export const readFreeList = (reader: PageReader, size: number): FreeList => new PageFile(reader, size).freeList();

/** Pages behind the end of the file that nothing names hold no data. Many of them mean that the number of the last page is wrong. */
const UNACCOUNTED_PAGES_MAX = 16_384;

type Counts = { -readonly [Name in 'branchPages' | 'leafPages' | 'overflowPages' | 'entries']: number };

class PageFile {
  readonly #reader: PageReader;
  readonly #ahead: ReadAhead;
  readonly #size: number;
  /** There is one buffer for each level of a tree. */
  readonly #buffers: Page[] = [];
  /** Holds 1 for each page number that belongs to a tree or to the list of free pages. */
  readonly #taken: Uint8Array;
  readonly #freeRuns: { readonly first: number; readonly length: number }[] = [];
  #isPlain = true;

  constructor(reader: PageReader, size: number) {
    this.#reader = reader;
    this.#ahead = reader.readAhead();
    this.#size = size;
    this.#taken = new Uint8Array(Math.floor(size / reader.pageBytes));
  }

  check(): void {
    const { main, free, pages, pageBytes } = this.#reader;
    for (const tree of [main, ...this.#reader.tables().values(), free]) this.#checkTree(tree);
    // LMDB does not write a page that one transaction took and freed again, so free pages may lie behind the end of the file.
    let accounted = this.#taken.length;
    for (const { first, length } of this.#freeRuns) {
      if (!(first >= META_PAGES && first + length <= pages))
        throw new PageDamage(`page ${first} is listed as free but does not exist`);
      const used = this.#taken.subarray(first, first + length).indexOf(1);
      if (used >= 0) throw new PageDamage(`page ${first + used} is listed as free, but is in use or listed twice`);
      this.#taken.fill(1, first, first + length);
      accounted += Math.max(0, first + length - Math.max(first, this.#taken.length));
    }
    if (pages - accounted > UNACCOUNTED_PAGES_MAX)
      throw new PageDamage(`its last page is ${pages - 1}, so it had ${pages * pageBytes} bytes; ${this.#size} are left`);
  }

  freeList(): FreeList {
    this.#checkTree(this.#reader.free);
    const marks = new Uint8Array(this.#reader.pages);
    marks.set(this.#taken.subarray(0, marks.length));
    for (const { first, length } of this.#freeRuns) marks.fill(1, first, first + length);
    return { marks, isPlain: this.#isPlain };
  }

  #checkTree(tree: Tree): void {
    const found: Counts = { branchPages: 0, leafPages: 0, overflowPages: 0, entries: 0 };
    if (tree.root !== undefined) this.#visit(tree, found, tree.root, 1, UNBOUNDED);
    for (const name of ['branchPages', 'leafPages', 'overflowPages', 'entries'] as const) {
      if (found[name] !== tree[name]) throw new PageDamage(`${tree.name} has ${found[name]} ${WORDS[name]} of ${tree[name]}`);
    }
  }

  #visit(tree: Tree, found: Counts, number: number, depth: number, bounds: Bounds): void {
    this.#take(number, 1, tree);
    this.#buffers[depth] ??= newPage(this.#reader.pageBytes);
    const page = this.#reader.read(tree, number, depth, bounds, this.#buffers[depth], this.#ahead);
    if (depth === tree.depth) return this.#visitLeaf(tree, found, page);
    found.branchPages++;
    for (let at = 0; at < countOf(page); at++)
      this.#visit(tree, found, childAt(page, at), depth + 1, boundsOfChild(page, at, bounds));
  }

  #visitLeaf(tree: Tree, found: Counts, page: Page): void {
    found.leafPages++;
    found.entries += countOf(page);
    for (let at = 0; at < countOf(page); at++) {
      const node = nodeAt(page, at);
      const long = this.#reader.longValueOf(page, node);
      if (long !== undefined) this.#take(long.first, long.count, tree);
      found.overflowPages += long?.count ?? 0;
      if (tree === this.#reader.free) this.#visitFreeRow(this.#reader.dataOf(page, node));
    }
  }

  #visitFreeRow(row: Buffer): void {
    let previous = Number.POSITIVE_INFINITY;
    let count = 0;
    for (const run of freeRuns(row)) {
      this.#freeRuns.push(run);
      this.#isPlain &&= run.first < previous;
      previous = run.first;
      count++;
    }
    this.#isPlain &&= count === readU64(row, 0);
  }

  /** No page may be used twice. */
  #take(number: number, count: number, { name }: Tree): void {
    if (number + count > this.#taken.length)
      throw new PageDamage(`${name} names page ${number}, but the file ends at ${this.#size} bytes`);
    for (let at = number; at < number + count; at++) {
      if (this.#taken[at] === 1) throw new PageDamage(`${name} names page ${at}, which another page names`);
      this.#taken[at] = 1;
    }
  }
}

const WORDS: Readonly<Record<keyof Counts, string>> = {
  branchPages: 'branch pages',
  leafPages: 'leaf pages',
  overflowPages: 'pages of long values',
  entries: 'entries',
};

/**
 * A row holds a count and then page numbers. In a row of lmdb 3, a negative number is the length of a run that starts at the next
 * one, and 0 is skipped.
 */
function* freeRuns(list: Buffer): Generator<{ readonly first: number; readonly length: number }> {
  const count = list.length < 8 ? Number.POSITIVE_INFINITY : readU64(list, 0);
  if ((count + 1) * 8 > list.length) throw new PageDamage('the list of free pages is longer than its record');
  const numberAt = (at: number): number => (at <= count ? Number(list.readBigInt64LE(at * 8)) : -1);
  for (let at = 1; at <= count; at++) {
    const value = numberAt(at);
    const first = value < 0 ? numberAt(++at) : value;
    if (first !== 0) yield { first, length: value < 0 ? -value : 1 };
  }
}
