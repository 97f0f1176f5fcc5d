// An HTTP request that is not gRPC looks the same over HTTP/1, HTTP/2 and WebSocket: its body goes to a receiver, and its
// response to an output.
import type { CallEnvironment } from './call.js';
import { PartialRequest } from './request-budget.js';
import type { HttpHandler, HttpHead, HttpResponse, HttpStream } from './server.js';

/** A response is either one `respond`, or `begin`, any number of `write` and `end`. Nothing is called after `abandoned`. */
export interface HttpOutput {
  respond(response: HttpResponse): void;
  begin(status: number, headers: HttpResponse['headers']): void;
  /** Returns false when the client reads too slowly. The receiver's `drained` is called later. */
  write(text: string): boolean;
  end(): void;
}

export interface HttpReceiver {
  received(chunk: Uint8Array): void;
  receivedEnd(): void;
  drained(): void;
  /** The client is gone. This may also be called after the response has ended. */
  abandoned(): void;
}

const nothing = (): void => undefined;

/** The receiver of a request that has already been answered. */
export const DISCARD: HttpReceiver = { received: nothing, receivedEnd: nothing, drained: nothing, abandoned: nothing };

const TOO_LARGE: HttpResponse = { status: 413, headers: { 'content-type': 'text/plain' }, body: 'request is too large\n' };

export interface HandlerOptions extends Pick<CallEnvironment, 'receiveBytesMax' | 'room'> {
  readonly handler: HttpHandler;
}

/** Collects the whole body, and then calls an `HttpHandler`. */
export class HandlerExchange implements HttpReceiver {
  readonly #head: HttpHead;
  readonly #output: HttpOutput;
  readonly #headers: HttpResponse['headers'];
  readonly #options: HandlerOptions;
  readonly #body: PartialRequest;
  #bytes = 0;
  #tooLarge = false;
  #open = true;

  /** @param headers are added to the response */
  constructor(head: HttpHead, output: HttpOutput, headers: HttpResponse['headers'], options: HandlerOptions) {
    this.#head = head;
    this.#output = output;
    this.#headers = headers;
    this.#options = options;
    this.#body = new PartialRequest(options.room);
  }

  received(chunk: Uint8Array): void {
    this.#bytes += chunk.length;
    this.#tooLarge ||= this.#bytes > this.#options.receiveBytesMax || !this.#body.add(chunk);
    if (this.#tooLarge) this.#body.release();
  }

  receivedEnd(): void {
    const respond = (response: HttpResponse): void => {
      if (this.#open) this.#output.respond({ ...response, headers: { ...this.#headers, ...response.headers } });
      this.#open = false;
    };
    if (this.#tooLarge) respond(TOO_LARGE);
    else this.#options.handler({ body: this.#body.join(), openStream: this.#openStream, ...this.#head }, respond);
  }

  readonly #openStream = (status: number, headers: HttpResponse['headers']): HttpStream => {
    if (this.#open) this.#output.begin(status, { ...this.#headers, ...headers });
    const end = (): void => {
      if (this.#open) this.#output.end();
      this.#open = false;
    };
    const write = (text: string): boolean => {
      if (this.#open && !this.#output.write(text)) end();
      return this.#open;
    };
    return { write, end };
  };

  drained(): void {}

  abandoned(): void {
    this.#open = false;
    this.#body.release();
  }
}
