// Writes one of LMDB's trees from rows that come in the order of their keys: first the leaves, and each branch once it is full. It holds
// one page for each level. See ../page-layout.ts for what a reader checks.
//
//   page  number u64, transaction u64, 0 u16, kind u16, end of the offsets u16, start of the nodes u16, offsets u16…, nodes
//   node  size of the value u32 and flags u16 (in a branch: the child u48), size of the key u16, key, value
import { EMPTY_BYTES } from '@reknit/base';
import {
  BRANCH,
  HEADER_BYTES,
  LEAF,
  NODE_BYTES,
  NODE_OVERFLOW,
  OVERFLOW,
  OVERFLOW_PLACE_BYTES,
  type Tree,
} from '../page-layout.js';

export const PAGE_BYTES = 4096;
/** All pages carry this number. LMDB treats them as committed, because its own transactions have higher ones. */
export const TRANSACTION = 1;

const OFFSET_BYTES = 2;
const KEY_BYTES_MAX = 1978;
const TWO_32 = 0x1_0000_0000;

export type WrittenTree = Omit<Tree, 'name' | 'flags'>;

/** The end of a file. */
export interface PageOutput {
  readonly length: number;
  /** Copies the bytes. */
  add(bytes: Uint8Array): void;
}

interface Child {
  readonly firstKey: Uint8Array;
  readonly page: number;
}

/** The children that no branch page holds yet, and the room that they need in one. */
interface Level {
  children: Child[];
  bytes: number;
}

export class TreeWriter {
  readonly #output: PageOutput;
  readonly #pageBytes: number;
  readonly #zeros: Uint8Array;
  readonly #leaf: OpenPage;
  readonly #branch: OpenPage;
  readonly #levels: Level[] = [];
  readonly #counts = { branchPages: 0, leafPages: 0, overflowPages: 0, entries: 0 };

  /** @param output may be shared with other trees */
  constructor(output: PageOutput, pageBytes: number = PAGE_BYTES) {
    this.#output = output;
    this.#pageBytes = pageBytes;
    this.#zeros = new Uint8Array(pageBytes);
    this.#leaf = new OpenPage(pageBytes);
    this.#branch = new OpenPage(pageBytes);
  }

  /** Copies the row. Throws unless its key is above all earlier ones. */
  add(key: Uint8Array, value: Uint8Array, flags: number = 0): void {
    if (key.length === 0 || key.length > KEY_BYTES_MAX) throw new Error(`a key of ${key.length} bytes cannot be stored`);
    if (this.#counts.entries > 0 && !this.#leaf.endsBelow(key)) throw new Error('the rows of a table are out of order');
    // LMDB needs room for two nodes in a page. It keeps a larger value in pages of its own.
    const isLong = NODE_BYTES + key.length + value.length > this.#leaf.room / 2 - OFFSET_BYTES;
    const data = isLong ? this.#writeLongValue(value) : value;
    if (!this.#leaf.hasRoomFor(key.length + data.length)) this.#writeLeaf();
    this.#leaf.add(value.length, isLong ? NODE_OVERFLOW : flags, key, data);
    this.#counts.entries++;
  }

  finish(): WrittenTree {
    if (this.#counts.entries > 0) this.#writeLeaf();
    for (let height = 0; height < this.#levels.length; height++) {
      const { children } = this.#levels[height]!;
      if (children.length === 1) return { ...this.#counts, depth: height + 1, root: children[0]!.page };
      this.#writeBranch(children, height);
    }
    return { ...this.#counts, depth: 0, root: undefined };
  }

  #writeLeaf(): void {
    this.#counts.leafPages++;
    this.#addChild(0, { firstKey: this.#leaf.copyOfFirstKey(), page: this.#leaf.writeTo(this.#output, LEAF) });
  }

  /** A full level keeps its last child back, because no branch may have only one. */
  #addChild(height: number, child: Child): void {
    this.#levels[height] ??= { children: [], bytes: 0 };
    const level = this.#levels[height];
    const bytes = roomFor(level.children.length === 0 ? 0 : child.firstKey.length);
    if (level.bytes + bytes > this.#branch.room) {
      const kept = level.children.splice(-1);
      this.#writeBranch(level.children, height);
      level.children = kept;
      level.bytes = roomFor(0);
    }
    level.children.push(child);
    level.bytes += bytes;
  }

  /** The first key of a branch is left out: it stands for all that is lower. */
  #writeBranch(children: readonly Child[], height: number): void {
    for (const [at, { firstKey, page }] of children.entries())
      this.#branch.add(page % TWO_32, Math.floor(page / TWO_32), at === 0 ? EMPTY_BYTES : firstKey, EMPTY_BYTES);
    this.#counts.branchPages++;
    this.#addChild(height + 1, { firstKey: children[0]!.firstKey, page: this.#branch.writeTo(this.#output, BRANCH) });
  }

  /** Returns what the node holds instead of the value. */
  #writeLongValue(value: Uint8Array): Uint8Array {
    const pageBytes = this.#pageBytes;
    const pages = Math.ceil((HEADER_BYTES + value.length) / pageBytes);
    // The reference begins as the first page does.
    const bytes = new Uint8Array(HEADER_BYTES + OVERFLOW_PLACE_BYTES);
    const view = new DataView(bytes.buffer);
    for (const at of [0, HEADER_BYTES]) writePlace(view, at, this.#output.length / pageBytes);
    view.setUint16(18, OVERFLOW, true);
    view.setUint32(20, pages, true);
    writeU64(view, HEADER_BYTES + 16, pages);
    this.#output.add(bytes.subarray(0, HEADER_BYTES));
    this.#output.add(value);
    this.#output.add(this.#zeros.subarray(0, pages * pageBytes - HEADER_BYTES - value.length));
    this.#counts.overflowPages += pages;
    return bytes.subarray(HEADER_BYTES);
  }
}

/** Offsets grow from the header upwards and nodes from the end downwards. Both count from the end of the header. */
class OpenPage {
  readonly room: number;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #lower = 0;
  #upper: number;

  constructor(pageBytes: number) {
    this.room = pageBytes - HEADER_BYTES;
    this.#bytes = new Uint8Array(pageBytes);
    this.#view = new DataView(this.#bytes.buffer);
    this.#upper = this.room;
  }

  hasRoomFor(bytes: number): boolean {
    return roomFor(bytes) <= this.#upper - this.#lower;
  }

  add(size: number, flags: number, key: Uint8Array, data: Uint8Array): void {
    const [bytes, view] = [this.#bytes, this.#view];
    bytes[HEADER_BYTES + this.#upper - 1] = 0;
    this.#upper -= roomFor(key.length + data.length) - OFFSET_BYTES;
    view.setUint16(HEADER_BYTES + this.#lower, this.#upper, true);
    this.#lower += OFFSET_BYTES;
    const node = HEADER_BYTES + this.#upper;
    view.setUint32(node, size, true);
    view.setUint16(node + 4, flags, true);
    view.setUint16(node + 6, key.length, true);
    bytes.set(key, node + NODE_BYTES);
    bytes.set(data, node + NODE_BYTES + key.length);
  }

  endsBelow(key: Uint8Array): boolean {
    const from = HEADER_BYTES + this.#upper + NODE_BYTES;
    const length = this.#view.getUint16(from - 2, true);
    for (let at = 0; at < length && at < key.length; at++) {
      const difference = this.#bytes[from + at]! - key[at]!;
      if (difference !== 0) return difference < 0;
    }
    return length < key.length;
  }

  copyOfFirstKey(): Uint8Array {
    const from = HEADER_BYTES + this.#view.getUint16(HEADER_BYTES, true) + NODE_BYTES;
    return this.#bytes.slice(from, from + this.#view.getUint16(from - 2, true));
  }

  /** Empties the page and returns its number. */
  writeTo(output: PageOutput, kind: number): number {
    const number = output.length / this.#bytes.length;
    writePlace(this.#view, 0, number);
    this.#view.setUint16(18, kind, true);
    this.#view.setUint16(20, this.#lower, true);
    this.#view.setUint16(22, this.#upper, true);
    output.add(this.#bytes.fill(0, HEADER_BYTES + this.#lower, HEADER_BYTES + this.#upper));
    this.#lower = 0;
    this.#upper = this.room;
    return number;
  }
}

/** Nodes begin at even offsets. */
const roomFor = (keyAndData: number): number => OFFSET_BYTES + NODE_BYTES + keyAndData + (keyAndData & 1);

function writePlace(view: DataView, at: number, page: number): void {
  writeU64(view, at, page);
  writeU64(view, at + 8, TRANSACTION);
}

export function writeU64(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % TWO_32, true);
  view.setUint32(at + 4, Math.floor(value / TWO_32), true);
}
