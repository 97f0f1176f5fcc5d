// Writes unique numbers to every instance all the time, whatever its role, and notes which instance acknowledges which.
import type { Millis } from '@reknit/base';
import { sleep } from '@reknit/operations/common';
import type { DatabaseClient } from './databases.js';

/** Both times are monotonic. */
export interface Acknowledged {
  readonly id: number;
  readonly subject: string;
  readonly sentAt: Millis;
  readonly at: Millis;
}

const AFTER_WRITE_MS: Millis = 2;
/** This is the resolution of the measured pause. Each refused write is a line in PostgreSQL's log. */
const AFTER_REFUSAL_MS: Millis = 25;
/** A connection that has only been refused is kept, because a new one costs PostgreSQL a process. */
const REFUSAL = /read.?only/i;

export class Writers {
  /** In the order of their acknowledgements. */
  readonly acknowledged: Acknowledged[] = [];
  readonly #clients: Set<DatabaseClient> = new Set();
  readonly #running: readonly Promise<void>[];
  #nextId: number;
  #isStopped = false;

  constructor(subjects: readonly string[], connect: (subject: string) => Promise<DatabaseClient>, firstId: number) {
    this.#nextId = firstId;
    this.#running = subjects.map((subject) => this.#run(subject, connect));
  }

  get nextId(): number {
    return this.#nextId;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const client of this.#clients) client.close();
    await Promise.all(this.#running);
  }

  async #run(subject: string, connect: (subject: string) => Promise<DatabaseClient>): Promise<void> {
    while (!this.#isStopped) {
      const client = await connect(subject).catch(() => undefined);
      if (client !== undefined) {
        this.#clients.add(client);
        await this.#writeUntilError(subject, client);
        this.#clients.delete(client);
        client.close();
      }
      await sleep(AFTER_REFUSAL_MS);
    }
  }

  async #writeUntilError(subject: string, client: DatabaseClient): Promise<void> {
    while (!this.#isStopped) {
      const [id, sentAt] = [this.#nextId++, performance.now()];
      try {
        await client.write(id);
        this.acknowledged.push({ id, subject, sentAt, at: performance.now() });
        await sleep(AFTER_WRITE_MS);
      } catch (error) {
        if (!REFUSAL.test(String(error))) return;
        await sleep(AFTER_REFUSAL_MS);
      }
    }
  }
}
