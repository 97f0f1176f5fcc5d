// The layout of a bbolt file. All numbers are little-endian.
//
//   page header     id u64, flags u16, count u16, overflow u32 (the further pages that belong to this one)
//   meta            magic u32, version u32, page size u32, flags u32, root page u64, sequence u64, freelist page u64,
//                   number of pages u64, transaction u64, FNV-1a 64 of all these. It stands in pages 0 and 1.
//   leaf element    flags u32, position u32, key size u32, value size u32
//   branch element  position u32, key size u32, child page u64
//   bucket          root page u64, sequence u64. If the root is 0, a leaf page follows inside the value.
//
// An element's position counts from the element itself. Its key and value follow the page's last element.

export const MAGIC = 0xed0c_daed;
export const FORMAT_VERSION = 2;
export const HEADER_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_BYTES = 16;
export const META_PAGES = 2;
export const KEY_BYTES_MAX = 32_768;

export const PageFlag = { branch: 1, leaf: 2, meta: 4 } as const;
/** The flag of a leaf element whose value is a bucket. */
export const IS_BUCKET = 1;

/** Offsets from the start of a meta page. */
export const Meta = {
  magic: 16,
  version: 20,
  pageBytes: 24,
  root: 32,
  freelist: 48,
  pages: 56,
  transaction: 64,
  checksum: 72,
  end: 80,
} as const;

const TWO_32 = 0x1_0000_0000;
const FNV_BASIS = 0xcbf2_9ce4_8422_2325n;
const FNV_PRIME = 0x100_0000_01b3n;

export function metaChecksum(page: Uint8Array): bigint {
  let hash = FNV_BASIS;
  for (const byte of page.subarray(Meta.magic, Meta.checksum)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * FNV_PRIME);
  return hash;
}

export const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

export const readU16 = (from: Uint8Array, at: number): number => from[at]! | (from[at + 1]! << 8);
export const readU32 = (from: Uint8Array, at: number): number => readU16(from, at) + readU16(from, at + 2) * 0x1_0000;
export const readU64 = (from: Uint8Array, at: number): number => readU32(from, at) + readU32(from, at + 4) * TWO_32;

export function writeU32(out: Uint8Array, at: number, value: number): void {
  out[at] = value;
  out[at + 1] = value >>> 8;
  out[at + 2] = value >>> 16;
  out[at + 3] = value >>> 24;
}

export function writeU64(out: Uint8Array, at: number, value: number): void {
  writeU32(out, at, value % TWO_32);
  writeU32(out, at + 4, Math.floor(value / TWO_32));
}

export interface PageHeader {
  readonly id: number;
  readonly flags: number;
  readonly count: number;
  readonly overflow: number;
}

export function writeHeader(page: Uint8Array, { id, flags, count, overflow }: PageHeader): void {
  writeU64(page, 0, id);
  writeU32(page, 8, flags | (count << 16));
  writeU32(page, 12, overflow);
}
