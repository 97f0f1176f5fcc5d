// The program of the thread that reads and loads snapshots.
import { setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { serveCopies } from '@reknit/mvcc/copy-thread';
import { useNativeChecksum } from '../native-checksum.js';

/** On a busy core the thread gets a tenth of what a serving thread gets, so it yields but does not starve. */
const NICE = 10;

useNativeChecksum();
try {
  // Only on Linux does each thread have a priority of its own.
  if (process.platform === 'linux') setPriority(NICE);
} catch {
  // The process runs at a lower priority already, or may not change it.
}
serveCopies(parentPort!);
