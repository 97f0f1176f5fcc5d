// The safety rules of consensus, checked after each turn of each member.
import { utf8Decode } from '@reknit/base';
import type { Entry } from '@reknit/consensus';

/** A no-op has the empty value. */
export const textOf = ({ kind, payload }: Entry): string => (kind === 'normal' ? utf8Decode(payload) : '');

export const isSameEntry = (left: Entry, right: Entry): boolean => left.round === right.round && textOf(left) === textOf(right);

export class Agreement {
  readonly #committed = new Map<number, Entry>();
  readonly #leaders = new Map<number, string>();

  /** The number of indexes that any member has committed. */
  get size(): number {
    return this.#committed.size;
  }

  /**
   * Returns whether this is the first member to commit that index.
   * @param logs the stored entries of all members
   * @throws if another entry is committed at that index, or no majority has stored this one
   */
  observeCommit(member: string, entry: Entry, logs: readonly ReadonlyMap<number, Entry>[]): boolean {
    const known = this.#committed.get(entry.index);
    if (known !== undefined && !isSameEntry(known, entry))
      throw new Error(`${member} commits another entry at index ${entry.index}`);
    const copies = logs.flatMap((log) => log.get(entry.index) ?? []).filter((copy) => isSameEntry(copy, entry)).length;
    if (2 * copies <= logs.length) throw new Error(`${member} commits index ${entry.index}, which only ${copies} stored`);
    this.#committed.set(entry.index, entry);
    return known === undefined;
  }

  /** @throws if another member has led this round */
  observeLeader(member: string, round: number): void {
    const known = this.#leaders.get(round) ?? member;
    if (known !== member) throw new Error(`${known} and ${member} both lead round ${round}`);
    this.#leaders.set(round, member);
  }
}
