// The net effect of one operation of bounded loads on each key. A replica may be removed and put back, or moved twice, but the
// caller that copies data needs only its old and its new node.

export type MoveReason = 'left' | 'joined' | 'over-bound' | 'crowded' | 'made-room';

export interface BoundedMove {
  readonly key: string;
  readonly from: string;
  readonly to: string;
  readonly why: MoveReason;
}

interface Change {
  readonly before: readonly string[];
  /** The first reason for which each node lost its replica. */
  readonly reasons: Map<string, MoveReason>;
}

export class Changes {
  /** The keys are in the order of their last change, so a move that makes room precedes the move that takes it. */
  readonly #byKey = new Map<string, Change>();

  get keys(): readonly string[] {
    return [...this.#byKey.keys()];
  }

  /**
   * Call it before the replica is removed.
   * @param placed the key's nodes until then
   */
  goes(key: string, placed: readonly string[], from: string, why: MoveReason): void {
    const change = this.#byKey.get(key) ?? { before: [...placed], reasons: new Map() };
    if (!change.reasons.has(from)) change.reasons.set(from, why);
    this.#toEnd(key, change);
  }

  /** Records that a replica has found another node. */
  settled(key: string): void {
    const change = this.#byKey.get(key);
    if (change !== undefined) this.#toEnd(key, change);
  }

  moves(placedOf: (key: string) => readonly string[]): readonly BoundedMove[] {
    return [...this.#byKey].flatMap(([key, { before, reasons }]) => {
      const now = placedOf(key);
      const coming = now.filter((id) => !before.includes(id));
      const going = before.filter((id) => !now.includes(id));
      return going.map((from, at) => ({ key, from, to: coming[at]!, why: reasons.get(from)! }));
    });
  }

  #toEnd(key: string, change: Change): void {
    this.#byKey.delete(key);
    this.#byKey.set(key, change);
  }
}
