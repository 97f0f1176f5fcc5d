// Builds a generation by writing LMDB's file from front to back, without LMDB. Each page is filled and then written once, and no row
// is searched for. Inserted rows are sorted first. The meta pages come last, so an unfinished file is no LMDB file.
import { fdatasync, openSync, rmSync, write } from 'node:fs';
import { promisify } from 'node:util';
import { TABLES } from '../../page-keys.js';
import type { PagesBuilder, TableName } from '../../pages.js';
import { writeError } from '../write-error.js';
import { endFile, HEAD_BYTES } from './file-head.js';
import { FileOutput, type OutputKind } from './file-output.js';
import { RowSorter } from './row-sorter.js';
import { TreeWriter } from './tree-writer.js';

/** Merging this many rows takes about two milliseconds. */
const ROWS_PER_SLICE = 4096;

type Done = (error: Error | undefined) => void;

export interface BuildTarget<Built> {
  /** The empty file, which the builder closes. */
  readonly file: number;
  /** Scratch files are made beside it. */
  readonly path: string;
  readonly kind: OutputKind;
  /** Opens the finished file. */
  open(): Built;
  /** Removes a failed one. */
  remove(): void;
}

export const createTarget = <Built>(path: string, open: () => Built): BuildTarget<Built> => ({
  file: openSync(path, 'wx', 0o600),
  path,
  kind: 'durable',
  open,
  remove: () => tryRemove(path),
});

export class FileBuilder<Built> implements PagesBuilder<Built> {
  readonly #target: BuildTarget<Built>;
  readonly #output: FileOutput;
  readonly #trees: ReadonlyMap<TableName, TreeWriter>;
  readonly #sorters = new Map<TableName, RowSorter>();
  /** Settles when all calls of `drain` so far are answered. */
  #drained: Promise<void> = Promise.resolve();
  #failure: Error | undefined;
  #state: 'adding' | 'finishing' | 'ended' = 'adding';

  constructor(target: BuildTarget<Built>) {
    this.#target = target;
    this.#output = new FileOutput(target.file, target.kind);
    this.#output.add(new Uint8Array(HEAD_BYTES));
    this.#trees = new Map(TABLES.map((table) => [table, new TreeWriter(this.#output)]));
  }

  append(table: TableName, key: Uint8Array, value: Uint8Array): void {
    try {
      if (this.#failure === undefined) this.#treeOf(table).add(key, value);
    } catch (error) {
      this.#fail(error);
    }
  }

  insert(table: TableName, key: Uint8Array, value: Uint8Array): void {
    try {
      if (this.#failure === undefined) (this.#sorters.get(table) ?? this.#newSorter(table)).add(key, value);
    } catch (error) {
      this.#fail(error);
    }
  }

  drain(done: Done): void {
    const outputs = [this.#output, ...this.#sorters.values()];
    const drained = outputs.map((output) => this.#step((answer) => output.drain(answer)));
    this.#drained = Promise.all([this.#drained, ...drained]).then(() => undefined);
    void this.#drained.then(() => outsidePromise(() => done(this.#failure)));
  }

  finish(done: (built: Built | Error) => void): void {
    if (this.#state === 'adding') this.#state = 'finishing';
    void this.#writeRest()
      .catch((error: unknown) => this.#fail(error))
      .then(() => outsidePromise(() => done(this.#end())));
  }

  abort(): void {
    if (this.#state === 'ended') return;
    this.#failure ??= new Error('the new generation was given up');
    // The meta pages may be on their way, so `finish` closes the files.
    if (this.#state === 'adding') this.#end();
  }

  #treeOf(table: TableName): TreeWriter {
    const tree = this.#trees.get(table);
    if (tree === undefined) throw new Error(`no table ${table}`);
    return tree;
  }

  #newSorter(table: TableName): RowSorter {
    this.#treeOf(table);
    const sorter = new RowSorter(`${this.#target.path}-${table}`);
    this.#sorters.set(table, sorter);
    return sorter;
  }

  async #writeRest(): Promise<void> {
    await this.#drained;
    for (const [table, sorter] of this.#sorters) await this.#merge(sorter, this.#treeOf(table));
    if (this.#failure !== undefined) return;
    const head = endFile(this.#output, new Map(Array.from(this.#trees, ([table, tree]) => [table, tree.finish()])));
    await this.#step((answer) => this.#output.flush(answer));
    if (this.#failure !== undefined) return;
    const { bytesWritten } = await promisify(write)(this.#output.file, head, 0, head.length, 0);
    if (bytesWritten < head.length) throw new Error('the disk took only a part of the meta pages');
    await promisify(fdatasync)(this.#output.file);
  }

  async #merge(sorter: RowSorter, tree: TreeWriter): Promise<void> {
    const add = (key: Uint8Array, value: Uint8Array): void => tree.add(key, value);
    if (this.#failure === undefined) await this.#step((answer) => sorter.seal(answer));
    while (this.#failure === undefined && sorter.take(ROWS_PER_SLICE, add))
      await this.#step((answer) => this.#output.drain(answer));
    sorter.close();
  }

  /** Never rejects: an error becomes the failure. */
  async #step(run: (answer: Done) => void): Promise<void> {
    const error = await new Promise(run);
    if (error !== undefined) this.#fail(error);
  }

  #fail(error: unknown): void {
    const cause = error instanceof Error ? error : new Error(String(error));
    this.#failure ??= 'code' in cause ? writeError(cause) : cause;
  }

  /** A failed file is removed while it is open, so that its space is freed off the event loop. */
  #end(): Built | Error {
    const wasEnded = this.#state === 'ended';
    this.#state = 'ended';
    try {
      if (this.#failure === undefined) return this.#target.open();
    } catch (error) {
      this.#fail(error);
    } finally {
      if (this.#failure !== undefined && !wasEnded) this.#target.remove();
      for (const output of [this.#output, ...this.#sorters.values()]) output.close();
    }
    return this.#failure!;
  }
}

/** An exception of a caller's callback is an uncaught exception, as it is with every other callback. */
const outsidePromise = (callback: () => void): void => process.nextTick(callback);

function tryRemove(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // The home removes it with the next generation.
  }
}
