// Implements the detectors' `Instruments` on Node.js.

import { statfs } from 'node:fs/promises';
import type { Instruments, Room } from '@reknit/recovery';
import { createLogReader } from '../expressions/expression-host.js';
import { askProbe } from './ask-probe.js';
import { createLogTail } from './log-tail.js';
import { scrape } from './scrape.js';

export function createInstruments(): Instruments {
  const rooms = new DiskRoom();
  return { ask: askProbe, scrape, tail: createLogTail, readLog: createLogReader, room: (path) => rooms.of(path) };
}

// Measures the free space of a file system. A call that hangs, as on a dead network file system, holds one of libuv's
// four threads, so it is never repeated while it lasts.

class DiskRoom {
  /** The paths with a call in flight. */
  readonly #asking: Set<string> = new Set();

  /** Returns undefined if the space cannot be measured, or while an earlier call still hangs. */
  async of(path: string): Promise<Room | undefined> {
    if (this.#asking.has(path)) return undefined;
    this.#asking.add(path);
    try {
      const { bavail, blocks, bsize } = await statfs(path);
      return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
    } catch {
      return undefined;
    } finally {
      this.#asking.delete(path);
    }
  }
}
