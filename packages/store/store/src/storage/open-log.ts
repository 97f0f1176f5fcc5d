// Opens the member's write-ahead log, or tells the operator why it cannot be opened.
import type { Millis } from '@reknit/base';
import type { Runtime } from '@reknit/runtime';
import { openWal, type Wal } from '@reknit/wal';
import { levelOf } from '../cluster/level.js';
import { DEFAULT_SEGMENT_BYTES } from '../options.js';
import { StartError } from '../start-error.js';
import type { DataDirectory } from './data-directory.js';

/** Receives the damage that opening the log has repaired or skipped. */
export interface FoundInLog {
  /** Reports it, and drops the log's entries once the state has them. */
  noteInLog(rot: string): void;
  /** This only reports the damage, and the entries are kept. */
  reportInLog(detail: string): void;
  /** The last process ended in the middle of a write that was never acknowledged. */
  noteTorn(detail: string): void;
}

/** Throws StartError, DiskError. */
export function openLog(
  runtime: Runtime,
  directory: DataDirectory,
  segmentBytes: number = DEFAULT_SEGMENT_BYTES,
  onSynced: (took: Millis) => void,
  found?: FoundInLog,
  claimedBytes: () => number = () => 0,
): Wal {
  const opened = openWal(runtime, {
    directory: `${directory.path}/wal`,
    incarnation: directory.identity.incarnation,
    segmentBytes,
    level: () => levelOf(directory.configuration),
    onSynced,
    claimedBytes,
    onFatal: (error) => runtime.fatal('the write-ahead log cannot be written any more', error),
  });
  if (!opened.ok) {
    const places = opened.damage.map(({ segment, offset, kind, detail }) => `${segment} at ${offset}: ${kind}, ${detail}`);
    throw new StartError(
      'log-damaged',
      `the write-ahead log in ${directory.path}/wal is damaged (${places.join('; ')})`,
      opened.hint,
    );
  }
  for (const damage of opened.repaired) {
    if (damage.kind === 'torn') {
      runtime.log.log('warn', 'cut an unfinished write off the log', { ...damage });
      found?.noteTorn(
        `${damage.length} bytes at ${damage.offset} of ${damage.segment} were an unfinished write, and are cut off`,
      );
    } else if (damage.kind === 'short') {
      runtime.log.log('error', 'a file of the log was cut short; nothing that was written is missing', { ...damage });
      found?.reportInLog(`${damage.segment} was cut short: ${damage.detail}; nothing that was written is missing`);
    } else {
      runtime.log.log('error', 'a part of the log is damaged on disk: the lost entries are fetched from other members', {
        ...damage,
      });
      found?.noteInLog(
        `${damage.length} bytes at ${damage.offset} of ${damage.segment} were acknowledged and are damaged: ${damage.detail}`,
      );
    }
  }
  return opened.wal;
}
