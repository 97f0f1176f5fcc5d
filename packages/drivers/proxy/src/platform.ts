// All that a proxy needs of its machine, apart from its small files. node-platform.ts implements it with Node.js, and the truth
// checker in virtual time.
import type { Socket } from 'node:net';
import type { Clock } from '@reknit/runtime';
import type { Address, Route, RouteAnswer } from './route-protocol.js';

export interface Closable {
  close(): void;
}

export interface ProxyPlatform {
  readonly clock: Pick<Clock, 'now' | 'wall' | 'after'>;
  /** @param accept it gets each socket paused */
  listen(address: Address, accept: (client: Socket) => void, log: (line: string) => void): Promise<readonly Closable[]>;
  /** The socket emits `connect` or `error`, or nothing if the packets are lost. */
  connect(destination: Address): Socket;
  join(client: Socket, server: Socket): void;
  /** Returns a function that asks this route once. The route holds its answer back while that would be `known`. */
  openRoute(route: Route, until: AbortSignal): (known: string | undefined) => Promise<RouteAnswer>;
  /** Returns undefined if the file cannot be watched. */
  watchFile(path: string, onChange: () => void): Closable | undefined;
}
