// The output of one command: a file that is emptied whenever it grows too large, and the last lines that it held.
//
// It is no pipe, because a command that writes to a pipe dies of SIGPIPE once its agent is killed.

import { closeSync, openSync, statSync, truncateSync } from 'node:fs';
import { devNull } from 'node:os';
import { attempt } from '@reknit/base';
import { readEnd } from '@reknit/linux';
import type { Disk } from '@reknit/runtime';
import { LAST_BYTES_MAX, linesOf, shownLines } from './last-output.js';

const BYTES_MAX = 1024 * 1024;

export class CommandOutput {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #redact: (text: string) => string;
  /** The size and the end of what the file held before it was emptied. */
  #dropped: { readonly bytes: number; readonly end: string } = { bytes: 0, end: '' };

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

  /** Output that is written between reading the end and emptying the file is lost. */
  trim(): void {
    const size = this.#size();
    if (size <= BYTES_MAX) return;
    this.#dropped = { bytes: this.#dropped.bytes + size, end: this.#end() };
    attempt(() => truncateSync(this.#path));
  }

  /** Returns the last lines with secrets redacted. */
  lastLines(): readonly string[] {
    const size = this.#size();
    const before = size < LAST_BYTES_MAX ? this.#dropped.end : '';
    return shownLines(linesOf(before + this.#end(), this.#dropped.bytes + size, this.#redact));
  }

  #end(): string {
    return readEnd(this.#disk, this.#path, LAST_BYTES_MAX) ?? '';
  }

  #size(): number {
    return attempt(() => statSync(this.#path).size) ?? 0;
  }
}
