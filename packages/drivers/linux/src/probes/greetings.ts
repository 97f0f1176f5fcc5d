// Ends the connections of probes in the way that their server expects, and remembers which addresses belong to MySQL or MariaDB.
//
// Most servers get a FIN at once, because an idle connection would occupy one of their workers. What such a server still sends tells
// whether it is MySQL. From then on each connection waits for the greeting, however late that comes, and attempts a login.
import type { Socket } from 'node:net';
import type { Millis } from '@reknit/base';
import { attemptLogin, type Greeting, greetingIn } from './mysql-handshake.js';

const MYSQL_PORT = /:3306$/;
/** A server greets only after it has looked the client's name up, which can take several timeouts of DNS. */
export const GREETS_WITHIN_MS: Millis = 30_000;
/** Each takes one of the server's `max_connections`. */
const WAITING_MAX = 8;
/** This ends a connection whose host is gone, within about ten seconds more. */
const KEEP_ALIVE_MS: Millis = 1000;
/** Only addresses of past declarations and examinations reach this, and the oldest then gives way. */
const SERVERS_MAX = 4096;

export class GreetingServer {
  /** What it has last sent first. It is `other` if that was nothing, or not MySQL's. */
  greeting: Greeting | 'other' | undefined;
  readonly #hasMysqlPort: boolean;
  /** The open connections, oldest first, with the time at which each was accepted. */
  readonly #open: Map<Socket, Millis> = new Map();

  constructor(address: string) {
    this.#hasMysqlPort = MYSQL_PORT.test(address);
  }

  get isMysql(): boolean {
    return this.greeting !== undefined && this.greeting !== 'other';
  }

  get isUnasked(): boolean {
    return this.greeting === undefined && this.#open.size === 0;
  }

  /** Enough connections wait for it already, and prove that it accepts. */
  get isBehind(): boolean {
    return this.#open.size >= WAITING_MAX;
  }

  get isSilent(): boolean {
    const [oldest] = this.#open.values();
    return this.isMysql && oldest !== undefined && performance.now() - oldest > GREETS_WITHIN_MS;
  }

  /** Takes over a socket that has just connected. */
  finish(socket: Socket): void {
    const logsIn = this.isMysql || (this.greeting === undefined && this.#hasMysqlPort);
    if (!logsIn && this.#open.size > 0) return void socket.destroy();
    let first: GreetingServer['greeting'];
    this.#open.set(socket, performance.now());
    const giveUp = (): void => {
      if (this.isMysql && first === undefined) return;
      if (first === undefined) this.greeting = first = 'other';
      socket.destroy();
    };
    const limit = setTimeout(giveUp, GREETS_WITHIN_MS).unref();
    socket.unref().once('close', () => {
      clearTimeout(limit);
      this.#open.delete(socket);
      if (first === undefined) this.greeting = logsIn ? undefined : 'other';
    });
    socket.once('data', (bytes: Buffer) => {
      this.greeting = first = greetingIn(bytes) ?? 'other';
      if (!logsIn || first !== 'welcome') return void socket.destroy();
      limit.refresh();
      attemptLogin(socket);
    });
    if (logsIn) socket.setKeepAlive(true, KEEP_ALIVE_MS);
    else socket.end();
  }
}

const servers: Map<string, GreetingServer> = new Map();

/** @param address `host:port`, `[ipv6]:port` */
export function serverAt(address: string): GreetingServer {
  const server = servers.get(address) ?? new GreetingServer(address);
  servers.delete(address);
  servers.set(address, server);
  if (servers.size > SERVERS_MAX) servers.delete(servers.keys().next().value!);
  return server;
}
