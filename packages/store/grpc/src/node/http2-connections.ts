// This file connects sockets to the HTTP/2 implementation in ../framed. That is several times as fast as node:http2, because one
// read becomes one batch of calls, and all responses of a turn become one write.

import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import type { CallEnvironment } from '../call.js';
import { Backlog } from '../framed/backlog.js';
import { FramedConnection } from '../framed/connection.js';
import { PingLimit } from '../framed/ping-limit.js';
import { openRequest } from '../framed/requests.js';
import { RequestHead } from '../request-head.js';
import type { Client, Http2Limits } from './options.js';
import { WritePacer } from './write-pacer.js';

/** This is above Node's high-water mark, so that 'drain' follows, and large enough not to stop at every batch. */
const UNSENT_BYTES_MAX = 256 * 1024;

/** The limit that HTTP/2 can express, which etcd uses to mean that there is none. */
const STREAMS_UNLIMITED = 0xffff_ffff;

export class Http2Connections {
  readonly #environment: CallEnvironment;
  readonly #limits: Http2Limits;
  readonly #connections: Map<FramedConnection, Socket> = new Map();
  readonly #backlog: Backlog;
  readonly #pacer: WritePacer = new WritePacer();

  constructor(environment: CallEnvironment, limits: Http2Limits, backlog: Backlog = Backlog.ofServer()) {
    this.#backlog = backlog;
    this.#environment = environment;
    this.#limits = limits;
  }

  accept(socket: Socket, { peer, commonName, table, openHttp }: Client): void {
    const environment = this.#environment;
    const pacer = this.#pacer;
    const { streamsMax = 0, keepAlive: { minTime = 0, interval = 0, timeout = 0 } = {} } = this.#limits;
    const connection: FramedConnection = new FramedConnection({
      backlog: this.#backlog,
      peer,
      commonName,
      streamsMax: streamsMax > 0 && streamsMax < STREAMS_UNLIMITED ? streamsMax : undefined,
      pingLimit: minTime > 0 ? new PingLimit(minTime, () => performance.now()) : undefined,
      interpret: (headers) => new RequestHead(headers, table),
      open: (stream) => openRequest(stream, environment, openHttp),
      write: (chunks) => (writeTo(socket, chunks) ? pacer.spend(connection, bytesOf(chunks)) : 'full'),
      soon: (callback) => process.nextTick(callback),
      end: () => socket.end(),
    });
    if (interval > 0 && timeout > 0) keepAlive(socket, connection, { interval, timeout });
    this.#connections.set(connection, socket);
    socket.on('data', (chunk) => connection.receive(chunk as Uint8Array));
    socket.on('drain', () => {
      socket.resume();
      if (!pacer.isPaused(connection)) connection.drained();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#connections.delete(connection);
      pacer.leave(connection);
      connection.closed();
    });
  }

  goAway(): void {
    for (const connection of this.#connections.keys()) connection.goAway();
  }

  dropStalledClients(): void {
    for (const connection of this.#backlog.stalledClients(this.#connections.keys())) this.#connections.get(connection)?.destroy();
  }
}

/** Node's timers cannot wait longer. */
const DELAY_MAX_MS = 2 ** 31 - 1;

/** Pings a client that has sent nothing for a whole `interval`, and disconnects it if it stays silent for `timeout` more. */
function keepAlive(socket: Socket, connection: FramedConnection, times: Record<'interval' | 'timeout', number>): void {
  let timer: NodeJS.Timeout;
  const ifSilentFor = (delay: number, silent: () => void): void => {
    const before = socket.bytesRead;
    const judge = (): void => {
      if (socket.destroyed) return;
      if (socket.bytesRead === before) silent();
      else ifSilentFor(times.interval, ping);
    };
    // After a stall of this process the client's answer may lie unread in the socket, so input is read first.
    timer = setTimeout(() => setImmediate(judge), Math.min(delay, DELAY_MAX_MS)).unref();
  };
  const ping = (): void => {
    connection.ping();
    ifSilentFor(times.timeout, () => socket.destroy());
  };
  ifSilentFor(times.interval, ping);
  socket.on('close', () => clearTimeout(timer));
}

function bytesOf(chunks: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const { length } of chunks) bytes += length;
  return bytes;
}

/**
 * Returns false if the client reads too slowly. The socket is then paused, so that a client that sends requests and never reads
 * fills its own buffers instead of ours.
 */
function writeTo(socket: Socket, chunks: readonly Uint8Array[]): boolean {
  if (socket.destroyed || socket.writableEnded) return true;
  if (chunks.length > 1) socket.cork();
  for (const chunk of chunks) socket.write(chunk);
  if (chunks.length > 1) socket.uncork();
  if (socket.writableLength <= UNSENT_BYTES_MAX) return true;
  socket.pause();
  return false;
}
