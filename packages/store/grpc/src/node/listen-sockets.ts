// This file binds TCP ports and Unix sockets. Either all addresses are bound or none, and a failure names the address and the
// cause.
import { lstat, rm } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type ListenOptions, type Server, type Socket } from 'node:net';

/** So many connections may wait to be accepted. With the usual 511, a burst of a thousand clients causes retransmissions. */
const BACKLOG = 4096;

const UNIX = 'unix:';

/** The kernel would cut a longer path, and bind another file than the one that was asked for. macOS has the lowest limit. */
const UNIX_PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103;

type OnConnection = (socket: Socket) => void;

export class ListenSockets {
  readonly #servers: Server[] = [];

  /** The addresses as they are bound: a port of 0 is replaced by the real one. */
  get addresses(): readonly string[] {
    return this.#servers.map((server) => formatAddress(server.address()!));
  }

  async bind(addresses: Iterable<readonly [address: string, onConnection: OnConnection]>): Promise<void> {
    try {
      for (const [address, onConnection] of addresses) await this.#bindAddress(address, onConnection);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Stops listening at once. Connections that were accepted go on. */
  close(): void {
    for (const server of this.#servers.splice(0)) server.close();
  }

  async #bindAddress(address: string, onConnection: OnConnection): Promise<void> {
    if (address.startsWith(UNIX)) {
      const path = address.slice(UNIX.length);
      if (Buffer.byteLength(path) > UNIX_PATH_BYTES_MAX) {
        throw new Error(`address ${address} is too long: the path of a socket has at most ${UNIX_PATH_BYTES_MAX} bytes`);
      }
      await removeStaleSocket(path);
      // Node takes a path that looks like a number for a port.
      await this.#listen({ path: Number(path) >= 0 ? `./${path}` : path }, address, onConnection);
      return;
    }
    const { host, port } = parseAddress(address);
    const first = await this.#listen({ host: host === 'localhost' ? '127.0.0.1' : host, port }, address, onConnection);
    if (host !== 'localhost') return;
    try {
      await this.#listen({ host: '::1', port: (first.address() as AddressInfo).port }, `${address} (::1)`, onConnection);
    } catch (error) {
      if (!isWithoutIpv6(error)) throw error;
    }
  }

  #listen(where: ListenOptions, address: string, onConnection: OnConnection): Promise<Server> {
    const server = createServer({ noDelay: true, keepAlive: true }, onConnection);
    return new Promise((resolve, reject) => {
      server.once('error', (cause: NodeJS.ErrnoException) => reject(new Error(explain(address, cause), { cause })));
      // Otherwise the workers of node:cluster share one socket, even for port 0, and each gets the clients of the others.
      server.listen({ ...where, backlog: BACKLOG, exclusive: true }, () => {
        this.#servers.push(server);
        resolve(server);
      });
    });
  }
}

/** A killed process leaves its socket file behind. Any other file, and a socket on which somebody listens, is left alone. */
async function removeStaleSocket(path: string): Promise<void> {
  const stats = await lstat(path).catch(() => undefined);
  if (stats === undefined || !stats.isSocket()) return;
  const isStale = await new Promise<boolean>((resolve) => {
    const probe = connect({ path }, () => {
      probe.destroy();
      resolve(false);
    });
    probe.on('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'ECONNREFUSED'));
  });
  if (isStale) await rm(path, { force: true });
}

function parseAddress(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(':');
  const port = Number(address.slice(colon + 1));
  const host = address.slice(0, Math.max(colon, 0)).replace(/^\[|\]$/g, '');
  if (colon < 0 || !/^\d+$/.test(address.slice(colon + 1)) || port > 65_535) {
    throw new Error(`address ${address} is not of the form host:port`);
  }
  return { host: host === '' ? '::' : host, port };
}

function formatAddress(bound: AddressInfo | string): string {
  if (typeof bound === 'string') return `${UNIX}${bound}`;
  return bound.family === 'IPv6' ? `[${bound.address}]:${bound.port}` : `${bound.address}:${bound.port}`;
}

const CAUSES: Readonly<Record<string, string>> = {
  EADDRINUSE: 'is already in use',
  EACCES: 'may not be used by this user (ports below 1024 need a privilege)',
  EADDRNOTAVAIL: 'does not belong to this machine',
  ENOTFOUND: 'has a host name that is not known',
  EAI_AGAIN: 'has a host name that cannot be resolved now',
};

function explain(address: string, cause: NodeJS.ErrnoException): string {
  // Node reports a missing directory as EACCES, too.
  if (address.startsWith(UNIX) && cause.code === 'EACCES')
    return `address ${address} needs a directory that exists and is writable`;
  return `address ${address} ${CAUSES[cause.code ?? ''] ?? `cannot be bound: ${cause.message}`}`;
}

function isWithoutIpv6(error: unknown): boolean {
  const code = error instanceof Error ? (error.cause as NodeJS.ErrnoException | undefined)?.code : undefined;
  return code === 'EADDRNOTAVAIL' || code === 'EAFNOSUPPORT';
}
