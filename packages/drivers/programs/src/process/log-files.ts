// Opens and reads the log of an instance, which may lie in a directory of the instance's user.
import { basename, dirname } from 'node:path';
import { attempt } from '@reknit/base';
import { withPinnedSync } from '@reknit/linux';
import { createDirectory, ensureFile, guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { SpawnOptions } from '@reknit/runtime';

const { O_APPEND, O_WRONLY } = fs.constants;
/** These are the agent's own streams, which the kernel's links lead to. */
const OWN_STREAM = /^\/(?:dev\/std(?:out|err)|(?:dev|proc\/(?:self|1))\/fd\/\d+)$/;

export interface LogFiles {
  /** Creates the log, and calls `use` with a path to it that no other user can redirect. @throws UnsafePath */
  withLog<Result>(path: string, owner: SpawnOptions['ids'], use: (path: string) => Result): Result;
  readEnd(path: string, bytesMax: number): string | undefined;
}

export const logFiles: LogFiles = {
  withLog(path, owner, use) {
    if (OWN_STREAM.test(path)) return use(path);
    const text = attempt(() => fs.readlinkSync(path)) ?? '';
    if (OWN_STREAM.test(text) && fs.lstatSync(path).uid === process.geteuid?.()) return use(text);
    // A full disk must not prevent the start.
    if (!fs.existsSync(path) && !create(path, owner)) return use('/dev/null');
    return withPinnedSync(path, { to: 'write' }, ({ path: pinned, stats }) => {
      // The operator may name a terminal or a pipe. A pipe of another user could block the agent.
      if (!stats.isFile() && [0, process.geteuid?.()].includes(stats.uid)) return use(pinned);
      const log = fs.openSync(path, O_WRONLY | O_APPEND);
      try {
        if (owner !== undefined) attempt(() => isOnlyName(path, log) && fs.fchownSync(log, owner.uid, owner.gid));
        return use(`/proc/self/fd/${log}`);
      } finally {
        fs.closeSync(log);
      }
    });
  },
  readEnd: (path, bytesMax) =>
    attempt(() => {
      const log = fs.openSync(path);
      try {
        const { size } = fs.fstatSync(log);
        const end = Buffer.alloc(Math.min(size, bytesMax));
        return end.toString('utf8', 0, fs.readSync(log, end, 0, end.length, size - end.length));
      } finally {
        fs.closeSync(log);
      }
    }),
};

/** Returns false if there is no room. */
function create(path: string, owner: SpawnOptions['ids']): boolean {
  try {
    createDirectory(dirname(path), 0o755);
    ensureFile(path, owner);
    return true;
  } catch (error) {
    if (['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '')) return false;
    throw error;
  }
}

/** A file that is reached through a link keeps its owner. */
function isOnlyName(path: string, descriptor: number): boolean {
  const opened = fs.fstatSync(descriptor);
  return (
    opened.isFile() &&
    opened.nlink === 1 &&
    withPinnedSync(dirname(path), { to: 'write' }, (directory) => {
      const named = fs.lstatSync(`${directory.path}/${basename(path)}`);
      return named.ino === opened.ino && named.dev === opened.dev;
    })
  );
}
