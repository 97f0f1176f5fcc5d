// Queues the work of the password hasher. Client hosts take turns, within a host the user names do, and within a name the
// connections. A flood of wrong passwords therefore delays another client by a hash or two, however long the flood is.
import type { CallContext, Failure } from '@reknit/grpc';
import { EtcdErrors } from '../errors.js';

/** Beyond this number, the client with the most waiting jobs loses its newest one. */
const WAITING_MAX = 1024;

export interface PasswordJob {
  readonly context: Pick<CallContext, 'peer' | 'open'>;
  readonly user: string;
  /** Starts the hasher, and calls `finished` once the hasher is free again. */
  run(finished: () => void): void;
  failed(failure: Failure): void;
}

export class PasswordQueue {
  readonly #waiting = new Lane();
  #free: number;

  constructor(concurrency: number) {
    this.#free = concurrency;
  }

  add(job: PasswordJob): void {
    const { peer } = job.context;
    this.#waiting.push([peer.replace(/:\d+$/, ''), job.user, peer], job);
    if (this.#waiting.size > WAITING_MAX) this.#waiting.popFromLongest().failed(EtcdErrors.tooManyRequests);
    this.#startJobs();
  }

  #startJobs(): void {
    while (this.#free > 0 && this.#waiting.size > 0) {
      const job = this.#waiting.shift();
      if (!job.context.open) continue;
      this.#free--;
      job.run(() => {
        this.#free++;
        this.#startJobs();
      });
    }
  }
}

/** A lane holds either jobs in their order, or further lanes that take turns. Nothing is taken from an empty lane. */
class Lane {
  size = 0;
  readonly #jobs: PasswordJob[] = [];
  readonly #lanes = new Map<string, Lane>();

  push([name, ...rest]: readonly string[], job: PasswordJob): void {
    this.size++;
    if (name === undefined) return void this.#jobs.push(job);
    const lane = this.#lanes.get(name) ?? new Lane();
    this.#lanes.set(name, lane);
    lane.push(rest, job);
  }

  shift(): PasswordJob {
    this.size--;
    const [first] = this.#lanes;
    if (first === undefined) return this.#jobs.shift()!;
    const [name, lane] = first;
    const job = lane.shift();
    // A map keeps the order of insertion, so this moves the lane to the back.
    this.#lanes.delete(name);
    if (lane.size > 0) this.#lanes.set(name, lane);
    return job;
  }

  popFromLongest(): PasswordJob {
    this.size--;
    let longest: [string, Lane] | undefined;
    for (const each of this.#lanes) if (longest === undefined || each[1].size >= longest[1].size) longest = each;
    if (longest === undefined) return this.#jobs.pop()!;
    const [name, lane] = longest;
    const job = lane.popFromLongest();
    if (lane.size === 0) this.#lanes.delete(name);
    return job;
  }
}
