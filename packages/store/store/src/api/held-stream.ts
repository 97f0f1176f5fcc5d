// A bidirectional call whose handler cannot be opened yet keeps its requests here.
import type { Failure, RequestStream } from '@reknit/grpc';
import { EtcdErrors } from '../errors.js';

export const IGNORED: RequestStream = { onMessage: () => undefined, onEnd: () => undefined };

/** Bounds what a stream holds while it waits, where each message counts 100 bytes more than its length. */
const HELD_BYTES_MAX = 1024 * 1024;

/** Keeps the requests of a stream until its handler can be opened. */
export class HeldStream implements RequestStream {
  readonly #fail: (failure: Failure) => void;
  #messages: Uint8Array[] = [];
  #bytes = 0;
  #ended = false;
  #target: RequestStream | undefined;

  constructor(fail: (failure: Failure) => void) {
    this.#fail = fail;
  }

  onMessage(request: Uint8Array): void {
    if (this.#target !== undefined) return this.#target.onMessage(request);
    this.#bytes += request.length + 100;
    if (this.#bytes > HELD_BYTES_MAX) this.fail(EtcdErrors.tooManyRequests);
    else this.#messages.push(new Uint8Array(request));
  }

  onEnd(): void {
    this.#ended = true;
    this.#target?.onEnd();
  }

  release(open: () => RequestStream): void {
    if (this.#target !== undefined) return;
    this.#target = open();
    for (const message of this.#messages.splice(0)) this.#target.onMessage(message);
    if (this.#ended) this.#target.onEnd();
  }

  fail(failure: Failure): void {
    if (this.#target !== undefined) return;
    this.#target = IGNORED;
    this.#messages = [];
    this.#fail(failure);
  }
}
