// Chooses the connection for each key, as a client of a sharded store does.
import { Routes } from '@reknit/client/routes';
import { shardOf } from '@reknit/hashring';
import { KEY_BYTES, writeKey } from './requests.js';

/** `hints` follows the members' hints with the code of Reknit's client. With `hash` each connection leads to a cluster of its own. */
export type Routing = 'hints' | 'hash';

export class Router {
  readonly #routes: Routes | undefined;
  readonly #connections: number;
  readonly #key: Uint8Array = new Uint8Array(KEY_BYTES);
  #turn = 0;

  constructor(routing: Routing, connections: number) {
    this.#routes = routing === 'hints' ? new Routes() : undefined;
    this.#connections = connections;
  }

  /** Keys whose leader is not known yet go to the connections in turn. */
  connectionOf(index: number): number {
    writeKey(this.#key, 0, index);
    if (this.#routes === undefined) return shardOf(this.#key, this.#connections);
    return Number(this.#routes.endpointOf(this.#key) ?? this.#turn++ % this.#connections);
  }

  learn(connection: number, reply: Uint8Array): void {
    this.#routes?.learn(`${connection}`, reply);
  }
}
