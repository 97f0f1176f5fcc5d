// What can happen to the backup's folder, and how an operator undoes it.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { PlaceFault } from '../world.js';

const SHARE_BYTES = 32 * 1024 ** 2;

export class Place {
  readonly #path: string;
  readonly #share: string;
  #isMounted = false;
  #undo: () => void = () => {};
  #faults = 0;

  constructor(path: string) {
    this.#path = path;
    this.#share = dirname(path);
    mkdirSync(path, { recursive: true });
  }

  /** Gives the still empty folder a small file system, which `fill` needs. */
  mount(): void {
    const { status, stderr } = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${SHARE_BYTES}`, 'tmpfs', this.#share]);
    if (status !== 0) throw new Error(`this seed fills a file system, and cannot mount one: ${stderr}. Run it as root.`);
    this.#isMounted = true;
    mkdirSync(this.#path);
  }

  unmount(): void {
    if (this.#isMounted) spawnSync('umount', ['--lazy', this.#share]);
  }

  /** @param damaged which files `damage` hits */
  break(how: PlaceFault, damaged: 'log' | 'snapshots'): void {
    this.#faults++;
    if (how === 'fill') this.#fill();
    else if (how === 'damage') this.#damage(damaged);
    else this.#takeAway(how);
  }

  mend(): void {
    this.#undo();
  }

  #takeAway(how: 'remove' | 'swap'): void {
    const original = join(this.#share, 'original');
    renameSync(this.#path, original);
    if (how === 'swap') mkdirSync(this.#path, { recursive: true });
    this.#undo = () => {
      // An agent may create the folder again between the two renames.
      for (let attempt = 1; existsSync(original); attempt++) {
        if (existsSync(this.#path)) renameSync(this.#path, join(this.#share, `substitute-${this.#faults}-${attempt}`));
        ignoring('ENOTEMPTY', () => renameSync(original, this.#path));
      }
    };
  }

  #fill(): void {
    const filler = join(this.#share, 'filler');
    ignoring('ENOSPC', () => writeFileSync(filler, Buffer.alloc(SHARE_BYTES)));
    this.#undo = () => rmSync(filler);
  }

  #damage(damaged: 'log' | 'snapshots'): void {
    const files = readdirSync(this.#path, { recursive: true, encoding: 'utf8' }).map((name) => join(this.#path, name));
    const named = (kind: string): string[] => files.filter((file) => basename(file).startsWith(kind) && file.endsWith('.rkb'));
    // The names hold the time, as their last field but one. This log file is not the newest, which is the easiest to check.
    const timeOf = (file: string): string => basename(file).split('-').at(-2)!;
    const logs = named('log-').toSorted((left, right) => timeOf(left).localeCompare(timeOf(right), 'en', { numeric: true }));
    const victims = damaged === 'log' && logs.length >= 3 ? [logs.at(-3)!] : named('snapshot-');
    const flip = (): void => {
      for (const file of victims)
        ignoring('ENOENT', () => {
          const bytes = readFileSync(file);
          bytes[bytes.length - 20]! ^= 0xff;
          writeFileSync(file, bytes, { flag: 'r+' });
        });
    };
    flip();
    this.#undo = flip;
  }
}

function ignoring(code: string, work: () => void): void {
  try {
    work();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== code) throw error;
  }
}
