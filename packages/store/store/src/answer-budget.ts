// Limits the memory of large answers that are being built. If hundreds of clients ask for everything at once, only as many
// answers run as fit the budget, and the others queue with nothing but their requests. If the running ones outgrow the budget
// anyway, only the oldest continues, so that one always finishes.

const BYTES_MAX = 128 * 1024 * 1024;
/** An answer's final size is unknown, so it counts as at least this many bytes. */
const EXPECTED_BYTES = 16 * 1024 * 1024;
/** With more answers than this in the queue, clients are told to slow down. */
const WAITING_MAX = 1000;

export interface Claimant {
  /** The answer has left the queue and already counts against the budget. */
  admitted(): void;
}

export class AnswerBudget {
  readonly #bytesMax: number;
  readonly #expectedBytes: number;
  readonly #waitingMax: number;
  /** The bytes that each running answer counts for, oldest first. */
  readonly #underWay = new Map<Claimant, number>();
  readonly #line = new Set<Claimant>();
  #bytes = 0;
  #admitting = false;

  constructor(bytesMax: number = BYTES_MAX, expectedBytes: number = EXPECTED_BYTES, waitingMax: number = WAITING_MAX) {
    this.#bytesMax = bytesMax;
    this.#expectedBytes = expectedBytes;
    this.#waitingMax = waitingMax;
  }

  static ofShare(memoryShare: number): AnswerBudget {
    return new AnswerBudget(BYTES_MAX * memoryShare, Math.floor(Math.min(EXPECTED_BYTES, (BYTES_MAX * memoryShare) / 2)));
  }

  /**
   * Claims memory for an unfinished answer that holds this many bytes. After 'later' it must drop what it holds and wait to be
   * admitted. 'never' means that the queue is full.
   */
  claim(claimant: Claimant, bytes: number): 'granted' | 'later' | 'never' {
    const counted = this.#underWay.get(claimant);
    if (counted !== undefined || this.#hasRoom()) {
      this.#count(claimant, Math.max(bytes, this.#expectedBytes) - (counted ?? 0));
      return 'granted';
    }
    if (this.#line.size >= this.#waitingMax) return 'never';
    this.#line.add(claimant);
    return 'later';
  }

  mayGrow(claimant: Claimant): boolean {
    if (this.#bytes <= this.#bytesMax || !this.#underWay.has(claimant)) return true;
    const [eldest] = this.#underWay.keys();
    return eldest === claimant;
  }

  /** Releases a finished or abandoned answer. Calling it twice does no harm. */
  leave(claimant: Claimant): void {
    this.#line.delete(claimant);
    const counted = this.#underWay.get(claimant);
    if (counted === undefined) return;
    this.#underWay.delete(claimant);
    this.#bytes -= counted;
    this.#admitNext();
  }

  #hasRoom(): boolean {
    return this.#bytes + this.#expectedBytes <= this.#bytesMax;
  }

  #count(claimant: Claimant, more: number): void {
    this.#underWay.set(claimant, (this.#underWay.get(claimant) ?? 0) + more);
    this.#bytes += more;
  }

  /** An admitted answer may finish and leave at once. The flag keeps that from recursing. */
  #admitNext(): void {
    if (this.#admitting) return;
    this.#admitting = true;
    while (this.#hasRoom()) {
      const [next] = this.#line;
      if (next === undefined) break;
      this.#line.delete(next);
      this.#count(next, this.#expectedBytes);
      next.admitted();
    }
    this.#admitting = false;
  }
}
