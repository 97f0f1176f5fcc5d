// The locks by which members and agents claim their directories. A restore holds them only while it runs.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { borrowLock } from '@reknit/runtime/node';
import { StartError } from '@reknit/store';

export class DirectoryLocks {
  readonly #releases = new Map<string, () => void>();

  /** Throws StartError if the directory is in use, and DiskError. */
  take(directory: string): void {
    if (this.#releases.has(directory)) return;
    const borrowed = borrowLock(join(directory, 'lock'));
    if (typeof borrowed === 'function') return void this.#releases.set(directory, borrowed);
    // A member of this process never gives its lock back, and a new directory may inherit the lock of a deleted one.
    if (borrowed === 'held-here' && !existsSync(join(directory, 'lock'))) return;
    throw new StartError(
      'data-directory-in-use',
      `${directory} is in use by a member, an agent or another restore`,
      'stop that first; a local cluster stops with  reknit down',
    );
  }

  release(): void {
    for (const release of this.#releases.values()) release();
    this.#releases.clear();
  }
}
