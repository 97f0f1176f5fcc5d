// Reads the pages of an LMDB file's newest transaction with `read`, never through the map, and checks each one. Damage that would
// end the process inside LMDB is a PageDamage here.
import { readSync } from 'node:fs';
import { INDEX, LONG, TABLES } from '../page-keys.js';
import { isWholeIndexEntry } from '../record-codec.js';
import {
  type Bounds,
  BRANCH,
  countOf,
  DATA_VERSION,
  dataBytesOf,
  HEADER_BYTES,
  INTEGER_KEYS,
  isFilled,
  LEAF,
  MAGIC,
  META,
  META_PAGES,
  NO_SUBDIRECTORY,
  NODE_BYTES,
  NODE_OVERFLOW,
  NODE_TREE,
  newPage,
  nodeAt,
  OVERFLOW,
  type Page,
  PageDamage,
  readTree,
  readU64,
  rises,
  TREE_BYTES,
  type Tree,
  UNBOUNDED,
} from './page-layout.js';
import { ReadAhead } from './read-ahead.js';

const PAGE_BYTES_MIN = 4096;
const PAGE_BYTES_MAX = 65_536;
const META_BYTES = 160;
/** LMDB's cursor cannot read a deeper tree. */
const DEPTH_MAX = 32;

export interface LongValue {
  readonly first: number;
  readonly count: number;
}

export type Entry = readonly [key: Uint8Array, value: Uint8Array];

/** What the meta page of one transaction says. */
export interface FileHead {
  readonly pageBytes: number;
  readonly pages: number;
  readonly free: Tree;
  readonly main: Tree;
  readonly transaction: number;
}

export class PageReader {
  readonly head: FileHead;
  readonly pageBytes: number;
  /** The number of pages that the transaction has allocated. */
  readonly pages: number;
  readonly free: Tree;
  readonly main: Tree;
  readonly transaction: number;
  readonly #file: number;
  readonly #salt: number;

  /**
   * @param salt the salt of the index checksums
   * @param head of an earlier transaction, whose pages the caller keeps from being reused
   */
  constructor(file: number, salt: number, head: FileHead = readHead(file)) {
    this.#file = file;
    this.#salt = salt;
    this.head = head;
    this.pageBytes = head.pageBytes;
    this.transaction = head.transaction;
    this.pages = head.pages;
    this.free = head.free;
    this.main = head.main;
  }

  readAhead(): ReadAhead {
    return new ReadAhead(this.#file);
  }

  /** Returns the tables by name. They are so few that one page holds them. */
  tables(): ReadonlyMap<string, Tree> {
    const tables = new Map<string, Tree>();
    if (this.main.root === undefined) return tables;
    const page = this.read(this.main, this.main.root, this.main.depth, UNBOUNDED);
    for (let at = 0; at < countOf(page); at++) {
      const node = nodeAt(page, at);
      const dataAt = node + NODE_BYTES + page.bytes.readUInt16LE(node + 6);
      const key = page.bytes.toString('latin1', node + NODE_BYTES, dataAt);
      // LMDB would make an empty table in the place of one whose name has changed.
      const name = TABLES.find((known) => key === `${known}\0`);
      if (name === undefined || dataBytesOf(page.bytes, node) !== TREE_BYTES || page.bytes.readUInt16LE(dataAt + 4) !== 0)
        throw new PageDamage(`the list of tables has an invalid entry: ${JSON.stringify(key)}`);
      tables.set(name, readTree(page.bytes, dataAt, `table ${name}`));
    }
    return tables;
  }

  /**
   * Reads and checks one page of a tree.
   * @param depth 1 for the root
   * @param page the buffer to read into
   * @param ahead given by a walk that reads many leaves and uses them at once
   */
  read(tree: Tree, number: number, depth: number, bounds: Bounds, page: Page = newPage(this.pageBytes), ahead?: ReadAhead): Page {
    if (depth > DEPTH_MAX) throw new PageDamage(`${tree.name} is too deep`);
    this.#readStart(page.bytes, number, 1, depth === tree.depth ? ahead : undefined);
    const kind = depth === tree.depth ? LEAF : BRANCH;
    const count = countOf(page);
    if (page.words[9] !== kind) throw new PageDamage(`page ${number} is not the kind of page that ${tree.name} has there`);
    if (!isFilled(page, kind, count)) throw new PageDamage(`the entries of page ${number} in ${tree.name} do not fill it`);
    if (!rises(tree, page, kind, count, bounds))
      throw new PageDamage(`the keys of page ${number} in ${tree.name} are out of order`);
    if (kind === LEAF) this.#checkEntries(tree, page, number);
    return page;
  }

  /**
   * Returns the pages of a node's value after checking that they lie in the file, or undefined if the node holds the value itself.
   */
  checkPlaceOfValue({ bytes, words }: Page, node: number): LongValue | undefined {
    if (words[(node >> 1) + 2] !== NODE_OVERFLOW) return undefined;
    const place = node + NODE_BYTES + bytes.readUInt16LE(node + 6);
    const [first, count] = [readU64(bytes, place), readU64(bytes, place + 16)];
    if (first + count > this.pages || HEADER_BYTES + dataBytesOf(bytes, node) > count * this.pageBytes)
      throw new PageDamage(`a long value of page ${readU64(bytes, 0)} does not fit its pages`);
    return { first, count };
  }

  /** Works like `checkPlaceOfValue`, and also reads the header of the first page. */
  longValueOf(page: Page, node: number): LongValue | undefined {
    const long = this.checkPlaceOfValue(page, node);
    if (long === undefined) return undefined;
    const header = Buffer.allocUnsafe(HEADER_BYTES);
    this.#readStart(header, long.first, long.count);
    if (header.readUInt16LE(18) !== OVERFLOW || header.readUInt32LE(20) !== long.count)
      throw new PageDamage(`page ${long.first} does not begin a long value`);
    return long;
  }

  /** @param into gives the buffer for a long value */
  dataOf(page: Page, node: number, into?: (length: number) => Buffer): Buffer {
    const from = node + NODE_BYTES + page.bytes.readUInt16LE(node + 6);
    const length = dataBytesOf(page.bytes, node);
    const long = this.longValueOf(page, node);
    if (long === undefined) return page.bytes.subarray(from, from + length);
    const data = into?.(length) ?? Buffer.allocUnsafeSlow(length);
    if (readSync(this.#file, data, 0, length, long.first * this.pageBytes + HEADER_BYTES) < length)
      throw new PageDamage(`the long value in page ${long.first} is cut off`);
    return data;
  }

  /** Returns views of the page, and a long value in the buffer from `into`. `subarray` on a Buffer would take several times as long. */
  entryOf(page: Page, node: number, into: (length: number) => Buffer): Entry {
    const buffer = page.memory;
    const key = new Uint8Array(buffer, node + NODE_BYTES, page.words[(node >> 1) + 3]);
    if (page.words[(node >> 1) + 2] === NODE_OVERFLOW) return [key, this.dataOf(page, node, into)];
    return [key, new Uint8Array(buffer, node + NODE_BYTES + key.length, dataBytesOf(page.bytes, node))];
  }

  /** Index entries are compared with their checksums here, because to a read an entry with a damaged key merely looks absent. */
  #checkEntries(tree: Tree, page: Page, number: number): void {
    const { bytes, words } = page;
    const isIndex = tree.name === `table ${INDEX}` || tree.name === `table ${LONG}`;
    for (let at = 0; at < countOf(page); at++) {
      const node = nodeAt(page, at);
      const flags = words[(node >> 1) + 2]!;
      if (tree === this.main ? flags !== NODE_TREE : flags > NODE_OVERFLOW)
        throw new PageDamage(`an entry of page ${number} in ${tree.name} has wrong flags`);
      const valueAt = node + NODE_BYTES + words[(node >> 1) + 3]!;
      if (isIndex && !isWholeIndexEntry(bytes, node + NODE_BYTES, valueAt, valueAt + dataBytesOf(bytes, node), this.#salt))
        throw new PageDamage(`an entry of the index in page ${number} has a wrong checksum`);
    }
  }

  /** Reads the first bytes of a run of pages. */
  #readStart(into: Buffer, number: number, count: number, ahead?: ReadAhead): void {
    const position = number * this.pageBytes;
    const exists = number >= META_PAGES && number + count <= Math.min(this.pages, Number.MAX_SAFE_INTEGER / this.pageBytes);
    const isRead =
      exists && (ahead?.read(into, position) ?? readSync(this.#file, into, 0, into.length, position) === into.length);
    if (!isRead) throw new PageDamage(`page ${number} is in use and is not in the file`);
    // LMDB would treat a page of a later transaction as its own and write to it.
    if (readU64(into, 0) !== number || readU64(into, 8) > this.transaction)
      throw new PageDamage(`page ${number} is not what was written there`);
  }
}

function readHead(file: number): FileHead {
  const first = readMeta(file, 0, 0);
  const pageBytes = first.readUInt32LE(48);
  if (pageBytes < PAGE_BYTES_MIN || pageBytes > PAGE_BYTES_MAX || !Number.isInteger(Math.log2(pageBytes)))
    throw new PageDamage(`it says that its pages have ${pageBytes} bytes`);
  const second = readMeta(file, 1, pageBytes);
  if (second.readUInt32LE(48) !== pageBytes) throw new PageDamage('its first two pages do not agree on the size of a page');
  // The two meta pages are written alternately, and LMDB selects one by the parity of the transaction's number.
  const newest = readU64(second, 152) > readU64(first, 152) ? second : first;
  const transaction = readU64(newest, 152);
  if (!Number.isSafeInteger(transaction) || transaction % 2 !== readU64(newest, 0))
    throw new PageDamage('the number of its last transaction is wrong');
  const [free, main] = [readTree(newest, 48, 'the list of free pages'), readTree(newest, 96, 'the list of tables')];
  return { pageBytes, pages: readU64(newest, 144) + 1, free, main, transaction };
}

function readMeta(file: number, number: number, offset: number): Buffer {
  const [meta, again] = [Buffer.alloc(META_BYTES), Buffer.alloc(META_BYTES)];
  let read: number;
  // LMDB's writer thread may be replacing it at this moment.
  do {
    read = readSync(file, meta, 0, META_BYTES, offset);
    readSync(file, again, 0, META_BYTES, offset);
  } while (read === META_BYTES && !meta.equals(again));
  const whole = read === META_BYTES && meta.readUInt16LE(18) === META && meta.readUInt32LE(24) === MAGIC;
  if (!whole || readU64(meta, 0) !== number) throw new PageDamage(`page ${number} does not have the header of a state file`);
  if ((meta.readUInt32LE(28) & 0xffff) !== DATA_VERSION) throw new PageDamage(`page ${number} is of another version of LMDB`);
  const hasOwnFlags = (meta.readUInt16LE(52) & ~NO_SUBDIRECTORY) === INTEGER_KEYS && meta.readUInt16LE(100) === 0;
  if (!hasOwnFlags) throw new PageDamage(`page ${number} has invalid flags`);
  return meta;
}
