// The gateway over WebSocket works as etcd's does: each message of the client is a request, and each line of the response
// becomes a text message. The library is loaded at the first upgrade, because few members ever see one.
import type { IncomingMessage } from 'node:http';
import { utf8Decode } from '@reknit/base';
import type { WebSocket, WebSocketServer } from 'ws';
import { type GatewayReceiver, JSON_BYTES_PER_MESSAGE_BYTE } from '../gateway/gateway.js';
import type { HttpOutput } from '../http-exchange.js';
import type { HttpHead, HttpResponse } from '../server.js';

const NORMAL_CLOSURE = 1000;

/** Returns the head of the POST that a WebSocket handshake stands for, or undefined for any other request. */
export function webSocketHead({ method, path, headers }: HttpHead): HttpHead | undefined {
  if (method !== 'GET' || headers.upgrade?.toLowerCase() !== 'websocket') return undefined;
  // A handshake has no body. Node.js 26 would go on parsing one beside the WebSocket.
  if (headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > 0) return undefined;
  // A browser cannot set headers on a WebSocket, so the token comes as a cookie or as the second subprotocol.
  const token =
    /(?:^|;\s*)token=([^;]+)/.exec(headers.cookie ?? '')?.[1] ??
    /^Bearer,\s*(\S+)/.exec(headers['sec-websocket-protocol'] ?? '')?.[1];
  return { method: 'POST', path, headers: token === undefined ? headers : { ...headers, authorization: `Bearer ${token}` } };
}

export class WebSockets {
  readonly #receiveBytesMax: number;
  #server: Promise<WebSocketServer> | undefined;

  constructor(receiveBytesMax: number) {
    this.#receiveBytesMax = receiveBytesMax;
  }

  /** @param rest the bytes that followed the handshake */
  accept(request: IncomingMessage, rest: Buffer, open: (output: HttpOutput) => GatewayReceiver): void {
    this.#server ??= this.#load();
    void this.#server.then((server) =>
      server.handleUpgrade(request, request.socket, rest, (webSocket) => serve(webSocket, request, open)),
    );
  }

  async #load(): Promise<WebSocketServer> {
    const { WebSocketServer: Server } = await import('ws');
    return new Server({
      noServer: true,
      clientTracking: false,
      maxPayload: this.#receiveBytesMax * JSON_BYTES_PER_MESSAGE_BYTE,
      handleProtocols: (offered) => (offered.has('Bearer') ? 'Bearer' : false),
    });
  }
}

function serve(webSocket: WebSocket, { socket }: IncomingMessage, open: (output: HttpOutput) => GatewayReceiver): void {
  const receiver = open(new WebSocketOutput(webSocket, () => !socket.writableNeedDrain));
  webSocket.on('message', (data) => receiver.receivedDocument(data as Buffer));
  webSocket.on('error', () => receiver.abandoned());
  webSocket.on('close', () => receiver.abandoned());
  socket.on('drain', () => receiver.drained());
}

class WebSocketOutput implements HttpOutput {
  readonly #webSocket: WebSocket;
  readonly #hasRoom: () => boolean;
  #withinMessage = false;

  constructor(webSocket: WebSocket, hasRoom: () => boolean) {
    this.#webSocket = webSocket;
    this.#hasRoom = hasRoom;
  }

  respond({ body }: HttpResponse): void {
    if (body.length > 0) this.#webSocket.send((typeof body === 'string' ? body : utf8Decode(body)).trimEnd());
    this.end();
  }

  begin(): void {}

  /** JSON text holds no line feed, so one can only be the end of a line. */
  write(text: string): boolean {
    const fin = text.endsWith('\n');
    this.#withinMessage = !fin;
    this.#webSocket.send(fin ? text.slice(0, -1) : text, { fin });
    return this.#hasRoom();
  }

  end(): void {
    if (this.#withinMessage) this.write('\n');
    this.#webSocket.close(NORMAL_CLOSURE);
  }
}
