// Remembers for each database instance of this host whether it may still connect to its peers in plain text.
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { attempt, readJson } from '@reknit/base';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';

/** A `new` instance has made no connection yet. Nothing comes after `encrypted`. */
export type Mark = 'new' | 'plain' | 'encrypted';

const MARK = v.picklist(['new', 'plain', 'encrypted']);

export class EncryptionMarks {
  readonly #file: string;
  readonly #hasRun: (key: string) => boolean;
  readonly #marks: Map<string, Mark>;
  #isSaved = true;

  /** @param hasRun whether an earlier agent has run this instance */
  constructor(file: string, hasRun: (key: string) => boolean) {
    this.#file = file;
    // A damaged file must not lead back to plain text.
    this.#hasRun = existsSync(file) ? () => false : hasRun;
    this.#marks = new Map(Object.entries(readJson(v.record(v.string(), MARK), () => readFileSync(file, 'utf8')) ?? {}));
  }

  of(key: string): Mark {
    if (!this.#marks.has(key)) this.set(key, this.#hasRun(key) ? 'plain' : 'new');
    return this.#marks.get(key)!;
  }

  /** The mark counts at once. If the disk is full, a later `save` stores it. */
  set(key: string, mark: Mark): void {
    this.#marks.set(key, mark);
    this.#isSaved = false;
    this.save();
  }

  save(): void {
    if (this.#isSaved) return;
    attempt(() => {
      mkdirSync(dirname(this.#file), { recursive: true, mode: 0o700 });
      replaceNodeFile(this.#file, `${JSON.stringify(Object.fromEntries(this.#marks))}\n`);
      this.#isSaved = true;
    });
  }
}
