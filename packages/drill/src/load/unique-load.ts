// Clients that continuously send writes to every member. No write may be applied twice.
import { sleep } from '@reknit/operations/common';
import { type UniqueCounts, UniqueWrites } from './unique-writes.js';

const CLIENTS_PER_MEMBER = 3;
/** This keeps the writes few enough to leave their keys in the store until they are counted. */
const THINK_TIME_MS = 30;
/** Some clients give up during a member's stall, and others outlast it. */
const TIMEOUT_MS_MIN = 100;
const TIMEOUT_MS_SPREAD = 3000;

export class UniqueLoad {
  readonly #endpoints: readonly string[];
  readonly #random: () => number;
  readonly #writes: UniqueWrites;
  #clients: readonly Promise<void>[] = [];
  #goesOn = true;

  constructor(endpoints: readonly string[], random: () => number) {
    this.#endpoints = endpoints;
    this.#random = random;
    this.#writes = new UniqueWrites(endpoints);
  }

  start(): void {
    this.#clients = Array.from({ length: this.#endpoints.length * CLIENTS_PER_MEMBER }, (_, at) => this.#client(at));
  }

  /** Counts all writes except the latest. */
  count(): Promise<UniqueCounts> {
    return this.#writes.count();
  }

  /** Ends the clients, and counts the rest. */
  async finish(): Promise<UniqueCounts> {
    this.#goesOn = false;
    await Promise.all(this.#clients);
    return this.#writes.countRest();
  }

  close(): void {
    this.#goesOn = false;
    this.#writes.close();
  }

  async #client(at: number): Promise<void> {
    const home = at % this.#endpoints.length;
    const inTurn = [...this.#endpoints.slice(home), ...this.#endpoints.slice(0, home)];
    while (this.#goesOn) {
      await this.#writes.write(inTurn, TIMEOUT_MS_MIN + this.#random() * TIMEOUT_MS_SPREAD);
      await sleep(THINK_TIME_MS);
    }
  }
}
