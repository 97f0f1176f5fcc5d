// Decides when the leader of a shard hands over to the preferred replica. Each time that one fails to take or keep the lead, clients
// have a pause, so the wait doubles. Every replica counts for itself, because any of them may be the next leader.
import { backOffMs, type Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';

const WAIT_MS = { first: 15_000, max: 16 * 60_000 };
/** A preferred replica that has led for this long starts again with the shortest wait. */
const STABLE_AFTER: Millis = 5 * 60_000;

export class LeadReturn {
  readonly #self: NodeId;
  #preferred: NodeId | undefined;
  #preferredLeadsSince: Millis | undefined;
  /** How often in a row the preferred replica has got the lead, or was offered it, without keeping it. */
  #chances = 0;
  #isOffered = false;
  #dueAt: Millis | undefined;

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** When this replica should hand over, as of the last `observe`. */
  get dueAt(): Millis {
    return this.#dueAt ?? Number.POSITIVE_INFINITY;
  }

  observe({ leader, preferred }: { leader: NodeId | undefined; preferred: NodeId }, now: Millis): void {
    if (preferred !== this.#preferred) {
      this.#preferred = preferred;
      this.#chances = 0;
      this.#dueAt = undefined;
    }
    if (leader === preferred) this.#notePreferredLeads(now);
    else if (leader !== undefined) this.#preferredLeadsSince = undefined;
    this.#dueAt = leader === this.#self && leader !== preferred ? (this.#dueAt ?? now + this.#wait) : undefined;
  }

  /** The preferred replica cannot take over now. */
  postpone(now: Millis): void {
    this.#dueAt = now + WAIT_MS.first;
  }

  onOffered(now: Millis): void {
    this.#chances++;
    this.#isOffered = true;
    this.#dueAt = now + this.#wait;
  }

  #notePreferredLeads(now: Millis): void {
    if (this.#preferredLeadsSince === undefined && !this.#isOffered) this.#chances++;
    this.#isOffered = false;
    this.#preferredLeadsSince ??= now;
    if (now - this.#preferredLeadsSince >= STABLE_AFTER) this.#chances = 1;
  }

  get #wait(): Millis {
    return backOffMs(WAIT_MS, Math.max(0, this.#chances - 1));
  }
}
