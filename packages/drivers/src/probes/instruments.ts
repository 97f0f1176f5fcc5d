// Implements the detectors' `Instruments` on Node.js.
import type { Instruments } from '@reknit/recovery';
import { createLogReader } from '../expressions/expression-host.js';
import { askProbe } from './ask-probe.js';
import { DiskRoom } from './disk-room.js';
import { createLogTail } from './log-tail.js';
import { scrape } from './scrape.js';

export function createInstruments(): Instruments {
  const rooms = new DiskRoom();
  return { ask: askProbe, scrape, tail: createLogTail, readLog: createLogReader, room: (path) => rooms.of(path) };
}
