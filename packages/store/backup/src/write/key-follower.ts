// Follows the files that hold the keys. A key that cannot be read, or that is still being written, never replaces the working one.
import { fingerprintOf } from '../format/encryption.js';
import type { Keys } from '../format/framing.js';
import { isReadingOf } from '../format/key-readings.js';

const textOf = ({ key, oldKeys = [] }: Keys): string => [key, ...oldKeys].map((each) => each && fingerprintOf(each)).join();

export const hasSameKey = (a: Keys, b: Keys): boolean => (b.key === undefined ? a.key === undefined : isReadingOf(a.key, b.key));

export class KeyFollower {
  /** The keys that the writer uses. */
  keys: Keys;
  readonly #read: (() => Promise<Keys>) | undefined;
  #lastRead: string;

  constructor({ key, oldKeys }: Keys, read: (() => Promise<Keys>) | undefined) {
    this.keys = { key, oldKeys };
    this.#read = read;
    this.#lastRead = textOf(this.keys);
  }

  /** Whether the files held the writer's keys when they were last read. */
  get isCurrent(): boolean {
    return this.#lastRead === textOf(this.keys);
  }

  /** Returns other keys once two calls in a row have found them. Throws if a file cannot be used. */
  async poll(): Promise<Keys | undefined> {
    if (this.#read === undefined) return undefined;
    const before = this.#lastRead;
    const found = await this.#read().catch((error) => {
      this.#lastRead = 'unreadable';
      throw error;
    });
    this.#lastRead = textOf(found);
    return this.#lastRead === before && !this.isCurrent ? found : undefined;
  }
}
