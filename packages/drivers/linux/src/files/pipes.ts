// Makes and opens the pipes through which programs write their logs. What Node.js calls a pipe is a socket, which cannot be opened as
// /dev/stderr. These have a name only for a moment, by which they are still recognised in /proc.
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { closeSync, constants, fstatSync, openSync, readlinkSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Millis } from '@reknit/base';
import { O_PATH, UnsafePath } from './pinned-path.js';

const PREFIX = 'reknit-output-';
/** The event loop waits for `mkfifo`. */
const MKFIFO_TIMEOUT_MS: Millis = 2000;

/** @param link the text of a link in /proc/PID/fd */
export const isOutputPipe = (link: string): boolean => basename(link).startsWith(PREFIX);

/** @returns a descriptor for reading and writing */
export function makePipe(directory: string): number {
  const path = join(directory, `${PREFIX}${randomUUID()}`);
  try {
    const { status, stderr, error } = spawnSync('mkfifo', ['-m', '600', path], {
      env: { PATH: `/usr/bin:/bin:${process.env.PATH ?? ''}` },
      encoding: 'utf8',
      timeout: MKFIFO_TIMEOUT_MS,
      killSignal: 'SIGKILL',
    });
    if (status !== 0) throw error ?? new Error(stderr.trim());
    return openPipe(path, 'read and write');
  } finally {
    rmSync(path, { force: true });
  }
}

/**
 * A process may have put another file in its place since it was examined, so that is checked first. To open a pipe only for reading blocks
 * unless it has a writer.
 * @throws UnsafePath
 */
export function openPipe(path: string, to: 'read' | 'read and write'): number {
  const pin = openSync(path, O_PATH);
  try {
    const pinned = `/proc/self/fd/${pin}`;
    if (!fstatSync(pin).isFIFO() || !isOutputPipe(readlinkSync(pinned)))
      throw new UnsafePath(`${path} is no longer the pipe of a log`);
    return openSync(pinned, to === 'read' ? constants.O_RDONLY : constants.O_RDWR);
  } finally {
    closeSync(pin);
  }
}
