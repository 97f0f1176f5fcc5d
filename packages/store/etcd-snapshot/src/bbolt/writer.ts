// Writes a bbolt file from front to back. The meta pages come first and name the root and the size, which are known only at the
// end. The buckets are therefore laid out twice: once to measure, once to write.
import { assert, EMPTY_BYTES, utf8Encode } from '@reknit/base';
import {
  FORMAT_VERSION,
  IS_BUCKET,
  MAGIC,
  META_PAGES,
  Meta,
  metaChecksum,
  PageFlag,
  viewOf,
  writeHeader,
  writeU32,
  writeU64,
} from './layout.js';
import { PageOutput } from './page-output.js';
import { TreeWriter } from './tree-writer.js';

export interface BucketSource {
  readonly name: string;
  /** Adds the same entries at every call, in key order. It yields after each small piece of work. */
  fill(tree: TreeWriter): Iterable<unknown>;
}

export interface BoltOptions {
  readonly pageBytes?: number;
  /** Called with the file's size before its first byte is yielded. */
  measured?(bytes: number): void;
}

const PAGE_BYTES = 4096;

/** Yields the file in chunks that the caller may keep. An empty chunk only marks a point at which the caller may pause. */
export function* writeBolt(buckets: readonly BucketSource[], options: BoltOptions = {}): Generator<Uint8Array, void> {
  const { pageBytes = PAGE_BYTES } = options;
  const measured = new PageOutput(pageBytes, 'measuring');
  const root = yield* layOut(buckets, measured);
  options.measured?.(measured.next * pageBytes);
  yield metaPages(root, measured);
  const written = new PageOutput(pageBytes, 'writing');
  const writtenRoot = yield* layOut(buckets, written);
  assert(writtenRoot === root && written.next === measured.next, 'both passes over a snapshot see the same content');
}

/** Returns the root page. */
function* layOut(buckets: readonly BucketSource[], output: PageOutput): Generator<Uint8Array, number> {
  const root = new TreeWriter(output, IS_BUCKET);
  for (const { name, fill } of buckets.toSorted((left, right) => (left.name < right.name ? -1 : 1))) {
    const tree = new TreeWriter(output);
    for (const _ of fill(tree)) {
      if (output.hasFullChunk) yield* output.takeFullChunks();
      else yield EMPTY_BYTES;
    }
    root.add(utf8Encode(name), tree.finishBucket());
  }
  const page = root.finish();
  output.endChunk();
  yield* output.takeFullChunks();
  return page;
}

function metaPages(root: number, { pageBytes, next }: PageOutput): Uint8Array {
  const pages = new Uint8Array(META_PAGES * pageBytes);
  for (let id = 0; id < META_PAGES; id++) {
    const page = pages.subarray(id * pageBytes);
    writeHeader(page, { id, flags: PageFlag.meta, count: 0, overflow: 0 });
    writeU32(page, Meta.magic, MAGIC);
    writeU32(page, Meta.version, FORMAT_VERSION);
    writeU32(page, Meta.pageBytes, pageBytes);
    writeU64(page, Meta.root, root);
    // All bits set mean that no freelist is stored.
    page.fill(0xff, Meta.freelist, Meta.pages);
    writeU64(page, Meta.pages, next);
    writeU64(page, Meta.transaction, META_PAGES - id);
    viewOf(page).setBigUint64(Meta.checksum, metaChecksum(page), true);
  }
  return pages;
}
