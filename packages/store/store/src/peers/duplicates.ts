// Tells a peer from a second process that runs on a copy of its data directory. Both prove the same secret, id and incarnation, and differ
// only in their boot ids. The peer is the process that answers at its recorded address, because all that is sent to it goes there.

/** The process at the other end of the outgoing session. */
export interface Addressee {
  readonly bootId: string;
  /** The receipts that it has sent on this session. */
  readonly receipts: number;
}

/** `undecided`: the caller may be the restarted peer. The outgoing session then ends soon, and otherwise it brings receipts. */
export type CallerVerdict = 'peer' | 'undecided' | 'new-duplicate' | 'duplicate';

/** These take a second, so they were not all under way when a restarted peer called first. */
const RECEIPTS_OF_THE_LIVING = 4;
/** A duplicate has another boot id after each of its restarts. */
const REMEMBERED_MAX = 16;

export class Duplicates {
  /** For each doubtful boot id, the addressee at its first call. */
  readonly #callers = new Map<string, Addressee | 'duplicate'>();

  /** A known duplicate stays out while the peer restarts too, unless it comes to answer at the peer's address. */
  judge(bootId: string, addressee: Addressee | undefined): CallerVerdict {
    if (addressee?.bootId === bootId) {
      this.#callers.delete(bootId);
      return 'peer';
    }
    const first = this.#callers.get(bootId);
    if (first === 'duplicate') return first;
    if (addressee === undefined) return 'peer';
    if (first?.bootId !== addressee.bootId || first.receipts > addressee.receipts) {
      this.#callers.set(bootId, addressee);
      if (this.#callers.size > REMEMBERED_MAX) this.#callers.delete(this.#callers.keys().next().value!);
      return 'undecided';
    }
    if (addressee.receipts - first.receipts < RECEIPTS_OF_THE_LIVING) return 'undecided';
    this.#callers.set(bootId, 'duplicate');
    return 'new-duplicate';
  }
}

/** The cluster logs this. */
export const DUPLICATE_SEEN = "a second process runs on a copy of a member's data, and is kept out";

/** The duplicate logs this. */
export const whyDuplicate = (member: string, address: string): string =>
  `member ${member} is running at ${address}, and this process has a copy of its data: stop this one; to make a separate cluster from a backup, use  reknit restore`;
