/** Copies borrowed bytes. `slice` would not do: the bytes may be a Node Buffer, whose `slice` is another view of the same memory. */
export const copyOf = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes);

const SLAB_BYTES = 32 * 1024;
const SHARED_BYTES_MAX = 4096;
let slab = new ArrayBuffer(SLAB_BYTES);
let slabUsed = 0;

/** Copies bytes that will not be kept for long. Small copies share a slab, because a buffer costs ten times as much as filling it. */
export function sharedCopyOf(bytes: Uint8Array): Uint8Array {
  if (bytes.length > SHARED_BYTES_MAX) return copyOf(bytes);
  if (slabUsed + bytes.length > SLAB_BYTES) {
    slab = new ArrayBuffer(SLAB_BYTES);
    slabUsed = 0;
  }
  const copy = new Uint8Array(slab, slabUsed, bytes.length);
  slabUsed += bytes.length;
  copy.set(bytes);
  return copy;
}
