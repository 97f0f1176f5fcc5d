// A lock that the kernel releases: a bound name in Linux's abstract socket namespace, which vanishes with the last
// thread of its process, whatever ended it. So there is no stale lock and no race to take one over, and a process whose
// disk hangs after SIGKILL still holds it, as it must: its last write may yet happen. The file at `path` only tells
// people who holds it. It excludes processes of one network namespace: containers must not share a data directory.
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import { basename, dirname } from 'node:path';
import { mapErrors } from './disk-error.js';
import { writeOwnFile } from './trusted-files.js';

/**
 * The name fills all of `sun_path`. Node versions differ in whether they pad a shorter name, and would then not exclude each
 * other.
 */
const NAME_BYTES = 108;

const held = new Map<string, net.Server>();

export function tryLock(path: string): boolean {
  const name = lockName(path);
  if (held.has(name)) return true;
  const server = bind(name);
  if (server === undefined) return false;
  held.set(name, server);
  writeOwnFile(path, `${process.pid}\n`);
  return true;
}

/** Takes a lock for a while. Returns the function that gives it back, or says who holds it. Throws DiskError. */
export function borrowLock(path: string): (() => void) | 'held-here' | 'held-elsewhere' {
  return mapErrors(path, () => {
    const name = lockName(path);
    if (held.has(name)) return 'held-here';
    if (!tryLock(path)) return 'held-elsewhere';
    return () => {
      held.get(name)?.close();
      held.delete(name);
    };
  });
}

/**
 * The name comes from the directory's identity, so that links and relative paths lead to the same lock. A new directory may
 * get the inode number of a removed one, whose holder then excludes others while it lives. That errs on the safe side.
 */
function lockName(path: string): string {
  const { dev, ino } = fs.statSync(dirname(path), { bigint: true });
  const digest = createHash('sha256')
    .update(`${dev}:${ino}:${basename(path)}`)
    .digest('hex');
  return `\0reknit-lock-${digest}`.padEnd(NAME_BYTES, '\0');
}

function bind(name: string): net.Server | undefined {
  const server = net.createServer((socket) => socket.destroy());
  // A name that is in use is detected below. Its error event comes later and adds nothing.
  server.on('error', () => {});
  // `exclusive` makes Node bind within this call, so `listening` is known when it returns.
  server.listen({ path: name, exclusive: true });
  server.unref();
  return server.listening ? server : undefined;
}
