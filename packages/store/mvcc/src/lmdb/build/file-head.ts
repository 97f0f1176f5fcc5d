// The pages that make an LMDB file of a set of trees: the lists of tables and of free pages, and the two meta pages at its start.
//
//   meta  page header, magic u32, version u32, address u64, size of the map u64, free pages (tree), tables (tree), last page u64,
//         transaction u64
//   tree  u32 (the size of a page, in the first), flags u16, depth u16, branch pages u64, leaves u64, pages of long values u64,
//         entries u64, root u64
import { utf8Encode } from '@reknit/base';
import {
  DATA_VERSION,
  INTEGER_KEYS,
  MAGIC,
  META,
  META_PAGES,
  NO_PAGE,
  NO_SUBDIRECTORY,
  NODE_TREE,
  TREE_BYTES,
} from '../page-layout.js';
import type { FileOutput } from './file-output.js';
import { PAGE_BYTES, TRANSACTION, TreeWriter, type WrittenTree, writeU64 } from './tree-writer.js';

export const HEAD_BYTES: number = META_PAGES * PAGE_BYTES;

/** Adds both lists to the output, and returns the meta pages. Both describe the same state. */
export function endFile(output: FileOutput, tables: ReadonlyMap<string, WrittenTree>): Uint8Array {
  const list = new TreeWriter(output);
  for (const name of [...tables.keys()].sort()) list.add(utf8Encode(`${name}\0`), encodeTree(tables.get(name)!), NODE_TREE);
  const main = encodeTree(list.finish());
  const free = encodeTree(writeFreeList(output));
  const head = new Uint8Array(HEAD_BYTES);
  for (let number = 0; number < META_PAGES; number++) {
    const at = number * PAGE_BYTES;
    const page = new DataView(head.buffer, at, PAGE_BYTES);
    writeU64(page, 0, number);
    page.setUint16(18, META, true);
    page.setUint32(24, MAGIC, true);
    page.setUint32(28, DATA_VERSION, true);
    writeU64(page, 40, output.length);
    head.set(free, at + 48);
    page.setUint32(48, PAGE_BYTES, true);
    page.setUint16(52, INTEGER_KEYS | NO_SUBDIRECTORY, true);
    head.set(main, at + 96);
    writeU64(page, 144, output.length / PAGE_BYTES - 1);
    // LMDB selects a meta page by the parity of the transaction.
    writeU64(page, 152, TRANSACTION + 1 + number);
  }
  return head;
}

/** Lists one blank page as free. An older Reknit may open the file, and its lmdb 3 can abort the process if this list is empty. */
function writeFreeList(output: FileOutput): WrittenTree {
  const row = freeRow(TRANSACTION, [output.length / PAGE_BYTES]);
  output.add(new Uint8Array(PAGE_BYTES));
  const list = new TreeWriter(output);
  list.add(...row);
  return list.finish();
}

/** The key is a transaction u64. The value is a count and then falling page numbers, each u64. */
export function freeRow(transaction: number, pages: ArrayLike<number>): readonly [key: Uint8Array, value: Uint8Array] {
  const row = new Uint8Array(8 * (2 + pages.length));
  const view = new DataView(row.buffer);
  writeU64(view, 0, transaction);
  writeU64(view, 8, pages.length);
  for (let at = 0; at < pages.length; at++) writeU64(view, 16 + 8 * at, pages[at]!);
  return [row.subarray(0, 8), row.subarray(8)];
}

export function encodeTree({ depth, branchPages, leafPages, overflowPages, entries, root }: WrittenTree): Uint8Array {
  const view = new DataView(new ArrayBuffer(TREE_BYTES));
  view.setUint16(6, depth, true);
  for (const [at, count] of [branchPages, leafPages, overflowPages, entries].entries()) writeU64(view, 8 + 8 * at, count);
  view.setBigUint64(40, root === undefined ? NO_PAGE : BigInt(root), true);
  return new Uint8Array(view.buffer);
}
