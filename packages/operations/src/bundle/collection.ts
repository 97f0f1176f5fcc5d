// The pieces of a bundle. Each piece is bounded, redacted and allowed to fail. A piece that could not be collected is listed with
// the reason, which helps a diagnosis too.

import { closeSync, fstatSync, readSync } from 'node:fs';
import type { Redactor } from '@reknit/base';
import { UnsafePath } from '@reknit/linux';
import { guardedFs } from '@reknit/linux/guarded-fs';
import { writtenSize } from '../common/files.js';
import { reasonOf, systemReason } from '../common/operation-error.js';

export interface Piece {
  readonly path: string;
  readonly text: string;
  /** The size of the file if only its end is included. */
  readonly tailOf?: number;
}

export interface Missing {
  readonly path: string;
  readonly why: string;
}

/** This is as much as a person reads through. During an outage, logs mostly repeat themselves. */
const TAIL_BYTES = 1024 * 1024;
/** No collector may hold up the others. */
const WITHIN_MS = 5000;

export class Collection {
  readonly pieces: Piece[] = [];
  readonly missing: Missing[] = [];
  readonly #redact: Redactor;
  readonly #onProgress: (path: string) => void;

  constructor(redact: Redactor, onProgress: (path: string) => void) {
    this.#redact = redact;
    this.#onProgress = onProgress;
  }

  /** `collect` returns undefined if the piece does not apply here. It is then not listed as missing. */
  async add(path: string, collect: () => Promise<string | undefined> | string | undefined): Promise<void> {
    this.#onProgress(path);
    try {
      const text = await withinTime(collect);
      if (text !== undefined) this.#keep({ path, text });
    } catch (error) {
      this.missing.push({ path, why: this.#redact(reasonOf(error)) });
    }
  }

  addJson(path: string, collect: () => Promise<unknown> | unknown): Promise<void> {
    return this.add(path, async () => {
      const value = await collect();
      return value === undefined ? undefined : `${JSON.stringify(value, null, 2)}\n`;
    });
  }

  /** Adds the end of a file, starting at the beginning of a line. */
  addTail(path: string, file: string): void {
    this.#onProgress(path);
    try {
      const { text, size } = tailOf(file);
      this.#keep(size > TAIL_BYTES ? { path, text, tailOf: size } : { path, text });
    } catch (error) {
      this.missing.push({ path, why: error instanceof UnsafePath ? error.message : systemReason(error) });
    }
  }

  #keep(piece: Piece): void {
    this.pieces.push({ ...piece, text: this.#redact(piece.text) });
  }
}

function tailOf(file: string): { readonly text: string; readonly size: number } {
  const descriptor = guardedFs.openSync(file, 'r');
  try {
    const size = writtenSize(descriptor, fstatSync(descriptor).size);
    const buffer = Buffer.alloc(Math.min(size, TAIL_BYTES));
    const length = readSync(descriptor, buffer, 0, buffer.length, size - buffer.length);
    const text = buffer.toString('utf8', 0, length);
    return { text: size > TAIL_BYTES ? text.slice(text.indexOf('\n') + 1) : text, size };
  } finally {
    closeSync(descriptor);
  }
}

async function withinTime<Value>(collect: () => Promise<Value> | Value): Promise<Value> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no answer within ${WITHIN_MS / 1000} s`)), WITHIN_MS);
  });
  try {
    return await Promise.race([collect(), late]);
  } finally {
    clearTimeout(timer);
  }
}
