// The layout of a page in LMDB's data version 2 (`mdb.c`), and what must hold within one page: its nodes fill it without a gap,
// and its keys rise within the bounds that the parent page sets. Together these prove that no entry of the page is hidden.

export class PageDamage extends Error {}

export const MAGIC = 0xbeefc0de;
export const DATA_VERSION = 2;
export const HEADER_BYTES = 24;
export const NODE_BYTES = 8;
/** The start of a page's table of node offsets, in words. */
const FIRST_NODE = HEADER_BYTES / 2;
/** The file starts with two meta pages. */
export const META_PAGES = 2;
const TWO_16 = 0x1_0000;
const TWO_32 = 0x1_0000_0000;

export const BRANCH = 1;
export const LEAF = 2;
export const OVERFLOW = 4;
export const META = 8;

export const NODE_OVERFLOW = 1;
export const NODE_TREE = 2;
/** A node with a large value holds a reference instead: page, transaction and number of pages. */
export const OVERFLOW_PLACE_BYTES = 24;
export const TREE_BYTES = 48;

export const INTEGER_KEYS = 8;
/** The environment's flags are stored with those of the free list. This one says that the environment is a single file. */
export const NO_SUBDIRECTORY = 0x4000;

/** The root record of a tree, as stored in a meta page or in the node of a named table. */
export interface Tree {
  readonly name: string;
  readonly flags: number;
  readonly depth: number;
  readonly branchPages: number;
  readonly leafPages: number;
  readonly overflowPages: number;
  readonly entries: number;
  /** It is undefined if the tree is empty. */
  readonly root: number | undefined;
}

/** Views of the same bytes. Nodes begin at even offsets, so most of a page is read as words. */
export interface Page {
  readonly bytes: Buffer;
  readonly words: Uint16Array;
  /** Asking a view for its buffer is a call into the engine. */
  readonly memory: ArrayBuffer;
}

/** A key within a page. The page must not change while the pages below it are read. */
interface Key {
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
}

export interface Bounds {
  /** The inclusive lower bound. */
  readonly low: Key | undefined;
  /** The exclusive upper bound. */
  readonly high: Key | undefined;
}

export const UNBOUNDED: Bounds = { low: undefined, high: undefined };

/**
 * Checks that the nodes fill the page from its end without a gap, which proves that no entry is missing or has changed its length.
 */
export function isFilled({ words }: Page, kind: number, count: number): boolean {
  const [lower, upper] = [words[10]!, words[11]!];
  const room = words.byteLength - HEADER_BYTES;
  if (words[8] !== 0 || (lower & 1) !== 0 || lower > upper || upper > room || count < (kind === LEAF ? 1 : 2)) return false;
  let filled = 0;
  for (let at = 0; at < count; at++) {
    const offset = words[FIRST_NODE + at]!;
    if ((offset & 1) !== 0 || offset < upper || offset + NODE_BYTES > room) return false;
    const bytes = nodeBytes(words, (HEADER_BYTES + offset) >> 1, kind);
    if (offset + bytes > room) return false;
    filled += bytes;
  }
  return filled === room - upper;
}

export function rises(tree: Tree, { bytes, words }: Page, kind: number, count: number, { low, high }: Bounds): boolean {
  const compare = (tree.flags & INTEGER_KEYS) === 0 ? compareBytes : compareIntegers;
  // The first key of a branch stands for all that is lower.
  const first = kind === BRANCH ? 1 : 0;
  let before = 0;
  let beforeEnd = 0;
  for (let at = first; at < count; at++) {
    const from = HEADER_BYTES + words[FIRST_NODE + at]! + NODE_BYTES;
    const to = from + words[(from >> 1) - 1]!;
    if (at > first && compare(bytes, before, beforeEnd, bytes, from, to) >= 0) return false;
    if (at === first && low !== undefined && compare(low.bytes, low.from, low.to, bytes, from, to) > 0) return false;
    before = from;
    beforeEnd = to;
  }
  return high === undefined || compare(bytes, before, beforeEnd, high.bytes, high.from, high.to) < 0;
}

export const countOf = ({ words }: Page): number => words[10]! >> 1;

/** Returns the offset of a node in bytes. */
export const nodeAt = ({ words }: Page, at: number): number => HEADER_BYTES + words[FIRST_NODE + at]!;

export function childAt(page: Page, at: number): number {
  const node = nodeAt(page, at) >> 1;
  return page.words[node]! + page.words[node + 1]! * TWO_16 + page.words[node + 2]! * TWO_32;
}

export const boundsOfChild = (page: Page, at: number, { low, high }: Bounds): Bounds => ({
  low: at === 0 ? low : keyAt(page, at),
  high: at + 1 === countOf(page) ? high : keyAt(page, at + 1),
});

/** The first node, from `first` on, whose key is not below `key`; the number of nodes if there is none. */
export function search(page: Page, first: number, key: Uint8Array): number {
  let [low, high] = [first, countOf(page)];
  while (low < high) {
    const middle = (low + high) >> 1;
    const { from, to } = keyAt(page, middle);
    if (compareBytes(page.bytes, from, to, key, 0, key.length) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function readTree(page: Buffer, at: number, name: string): Tree {
  const root = page.readBigUInt64LE(at + 40);
  return {
    name,
    flags: page.readUInt16LE(at + 4),
    depth: page.readUInt16LE(at + 6),
    branchPages: readU64(page, at + 8),
    leafPages: readU64(page, at + 16),
    overflowPages: readU64(page, at + 24),
    entries: readU64(page, at + 32),
    root: root === NO_PAGE ? undefined : Number(root),
  };
}

export const NO_PAGE = 0xffff_ffff_ffff_ffffn;

export const dataBytesOf = (page: Buffer, node: number): number => page.readUInt32LE(node);

export function newPage(length: number): Page {
  const memory = new ArrayBuffer(length);
  return { bytes: Buffer.from(memory), words: new Uint16Array(memory), memory };
}

function keyAt({ bytes, words }: Page, at: number): Key {
  const from = HEADER_BYTES + words[FIRST_NODE + at]! + NODE_BYTES;
  return { bytes, from, to: from + words[(from >> 1) - 1]! };
}

/**
 * Returns the node's size, rounded up to an even number as LMDB does.
 * @param node its first word
 */
function nodeBytes(words: Uint16Array, node: number, kind: number): number {
  const keyEnd = NODE_BYTES + words[node + 3]!;
  if (kind === BRANCH) return keyEnd + (keyEnd & 1);
  const isLong = (words[node + 2]! & NODE_OVERFLOW) !== 0;
  const bytes = keyEnd + (isLong ? OVERFLOW_PLACE_BYTES : words[node]! + words[node + 1]! * TWO_16);
  return bytes + (bytes % 2);
}

type Compare = (left: Uint8Array, from: number, to: number, right: Uint8Array, rightFrom: number, rightTo: number) => number;

/** Keys are short: a call of `Buffer.compare` takes longer than the loop. */
const compareBytes: Compare = (left, from, to, right, rightFrom, rightTo) => {
  const length = Math.min(to - from, rightTo - rightFrom);
  for (let at = 0; at < length; at++) {
    const difference = left[from + at]! - right[rightFrom + at]!;
    if (difference !== 0) return difference;
  }
  return to - from - (rightTo - rightFrom);
};

/** Compares little-endian integers of eight bytes. */
const compareIntegers: Compare = (left, from, to, right, rightFrom, rightTo) => {
  if (to - from !== 8 || rightTo - rightFrom !== 8) return 1;
  for (let at = 7; at >= 0; at--) {
    const difference = left[from + at]! - right[rightFrom + at]!;
    if (difference !== 0) return difference;
  }
  return 0;
};

export const readU64 = (from: Buffer, at: number): number => from.readUInt32LE(at) + from.readUInt32LE(at + 4) * TWO_32;
