// Faults of a node's disk: it is slow, full or failing, or its data is corrupted at rest.
import { closeSync, fstatSync, openSync, readdirSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { nodeDirectory } from '@reknit/operations/cluster';
import { OperationError, writtenSize } from '@reknit/operations/common';
import type { DrillFault } from './drill-fault.js';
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
};

export const FULL_DISK: DrillFault = {
  kind: 'full-disk',
  description: `no space on its disk, for ${FULL_MS / 1000} s`,
  right: 'disk-full',
  response: 'outlast',
  inject: (cluster, { name }) => setFaultSwitch(cluster, name, { kind: 'full-disk', ms: FULL_MS }),
};

/** The node must exit at once, because the page cache cannot be trusted after a failed sync. */
export const FAILED_SYNC: DrillFault = {
  kind: 'failed-sync',
  description: 'the next sync of its log fails',
  right: 'crash',
  response: 'heal',
  inject: (cluster, { name }) => setFaultSwitch(cluster, name, { kind: 'failed-sync' }),
};

/** The torn write was never acknowledged. The restarted node truncates it and reports that. */
export const TORN_TAIL: DrillFault = {
  kind: 'torn-tail',
  description: 'SIGKILL in the middle of a write of its log',
  right: 'torn-tail',
  response: 'heal',
  inject: (cluster, { name }) => setFaultSwitch(cluster, name, { kind: 'torn-write' }),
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
      'the node has written nothing yet: put load on it before the drill',
    );
  const file = openSync(join(logDirectory, newest), 'r+');
  try {
    const at = Math.floor(Math.max(0, writtenSize(file, fstatSync(file).size) - 1) / 2);
    const byte = Buffer.alloc(1);
    readSync(file, byte, 0, 1, at);
    byte[0] = byte[0]! ^ 0xff;
    writeSync(file, byte, 0, 1, at);
  } finally {
    closeSync(file);
  }
}
