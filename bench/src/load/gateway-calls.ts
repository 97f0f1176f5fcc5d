// This is the client's side of one HTTP/1.1 connection to the JSON gateway. As with most HTTP clients, one put is in flight at a time.
import type { OnReply } from '../http2/calls.js';
import { KEY_BYTES, keyAt, type RequestSource, valueAt, writeKey } from './requests.js';

/** Base64 works in groups of three bytes. Only this many at the head of a value depend on its key. */
const VALUE_HEAD_BYTES = Math.ceil(KEY_BYTES / 3) * 3;

/** Each request is a whole HTTP request with a JSON body. */
export class GatewayPuts implements RequestSource {
  readonly #request: Buffer;
  readonly #value: Buffer = Buffer.from(valueAt(0));
  readonly #keyAt: number;
  readonly #valueAt: number;

  constructor() {
    const [key, value] = [Buffer.from(keyAt(0)).toString('base64'), this.#value.toString('base64')];
    const body = JSON.stringify({ key, value });
    const head = `POST /v3/kv/put HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`;
    this.#request = Buffer.from(`${head}\r\n\r\n${body}`);
    this.#keyAt = this.#request.indexOf(key);
    this.#valueAt = this.#request.indexOf(value);
  }

  get length(): number {
    return this.#request.length;
  }

  at(index: number): Uint8Array {
    writeKey(this.#value, 0, index);
    this.#request.write(this.#value.toString('base64', 0, KEY_BYTES), this.#keyAt, 'latin1');
    this.#request.write(this.#value.toString('base64', 0, VALUE_HEAD_BYTES), this.#valueAt, 'latin1');
    return this.#request;
  }
}

export class GatewayCalls {
  readonly streamsMax: number = 1;
  /** An HTTP/1 server does not greet its client, so a first request that is not measured takes the place of the greeting. */
  ready = false;
  inFlight = 0;
  readonly #onReply: OnReply;
  #output: Uint8Array | undefined = Buffer.from('GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  #input = '';
  #sentAt = 0;

  constructor(onReply: OnReply) {
    this.#onReply = onReply;
  }

  mayCall(): boolean {
    return this.inFlight === 0;
  }

  call(request: Uint8Array, now: number): void {
    this.#output = Buffer.from(request);
    this.#sentAt = now;
    this.inFlight = 1;
  }

  takeOutput(): Uint8Array | undefined {
    const output = this.#output;
    this.#output = undefined;
    return output;
  }

  receive(chunk: Uint8Array): void {
    this.#input += Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString('latin1');
    const headEnd = this.#input.indexOf('\r\n\r\n');
    if (headEnd < 0) return;
    const length = Number(/\r\ncontent-length: (\d+)/i.exec(this.#input)?.[1]);
    if (Number.isNaN(length)) throw new Error(`a response has no length: ${this.#input.slice(0, headEnd)}`);
    if (this.#input.length < headEnd + 4 + length) return;
    const isAccepted = this.#input.startsWith('HTTP/1.1 200');
    this.#input = '';
    this.inFlight = 0;
    if (this.ready) this.#onReply(this.#sentAt, isAccepted ? length : 0);
    this.ready = true;
  }
}
