// A file's content, both in the page cache and, sector by sector, on the disk. The class keeps the cache, and the disk's version
// of the sectors that differ. A sync drops those versions; a crash restores a random choice of them. After a failed sync the
// sectors count as clean although the disk lacks them, as on Linux: only writing them again brings them to the disk.
import type { DiskFaults } from './faults.js';
import type { Prng } from './prng.js';

export const SECTOR_BYTES: number = 512;

const ZERO_SECTOR = new Uint8Array(SECTOR_BYTES);
const INITIAL_CAPACITY = 4096;

export class Inode {
  #bytes: Uint8Array = new Uint8Array(0);
  #size: number = 0;
  #durableSize: number = 0;
  /** The disk's version of each sector that was written since the last sync. */
  readonly #dirty: Map<number, Uint8Array> = new Map();
  /** The disk's version of each sector that a failed sync has dropped. */
  readonly #lost: Map<number, Uint8Array> = new Map();

  get size(): number {
    return this.#size;
  }

  read(offset: number, length: number): Uint8Array {
    return this.#bytes.slice(offset, Math.max(offset, Math.min(offset + length, this.#size)));
  }

  write(offset: number, data: Uint8Array): void {
    if (data.length === 0) return;
    this.#grow(offset + data.length);
    this.#markDirty(offset, offset + data.length);
    this.#bytes.set(data, offset);
    this.#size = Math.max(this.#size, offset + data.length);
  }

  /** Writes these sectors and the size straight to the disk. */
  writeDurably(offset: number, chunks: readonly Uint8Array[]): void {
    let at = offset;
    for (const chunk of chunks) {
      this.#grow(at + chunk.length);
      this.#bytes.set(chunk, at);
      at += chunk.length;
    }
    this.#size = Math.max(this.#size, at);
    this.#durableSize = this.#size;
    if (this.#dirty.size > 0 || this.#lost.size > 0) this.#markClean(offset, at);
  }

  sync(): void {
    this.#dirty.clear();
    this.#durableSize = this.#size;
  }

  failSync(): void {
    for (const [sector, old] of this.#dirty) this.#lost.set(sector, old);
    this.#dirty.clear();
  }

  truncate(size: number): void {
    if (size > this.#size) this.#grow(size);
    else if (size < this.#size) {
      this.#markDirty(size, this.#size);
      this.#bytes.fill(0, size, this.#size);
    }
    this.#size = size;
  }

  flip(offset: number, mask: number): void {
    const sector = Math.floor(offset / SECTOR_BYTES);
    const held = this.#dirty.get(sector) ?? this.#lost.get(sector);
    if (held !== undefined) held[offset % SECTOR_BYTES]! ^= mask;
    this.#bytes[offset]! ^= mask;
  }

  /** Fills this sector with zeroes, in the cache and on the disk. */
  erase(offset: number): void {
    const sector = Math.floor(offset / SECTOR_BYTES);
    this.#dirty.delete(sector);
    this.#lost.delete(sector);
    this.#bytes.fill(0, sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
  }

  /** Cuts the file to this size, in the cache and on the disk. */
  cut(size: number): void {
    this.truncate(size);
    this.#durableSize = Math.min(this.#durableSize, size);
    for (const sectors of [this.#dirty, this.#lost])
      for (const sector of sectors.keys()) if ((sector + 1) * SECTOR_BYTES > size) sectors.delete(sector);
  }

  /** Replaces stored bytes, in the cache and on the disk. */
  overwrite(offset: number, data: Uint8Array): void {
    const part = data.subarray(0, Math.max(0, this.#size - offset));
    this.#bytes.set(part, offset);
    this.#markClean(offset, offset + part.length);
  }

  durableCopy(): Uint8Array {
    const image = new Uint8Array(this.#durableSize);
    image.set(this.#bytes.subarray(0, Math.min(this.#durableSize, this.#bytes.length)));
    for (const held of [this.#dirty, this.#lost]) {
      for (const [sector, old] of held) {
        const at = sector * SECTOR_BYTES;
        if (at < image.length) image.set(old.subarray(0, image.length - at), at);
      }
    }
    return image;
  }

  crash(prng: Prng, faults: DiskFaults): void {
    if (this.#dirty.size === 0 && this.#lost.size === 0 && this.#size === this.#durableSize) return;
    const size = this.#sizeAfterCrash(prng, faults);
    for (const [sector, old] of this.#lost) this.#restore(sector, old);
    for (const [sector, old] of this.#dirty) {
      const truncationLost = size > this.#size && (sector + 1) * SECTOR_BYTES > this.#size;
      if (truncationLost || !prng.chance(faults.keepSector)) this.#restore(sector, old);
      else if (prng.chance(faults.tornSector)) this.#tear(sector, old, prng, faults.garbage);
    }
    this.#lost.clear();
    this.#dirty.clear();
    this.#grow(size);
    this.#bytes.fill(0, size);
    this.#size = size;
    this.#durableSize = size;
  }

  #sizeAfterCrash(prng: Prng, faults: DiskFaults): number {
    if (this.#size === this.#durableSize || prng.chance(faults.keepEntry)) return this.#size;
    const growth = this.#size - this.#durableSize;
    if (growth < 0 || prng.chance(0.5)) return this.#durableSize;
    return this.#durableSize + prng.below(Math.ceil(growth / SECTOR_BYTES)) * SECTOR_BYTES;
  }

  #tear(sector: number, old: Uint8Array, prng: Prng, garbage: number): void {
    const at = sector * SECTOR_BYTES;
    const cut = prng.below(SECTOR_BYTES);
    if (!prng.chance(garbage)) {
      this.#bytes.set(old.subarray(cut), at + cut);
      return;
    }
    // Only the bytes that were being written are damaged. The rest of the sector was synced before and must survive.
    for (let byte = 0; byte < SECTOR_BYTES; byte++) {
      if (this.#bytes[at + byte] !== old[byte]) this.#bytes[at + byte] = prng.below(256);
    }
  }

  #restore(sector: number, old: Uint8Array): void {
    this.#grow((sector + 1) * SECTOR_BYTES);
    this.#bytes.set(old, sector * SECTOR_BYTES);
  }

  #markDirty(from: number, to: number): void {
    const last = Math.floor((to - 1) / SECTOR_BYTES);
    for (let sector = Math.floor(from / SECTOR_BYTES); sector <= last; sector++) {
      if (this.#dirty.has(sector)) continue;
      this.#dirty.set(sector, this.#lost.get(sector) ?? this.#sectorCopy(sector));
      this.#lost.delete(sector);
    }
  }

  #markClean(from: number, to: number): void {
    const last = Math.floor((to - 1) / SECTOR_BYTES);
    for (let sector = Math.floor(from / SECTOR_BYTES); sector <= last; sector++) {
      this.#dirty.delete(sector);
      this.#lost.delete(sector);
    }
  }

  #sectorCopy(sector: number): Uint8Array {
    const at = sector * SECTOR_BYTES;
    return at >= this.#size ? ZERO_SECTOR.slice() : this.#bytes.slice(at, at + SECTOR_BYTES);
  }

  /** The buffer grows by whole sectors, and holds zeroes beyond the size. */
  #grow(size: number): void {
    if (size <= this.#bytes.length) return;
    const wanted = Math.max(size, this.#bytes.length * 2, INITIAL_CAPACITY);
    const larger = new Uint8Array(Math.ceil(wanted / SECTOR_BYTES) * SECTOR_BYTES);
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}
