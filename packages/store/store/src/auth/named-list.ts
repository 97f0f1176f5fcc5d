// The users or the roles of one auth revision. A change makes a new list, which shares all but one chunk with the old one.
import { SortedMap } from '@reknit/mvcc';

interface Named {
  readonly name: string;
}

interface Item<T> {
  readonly value: T;
  readonly json: string;
}

export class NamedList<T extends Named> implements Iterable<T> {
  readonly #items: SortedMap<Item<T>>;
  /** The length of all items as JSON, without the commas between them. */
  #length: number;

  /** @param base the values are added to a copy of it */
  constructor(values: Iterable<T> = [], base?: NamedList<T>) {
    this.#items = base === undefined ? new SortedMap() : base.#items.snapshot();
    this.#length = base === undefined ? 0 : base.#length;
    for (const value of values) this.#set(value);
  }

  get size(): number {
    return this.#items.size;
  }

  /** Equals the length of `json()`, but is known without a look at the items. */
  get jsonLength(): number {
    return '[]'.length + this.#length + Math.max(0, this.size - 1);
  }

  get(name: string): T | undefined {
    return this.#items.get(name)?.value;
  }

  has(name: string): boolean {
    return this.get(name) !== undefined;
  }

  names(): string[] {
    return Array.from(this, ({ name }) => name);
  }

  /** Adds each value, or replaces the one of its name. */
  with(values: Iterable<T>): NamedList<T> {
    return new NamedList(values, this);
  }

  without(name: string): NamedList<T> {
    const next = this.with([]);
    next.#length -= this.#lengthOf(name);
    next.#items.delete(name);
    return next;
  }

  /** Returns the values as a JSON array. */
  json(): string {
    return `[${Array.from(this.#sorted(), ({ json }) => json).join()}]`;
  }

  /** Yields the values in the order of their names. */
  *[Symbol.iterator](): Iterator<T> {
    for (const { value } of this.#sorted()) yield value;
  }

  *#sorted(): Generator<Item<T>> {
    for (const cursor = this.#items.cursor(''); cursor.value !== undefined; cursor.advance()) yield cursor.value;
  }

  #set(value: T): void {
    const json = JSON.stringify(value);
    this.#length += json.length - this.#lengthOf(value.name);
    this.#items.set(value.name, { value, json });
  }

  #lengthOf(name: string): number {
    return this.#items.get(name)?.json.length ?? 0;
  }
}
