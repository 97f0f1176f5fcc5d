// Older versions of Reknit used lmdb 3, which lists free pages in a form of its own (docs/contributing/adr/0020-lmdb-2.md). This
// writes such a list again in LMDB's plain form, which both can read. The new list is appended to the file and made durable
// before a meta page names it, so a crash leaves either list in force.
import { closeSync, fdatasyncSync, fstatSync, openSync, readSync, writeSync } from 'node:fs';
import { encodeTree, freeRow } from './build/file-head.js';
import { type PageOutput, TreeWriter, type WrittenTree, writeU64 } from './build/tree-writer.js';
import { readFreeList } from './page-file.js';
import { PageReader } from './page-reader.js';

/** Keys of one byte have the same order as bytes and as numbers. */
const ROWS_MAX = 255;
/** A transaction writes the unused rest of a row back. This many page numbers fit into one page. */
const ROW_PAGES = 500;
/** The rows' keys must be past transactions. The step is odd, because the parity of a transaction selects its meta page. */
const TRANSACTION_STEP = ROWS_MAX + 2;
/** One sector holds a meta page's content, so it is written whole or not at all. */
const SECTOR_BYTES = 512;
/** The first bytes of the list's root record hold the size of a page and flags, which stay. */
const KEPT_BYTES = 6;

/** Does nothing unless the list needs it. The file must be sound, and LMDB must not have it open. */
export function convertFreeList(path: string, salt: number): void {
  const file = openSync(path, 'r+');
  try {
    const { size } = fstatSync(file);
    if (size === 0) return;
    const reader = new PageReader(file, salt);
    const { marks, isPlain } = readFreeList(reader, size);
    if (isPlain) return;
    const output = new FileEnd(file, reader.pages * reader.pageBytes);
    const tree = writeRows(new TreeWriter(output, reader.pageBytes), marks);
    fdatasyncSync(file);
    writeMeta(file, reader, tree, output.length / reader.pageBytes);
    fdatasyncSync(file);
  } finally {
    closeSync(file);
  }
}

function writeRows(writer: TreeWriter, marks: Uint8Array): WrittenTree {
  const free: number[] = [];
  for (let page = marks.indexOf(1); page >= 0; page = marks.indexOf(1, page + 1)) free.push(page);
  const rowPages = Math.max(ROW_PAGES, Math.ceil(free.length / ROWS_MAX));
  for (let row = 0; row * rowPages < free.length; row++)
    writer.add(...freeRow(row + 1, free.slice(row * rowPages, (row + 1) * rowPages).reverse()));
  return writer.finish();
}

/** Replaces the older meta page by a changed copy of the newer one. build/file-head.ts shows the layout. */
function writeMeta(file: number, { transaction, pageBytes }: PageReader, free: WrittenTree, pages: number): void {
  const meta = new Uint8Array(SECTOR_BYTES);
  const view = new DataView(meta.buffer);
  const next = transaction + TRANSACTION_STEP;
  readSync(file, meta, 0, SECTOR_BYTES, (transaction % 2) * pageBytes);
  writeU64(view, 0, next % 2);
  meta.set(encodeTree(free).subarray(KEPT_BYTES), 48 + KEPT_BYTES);
  writeU64(view, 144, pages - 1);
  writeU64(view, 152, next);
  writeAll(file, meta, (next % 2) * pageBytes);
}

class FileEnd implements PageOutput {
  length: number;
  readonly #file: number;

  constructor(file: number, length: number) {
    this.#file = file;
    this.length = length;
  }

  add(bytes: Uint8Array): void {
    writeAll(this.#file, bytes, this.length);
    this.length += bytes.length;
  }
}

function writeAll(file: number, bytes: Uint8Array, position: number): void {
  for (let at = 0; at < bytes.length;) at += writeSync(file, bytes, at, bytes.length - at, position + at);
}
