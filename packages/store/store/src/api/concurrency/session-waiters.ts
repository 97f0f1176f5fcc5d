// The Lock and Campaign calls that wait at this member, by key. Calls of one session share a key. A call that gives up passes the
// key on to another one, so the session keeps its place in the queue.
import { toBinaryString } from '@reknit/base';
import type { Group } from '../../group/group.js';

/** A place in the queue, as one call knows it. */
export interface QueuePosition {
  readonly key: Uint8Array;
  readonly lease: bigint;
  /** The key's create revision, which is the fencing token. */
  readonly createRevision: number;
  /** The revision at which the call wrote the key. The call owns the key until it is written again. */
  readonly modRevision: number;
  /** The revision for the answer's header. */
  readonly revision: number;
}

export interface SessionWaiter {
  readonly group: Group;
  /** @returns whether it waits in the same place, and owns the key from now on */
  inherit(position: QueuePosition): boolean;
}

export class SessionWaiters {
  readonly #byKey: Map<string, Set<SessionWaiter>> = new Map();

  add(key: Uint8Array, waiter: SessionWaiter): void {
    const name = toBinaryString(key);
    const waiters = this.#byKey.get(name);
    if (waiters === undefined) this.#byKey.set(name, new Set([waiter]));
    else waiters.add(waiter);
  }

  delete(key: Uint8Array, waiter: SessionWaiter): void {
    const name = toBinaryString(key);
    const waiters = this.#byKey.get(name);
    if (waiters?.delete(waiter) && waiters.size === 0) this.#byKey.delete(name);
  }

  /** Returns true if another call has taken the key over. */
  passOn(position: QueuePosition, group: Group): boolean {
    for (const waiter of this.#byKey.get(toBinaryString(position.key)) ?? [])
      if (waiter.group === group && waiter.inherit(position)) return true;
    return false;
  }
}
