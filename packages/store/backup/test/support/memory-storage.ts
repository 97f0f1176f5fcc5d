import { BackupError } from '../../src/errors.js';
import { type Chunks, collect, type Storage, type StoredFile } from '../../src/storage/storage.js';

/** It remembers its state after each change, which is what a killed process would leave. */
export class MemoryStorage implements Storage {
  readonly place = 'memory';
  readonly files: Map<string, Buffer>;
  readonly states: ReadonlyMap<string, Buffer>[] = [];
  /** It may throw or wait. */
  before: (operation: 'list' | 'read' | 'write' | 'remove', name: string) => unknown = () => undefined;

  constructor(files: ReadonlyMap<string, Buffer> = new Map()) {
    this.files = new Map(files);
  }

  names(part: string): string[] {
    return [...this.files.keys()].filter((name) => name.includes(part)).sort();
  }

  async list(): Promise<StoredFile[]> {
    await this.before('list', '');
    return [...this.files].map(([name, { length }]) => ({ name, bytes: length }));
  }

  async *read(name: string): Chunks {
    await this.before('read', name);
    const bytes = this.files.get(name);
    if (bytes === undefined) throw new BackupError('missing', `${name} is missing.`);
    for (let at = 0, size = 7; at < bytes.length; at += size, size *= 3) yield bytes.subarray(at, at + size);
  }

  async write(name: string, chunks: Chunks): Promise<number> {
    await this.before('write', name);
    const bytes = await collect(chunks);
    this.states.push(new Map(this.files.set(name, bytes)));
    return bytes.length;
  }

  async remove(name: string): Promise<void> {
    await this.before('remove', name);
    this.files.delete(name);
    this.states.push(new Map(this.files));
  }
}
