// Writes to every instance directly, all the time, and remembers what was acknowledged. A write has no time limit, so that an
// answer is seen however late it comes.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, Database } from './databases.js';
import type { Write } from './judge.js';
import { HOSTS, type Host, type Machines } from './machines.js';

/** This is the resolution of all measured pauses. */
const WRITE_EVERY_MS = 50;
const READ_WITHIN_MS = 20_000;

export class Checker {
  /** In the order of their acknowledgements. */
  readonly writes: Write[] = [];
  readonly #failures: Record<Host, number> = { a: 0, b: 0, c: 0 };
  readonly #machines: Machines;
  readonly #database: Database;
  #nextId = 1;

  constructor(machines: Machines, database: Database) {
    this.#machines = machines;
    this.#database = database;
  }

  /** The writers end with the process. */
  start(): void {
    for (const host of HOSTS) void this.#keepWriting(host);
  }

  /** The number of refused writes and broken connections so far. */
  failuresOn(host: Host): number {
    return this.#failures[host];
  }

  /** The newest acknowledged write among those that were sent after a moment. */
  writeAfter(moment: number, hosts: readonly Host[] = HOSTS): Write | undefined {
    const newest = this.writes.findLast(({ host, acknowledgedAt }) => acknowledgedAt < moment || hosts.includes(host));
    return newest !== undefined && newest.sentAt > moment ? newest : undefined;
  }

  /** Uses a connection of its own. */
  async ask<T>(host: Host, question: (connection: Connection) => Promise<T>, port: number = this.#database.port): Promise<T> {
    const connecting = this.#database.connect(this.#machines.addressOf(host), port);
    const late = sleep(READ_WITHIN_MS).then(() => Promise.reject(new Error(`port ${port} of ${host} does not answer`)));
    try {
      return await Promise.race([connecting.then(question), late]);
    } finally {
      connecting.then((connection) => connection.close()).catch(() => {});
    }
  }

  /** Writes through a proxy, which no term is charged with. @returns the write's id */
  async writeThrough(host: Host, port: number): Promise<number> {
    const id = this.#nextId++;
    await this.ask(host, (connection) => connection.write(id), port);
    return id;
  }

  async #keepWriting(host: Host): Promise<never> {
    let connection: Connection | undefined;
    let state = '';
    for (;;) {
      const before = state;
      try {
        connection ??= await this.#database.connect(this.#machines.addressOf(host), this.#database.port);
        const [id, sentAt] = [this.#nextId++, performance.now()];
        const history = await connection.write(id);
        this.writes.push({ id, host, history, sentAt, acknowledgedAt: performance.now() });
        state = `acknowledges in history ${history}`;
      } catch (error) {
        this.#failures[host]++;
        state = `fails: ${(error as Error).message}`;
        if (connection?.isRefusal(error) === false) {
          connection.close();
          connection = undefined;
        }
      }
      if (state !== before) this.#machines.note(`${host} ${state}`);
      await sleep(WRITE_EVERY_MS);
    }
  }
}
