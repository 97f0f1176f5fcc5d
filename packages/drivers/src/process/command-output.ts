// The output of one command: a file that is emptied whenever it grows too large, and the last lines that it held.
//
// Surprising: it is no pipe, because a command that writes to a pipe dies of SIGPIPE once its agent is killed.
import { closeSync, openSync, statSync, truncateSync } from 'node:fs';
import { devNull } from 'node:os';
import type { Disk } from '@reknit/runtime';
import { lastLines } from './last-output.js';
import { attempt } from './proc-table.js';

const BYTES_MAX = 1024 * 1024;

export class CommandOutput {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #redact: (text: string) => string;
  /** From before the file was last emptied. */
  #earlierLines: readonly string[] | undefined;

  constructor(disk: Disk, path: string, redact: (text: string) => string) {
    this.#disk = disk;
    this.#path = path;
    this.#redact = redact;
  }

  /** Empties the file. @returns where the command writes; on a full disk it runs without output */
  open(): string {
    const created = attempt(() => openSync(this.#path, 'w', 0o600));
    if (created === undefined) return devNull;
    closeSync(created);
    return this.#path;
  }

  trim(): void {
    if (this.#size() <= BYTES_MAX) return;
    // The last line may be incomplete, and half a secret is not recognised.
    this.#earlierLines = this.#lines().slice(0, -1);
    attempt(() => truncateSync(this.#path));
  }

  /** Without secrets. */
  lastLines(): readonly string[] {
    return this.#earlierLines === undefined ? this.#lines() : [...this.#earlierLines, ...this.#lines().slice(1)];
  }

  #lines(): readonly string[] {
    return lastLines(this.#disk, this.#path, this.#size(), this.#redact);
  }

  #size(): number {
    return attempt(() => statSync(this.#path).size) ?? 0;
  }
}
