// Writes to every instance directly, all the time, and remembers what was acknowledged. A write has no time limit, so that an
// answer is seen however late it comes.
import { setTimeout as sleep } from 'node:timers/promises';
import { CheckedWriter, type Write } from '@reknit/drill/kit';
import type { Connection, Database } from './databases.js';
import { HOSTS, type Host, type Machines } from './machines.js';

/** This is the resolution of all measured pauses. */
export const WRITE_EVERY_MS = 50;
const READ_WITHIN_MS = 20_000;

export class Checker extends CheckedWriter<Host, string> {
  readonly #machines: Machines;
  readonly #database: Database;

  constructor(machines: Machines, database: Database) {
    super({
      targets: HOSTS,
      connect: (host) => database.connect(machines.addressOf(host), database.port),
      pauseMs: WRITE_EVERY_MS,
      onChange: (host, state) => machines.note(`${host} ${state}`),
    });
    this.#machines = machines;
    this.#database = database;
  }

  /** The newest acknowledged write among those that were sent after a moment. */
  writeAfter(moment: number, hosts: readonly Host[] = HOSTS): Write<Host> | undefined {
    return this.writesAfter(moment, hosts).at(-1);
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
    const id = this.takeId();
    await this.ask(host, (connection) => connection.write(id), port);
    return id;
  }
}
