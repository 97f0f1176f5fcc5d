// The disk of one machine outlives the machine's processes. The end of a process leaves the page cache as it is, with a prefix
// of any write that was under way. A crash of the machine leaves what was synced and a random choice of the rest.
import type { Millis } from '@reknit/base';
import { DiskError } from '../disk.js';
import type { DiskFaults } from './faults.js';
import { FileTree } from './file-tree.js';
import { type Inode, SECTOR_BYTES } from './inode.js';
import type { Prng } from './prng.js';
import type { SimulatedProcess } from './process.js';
import type { Timeline } from './timeline.js';

/** The free space that a disk without a limit reports. It is finite, so that callers can calculate with it. */
const UNLIMITED_BYTES = 2 ** 50;

/** A `writeAndSync` between its call and its end. */
export interface PendingWrite {
  readonly process: SimulatedProcess;
  readonly inode: Inode;
  readonly offset: number;
  readonly chunks: readonly Uint8Array[];
}

interface Tear {
  readonly suffix: string;
  readonly then: () => void;
}

export class SimulatedDisk {
  readonly timeline: Timeline;
  /** Multiplies the time of every write from now on: 1 is healthy, 1000 is a disk that all but hangs. */
  slowFactor: number = 1;
  capacityBytes: number;
  readonly #faults: DiskFaults;
  readonly #prng: Prng;
  readonly #pending: Set<PendingWrite> = new Set();
  readonly #locks: Map<string, SimulatedProcess> = new Map();
  #tree: FileTree = new FileTree();
  #failNextSync: boolean = false;
  #tear: Tear | undefined;
  #busyUntil: Millis = 0;

  constructor(timeline: Timeline, name: string, faults: DiskFaults) {
    this.timeline = timeline;
    this.#prng = timeline.prng(`disk ${name}`);
    this.#faults = faults;
    this.capacityBytes = faults.capacityBytes;
  }

  get tree(): FileTree {
    return this.#tree;
  }

  /** The next sync of any kind reports an input/output error, and what it should have made durable is lost. */
  failNextSync(): void {
    this.#failNextSync = true;
  }

  /**
   * The next write to a file whose path has this suffix stops before its last sector and never completes. `then` should end
   * the process.
   */
  tearNextWrite(suffix: string, then: () => void): void {
    this.#tear = { suffix, then };
  }

  /** Flips bits of one stored byte, without updating any checksum. */
  corrupt(path: string, offset: number, mask: number = 1): void {
    this.#tree.file(path).flip(offset, mask);
  }

  /** Simulates a lost write: a sector that the disk had acknowledged holds zeroes again. */
  eraseSector(path: string, offset: number): void {
    this.#tree.file(path).erase(offset);
  }

  /** Cuts the file to this size, as `truncate -s` does. */
  cut(path: string, size: number): void {
    this.#tree.file(path).cut(size);
  }

  /** Simulates a misdirected write: the block at `from` also appears at `to`. */
  repeatBlock(path: string, from: number, to: number, length: number): void {
    const inode = this.#tree.file(path);
    inode.overwrite(to, inode.read(from, length));
  }

  /** Swaps two blocks of a file. */
  swapBlocks(path: string, one: number, other: number, length: number): void {
    const inode = this.#tree.file(path);
    const [first, second] = [inode.read(one, length), inode.read(other, length)];
    inode.overwrite(one, second);
    inode.overwrite(other, first);
  }

  /** Restores the disk's speed and size, and lets the next sync succeed. Damaged data stays damaged. */
  mend(): void {
    this.slowFactor = 1;
    this.capacityBytes = this.#faults.capacityBytes;
    this.#failNextSync = false;
  }

  usedBytes(): number {
    let used = 0;
    for (const inode of this.#tree.files('entries').values()) used += inode.size;
    return used;
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.#tree = new FileTree();
    this.#pending.clear();
  }

  /** Keeps what is durable now. The returned function goes back to that, once, while the machine is off. */
  takeSnapshot(): () => void {
    const kept = this.#tree.durableCopy();
    return () => {
      this.wipe();
      this.#tree = kept;
    };
  }

  /** Returns the files that would remain if the machine lost power now and all unsynced data were lost. */
  durableFiles(): Map<string, Uint8Array> {
    return new Map([...this.#tree.files('durable')].map(([path, inode]) => [path, inode.durableCopy()]));
  }

  freeBytes(): number {
    if (this.capacityBytes === Number.POSITIVE_INFINITY) return UNLIMITED_BYTES;
    return Math.max(0, this.capacityBytes - this.usedBytes());
  }

  assertSpace(path: string, growth: number): void {
    if (growth > 0 && growth > this.freeBytes()) throw new DiskError('no-space', path, `no space left on the disk for ${path}`);
  }

  /** Returns true if this sync must fail, and resets the fault. */
  takeSyncFailure(): boolean {
    const fails = this.#failNextSync;
    this.#failNextSync = false;
    return fails;
  }

  lock(path: string, process: SimulatedProcess): boolean {
    const holder = this.#locks.get(path);
    if (holder?.alive && holder !== process) return false;
    this.#locks.set(path, process);
    if (this.#tree.find(path) === undefined) this.#tree.create(path);
    return true;
  }

  /** @returns whether the write was torn, in which case the caller must not begin it */
  tears(path: string, write: PendingWrite, length: number): boolean {
    const tear = this.#tear;
    if (tear === undefined || !path.endsWith(tear.suffix)) return false;
    this.#tear = undefined;
    writePrefix(write, length - SECTOR_BYTES);
    this.timeline.callAt(this.timeline.now, tear.then);
    return true;
  }

  /** @returns when this write will be durable; writes complete one after the other */
  begin(write: PendingWrite, length: number): Millis {
    this.#pending.add(write);
    const { syncMinMs, syncTailMs, bytesPerMs } = this.#faults;
    const duration = (syncMinMs + this.#prng.tail(syncTailMs) + length / bytesPerMs) * this.slowFactor;
    this.#busyUntil = Math.max(this.#busyUntil, this.timeline.now) + duration;
    return this.#busyUntil;
  }

  /** @returns false when the write was ended before its time by a crash or the end of its process */
  finish(write: PendingWrite): boolean {
    return this.#pending.delete(write);
  }

  /** Ends the writes of a process that is gone while its machine lives. What the kernel had accepted stays in the page cache. */
  abandon(process: SimulatedProcess): void {
    for (const write of this.#pending) {
      if (write.process !== process) continue;
      this.#pending.delete(write);
      writePrefix(write, Math.floor(lengthOf(write) * (this.#prng.chance(0.5) ? 1 : this.#prng.next())));
    }
  }

  crash(): void {
    for (const write of this.#pending) writePrefix(write, lengthOf(write));
    this.#pending.clear();
    this.#locks.clear();
    this.#busyUntil = 0;
    this.#tree.crash(this.#prng, this.#faults.keepEntry);
    for (const inode of this.#tree.files('entries').values()) inode.crash(this.#prng, this.#faults);
  }
}

/** It writes to the page cache only, so a crash may still lose any sector of it. */
function writePrefix({ inode, offset, chunks }: PendingWrite, length: number): void {
  let left = length;
  let at = offset;
  for (const chunk of chunks) {
    const part = chunk.subarray(0, left);
    inode.write(at, part);
    at += part.length;
    left -= part.length;
  }
}

const lengthOf = ({ chunks }: PendingWrite): number => chunks.reduce((sum, chunk) => sum + chunk.length, 0);
