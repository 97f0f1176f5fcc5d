// A member writes `exit.json` whenever it ends by itself, so that the agent can read why. A killed member writes nothing; a
// record from an earlier run is recognised by its boot id.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ExitMark } from '@reknit/model';
import { writeOwnFile } from '@reknit/runtime/node';

/** `at` is wall-clock time in milliseconds. */
export type ExitRecord = ExitMark;

/** Never throws, because a failed write must not delay the exit. */
export function writeExitRecord(dataDirectory: string, run: Omit<ExitRecord, 'pid'>): void {
  const record: ExitRecord = { ...run, pid: process.pid };
  try {
    mkdirSync(dataDirectory, { recursive: true });
    writeOwnFile(join(dataDirectory, 'exit.json'), `${JSON.stringify(record)}\n`);
  } catch {
    // A broken disk may be the very reason for this exit.
  }
}
