// One form for calls of all three kinds, so that routing and relaying are written once.
import { concatBytes } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Failure, RequestStream, StreamReply, UnaryReply } from '@reknit/grpc';

/** Members call these on each other, through the relay. A replica reports its holdings even if it may serve no client. */
export const HOLDINGS: string = '/reknit.v1.Shard/Holdings';
export const FILL: string = '/reknit.v1.Shard/Fill';

/** Takes the answers of a call. */
export interface Sink {
  /** Returns false if no more should be sent until the source is told that there is room. */
  send(response: Uint8Array, more: readonly Uint8Array[] | undefined): boolean;
  /** It is called once, and nothing follows. */
  end(failure: Failure | undefined): void;
}

/** Controls a call that has begun. */
export interface Source extends RequestStream {
  /** The sink has room again. */
  drained(): void;
  /** The sink hears nothing more. */
  cancel(): void;
}

/** What a replica needs to know about a call. The caller has been checked by then. */
export interface ShardRequest {
  /** The shard's id. */
  readonly shard: number;
  readonly path: string;
  readonly requiresLeader: boolean;
  /** Names the client's connection, for the limits on streams. */
  readonly peer: string;
  /** It is empty for a bidirectional call. */
  readonly request: Uint8Array;
  /** This member's replica is asked before any other. */
  readonly first?: NodeId | undefined;
  /** A replica without a leader declines the relayed call, because it may be cut off from others that serve. */
  readonly mayDecline?: boolean | undefined;
}

export function unarySink(reply: UnaryReply): Sink {
  return {
    send: (response, more) => {
      reply.ok(response, more);
      return true;
    },
    end: (failure) => failure !== undefined && reply.fail(failure),
  };
}

export function streamSink(reply: StreamReply): Sink {
  return {
    send: (response, more) =>
      more === undefined
        ? reply.send(response)
        : (reply.sendParts?.(response, more) ?? reply.send(concatBytes([response, ...more]))),
    end: (failure) => (failure === undefined ? reply.end() : reply.fail(failure)),
  };
}
