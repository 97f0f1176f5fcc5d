// Writes unique numbers to each target all the time, and notes which target acknowledges which. No number is sent twice.
import { clock, sleep } from '../platform.js';

/** The times are those of `performance.now()`. The commit happened between them. */
export interface Write<Target = string, Answer = unknown> {
  readonly id: number;
  readonly target: Target;
  readonly answer: Answer;
  readonly sentAt: number;
  readonly acknowledgedAt: number;
}

export interface WriteConnection<Answer = unknown> {
  /** Resolves once the number is acknowledged. */
  write(id: number): Promise<Answer>;
  /** Whether an error is the answer of a server. After any other the connection is closed, and a new one is made. */
  isRefusal?(error: unknown): boolean;
  close?(): void;
}

export interface WriterOptions<Target, Answer> {
  /** Each gets a client of its own. A target that is listed twice gets two. */
  readonly targets: readonly Target[];
  readonly connect: (target: Target) => WriteConnection<Answer> | Promise<WriteConnection<Answer>>;
  /** The pauses between two writes are the resolution of all measured times. */
  readonly pauseMs: number;
  readonly pauseAfterFailureMs?: number;
  /** In an open loop a client does not wait for the answer to its last write. Its connection must then hold nothing to close. */
  readonly loop?: 'closed' | 'open';
  readonly firstId?: number;
  /** Is told when the answer or the error of a target differs from its last one. */
  readonly onChange?: (target: Target, state: string) => void;
}

export class CheckedWriter<Target = string, Answer = unknown> {
  /** In the order of their acknowledgements. */
  readonly writes: Write<Target, Answer>[] = [];
  readonly #options: WriterOptions<Target, Answer>;
  readonly #failures = new Map<Target, number>();
  readonly #connections: (WriteConnection<Answer> | undefined)[] = [];
  readonly #states: string[] = [];
  #clients: readonly Promise<void>[] = [];
  #nextId: number;
  #isStopped = false;

  constructor(options: WriterOptions<Target, Answer>) {
    this.#options = options;
    this.#nextId = options.firstId ?? 0;
  }

  start(): this {
    this.#clients = this.#options.targets.map((target, client) => this.#keepWriting(target, client));
    return this;
  }

  /** Closes the connections. In a closed loop it waits for the writes that are under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const client of this.#connections.keys()) this.#disconnect(client);
    await Promise.all(this.#clients);
  }

  /** Returns a number that no client has sent or will send. */
  takeId(): number {
    return this.#nextId++;
  }

  /** The number of refused writes and broken connections so far. */
  failuresOn(target: Target): number {
    return this.#failures.get(target) ?? 0;
  }

  /** The acknowledged writes that were sent after a moment. */
  writesAfter(moment: number, targets: readonly Target[] = this.#options.targets): Write<Target, Answer>[] {
    const later = this.writes.slice(this.writes.findLastIndex(({ acknowledgedAt }) => acknowledgedAt < moment) + 1);
    return later.filter(({ target, sentAt }) => sentAt > moment && targets.includes(target));
  }

  /** Waits for the first of those writes. @returns the time from the moment to its acknowledgement, or infinity */
  async timeToWrite(moment: number, withinMs: number, targets?: readonly Target[]): Promise<number> {
    for (; ; await sleep(this.#options.pauseMs)) {
      const [first] = this.writesAfter(moment, targets);
      if (first !== undefined) return first.acknowledgedAt - moment;
      if (clock.now() > moment + withinMs) return Number.POSITIVE_INFINITY;
    }
  }

  async #keepWriting(target: Target, client: number): Promise<void> {
    const { pauseMs, pauseAfterFailureMs = pauseMs, loop } = this.#options;
    while (!this.#isStopped) {
      const isAcknowledged = this.#writeOnce(target, client);
      await sleep(loop === 'open' || (await isAcknowledged) ? pauseMs : pauseAfterFailureMs);
    }
    this.#disconnect(client);
  }

  async #writeOnce(target: Target, client: number): Promise<boolean> {
    const report = (state: string): void => {
      if (state !== this.#states[client]) this.#options.onChange?.(target, state);
      this.#states[client] = state;
    };
    try {
      const connection = (this.#connections[client] ??= await this.#options.connect(target));
      if (this.#isStopped) return false;
      const [id, sentAt] = [this.takeId(), clock.now()];
      const answer = await connection.write(id);
      this.writes.push({ id, target, answer, sentAt, acknowledgedAt: clock.now() });
      report(`acknowledges with ${answer}`);
      return true;
    } catch (error) {
      this.#failures.set(target, this.failuresOn(target) + 1);
      if (!this.#connections[client]?.isRefusal?.(error)) this.#disconnect(client);
      report(`fails: ${error}`);
      return false;
    }
  }

  #disconnect(client: number): void {
    this.#connections[client]?.close?.();
    this.#connections[client] = undefined;
  }
}
