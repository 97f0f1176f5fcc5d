// The queue of rumors, which ride on messages that are sent anyway (SWIM, 4.1). Each node sends a rumor λ · log₁₀(n + 1) times,
// which reaches all with high probability. The least often sent go first, and a newer rumor about a node replaces the older one.
import type { Rumor } from './message.js';

/** λ, with memberlist's value. A rumor reaches all of a thousand nodes even if a third of the messages are lost. */
const REPEATS = 4;
/** This many rumors of about 100 bytes fit into a datagram. */
const PER_MESSAGE = 10;

interface Told {
  readonly rumor: Rumor;
  times: number;
}

export class Rumors {
  /** There is at most one rumor for each node. */
  readonly #told = new Map<string, Told>();

  add(rumor: Rumor): void {
    this.#told.set(rumor.name, { rumor, times: 0 });
  }

  /** @param first a rumor about the receiver itself, which it must hear (Lifeguard's buddy system) */
  take(members: number, first: Rumor | undefined): readonly Rumor[] {
    const timesMax = REPEATS * Math.ceil(Math.log10(members + 1));
    const waiting = [...this.#told.values()].sort((a, b) => a.times - b.times).slice(0, PER_MESSAGE);
    for (const told of waiting) if (++told.times >= timesMax) this.#told.delete(told.rumor.name);
    const rumors = waiting.map(({ rumor }) => rumor);
    return first === undefined || rumors.some(({ name }) => name === first.name) ? rumors : [first, ...rumors];
  }
}
