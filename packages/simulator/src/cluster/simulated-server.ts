// This server handles the unary calls of one simulated process. They run through the gRPC server's own `Call` and deadline
// wheel, on the process's clock. Only HTTP/2 is left out.
import { concatBytes, type Millis } from '@reknit/base';
import { Call, type CallEnvironment, type CallWire, type Failure, type Method, RequestBudget, Ticker } from '@reknit/grpc';
import type { Clock } from '@reknit/runtime';

export interface UnaryRequest {
  readonly message: Uint8Array;
  readonly keyspace: string;
  /** The value of `grpc-timeout`. It counts from when the process reads the request. */
  readonly timeout: Millis | undefined;
  /** Any further metadata, such as a user's token or the proof of the secret. */
  readonly metadata: Readonly<Record<string, string | undefined>>;
}

export class SimulatedServer {
  readonly #ticker: Ticker;
  readonly #environment: CallEnvironment;

  constructor(clock: Clock) {
    this.#ticker = new Ticker(clock);
    this.#environment = {
      receiveBytesMax: Number.POSITIVE_INFINITY,
      deadlines: this.#ticker.deadlines,
      room: new RequestBudget(),
      callBegan: () => this.#ticker.wake(),
      callEnded: () => undefined,
    };
  }

  serve(
    method: Method,
    { message, keyspace, timeout, metadata }: UnaryRequest,
    answer: (response: Uint8Array | Failure) => void,
  ): Call {
    const wire: CallWire = {
      authority: '',
      peer: 'simulated',
      metadata: (name) => (name === 'reknit-keyspace' ? keyspace : metadata[name]),
      sendUnary: (first, more = []) => answer(concatBytes([first, ...more])),
      sendMessage: notUnary,
      sendStatus: (failure) => answer(failure ?? notUnary()),
    };
    const call = new Call(wire, method, timeout, this.#environment);
    call.begin();
    call.onMessage(message);
    call.receivedEnd();
    return call;
  }
}

function notUnary(): never {
  throw new Error('a unary method answered like a stream');
}
