// Faults of a node's disk: it is slow, full or failing, or its data is corrupted at rest.
import { closeSync, fstatSync, openSync, readdirSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { nodeDirectory } from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import { type DrillFault, nothingToUndo } from './drill-fault.js';
import { setFaultSwitch } from './fault-switch.js';
import { CRASH } from './signals.js';

const SLOW_MS = 12_000;
/** This is about a hundred times what a sync takes. */
const DELAY_MS = 700;
const FULL_MS = 8000;

export const SLOW_DISK: DrillFault = {
  kind: 'slow-disk',
  description: `each sync of its log takes ${DELAY_MS} ms longer, for ${SLOW_MS / 1000} s`,
  right: 'slow-disk',
  response: 'outlast',
  inject: (cluster, { name }) => setFaultSwitch(cluster, name, { kind: 'slow-disk', delayMs: DELAY_MS, ms: SLOW_MS }),
  revert: nothingToUndo,
};

export const FULL_DISK: DrillFault = {
  kind: 'full-disk',
  description: `no room on its disk, for ${FULL_MS / 1000} s`,
  right: 'disk-full',
  response: 'outlast',
  inject: (cluster, { name }) => setFaultSwitch(cluster, name, { kind: 'full-disk', ms: FULL_MS }),
  revert: nothingToUndo,
};

/** The node must exit at once, because the page cache cannot be trusted after a failed sync. */
export const FAILED_SYNC: DrillFault = {
  kind: 'failed-sync',
  description: 'the next sync of its log fails',
  right: 'crash',
  response: 'heal',
  inject: (cluster, { name }) => setFaultSwitch(cluster, name, { kind: 'failed-sync' }),
  revert: nothingToUndo,
};

/** The torn write was never acknowledged. The restarted node truncates it and reports that. */
export const TORN_TAIL: DrillFault = {
  kind: 'torn-tail',
  description: 'SIGKILL in the middle of a write of its log',
  right: 'torn-tail',
  response: 'heal',
  inject: (cluster, { name }) => setFaultSwitch(cluster, name, { kind: 'torn-write' }),
  revert: nothingToUndo,
};

/** Data that the node acknowledged long ago is corrupted while it is down. */
export const ROT: DrillFault = {
  kind: 'rot',
  description: 'SIGKILL, and a byte of its log changes at rest',
  right: 'corruption',
  response: 'heal',
  inject: async (cluster, victim) => {
    corruptSegment(join(nodeDirectory(cluster.dataDir, victim.name), 'wal'));
    await CRASH.inject(cluster, victim);
  },
  revert: nothingToUndo,
};

/** Changes a byte in the first half of what the newest segment holds. */
function corruptSegment(logDirectory: string): void {
  const [newest] = readdirSync(logDirectory)
    .filter((name) => name.endsWith('.log'))
    .sort()
    .reverse();
  if (newest === undefined)
    throw new OperationError(
      `there is no log in ${logDirectory}`,
      'the node has written nothing yet: let it work before it is drilled',
    );
  const file = openSync(join(logDirectory, newest), 'r+');
  try {
    const at = lastWritten(file, fstatSync(file).size) / 2;
    const byte = Buffer.alloc(1);
    readSync(file, byte, 0, 1, Math.floor(at));
    byte[0] = byte[0]! ^ 0xff;
    writeSync(file, byte, 0, 1, Math.floor(at));
  } finally {
    closeSync(file);
  }
}

const SCAN_BYTES = 1 << 20;

/** Returns the position of the last byte that is not zero. Segments are preallocated with zeroes. */
function lastWritten(file: number, size: number): number {
  const piece = Buffer.alloc(SCAN_BYTES);
  for (let from = Math.max(0, size - SCAN_BYTES); ; from = Math.max(0, from - SCAN_BYTES)) {
    const read = readSync(file, piece, 0, SCAN_BYTES, from);
    for (let at = read - 1; at >= 0; at--) if (piece[at] !== 0) return from + at;
    if (from === 0) return 0;
  }
}
