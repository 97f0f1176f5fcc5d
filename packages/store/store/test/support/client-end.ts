// The end of a call at a client without a network, which may stop reading or go away.
import type { BidirectionalHandler, Failure, RequestStream } from '@reknit/grpc';
import { servicesOf } from '../../src/index.js';
import type { TestMember } from './test-cluster.js';

export class ClientEnd<Answer> {
  /** In the order in which they came. */
  readonly answers: Answer[] = [];
  failure: Failure | undefined;
  ended = false;
  /** False: what is sent fills the last room there is. */
  reads = true;
  protected readonly context;
  #drained: () => void = () => undefined;
  #cancelled: () => void = () => undefined;

  constructor({ metadata = {}, peer = 'test' }: StreamOptions) {
    const onCancel = this.#onCancel.bind(this);
    this.context = { metadata: (name: string) => metadata[name], authority: '', timeout: undefined, peer, open: true, onCancel };
  }

  readAgain(): void {
    this.reads = true;
    this.#drained();
  }

  goAway(): void {
    this.context.open = false;
    this.#cancelled();
  }

  #onCancel(callback: () => void): void {
    this.#cancelled = callback;
  }

  protected onEnd(): void {
    this.ended = true;
  }

  protected reply(decode: (bytes: Uint8Array) => Answer): Parameters<BidirectionalHandler>[1] {
    return {
      send: (bytes) => {
        this.answers.push(decode(bytes));
        return this.reads;
      },
      onDrain: (callback) => void (this.#drained = callback),
      end: () => this.onEnd(),
      fail: (failure) => void (this.failure = failure),
    };
  }
}

export interface StreamOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly peer?: string;
  /** Of a service whose limits the test has chosen. */
  readonly handler?: BidirectionalHandler;
}

export class ClientStream<Answer> extends ClientEnd<Answer> {
  readonly #requests: RequestStream;

  constructor(member: TestMember, path: string, decode: (bytes: Uint8Array) => Answer, options: StreamOptions) {
    super(options);
    const handler = options.handler ?? (servicesOf(member.member).get(path)!.handle as BidirectionalHandler);
    this.#requests = handler(this.context, this.reply(decode));
  }

  raw(bytes: Uint8Array): this {
    this.#requests.onMessage(bytes);
    return this;
  }

  halfClose(): this {
    this.#requests.onEnd();
    return this;
  }
}
