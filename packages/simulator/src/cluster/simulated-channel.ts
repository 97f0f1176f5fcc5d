// A channel connects a client to the members of a simulated cluster. Its links break only when the member's process ends.
import type { Millis } from '@reknit/base';
import type { Prng, World } from '@reknit/runtime/simulated';
import type { Answer, Channel, ClientStream, StreamClient } from '../workloads/channel.js';
import { type CallResult, repeatingCall } from './repeating-call.js';
import type { SimulatedMember } from './simulated-member.js';
import { SimulatedStream } from './simulated-stream.js';

/** A client stops waiting after this time. */
const TIMEOUT_MS = 2000;

export interface SimulatedChannelOptions {
  readonly world: World;
  readonly prng: Prng;
  readonly members: readonly SimulatedMember[];
  /** The index of the member that the channel uses first. */
  readonly first: number;
  readonly keyspace: string;
}

export class SimulatedChannel implements Channel {
  readonly #options: SimulatedChannelOptions;
  #member: SimulatedMember;

  constructor(options: SimulatedChannelOptions) {
    this.#options = options;
    this.#member = options.members[options.first % options.members.length]!;
  }

  get member(): string {
    return this.#member.name;
  }

  move(): void {
    const { members, prng } = this.#options;
    this.#member = members[prng.below(members.length)]!;
  }

  call(path: string, request: Uint8Array, done: (answer: Answer) => void, timeout: Millis = TIMEOUT_MS): () => void {
    return repeatingCall(this.#options, { member: this.#member, path, message: request, timeout }, (result) =>
      done(answerOf(result)),
    );
  }

  open(path: string, client: StreamClient): ClientStream {
    const { world, prng, keyspace } = this.#options;
    const member = this.#member;
    const metadata = (name: string): string | undefined => (name === 'reknit-keyspace' ? keyspace : undefined);
    const stream = new SimulatedStream({ world, prng, machine: member.machine, client, metadata });
    stream.connect(() => member.accept(path, stream));
    return stream;
  }
}

function answerOf(result: CallResult): Answer {
  if (typeof result === 'string') return { kind: 'none' };
  return result instanceof Uint8Array ? { kind: 'ok', response: result } : { kind: 'failed', failure: result };
}
