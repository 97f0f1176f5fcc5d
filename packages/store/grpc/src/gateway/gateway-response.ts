// This file writes the response of a gateway call as grpc-gateway does. A unary response is one JSON object. A stream has one
// line for each message, `{"result":…}`, and a last line `{"error":…}` if it fails. Messages wait here in their binary form, and
// become text a part at a time, as fast as the client reads.
import { Fifo } from '@reknit/base';
import type { Backlog } from '../framed/backlog.js';
import type { HttpOutput } from '../http-exchange.js';
import type { Failure, HttpResponse, JsonText } from '../server.js';

/** The HTTP status of each gRPC status code. */
const HTTP_STATUS: readonly number[] = [200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];

type Headers = HttpResponse['headers'];

/** etcd 3.4 and 3.5 repeat the message as `error`, and their clients look for it there. */
export const failureResponse = ({ code, message }: Failure, headers: Headers): HttpResponse => ({
  status: HTTP_STATUS[code]!,
  headers,
  body: JSON.stringify({ code, message, error: message }),
});

/** Clients of etcd 3.4 and 3.5 look for `grpc_code` and `http_code`. */
const failureLine = ({ code, message }: Failure): string =>
  `${JSON.stringify({ error: { code, message, grpc_code: code, http_code: HTTP_STATUS[code] } })}\n`;

export interface ResponseContext {
  readonly output: HttpOutput;
  readonly headers: Headers;
  readonly kind: 'unary' | 'stream';
  readonly backlog: Backlog;
  /** Calls back in a later turn of the event loop. */
  soon(callback: () => void): void;
  /** There is room again after `send` returned false. */
  drained(): void;
}

interface Queued {
  readonly text: JsonText;
  readonly bytes: number;
  /** The text that still has to precede the message. */
  prefix: string;
}

export class GatewayResponse {
  readonly #context: ResponseContext;
  readonly #queue = new Fifo<Queued>();
  #state: 'unbegun' | 'begun' | 'ended' = 'unbegun';
  #waitsFor: 'nothing' | 'client' | 'turn' = 'nothing';
  /** How the response ends once the queue is empty. */
  #ending: { readonly failure: Failure | undefined } | undefined;

  constructor(context: ResponseContext) {
    this.#context = context;
  }

  /** Returns false if the message has to wait, or has filled the output. */
  send(text: JsonText, bytes: number): boolean {
    this.#context.backlog.add(bytes);
    this.#queue.push({ text, bytes, prefix: this.#context.kind === 'stream' ? '{"result":' : '' });
    this.#flush();
    return this.#waitsFor === 'nothing';
  }

  end(failure: Failure | undefined): void {
    this.#ending ??= { failure };
    this.#flush();
  }

  drained(): void {
    // A fast client drains the socket without a turn of the event loop in between.
    if (this.#waitsFor === 'client') this.#resumeSoon();
  }

  abandon(): void {
    this.#state = 'ended';
    this.#dropQueue();
  }

  /** Ends with the failure at once, even in the middle of a message. */
  cutOff(failure: Failure): void {
    this.#dropQueue();
    this.#ending = { failure };
    this.#flush();
  }

  #dropQueue(): void {
    for (const { bytes } of this.#queue.drain()) this.#context.backlog.add(-bytes);
  }

  #flush(): void {
    while (this.#waitsFor === 'nothing' && this.#queue.length > 0) this.#writePart(this.#queue.first!);
    if (this.#queue.length === 0 && this.#ending !== undefined && this.#state !== 'ended') this.#finish(this.#ending.failure);
  }

  #writePart(queued: Queued): void {
    const { output, headers, kind, backlog } = this.#context;
    const part = queued.prefix + queued.text.next();
    const { done } = queued.text;
    queued.prefix = '';
    backlog.noteProgress();
    if (done) {
      this.#queue.shift();
      backlog.add(-queued.bytes);
    }
    if (done && kind === 'unary' && this.#state === 'unbegun') {
      this.#state = 'ended';
      output.respond({ status: 200, headers, body: part });
      return;
    }
    if (this.#state === 'unbegun') output.begin(200, headers);
    this.#state = 'begun';
    if (!output.write(done && kind === 'stream' ? `${part}}\n` : part)) this.#waitsFor = 'client';
    else if (!done) this.#resumeSoon();
  }

  #resumeSoon(): void {
    this.#waitsFor = 'turn';
    this.#context.soon(() => {
      this.#waitsFor = 'nothing';
      this.#flush();
      if (this.#waitsFor === 'nothing') this.#context.drained();
    });
  }

  #finish(failure: Failure | undefined): void {
    const { output, headers, kind } = this.#context;
    const hasBegun = this.#state === 'begun';
    this.#state = 'ended';
    if (hasBegun) {
      if (failure !== undefined) output.write(failureLine(failure));
      output.end();
    } else if (failure === undefined) {
      output.respond({ status: 200, headers, body: '' });
    } else {
      const response = failureResponse(failure, headers);
      output.respond(kind === 'unary' ? response : { ...response, body: failureLine(failure) });
    }
  }
}
