// Lets the shards take their snapshots one after the other. A member serves only a few at a time, and those of `default` and of an
// operator must not be refused.
export class SnapshotTurns {
  #last: Promise<void> = Promise.resolve();

  async *inTurn(snapshot: () => AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    const previous = this.#last;
    let pass = (): void => undefined;
    this.#last = new Promise((resolve) => {
      pass = resolve;
    });
    try {
      await previous;
      yield* snapshot();
    } finally {
      pass();
    }
  }
}
