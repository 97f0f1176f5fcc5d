// Builds the B+tree of one bucket from entries in key order. It holds one open page for each level and emits every other page as
// soon as it is full, so children come before their parents.
import { assert } from '@reknit/base';
import { BUCKET_BYTES, ELEMENT_BYTES, HEADER_BYTES, KEY_BYTES_MAX, PageFlag, writeHeader, writeU32, writeU64 } from './layout.js';
import type { PageOutput } from './page-output.js';

interface Child {
  readonly firstKey: Uint8Array;
  readonly page: number;
}

interface Level {
  readonly children: Child[];
  bytes: number;
}

/** bbolt panics when it rebalances below a branch that has a single child. */
const CHILDREN_MIN = 2;
/** bbolt keeps a bucket inline up to this share of a page. */
const INLINE_SHARE = 1 / 4;
/** Three entries of 1 KiB leave a quarter of a page empty. So a leaf grows into further pages while it would waste more than this. */
const WASTE_SHARE_MAX = 1 / 16;
const LEAF_PAGES_MAX = 8;

export class TreeWriter {
  /** The keys and values of the open leaf. The caller of `reserve` writes its value here. */
  data: Uint8Array;
  readonly #output: PageOutput;
  readonly #elementFlags: number;
  readonly #levels: Level[] = [];
  readonly #keySizes: number[] = [];
  readonly #valueSizes: number[] = [];
  #dataBytes = 0;

  constructor(output: PageOutput, elementFlags: number = 0) {
    this.#output = output;
    this.#elementFlags = elementFlags;
    this.data = new Uint8Array(output.pageBytes);
  }

  get measuring(): boolean {
    return this.#output.measuring;
  }

  add(key: Uint8Array, value: Uint8Array): void {
    const at = this.reserve(key, value.length);
    this.data.set(value, at);
  }

  /** Adds an entry and returns the offset in `data` at which its value belongs. The key is copied. */
  reserve(key: Uint8Array, valueBytes: number): number {
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, 'a key of bbolt has 1 to 32768 bytes', () => key.length);
    const bytes = key.length + valueBytes;
    if (this.#endsBefore(ELEMENT_BYTES + bytes)) this.#endLeaf();
    const at = this.#dataBytes;
    if (at + bytes > this.data.length) {
      const earlier = this.data.subarray(0, at);
      this.data = new Uint8Array(at + bytes + this.#output.pageBytes);
      this.data.set(earlier);
    }
    this.data.set(key, at);
    this.#keySizes.push(key.length);
    this.#valueSizes.push(valueBytes);
    this.#dataBytes += bytes;
    return at + key.length;
  }

  /** Ends the tree and returns the value by which the root refers to this bucket. */
  finishBucket(): Uint8Array {
    const inline = this.#levels.length === 0 && this.#leafBytes <= this.#output.pageBytes * INLINE_SHARE;
    const value = new Uint8Array(BUCKET_BYTES + (inline ? this.#leafBytes : 0));
    if (inline) this.#fillLeaf(value.subarray(BUCKET_BYTES), 0, 0);
    else writeU64(value, 0, this.finish());
    return value;
  }

  /** Ends the tree and returns its root page. */
  finish(): number {
    this.#endLeaf();
    for (let depth = 0; ; depth++) {
      const { children } = this.#levels[depth]!;
      if (children.length === 1) return children[0]!.page;
      this.#endBranch(depth, children.length);
    }
  }

  get #leafBytes(): number {
    return HEADER_BYTES + this.#keySizes.length * ELEMENT_BYTES + this.#dataBytes;
  }

  #endsBefore(bytes: number): boolean {
    const { pageBytes } = this.#output;
    const pages = Math.ceil(this.#leafBytes / pageBytes);
    const free = pages * pageBytes - this.#leafBytes;
    if (this.#keySizes.length === 0 || bytes <= free) return false;
    return pages >= LEAF_PAGES_MAX || free <= pages * pageBytes * WASTE_SHARE_MAX;
  }

  #endLeaf(): void {
    const id = this.#output.next;
    const page = this.#output.allocate(this.#leafBytes);
    if (page !== undefined) this.#fillLeaf(page, id, this.#output.next - id - 1);
    const firstKey = this.data.slice(0, this.#keySizes[0] ?? 0);
    this.#keySizes.length = 0;
    this.#valueSizes.length = 0;
    this.#dataBytes = 0;
    this.#addChild(0, { firstKey, page: id });
  }

  #fillLeaf(page: Uint8Array, id: number, overflow: number): void {
    const count = this.#keySizes.length;
    writeHeader(page, { id, flags: PageFlag.leaf, count, overflow });
    let dataAt = HEADER_BYTES + count * ELEMENT_BYTES;
    page.set(this.data.subarray(0, this.#dataBytes), dataAt);
    for (let index = 0, at = HEADER_BYTES; index < count; index++, at += ELEMENT_BYTES) {
      writeU32(page, at, this.#elementFlags);
      writeU32(page, at + 4, dataAt - at);
      writeU32(page, at + 8, this.#keySizes[index]!);
      writeU32(page, at + 12, this.#valueSizes[index]!);
      dataAt += this.#keySizes[index]! + this.#valueSizes[index]!;
    }
  }

  /** A full branch leaves its last children to the next one, so that the last branch of a level has enough of them. */
  #addChild(depth: number, child: Child): void {
    this.#levels[depth] ??= { children: [], bytes: HEADER_BYTES };
    const level = this.#levels[depth];
    level.children.push(child);
    level.bytes += branchBytes(child);
    if (level.bytes <= this.#output.pageBytes || level.children.length < 2 * CHILDREN_MIN) return;
    this.#endBranch(depth, level.children.length - CHILDREN_MIN);
  }

  #endBranch(depth: number, count: number): void {
    const level = this.#levels[depth]!;
    const children = level.children.splice(0, count);
    const bytes = children.reduce((sum, child) => sum + branchBytes(child), 0);
    level.bytes -= bytes;
    const id = this.#output.next;
    const page = this.#output.allocate(HEADER_BYTES + bytes);
    if (page !== undefined) fillBranch(page, children, id, this.#output.next - id - 1);
    this.#addChild(depth + 1, { firstKey: children[0]!.firstKey, page: id });
  }
}

const branchBytes = ({ firstKey }: Child): number => ELEMENT_BYTES + firstKey.length;

function fillBranch(page: Uint8Array, children: readonly Child[], id: number, overflow: number): void {
  writeHeader(page, { id, flags: PageFlag.branch, count: children.length, overflow });
  let at = HEADER_BYTES;
  let keyAt = HEADER_BYTES + children.length * ELEMENT_BYTES;
  for (const child of children) {
    writeU32(page, at, keyAt - at);
    writeU32(page, at + 4, child.firstKey.length);
    writeU64(page, at + 8, child.page);
    page.set(child.firstKey, keyAt);
    at += ELEMENT_BYTES;
    keyAt += child.firstKey.length;
  }
}
