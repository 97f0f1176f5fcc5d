// Measures the wall clocks of other machines against this one's. A message carries the sender's wall clock and echoes our
// last time stamp, which gives the round trip and thus the uncertainty of the reading.
import type { Millis } from '@reknit/base';
import type { ClockReading } from '@reknit/diagnosis';
import type { Clock } from '@reknit/runtime';
import type { Views } from './gossip-message.js';

/** This spans a few messages. An older reading is useless, because a clock may have been set since. */
const FRESH_MS = 5000;

interface Heard {
  readonly sentMs: number;
  readonly arrivedAt: number;
  readonly reading: ClockReading | undefined;
}

export class RemoteClocks {
  readonly #clock: Clock;
  /** The last reading of each agent. */
  readonly #heard: Map<string, Heard> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @returns the longest time that the message can have travelled, or undefined if that is unknown */
  note({ from, sentMs, wall, echo }: Views): Millis | undefined {
    const now = this.#clock.now();
    const roundTripMs = echo === undefined ? undefined : now - echo.sentMs - echo.heldMs;
    const isPlausible = roundTripMs !== undefined && roundTripMs >= 0 && roundTripMs <= FRESH_MS;
    const reading = isPlausible
      ? { name: from, offsetMs: wall - (this.#clock.wall() - roundTripMs / 2), uncertaintyMs: roundTripMs / 2 }
      : undefined;
    this.#heard.set(from, { sentMs, arrivedAt: now, reading });
    return isPlausible ? roundTripMs : undefined;
  }

  /** Returns the echo for the next message to that agent. */
  echoTo(name: string): Views['echo'] {
    const heard = this.#heard.get(name);
    return heard === undefined ? undefined : { sentMs: heard.sentMs, heldMs: this.#clock.now() - heard.arrivedAt };
  }

  forget(name: string): void {
    this.#heard.delete(name);
  }

  get readings(): readonly ClockReading[] {
    const now = this.#clock.now();
    return [...this.#heard.values()].flatMap(({ reading, arrivedAt }) =>
      reading !== undefined && now - arrivedAt <= FRESH_MS ? [reading] : [],
    );
  }
}
