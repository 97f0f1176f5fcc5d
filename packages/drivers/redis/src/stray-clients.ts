// Decides when a replica closes the connections of its clients. Some clients, such as Lettuce, ask a sentinel only when their
// connection closes, and return to the old primary if none is named. They would stay there for ever.
import type { Command } from './connection.js';
import { type Info, isStreaming } from './observation.js';

export const DISCONNECT_CLIENTS: readonly Command[] = [
  ['CLIENT', 'KILL', 'TYPE', 'normal'],
  ['CLIENT', 'KILL', 'TYPE', 'pubsub'],
];

/** A client that writes to a replica by mistake comes back each time, and must not disturb the readers for ever. */
const REPEATS_MAX = 3;

const refusedWrites = (info: Info): string => info.errorstat_READONLY ?? '';

export class StrayClients {
  #repeatsLeft: number = REPEATS_MAX;
  #refused: string | undefined;

  /** Redis Sentinel also closes the clients of each server that it gives a new primary. */
  atNewPrimary(): readonly Command[] {
    this.#repeatsLeft = REPEATS_MAX;
    this.#refused = undefined;
    return DISCONNECT_CLIENTS;
  }

  /** A sentinel may have learnt of the new primary only after the first time. Refused writes show that a client has come back. */
  atInspection(info: Info): readonly Command[] {
    if (!isStreaming(info)) return [];
    const hasRefused = this.#refused !== undefined && this.#refused !== refusedWrites(info);
    this.#refused = hasRefused ? undefined : refusedWrites(info);
    return hasRefused && this.#repeatsLeft-- > 0 ? DISCONNECT_CLIENTS : [];
  }
}
