// The backup's place: a folder in memory that all hosts mount, and what can go wrong with it.
import { BackupError, type Storage } from '@reknit/backup';
import type { PlaceFault } from '../world.js';

export const PLACE = '/mnt/backup';

type Files = Map<string, Uint8Array>;

export class Place {
  readonly #original: Files = new Map();
  /** What is at the path now. Without the share, writes make a folder on the host's own disk, as with a real path. */
  #mounted: Files | undefined = this.#original;
  readonly #local: Map<string, Files> = new Map();
  /** The content of the damaged files before their damage. */
  readonly #sound: Files = new Map();
  #isFull = false;

  /** @param extent which files a damage hits */
  break(how: PlaceFault, extent: 'all' | 'newest-logs'): void {
    if (how === 'remove') this.#mounted = undefined;
    else if (how === 'swap') this.#mounted = new Map();
    else if (how === 'fill') this.#isFull = true;
    else this.#damage(extent);
  }

  mend(): void {
    this.#mounted = this.#original;
    this.#local.clear();
    this.#isFull = false;
    for (const [name, bytes] of this.#sound) if (this.#original.has(name)) this.#original.set(name, bytes);
    this.#sound.clear();
  }

  /** @param isAlive a process that was killed changes nothing any more */
  seenFrom(host: string, isAlive: () => boolean = () => true): Storage {
    const files = (): Files => {
      if (!isAlive()) throw new BackupError('storage-away', 'The process has ended.');
      if (this.#mounted === undefined && !this.#local.has(host)) this.#local.set(host, new Map());
      return this.#mounted ?? this.#local.get(host)!;
    };
    return {
      place: PLACE,
      list: async () => [...files()].map(([name, { length }]) => ({ name, bytes: length })),
      async *read(name) {
        const bytes = files().get(name);
        if (bytes === undefined) throw new BackupError('missing', `${name} is missing.`);
        yield bytes;
      },
      write: async (name, chunks) => {
        const parts: Uint8Array[] = [];
        for await (const chunk of chunks) parts.push(chunk);
        if (this.#isFull)
          throw new BackupError('storage-full', `The backup folder ${PLACE} cannot be used: ENOSPC. Make room there.`);
        const bytes = Buffer.concat(parts);
        files().set(name, bytes);
        if (files() === this.#original) this.#sound.delete(name);
        return bytes.length;
      },
      remove: async (name) => void files().delete(name),
    };
  }

  #damage(extent: 'all' | 'newest-logs'): void {
    const all = [...this.#original].filter(([, { length }]) => length > 0);
    for (const [name, bytes] of extent === 'all' ? all : all.filter(([name]) => name.includes('log')).slice(-3)) {
      this.#sound.set(name, bytes);
      // The byte lies behind the header, so only reading the whole file finds it.
      const at = Math.max(0, bytes.length - 10);
      this.#original.set(name, Uint8Array.from(bytes).with(at, bytes[at]! ^ 0x10));
    }
  }
}
