// Tracks how far the local log durably holds the decided entries. The state may be flushed only that far, or a crash would leave
// a state whose last entry is not in the log. An entry that is being replaced does not count: after a truncation, or when Paxos
// accepts another value for a slot, a member may apply the new value before its own log has it.
import type { StoreEffect } from '@reknit/consensus';
import type { WalGroupLog } from '@reknit/wal';

type Stored = Pick<StoreEffect<unknown>, 'truncateFrom' | 'entries' | 'durableThrough'>;

export class DurableIndex {
  #through: number;
  /** The first index that each pending effect writes or removes, in order. */
  readonly #writing: number[] = [];

  constructor(log: Pick<WalGroupLog, 'heldThrough'>) {
    this.#through = log.heldThrough;
  }

  get value(): number {
    return Math.min(this.#through, ...this.#writing.map((index) => index - 1));
  }

  handedOut(effect: Stored): void {
    this.#writing.push(firstIndexOf(effect));
  }

  /** The oldest pending effect is durable. */
  stored(effect: Stored): void {
    this.#writing.shift();
    this.#through = effect.durableThrough;
  }

  /** An epoch has durably begun after this index, and all later entries are gone. */
  begun(index: number): void {
    this.#through = index;
  }

  /** The state and the log's base are both at this index now. */
  installed(index: number, log: 'kept' | 'replaced'): void {
    this.#through = log === 'replaced' ? index : Math.max(this.#through, index);
  }
}

function firstIndexOf({ truncateFrom, entries }: Stored): number {
  let lowest: number = truncateFrom ?? Number.POSITIVE_INFINITY;
  for (const { index, ballot } of entries) {
    if (index < lowest) lowest = index;
    // Only Paxos slots can be out of order.
    if (ballot === undefined) break;
  }
  return lowest;
}
