// A cache of recent look-ups in two generations. When the young one is full, the old one is dropped. It avoids the reordering and
// the single deletions that make a least-recently-used list slow.

export class Cache {
  readonly #half: number;
  #young = new Map<string, string>();
  #old = new Map<string, string>();

  /** @param size the most keys to keep. Below 2 none are kept. */
  constructor(size: number) {
    this.#half = Math.floor(size / 2);
  }

  get(key: string): string | undefined {
    return this.#young.get(key) ?? this.#old.get(key);
  }

  set(key: string, value: string): void {
    if (this.#young.size >= this.#half) {
      if (this.#half < 1) return;
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(key, value);
  }

  clear(): void {
    this.#young = new Map();
    this.#old = new Map();
  }
}
