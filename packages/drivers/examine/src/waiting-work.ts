// Tells a stuck worker from an idle one: data or connections have reached the stuck one, and it does not take them.
import type { Millis } from '@reknit/base';
import { descriptorsOf, readSockets } from './descriptors.js';

/** An idle worker may stay silent for hours, and reading the table of sockets is dear. */
const LOOK_EVERY_MS: Millis = 60_000;

export class WaitingWork {
  #unread: ReadonlyMap<string, number> = new Map();
  #dueAt = 0;
  #isWaiting = false;

  /** True if the queue of one socket has not shrunk between two looks. */
  async check(pids: readonly number[], now: number): Promise<boolean> {
    if (now < this.#dueAt) return this.#isWaiting;
    const held = new Set(descriptorsOf(pids).flatMap(({ target }) => (target.startsWith('socket:') ? target : [])));
    const sockets = held.size === 0 ? [] : await readSockets();
    const queued = sockets.filter(({ target, state, unread }) => held.has(target) && state !== 'closing' && unread > 0);
    this.#isWaiting = queued.some(({ target, unread }) => unread >= (this.#unread.get(target) ?? Number.POSITIVE_INFINITY));
    const isFirstSight = queued.length > 0 && this.#unread.size === 0;
    this.#dueAt = isFirstSight ? now : now + LOOK_EVERY_MS;
    this.#unread = new Map(queued.map(({ target, unread }) => [target, unread]));
    return this.#isWaiting;
  }
}
