// The locks by which members and agents claim their directories. A restore holds them only while it runs.
import { join } from 'node:path';
import { borrowLock, lockWarning } from '@reknit/runtime/node';
import { StartError } from '@reknit/store';

export class DirectoryLocks {
  readonly #releases = new Map<string, () => void>();

  /** Throws StartError if the directory is in use, and DiskError. */
  take(directory: string): void {
    if (this.#releases.has(directory)) return;
    const path = join(directory, 'lock');
    const borrowed = borrowLock(path);
    if (typeof borrowed === 'function') {
      const warning = this.#releases.size === 0 ? lockWarning(path) : undefined;
      if (warning !== undefined) process.emitWarning(warning);
      this.#releases.set(directory, borrowed);
      return;
    }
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
