// Finds out whether the disks of some directories complete a write. A child process does it, because a thread that waits for a disk
// cannot be cancelled, and would keep the agent from exiting.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import type { Launch } from '@reknit/launch';

/** A new time stamp is a write that needs no space, and leaves no file for a backup to find. */
const SCRIPT = 'touch -c "$@" && exec sync "$@"';

/** It runs as the instance's user, and waits as long as the disks do. */
export async function checkDisks(directories: readonly string[], { cwd, ids }: Launch['options']): Promise<void> {
  const paths = directories.map((directory) => resolve(cwd, directory));
  const options = { cwd: '/', env: { PATH: process.env.PATH }, uid: ids?.uid, gid: ids?.gid, stdio: 'ignore' } as const;
  const child = spawn('/bin/sh', ['-c', SCRIPT, 'reknit-disk-check', ...paths], options);
  child.unref();
  const [code] = await once(child, 'exit');
  if (code !== 0) throw new Error(`${paths.join(' or ')} cannot be written`);
}
