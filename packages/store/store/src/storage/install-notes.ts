// A snapshot install makes the state jump ahead of the log for a moment. A note on disk, written before the jump and removed
// once the log's base stands at it, lets the next start tell this from a log that lost what it had acknowledged.
//
// There may be two notes. On a slow disk the next state may come before the log durably stands at the present one,
// and until it does a crash may leave either of them ahead of the log.
import type { AppliedPosition } from '@reknit/mvcc';
import type { Runtime } from '@reknit/runtime';
import { durably, replaceJsonFile } from './atomic-file.js';
import { readOwn } from './data-directory.js';

/** The notes of one keyspace. A change is durable when it returns, and ends the process if it fails. */
export class InstallNotes {
  readonly #runtime: Pick<Runtime, 'disk' | 'fatal'>;
  readonly #directory: string;
  readonly #name: string;

  constructor(runtime: Pick<Runtime, 'disk' | 'fatal'>, directory: string, keyspace: string) {
    this.#runtime = runtime;
    this.#directory = directory;
    this.#name = `installing-${keyspace}.json`;
  }

  /** The state that ends there may be ahead of the log. */
  has({ epoch, index, round }: AppliedPosition): boolean {
    return this.#read().some((note) => note.epoch === epoch && note.index === index && note.round === round);
  }

  /** A state that ends at `next` is about to take the place of the one that ends at `present`. */
  begin(next: AppliedPosition, present: AppliedPosition): void {
    this.#change((notes) => [...notes.filter(({ index }) => index === present.index), next]);
  }

  /** The install has failed, and the state still ends at `present`. */
  giveUp(present: AppliedPosition): void {
    this.#change((notes) => notes.filter(({ index }) => index === present.index));
  }

  /** The log's base is durably at this index or beyond, so the notes up to it are removed. */
  settle(through: number): void {
    this.#change((notes) => notes.filter(({ index }) => index > through));
  }

  /** An earlier version wrote a single note instead of a list. */
  #read(): readonly AppliedPosition[] {
    const found = readOwn(this.#runtime.disk, this.#directory, this.#name, (value) => value) ?? [];
    return [found as AppliedPosition | readonly AppliedPosition[]].flat();
  }

  #change(by: (notes: readonly AppliedPosition[]) => readonly AppliedPosition[]): void {
    const { disk } = this.#runtime;
    const path = `${this.#directory}/${this.#name}`;
    durably(this.#runtime, path, () => {
      const notes = by(this.#read());
      if (notes.length > 0) return replaceJsonFile(disk, this.#directory, this.#name, notes);
      if (!disk.exists(path)) return;
      disk.remove(path);
      disk.syncDirectory(this.#directory);
    });
  }
}
