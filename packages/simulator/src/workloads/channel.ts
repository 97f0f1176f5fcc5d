// A channel carries a client's encoded requests to one member at a time, and `move` may switch to another member. The simulator
// implements it in virtual time.
import type { Millis } from '@reknit/base';
import type { Failure } from '@reknit/grpc';
import type { Clock } from '@reknit/runtime';

export type Answer =
  | { readonly kind: 'ok'; readonly response: Uint8Array }
  | { readonly kind: 'failed'; readonly failure: Failure }
  /** The answer was lost or came too late. */
  | { readonly kind: 'none' };

/** Nothing comes after `onClose`, and neither is called from within a call of the client. */
export interface StreamClient {
  onMessage(response: Uint8Array): void;
  /** Gets the server's failure, or undefined if the connection broke or the server ended the stream. */
  onClose(failure: Failure | undefined): void;
}

export interface ClientStream {
  send(request: Uint8Array): void;
  /** The client reads nothing for this time. */
  stall(duration: Millis): void;
  /** The client gets no more callbacks, not even `onClose`. */
  cancel(): void;
}

export interface Channel {
  /** The name of the current member. */
  readonly member: string;
  /** Calls back once, and returns a function that cancels the call. A cancelled call does not call back. */
  call(path: string, request: Uint8Array, done: (answer: Answer) => void, timeout?: Millis): () => void;
  open(path: string, client: StreamClient): ClientStream;
  move(): void;
}

/** The environment of a workload's client. */
export interface ClientWorld {
  readonly clock: Pick<Clock, 'now' | 'after'>;
  /** Returns a uniform number in [0, 1). */
  readonly random: () => number;
  /** The factor by which the client's pauses are longer than usual. */
  readonly pauseFactor: number;
}

/** Returns a random duration between half and one and a half times the mean. */
export const around = ({ random }: ClientWorld, mean: Millis): Millis => mean * (0.5 + random());

/** Returns the pause before the client's next action. */
export const rest = (client: ClientWorld, usual: Millis): Millis => client.pauseFactor * around(client, usual);
