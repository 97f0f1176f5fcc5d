// A lock that the kernel releases with the last thread of its holder, whatever ended that. So there is no stale lock and no race to take
// one over, and a process whose disk hangs after SIGKILL still holds it, as it must: its last write may yet happen.
//
// On Linux it has two parts. A flock on the file excludes everybody who sees that file, such as another container. A bound name in the
// abstract socket namespace outlasts the removal of the file, but only within one network namespace.
// macOS and the BSDs have only the flock, and Windows has a named pipe. The content of the file only tells people who holds it.
import { spawnSync } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import { basename, dirname } from 'node:path';
import { attempt, messageOf } from '@reknit/base';
import { DiskError } from '../disk.js';
import { mapErrors } from './disk-error.js';
import { writeOwnFile } from './trusted-files.js';

/**
 * The name fills all of `sun_path`. Node versions differ in whether they pad a shorter name, and would then not exclude each
 * other.
 */
const NAME_BYTES = 108;

/** With this flag `open` takes an exclusive flock. Node.js passes it on, but has no name for it. */
const O_EXLOCK = 0x20;
const WITH_EXLOCK: readonly NodeJS.Platform[] = ['darwin', 'freebsd', 'netbsd', 'openbsd'];

interface Lock {
  /** Why it does not exclude other containers and machines. */
  readonly weakness?: string | undefined;
  close(): void;
}

const held = new Map<string, Lock>();

/** It also succeeds if this thread holds the lock. Owners that share a thread use `borrowLock`. */
export function tryLock(path: string): boolean {
  const name = lockName(path);
  if (held.has(name)) return true;
  const lock = WITH_EXLOCK.includes(process.platform) ? lockFile(path) : bindAndLock(name, path);
  if (lock === undefined) return false;
  held.set(name, lock);
  attempt(() => writeOwnFile(path, `${process.pid}\n`));
  return true;
}

/** Takes a lock for a while. Returns the function that gives it back, or says who holds it. Throws DiskError. */
export function borrowLock(path: string): (() => void) | 'held-here' | 'held-elsewhere' {
  return mapErrors(path, () => {
    const name = lockName(path);
    if (held.has(name)) return 'held-here';
    if (!tryLock(path)) return 'held-elsewhere';
    const lock = held.get(name)!;
    return () => {
      // A second call must not release the lock of the next owner.
      if (held.get(name) !== lock) return;
      held.delete(name);
      lock.close();
    };
  });
}

/** Returns what an operator must know if a lock of this thread does not belong to the file system. */
export function lockWarning(path: string): string | undefined {
  const weakness = attempt(() => held.get(lockName(path))?.weakness);
  return (
    weakness &&
    `${dirname(path)} is not locked against other containers or machines (${weakness}), and a second writer would destroy its data: install flock, from util-linux or BusyBox, and use a file system with locks`
  );
}

/** The name comes from the directory's identity, so that links and relative paths lead to the same lock. */
function lockName(path: string): string {
  const { dev, ino } = fs.statSync(dirname(path), { bigint: true });
  const digest = createHash('sha256')
    .update(`${dev}:${ino}:${basename(path)}`)
    .digest('hex');
  if (process.platform === 'win32') return `\\\\.\\pipe\\reknit-lock-${digest}`;
  return `\0reknit-lock-${digest}`.padEnd(NAME_BYTES, '\0');
}

function lockFile(path: string): Lock | undefined {
  const { O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDWR } = fs.constants;
  try {
    const file = fs.openSync(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_EXLOCK, 0o600);
    return { close: () => fs.closeSync(file) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return undefined;
    throw error;
  }
}

function bindAndLock(name: string, path: string): Lock | undefined {
  const socket = bind(name);
  if (process.platform === 'win32' || (socket === undefined && canBind())) return socket;
  const { O_CREAT, O_NOFOLLOW, O_RDWR } = fs.constants;
  let file: number;
  try {
    // Node.js adds O_CLOEXEC, so no child keeps the lock after its holder has exited.
    file = fs.openSync(path, O_RDWR | O_CREAT | O_NOFOLLOW, 0o600);
  } catch (error) {
    socket?.close();
    throw error;
  }
  const close = (): void => {
    socket?.close();
    fs.closeSync(file);
  };
  try {
    if (flock(file)) return { close };
  } catch (error) {
    if (socket !== undefined) return { close, weakness: messageOf(error) };
    close();
    throw new DiskError(
      'io',
      path,
      `it cannot be locked, because this runtime binds no abstract socket, and ${messageOf(error)}`,
    );
  }
  close();
  return undefined;
}

/**
 * Node.js has no flock. Such a lock belongs to the open file, so it stays after the program that took it has exited.
 * @throws if the program or the file system cannot lock
 */
function flock(file: number): boolean {
  const { error, status, signal, stderr } = spawnSync('flock', ['-n', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', file],
    env: { PATH: [process.env.PATH, '/usr/bin', '/bin'].filter(Boolean).join(':') },
    encoding: 'utf8',
  });
  if (error !== undefined) throw new Error(`flock cannot be run: ${error.message}`);
  // BusyBox exits with 1 after any failure, but is silent only about a lock that is taken.
  if (status === 0 || (status === 1 && !stderr.includes('flock:'))) return status === 0;
  throw new Error(stderr.trim() || `flock has exited with ${signal ?? status}`);
}

/** A failed bind tells its cause only later, so an unused name shows whether any would fail. Bun refuses all names of this length. */
function canBind(): boolean {
  const probe = bind(`\0reknit-probe-${randomUUID()}`.padEnd(NAME_BYTES, '\0'));
  probe?.close();
  return probe !== undefined;
}

function bind(name: string): Lock | undefined {
  const server = net.createServer((socket) => socket.destroy());
  // A name that is in use is detected below. Its error event comes later and adds nothing.
  server.on('error', () => {});
  // `exclusive` makes Node bind within this call, so `listening` is known when it returns.
  server.listen({ path: name, exclusive: true });
  server.unref();
  return server.listening ? server : undefined;
}
