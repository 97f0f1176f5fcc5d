// HTTP/1 is left to node:http. Its server never listens, because connections are handed to it.
import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { HttpOutput } from '../http-exchange.js';
import type { HttpHead, HttpResponse } from '../server.js';
import type { Client } from './options.js';
import { WebSockets, webSocketHead } from './web-sockets.js';

/** As in etcd, the body of a request may stream for ever, and an idle connection stays open. Only a head must arrive in time. */
const TIMEOUTS: ServerOptions = { headersTimeout: 60_000, requestTimeout: 0, keepAliveTimeout: 0 };

export class Http1Connections {
  readonly #server: Server;
  readonly #webSockets: WebSockets;
  readonly #clients: WeakMap<Socket, Client> = new WeakMap();

  /** @param timeouts shorter ones for tests */
  constructor(receiveBytesMax: number, timeouts: ServerOptions = {}) {
    this.#webSockets = new WebSockets(receiveBytesMax);
    // Node.js takes the body of an upgrade for itself, so it must learn beforehand which offers are ignored.
    const shouldUpgradeCallback = (request: IncomingMessage): boolean => this.#webSocketGatewayFor(request) !== undefined;
    const options = { shouldUpgradeCallback, ...TIMEOUTS, ...timeouts };
    this.#server = createServer(options, (request, response) => this.#serve(request, response));
    this.#server.on('upgrade', (request, _socket, rest) =>
      this.#webSockets.accept(request, rest, this.#webSocketGatewayFor(request)!),
    );
    // Only a server that believes that it listens enforces its timeouts and knows which connections are idle.
    this.#server.emit('listening');
  }

  accept(socket: Socket, client: Client): void {
    this.#clients.set(socket, client);
    this.#server.emit('connection', socket);
  }

  /** Closes idle connections now, and the others after their responses. */
  close(): void {
    this.#server.keepAliveTimeout = 1;
    this.#server.close();
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const receiver = this.#clients.get(request.socket)!.openHttp(headOf(request), new Http1Output(response));
    request.on('data', (chunk: Buffer) => receiver.received(chunk));
    request.on('end', () => receiver.receivedEnd());
    response.on('drain', () => receiver.drained());
    response.on('close', () => receiver.abandoned());
    // A pipelined response has no socket yet, and Node does not tell it when the connection closes.
    if (response.socket === null) abandonWith(request.socket, response, () => receiver.abandoned());
  }

  #webSocketGatewayFor(request: IncomingMessage): ReturnType<Client['gatewayFor']> {
    const head = webSocketHead(headOf(request));
    return head && this.#clients.get(request.socket)!.gatewayFor(head);
  }
}

const pipelined: WeakMap<Socket, Set<() => void>> = new WeakMap();

function abandonWith(socket: Socket, response: ServerResponse, abandon: () => void): void {
  const waiting = pipelined.get(socket) ?? new Set();
  if (!pipelined.has(socket)) {
    pipelined.set(socket, waiting);
    socket.once('close', () => {
      for (const callback of waiting) callback();
    });
  }
  waiting.add(abandon);
  response.once('close', () => waiting.delete(abandon));
}

function headOf({ method = 'GET', url = '/', headers }: IncomingMessage): HttpHead {
  // Node joins repeated headers into one string, except for this one.
  const cookies = headers['set-cookie'];
  const joined = cookies === undefined ? headers : { ...headers, 'set-cookie': cookies.join(', ') };
  return { method, path: url, headers: joined as HttpHead['headers'] };
}

class Http1Output implements HttpOutput {
  readonly #response: ServerResponse;

  constructor(response: ServerResponse) {
    this.#response = response;
  }

  respond({ status, headers, body }: HttpResponse): void {
    const response = this.#response;
    const fields = ['Content-Length', String(Buffer.byteLength(body))];
    for (const name in headers) if (name.toLowerCase() !== 'content-length') fields.push(name, headers[name]!);
    response.writeHead(status, fields);
    response.end(response.req.method === 'HEAD' ? undefined : body);
  }

  begin(status: number, headers: HttpResponse['headers']): void {
    this.#response.writeHead(status, headers);
  }

  write(text: string): boolean {
    return this.#response.write(text);
  }

  end(): void {
    this.#response.end();
  }
}
