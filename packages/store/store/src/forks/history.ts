// A running checksum of a group's decided entries, with a *mark* wherever another leader's entries begin. A leader proposes one value
// for an index, so two histories can part only at a mark of one of them. The marks thus compare any two states, without their logs.
import { crc32cOf } from '@reknit/base';
import type { LogEntry } from '@reknit/wal';

/** A leader adds at most two marks, and each flush stores them all. */
export const MARKS_MAX = 512;
/** The envelope's header already tells one proposal from every other. The log and the state check the remaining bytes. */
const HASHED_BYTES_MAX = 32;

export type HashedEntry = Pick<LogEntry, 'index' | 'round' | 'kind' | 'payload'>;

/** The entries from here to the next mark have this epoch and round. They are all no-ops, or none is. */
export interface Mark {
  readonly index: number;
  readonly epoch: number;
  readonly round: number;
  readonly isNoop: boolean;
  /** The checksum of this entry. */
  readonly hash: number;
  /** The running checksum up to this entry, or 0 if it is not applied yet. */
  readonly sum: number;
}

/** The form in the group's record. */
export interface StoredHistory {
  readonly index: number;
  readonly sum: number;
  readonly marks: readonly (readonly [index: number, epoch: number, round: number, isNoop: number, hash: number, sum: number])[];
}

const hashOf = ({ index, kind, payload }: HashedEntry): number =>
  crc32cOf(payload, 0, kind === 'normal' ? Math.min(payload.length, HASHED_BYTES_MAX) : payload.length, index ^ payload.length);

export function markOf(entry: HashedEntry, epoch: number, sum: number = 0): Mark {
  return { index: entry.index, epoch, round: entry.round, isNoop: entry.kind === 'noop', hash: hashOf(entry), sum };
}

/** Two leaders that got the same round write the same no-ops, so the entry after these has a mark of its own. */
export const continues = (mark: Mark | undefined, entry: HashedEntry, epoch: number): boolean =>
  mark !== undefined && mark.round === entry.round && mark.epoch === epoch && mark.isNoop === (entry.kind === 'noop');

export class History {
  #marks: Mark[] = [];
  #newest: Mark | undefined;
  #index = 0;
  /** It is a sum, so that members that began to count at different entries can compare how much it grows. */
  #sum = 0;

  get marks(): readonly Mark[] {
    return this.#marks;
  }

  /** The last applied entry. */
  get index(): number {
    return this.#index;
  }

  get sum(): number {
    return this.#sum >>> 0;
  }

  /** The history begins anew if the state has moved on without it, as in an unsafe recovery. */
  load(stored: StoredHistory | undefined, applied: number): void {
    const { marks = [], sum = 0 } = stored?.index === applied ? stored : {};
    this.#marks = marks.map(([index, epoch, round, noop, hash, at]) => ({
      index,
      epoch,
      round,
      isNoop: noop === 1,
      hash,
      sum: at,
    }));
    this.#newest = this.#marks.at(-1);
    this.#index = applied;
    this.#sum = sum | 0;
  }

  /** Returns true if the entry has got a mark. */
  add(entry: HashedEntry, epoch: number): boolean {
    this.#index = entry.index;
    this.#sum = (this.#sum + hashOf(entry)) | 0;
    if (continues(this.#newest, entry, epoch)) return false;
    this.#newest = markOf(entry, epoch, this.sum);
    if (this.#marks.push(this.#newest) > MARKS_MAX) this.#marks.shift();
    return true;
  }

  toStored(): StoredHistory {
    return {
      index: this.#index,
      sum: this.sum,
      marks: this.#marks.map(({ index, epoch, round, isNoop, hash, sum }) => [index, epoch, round, Number(isNoop), hash, sum]),
    };
  }
}
