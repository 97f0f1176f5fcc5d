// These types say how a server listens, and what it knows of an accepted client.
import type { Socket } from 'node:net';
import type { Millis } from '@reknit/base';
import type { OpenHttp } from '../framed/requests.js';
import type { GatewayOptions, GatewayReceiver } from '../gateway/gateway.js';
import type { HttpOutput } from '../http-exchange.js';
import type { MethodCounters } from '../method-counters.js';
import type { MethodTable } from '../method-table.js';
import type { HttpHead, HttpRouter, ServerOptions } from '../server.js';

/**
 * Performs the TLS handshake on an accepted socket. If that fails it destroys the socket and does not call `done`. It gives a
 * common name only if the client's certificate was verified.
 */
export type SecureSocket = (
  socket: Socket,
  done: (secured: Socket, client: { readonly commonName?: string | undefined }) => void,
) => void;

/** Two listeners may have the same address if exactly one of them has TLS. */
export interface Listener {
  /** The address is `host:port` or `unix:PATH`. */
  readonly address: string;
  readonly secure?: SecureSocket | undefined;
  /** If this is false, a gRPC request is routed like any other HTTP request. The default is true. */
  readonly grpc?: boolean;
  /** By default every HTTP request goes to the server's handler. */
  readonly route?: HttpRouter;
}

/** A time that is absent or 0 turns its rule off. */
export interface KeepAlive {
  /** A client that keeps pinging at shorter intervals is disconnected. */
  readonly minTime?: Millis | undefined;
  /** The server pings a client that has been silent for this long. */
  readonly interval?: Millis | undefined;
  /** The server disconnects a client that stays silent for this long after the ping. */
  readonly timeout?: Millis | undefined;
}

export interface Http2Limits {
  /** The most streams that one connection may have open. By default there is no limit. */
  readonly streamsMax?: number | undefined;
  readonly keepAlive?: KeepAlive | undefined;
}

export interface FramedServerOptions extends ServerOptions, Http2Limits {
  /** The server listens on these in addition to `addresses`. */
  readonly listeners?: readonly Listener[];
  readonly gateway?: GatewayOptions;
  /** Whether the counters include a histogram of the duration of calls, which costs two readings of the clock a call. */
  readonly measureHandling?: boolean | undefined;
  /** Scales the memory for unfinished requests and unread responses. The default is 1. */
  readonly memoryShare?: number | undefined;
  /** The `methodCounters` of another server, in which this one counts its calls too. */
  readonly sharedCounters?: readonly MethodCounters[] | undefined;
}

/** An accepted connection, with what its listener serves. */
export interface Client {
  readonly peer: string;
  readonly commonName: string | undefined;
  /** It is undefined if the listener serves no gRPC. */
  readonly table: MethodTable | undefined;
  readonly openHttp: OpenHttp;
  /** Returns a function that starts the call, or undefined if this request is not routed to the gateway. */
  gatewayFor(head: HttpHead): ((output: HttpOutput) => GatewayReceiver) | undefined;
}
