// Implements the detectors' `Instruments` on Node.js.

import { statfs } from 'node:fs/promises';
import { createRedactor } from '@reknit/base';
import type { Instruments, Room } from '@reknit/recovery';
import type { Logger } from '@reknit/runtime';
import { createLogReader } from '../expressions/expression-host.js';
import { askProbe } from './ask-probe.js';
import { createLogTail } from './log-tail.js';
import { scrape } from './scrape.js';

/** @param log is told when the code of a kind starts and stops failing */
export function createInstruments(log?: Logger): Instruments {
  const rooms = new DiskRoom();
  return { ask: reportingSkips(log), scrape, tail: createLogTail, readLog: createLogReader, room: (path) => rooms.of(path) };
}

function reportingSkips(log: Logger | undefined): Instruments['ask'] {
  const failing = new Set<string>();
  return async (probe, timeoutMs) => {
    const answer = await askProbe(probe, timeoutMs);
    if (probe.kind !== 'driver' || answer.skipped === 'loading') return answer;
    const subject = probe.target?.subject;
    const what = `${subject}: ${probe.name}`;
    if (answer.skipped === undefined && failing.delete(what)) log?.log('info', `${what} works again`, { subject });
    if (answer.skipped === undefined || failing.has(what)) return answer;
    failing.add(what);
    const redact = createRedactor(Object.values(probe.target?.env ?? {}));
    log?.log('warn', `${what}: ${redact(answer.detail)}; correct ${probe.target?.driver}`, { subject });
    return answer;
  };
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
