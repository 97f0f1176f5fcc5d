// The server accepts connections, secures them, hands each to HTTP/1 or HTTP/2, and routes the requests that are not gRPC.

import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from 'node:timers';
import type { CallEnvironment } from '../call.js';
import { Backlog } from '../framed/backlog.js';
import { Gateway } from '../gateway/gateway.js';
import { DISCARD, HandlerExchange, type HandlerOptions, type HttpOutput, type HttpReceiver } from '../http-exchange.js';
import type { MethodCounters } from '../method-counters.js';
import { MethodTable } from '../method-table.js';
import { RequestBudget } from '../request-budget.js';
import type { GrpcServer, HttpHead, HttpRoute, ServerStatistics } from '../server.js';
import { Ticker, type TickerClock } from '../ticker.js';
import { Http1Connections } from './http1.js';
import { Http2Connections } from './http2-connections.js';
import { ListenSockets } from './listen-sockets.js';
import type { Client, FramedServerOptions, Listener } from './options.js';
import { sniff } from './sniffer.js';

/** The timers of this clock do not keep the process alive. */
const NODE_CLOCK: TickerClock = {
  now: () => performance.now(),
  after: (delay, callback) => {
    const timer = setTimeout(callback, delay).unref();
    return { cancel: () => clearTimeout(timer) };
  },
  soon: (callback) => void setImmediate(callback),
};

const TO_HANDLER: HttpRoute = { to: 'handler', headers: {} };

/** A client that reads nothing for this long may lose its answers to make room for others. */
const SWEEP_EVERY_MS = 15_000;

const ignore = (): void => undefined;

export interface BoundGrpcServer extends GrpcServer {
  /** Each bound address as `host:port` or `unix:PATH`, with the real port where 0 was asked for. */
  readonly boundAddresses: readonly string[];
  /** Returns the live counters of every method. They include the calls through the gateway. */
  methodCounters(): readonly MethodCounters[];
}

/** The listeners of one address. */
interface Endpoint {
  readonly address: string;
  plain?: Listener;
  tls?: Listener;
}

export class NodeGrpcServer implements BoundGrpcServer {
  readonly #listeners: readonly Listener[];
  readonly #listenSockets: ListenSockets = new ListenSockets();
  readonly #ticker: Ticker = new Ticker(NODE_CLOCK);
  readonly #table: MethodTable;
  readonly #handlerOptions: HandlerOptions;
  readonly #gateway: Gateway;
  readonly #http1: Http1Connections;
  readonly #http2: Http2Connections;
  /** These are the sockets as they were accepted, also where TLS runs on top. */
  readonly #sockets: Set<Socket> = new Set();
  /** These sockets have not yet shown which protocol they speak. */
  readonly #undecided: Set<Socket> = new Set();
  readonly #sweep: NodeJS.Timeout;
  #unixConnections = 0;
  #openCalls = 0;
  /** The bytes of the connections that have closed. */
  #pastReceivedBytes = 0;
  #pastSentBytes = 0;
  #onLastDisconnected: (() => void) | undefined;

  constructor(options: FramedServerOptions) {
    const { receiveBytesMax, memoryShare, gateway = { methods: new Map(), metadata: [] } } = options;
    const environment = this.#environment(options);
    this.#listeners = [...options.addresses.map((address) => ({ address })), ...(options.listeners ?? [])];
    this.#table = new MethodTable(options.services, options.measureHandling ? NODE_CLOCK.now : undefined, options.sharedCounters);
    this.#handlerOptions = { handler: options.http, receiveBytesMax, room: environment.room };
    this.#gateway = new Gateway(
      { ...gateway, table: this.#table, environment, soon: NODE_CLOCK.soon },
      Backlog.ofShare(memoryShare),
    );
    this.#http1 = new Http1Connections(receiveBytesMax);
    this.#http2 = new Http2Connections(environment, options, Backlog.ofShare(memoryShare));
    this.#sweep = setInterval(() => {
      this.#http2.dropStalledClients();
      this.#gateway.dropStalledClients();
    }, SWEEP_EVERY_MS).unref();
  }

  get boundAddresses(): readonly string[] {
    return this.#listenSockets.addresses;
  }

  listen(): Promise<void> {
    return this.#listenSockets.bind(
      endpointsOf(this.#listeners).map((endpoint) => [endpoint.address, (socket) => this.#connected(socket, endpoint)]),
    );
  }

  statistics(): ServerStatistics {
    let receivedBytes = this.#pastReceivedBytes;
    let sentBytes = this.#pastSentBytes;
    for (const socket of this.#sockets) {
      receivedBytes += socket.bytesRead;
      sentBytes += socket.bytesWritten;
    }
    return { connections: this.#sockets.size, openCalls: this.#openCalls, receivedBytes, sentBytes };
  }

  methodCounters(): readonly MethodCounters[] {
    return this.#table.counters;
  }

  async close(graceMs: number): Promise<void> {
    clearInterval(this.#sweep);
    this.#listenSockets.close();
    this.#http2.goAway();
    for (const socket of this.#undecided) socket.destroy();
    this.#http1.close();
    await this.#disconnectedOrAfter(graceMs);
    for (const socket of this.#sockets) socket.destroy();
    await this.#disconnectedOrAfter(Number.POSITIVE_INFINITY);
    this.#ticker.stop();
  }

  #environment({ receiveBytesMax, memoryShare }: FramedServerOptions): CallEnvironment {
    return {
      receiveBytesMax,
      deadlines: this.#ticker.deadlines,
      room: RequestBudget.ofShare(memoryShare),
      callBegan: () => {
        this.#openCalls++;
        this.#ticker.wake();
      },
      callEnded: () => {
        this.#openCalls--;
      },
    };
  }

  #connected(socket: Socket, { plain, tls }: Endpoint): void {
    this.#sockets.add(socket);
    this.#undecided.add(socket);
    socket.on('error', ignore);
    socket.on('close', () => this.#disconnected(socket));
    const peer =
      socket.remoteAddress === undefined ? `unix:${++this.#unixConnections}` : `${socket.remoteAddress}:${socket.remotePort}`;
    const serve = (stream: Socket, protocol: 'http1' | 'http2', client: Client): void => {
      this.#undecided.delete(socket);
      (protocol === 'http2' ? this.#http2 : this.#http1).accept(stream, client);
    };
    const secure = (listener: Listener): void =>
      listener.secure?.(socket, (secured, { commonName }) => {
        secured.on('error', ignore);
        sniff(secured, (protocol) => {
          if (protocol === 'tls') secured.destroy();
          else serve(secured, protocol, this.#client(listener, peer, commonName));
        });
      });
    if (plain === undefined) {
      secure(tls!);
      return;
    }
    sniff(socket, (protocol) => {
      if (protocol === 'tls' && tls !== undefined) secure(tls);
      // HTTP/1 answers a TLS handshake with status 400, which tells the client that this port has no TLS.
      else serve(socket, protocol === 'tls' ? 'http1' : protocol, this.#client(plain, peer, undefined));
    });
  }

  #client({ grpc = true, route = () => TO_HANDLER, secure }: Listener, peer: string, commonName: string | undefined): Client {
    const complete = ({ method, path, headers }: HttpHead): HttpHead => ({
      method,
      path,
      headers,
      peer,
      secure: secure !== undefined,
      commonName,
    });
    return {
      peer,
      commonName,
      table: grpc ? this.#table : undefined,
      openHttp: (request, output) => {
        const head = complete(request);
        return this.#openHttp(head, route(head), output);
      },
      gatewayFor: (request) => {
        const head = complete(request);
        const found = route(head);
        return found.to === 'gateway' ? (output) => this.#gateway.open(head, found, output) : undefined;
      },
    };
  }

  #openHttp(head: HttpHead, route: HttpRoute, output: HttpOutput): HttpReceiver {
    switch (route.to) {
      case 'gateway':
        return this.#gateway.open(head, route, output);
      case 'handler':
        return new HandlerExchange(head, output, route.headers, this.#handlerOptions);
      case 'response':
        output.respond(route.response);
        return DISCARD;
    }
  }

  #disconnected(socket: Socket): void {
    this.#sockets.delete(socket);
    this.#undecided.delete(socket);
    this.#pastReceivedBytes += socket.bytesRead;
    this.#pastSentBytes += socket.bytesWritten;
    if (this.#sockets.size === 0) this.#onLastDisconnected?.();
  }

  /** A connection that got a GOAWAY ends by itself once its calls have ended. */
  #disconnectedOrAfter(delayMs: number): Promise<void> {
    if (this.#sockets.size === 0 || delayMs === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = Number.isFinite(delayMs) ? setTimeout(resolve, delayMs) : undefined;
      this.#onLastDisconnected = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}

/** Pairs a listener with TLS and one without on the same address. Any other repetition is bound twice, and fails then. */
function endpointsOf(listeners: readonly Listener[]): readonly Endpoint[] {
  const endpoints: Endpoint[] = [];
  for (const listener of listeners) {
    const { address } = listener;
    const slot = listener.secure === undefined ? 'plain' : 'tls';
    const shared = endpoints.find((endpoint) => endpoint.address === address && endpoint[slot] === undefined);
    if (shared === undefined) endpoints.push({ address, [slot]: listener });
    else shared[slot] = listener;
  }
  return endpoints;
}
