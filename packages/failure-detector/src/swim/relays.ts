// Tracks the pings that this node makes for others. An acknowledgement is passed on. If none comes in time, the asker gets a nack.
import type { Millis } from '@reknit/base';

export interface Relay {
  /** The node that asked. */
  readonly to: string;
  /** The asker's number for the probe. */
  readonly sequence: number;
  readonly nackAt: Millis;
}

/** Each node asks once a period, so relays beyond this number have been abandoned by their askers. */
const RELAYS_MAX = 256;
/** After the nack an acknowledgement is still passed on for so long. */
const KEPT_MS: Millis = 10_000;

export class Relays {
  /** The open relays, by this node's own number for the ping. */
  readonly #open = new Map<number, { readonly relay: Relay; told: boolean }>();

  add(sequence: number, relay: Relay): void {
    if (this.#open.size >= RELAYS_MAX) this.#open.delete(this.#open.keys().next().value!);
    this.#open.set(sequence, { relay, told: false });
  }

  take(sequence: number): Relay | undefined {
    const open = this.#open.get(sequence);
    this.#open.delete(sequence);
    return open?.relay;
  }

  /** Returns the relays whose askers must get a nack now. */
  due(own: Millis): readonly Relay[] {
    const due: Relay[] = [];
    for (const [sequence, open] of this.#open) {
      if (own >= open.relay.nackAt + KEPT_MS) this.#open.delete(sequence);
      if (open.told || own < open.relay.nackAt) continue;
      open.told = true;
      due.push(open.relay);
    }
    return due;
  }
}
