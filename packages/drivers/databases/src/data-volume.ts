// Tells on which mount a data directory lies, and whether a process still works in it.
import { readlinkSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { attempt } from '@reknit/base';
import { mountOf, readMounts } from '@reknit/linux';
import { guardedFs } from '@reknit/linux/guarded-fs';
import type { Volume } from '@reknit/model';

const LINKS_MAX = 40;

/** Follows links as far as they lead, because the target of one is missing together with its volume. */
function resolved(path: string, links = 0): string {
  const real = attempt(() => guardedFs.realpathSync(path));
  if (real !== undefined || path === '/') return real ?? path;
  const parent = resolved(dirname(path), links);
  const target = links < LINKS_MAX ? attempt(() => readlinkSync(join(parent, basename(path)))) : undefined;
  return target === undefined ? join(parent, basename(path)) : resolved(resolve(parent, target), links + 1);
}

/** It is valid only until the next boot. */
function identityOf(directory: string): string | undefined {
  const stats = attempt(() => statSync(directory, { bigint: true }));
  return stats && `${stats.dev}/${stats.ino}`;
}

export class DataVolume {
  readonly #path: string;
  #volume: Volume | undefined;
  /** The directory in which the present process was started. */
  #startedIn: string | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** A running process stays on its volume, so the mount table is read only without one. */
  look(isRunning: boolean): Volume {
    if (isRunning && this.#volume !== undefined) return this.#volume;
    const path = resolved(this.#path);
    return (this.#volume = { path, mount: mountOf(path, readMounts()).path });
  }

  noteStart(): void {
    this.#startedIn = identityOf(this.#path);
  }

  /** @param pid a process whose working directory are its data. That of another user may be hidden. */
  isDisplaced(pid?: number): boolean {
    const now = identityOf(this.#path);
    this.#startedIn = (pid === undefined ? undefined : identityOf(`/proc/${pid}/cwd`)) ?? this.#startedIn ?? now;
    return this.#startedIn !== now;
  }
}
