// Carries connections between the databases of two hosts through TLS, with the hosts' certificates on both sides:
//
//   replica → entrance on the loopback → TLS → the other host's tunnel → its database
//
// The dialling side begins with a line such as `postgres 5432`. All further bytes are those of the database's own protocol.

import { connect, createServer, type Server, type Socket } from 'node:net';
import { type Millis, messageOf, ownValue } from '@reknit/base';
import { type Endpoint, isSameEndpoint, NO_TUNNEL, textOfEndpoint, WIRES, type Wire } from '@reknit/databases/peers';
import type { Logger } from '@reknit/runtime';
import { createTls, type Tls } from '@reknit/runtime/node';
import { type Entrance, listenersOf, type TunnelSettings } from './tunnel-settings.js';

/** Replicas and agents give up after five seconds, and should learn the reason before. */
const DIAL_MS: Millis = 4000;
const FIRST_BYTES_MS: Millis = 10_000;
/** Once one side has closed, the other is dropped if it takes none of the remaining bytes for this long. */
const LINGER_MS: Millis = 30_000;
const LINE_BYTES_MAX = 32;
/** The databases cannot see that another host is gone, so the tunnel asks. That takes 20 seconds on an idle connection. */
const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 10_000 } as const;

export class Tunnel {
  readonly #log: Logger;
  readonly #servers: Map<string, Server> = new Map();
  /** The last failure to listen at each address, so that it is logged once. */
  readonly #failures: Map<string, string> = new Map();
  #settings: TunnelSettings | undefined;
  #tls: { readonly madeFor: string; readonly endpoint: Tls } | undefined;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Open connections stay, whatever changes. A repeated call tries again to listen where that has failed. */
  serve(settings: TunnelSettings | undefined): void {
    this.#settings = settings;
    const wanted = settings === undefined ? [] : listenersOf(settings);
    for (const [where, server] of this.#servers)
      if (!wanted.some((each) => textOfEndpoint(each) === where)) {
        this.#servers.delete(where);
        server.once('listening', () => server.close()).close();
      }
    for (const each of wanted) if (!this.#servers.has(textOfEndpoint(each))) this.#listen(each);
  }

  #listen(at: Endpoint): void {
    const where = textOfEndpoint(at);
    const server = createServer(SOCKET_OPTIONS, (socket) => {
      socket.on('error', () => undefined);
      const reached = { address: socket.localAddress?.replace(/^::ffff:/, '') ?? '', port: at.port };
      const entrance = this.#settings?.entrances.find((each) => isSameEndpoint(each, reached));
      if (entrance === undefined) this.#accept(socket);
      else void this.#enter(socket, entrance);
    });
    server.on('error', (error) => {
      if (!server.listening && this.#servers.get(where) === server) this.#servers.delete(where);
      if (this.#failures.get(where) !== error.message) this.#log.log('error', 'cannot listen', { error: error.message });
      this.#failures.set(where, error.message);
    });
    this.#servers.set(where, server.listen({ host: at.address, port: at.port, exclusive: true }));
  }

  /** It reads renewed files by itself. @throws TlsError */
  #endpoint(): Tls {
    if (this.#settings === undefined) throw new Error('the tunnel of this host is being replaced');
    const { tls, hosts, listen } = this.#settings;
    const madeFor = JSON.stringify([tls, hosts]);
    if (this.#tls?.madeFor === madeFor) return this.#tls.endpoint;
    const files = { trustedCaFile: tls.ca, certFile: tls.cert, keyFile: tls.key, crlFile: tls.crl };
    const options = { log: this.#log, endpoint: 'tunnel', hosts: [listen.address] } as const;
    this.#tls = { madeFor, endpoint: createTls({ ...files, allowedHostnames: hosts }, options) };
    return this.#tls.endpoint;
  }

  async #enter(client: Socket, { wire, via, serverPort }: Entrance): Promise<void> {
    // A client takes an error for the answer to its first message, so it must have sent that.
    if ((await peek(client, () => true)) === undefined) return;
    try {
      const remote = await this.#dial(via);
      remote.write(`${wire} ${serverPort}\n`);
      splice(client, remote);
    } catch (error) {
      refuse(client, WIRES[wire]!, `${NO_TUNNEL} ${textOfEndpoint(via)} (${messageOf(error)})`);
    }
  }

  #dial({ address, port }: Endpoint): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const tls = this.#endpoint();
      const socket = connect({ host: address, port, ...SOCKET_OPTIONS });
      const fail = (reason: string): void => {
        clearTimeout(timer);
        reject(new Error(reason));
      };
      const timer = setTimeout(() => {
        fail(`no answer within ${DIAL_MS} ms`);
        socket.destroy();
      }, DIAL_MS);
      const succeed = (secured: Socket): void => {
        clearTimeout(timer);
        resolve(secured.on('error', () => undefined));
      };
      socket.on('error', ({ code, message }: NodeJS.ErrnoException) => fail(code ?? message));
      socket.once('close', () => fail('it closed the connection'));
      socket.once('connect', () => tls.dialSession(socket, address, succeed, fail));
    });
  }

  #accept(socket: Socket): void {
    try {
      this.#endpoint().acceptSession(socket, (secured) => void this.#leave(secured.on('error', () => undefined)));
    } catch (error) {
      this.#log.log('error', 'cannot accept a connection', { error: messageOf(error) });
      socket.destroy();
    }
  }

  async #leave(remote: Socket): Promise<void> {
    const head = await peek(remote, (bytes) => bytes.includes('\n') || bytes.length > LINE_BYTES_MAX);
    const [line = '', name = '', port] = /^(\w+) (\d+)\n/.exec(head?.toString('latin1', 0, LINE_BYTES_MAX) ?? '') ?? [];
    const wire = ownValue(WIRES, name);
    if (wire === undefined) return void remote.destroy();
    remote.read(line.length);
    const first = await peek(remote, (bytes) => wire.admits(bytes) !== undefined);
    if (first === undefined) return;
    const exit = this.#settings?.exits.find((each) => each.wire === name && `${each.port}` === port);
    if (exit === undefined) return refuse(remote, wire, `the host has no such database on port ${port}`);
    if (!wire.admits(first)) return refuse(remote, wire, 'a tunnel carries only replication');
    const server = connect({ host: exit.address, port: exit.port, ...SOCKET_OPTIONS });
    const onFailure = (error: Error): void => refuse(remote, wire, messageOf(error));
    server.once('error', onFailure).once('connect', () => splice(remote, server.off('error', onFailure)));
  }
}

/** Waits until the unread bytes are enough, and leaves them unread. Returns undefined if the socket has closed instead. */
function peek(socket: Socket, isEnough: (bytes: Buffer) => boolean): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    let bytes: Buffer = Buffer.alloc(0);
    const timer = setTimeout(() => socket.destroy(), FIRST_BYTES_MS);
    const finish = (result?: Buffer): void => {
      clearTimeout(timer);
      socket.off('data', onData).off('close', onClose).pause();
      if (result !== undefined) socket.unshift(result);
      resolve(result);
    };
    const onClose = (): void => finish();
    const onData = (chunk: Buffer): void => {
      bytes = Buffer.concat([bytes, chunk]);
      if (isEnough(bytes)) finish(bytes);
    };
    if (socket.destroyed) finish();
    else socket.on('data', onData).once('close', onClose).resume();
  });
}

/** Unread input would turn the close into a reset, which loses the last bytes. */
function endGently(socket: Socket): void {
  socket.unpipe();
  socket.setTimeout(LINGER_MS, () => socket.destroy());
  socket.end().resume();
}

function refuse(socket: Socket, wire: Wire, text: string): void {
  socket.write(wire.error(text));
  endGently(socket);
}

function splice(one: Socket, other: Socket): void {
  for (const [from, to] of [[one, other] as const, [other, one] as const]) {
    from.on('error', () => undefined);
    if (from.destroyed) setImmediate(endGently, to);
    else from.once('close', () => endGently(to)).pipe(to);
  }
}
