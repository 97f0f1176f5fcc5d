// Reads and checks the leaves of a tree in the order of their keys. Scans of millions of records go through here, so these are
// plain objects and not generators, which cost several times as much for each step.
import {
  type Bounds,
  boundsOfChild,
  childAt,
  countOf,
  newPage,
  nodeAt,
  type Page,
  search,
  type Tree,
  UNBOUNDED,
} from './page-layout.js';
import type { Entry, PageReader } from './page-reader.js';
import type { ReadAhead } from './read-ahead.js';

interface Branch {
  readonly page: Page;
  readonly bounds: Bounds;
  /** The child to visit next. */
  next: number;
}

export class LeafWalk {
  readonly #reader: PageReader;
  readonly #tree: Tree;
  readonly #leaf: Page;
  readonly #ahead: ReadAhead | undefined;
  /** The branches above the next leaf, from the root down. */
  readonly #path: Branch[] = [];
  /** It is undefined once the first leaf has been found. */
  #from: Uint8Array | undefined;

  /** @param leaf the buffer into which each leaf is read */
  constructor(reader: PageReader, tree: Tree, from: Uint8Array, leaf: Page, ahead?: ReadAhead) {
    this.#reader = reader;
    this.#tree = tree;
    this.#from = from;
    this.#leaf = leaf;
    this.#ahead = ahead;
  }

  /** Reads the next leaf with entries from `from` on, and returns how many those are, or 0 at the end. Throws PageDamage. */
  next(): number {
    const [reader, leaf] = [this.#reader, this.#leaf];
    while (this.#readLeaf()) {
      const count = countOf(leaf);
      const first = this.#from === undefined ? 0 : search(leaf, 0, this.#from);
      this.#from = undefined;
      if (this.#tree.overflowPages > 0) for (let at = first; at < count; at++) reader.checkPlaceOfValue(leaf, nodeAt(leaf, at));
      if (first < count) return count - first;
    }
    return 0;
  }

  #readLeaf(): boolean {
    const path = this.#path;
    if (this.#from !== undefined) return this.#tree.root !== undefined && this.#descend(this.#tree.root, UNBOUNDED);
    while (path.length > 0 && path.at(-1)!.next === countOf(path.at(-1)!.page)) path.pop();
    return path.length > 0 && this.#descendFrom(path.at(-1)!);
  }

  #descendFrom(branch: Branch): true {
    const at = branch.next++;
    return this.#descend(childAt(branch.page, at), boundsOfChild(branch.page, at, branch.bounds));
  }

  #descend(number: number, bounds: Bounds): true {
    const depth = this.#path.length + 1;
    if (depth === this.#tree.depth) {
      this.#reader.read(this.#tree, number, depth, bounds, this.#leaf, this.#ahead);
      return true;
    }
    const page = this.#reader.read(this.#tree, number, depth, bounds);
    const branch = { page, bounds, next: this.#from === undefined ? 0 : search(page, 1, this.#from) - 1 };
    this.#path.push(branch);
    return this.#descendFrom(branch);
  }
}

/** Gives the entries of checked leaves, from `from` on and below `to`. They are borrowed. */
export class DirectEntries implements IterableIterator<Entry, undefined> {
  readonly #reader: PageReader;
  readonly #leaf: Page;
  readonly #walk: LeafWalk;
  readonly #to: Uint8Array | undefined;
  readonly #explain: (error: unknown) => Error;
  #at = 0;
  #end = 0;
  #isLastLeaf = false;
  #longValue: Buffer | undefined;

  /** @param explain makes the error that is thrown instead */
  constructor(reader: PageReader, tree: Tree, from: Uint8Array, to: Uint8Array | undefined, explain: (error: unknown) => Error) {
    this.#reader = reader;
    this.#leaf = newPage(reader.pageBytes);
    this.#walk = new LeafWalk(reader, tree, from, this.#leaf, reader.readAhead());
    this.#to = to;
    this.#explain = explain;
  }

  next(): IteratorResult<Entry, undefined> {
    try {
      if (this.#at >= this.#end && !this.#nextLeaf()) return this.return();
      return { done: false, value: this.#reader.entryOf(this.#leaf, nodeAt(this.#leaf, this.#at++), this.#roomFor) };
    } catch (error) {
      this.return();
      throw this.#explain(error);
    }
  }

  return(): IteratorResult<Entry, undefined> {
    this.#end = 0;
    this.#isLastLeaf = true;
    return { done: true, value: undefined };
  }

  [Symbol.iterator](): this {
    return this;
  }

  readonly #roomFor = (length: number): Buffer => {
    if (this.#longValue === undefined || this.#longValue.length < length) this.#longValue = Buffer.allocUnsafeSlow(length);
    return this.#longValue.subarray(0, length);
  };

  #nextLeaf(): boolean {
    const entries = this.#isLastLeaf ? 0 : this.#walk.next();
    if (entries === 0) return false;
    const count = countOf(this.#leaf);
    this.#at = count - entries;
    const isBelow = this.#to === undefined || search(this.#leaf, count - 1, this.#to) === count;
    this.#end = isBelow ? count : search(this.#leaf, 0, this.#to!);
    this.#isLastLeaf = !isBelow;
    return this.#at < this.#end;
  }
}
