// Each method has plain counters that calls increment and that are read when metrics are scraped.
import type { Millis } from '@reknit/base';
import type { Method } from './server.js';

/** The names that grpc-go gives to the status codes, indexed by code. */
export const STATUS_NAMES: readonly string[] = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
];

const TYPES = { unary: 'unary', 'server-stream': 'server_stream', bidirectional: 'bidi_stream' } as const;

/** These are the default buckets of Prometheus, which etcd uses for `grpc_server_handling_seconds`. */
const BOUNDS_SECONDS: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

export class HandlingHistogram {
  readonly bounds: readonly number[] = BOUNDS_SECONDS;
  /** The counts are not cumulative. The last one is for calls that took longer than every bound. */
  readonly counts: number[] = Array.from({ length: BOUNDS_SECONDS.length + 1 }, () => 0);
  /** The seconds that all calls took together. */
  sum = 0;
  readonly now: () => Millis;

  constructor(now: () => Millis) {
    this.now = now;
  }

  observeSince(start: Millis): void {
    const seconds = (this.now() - start) / 1000;
    let bucket = 0;
    while (bucket < BOUNDS_SECONDS.length && seconds > BOUNDS_SECONDS[bucket]!) bucket++;
    this.counts[bucket]!++;
    this.sum += seconds;
  }
}

export class MethodCounters {
  readonly service: string;
  readonly method: string;
  readonly type: 'unary' | 'server_stream' | 'bidi_stream';
  started = 0;
  messagesReceived = 0;
  messagesSent = 0;
  /** Only messages count, without their framing. */
  bytesReceived = 0;
  bytesSent = 0;
  /** The calls that have ended, indexed by status code. */
  readonly handled: number[] = STATUS_NAMES.map(() => 0);
  readonly handling: HandlingHistogram | undefined;

  /** @param now a monotonic clock, if the duration of calls is to be measured */
  constructor(path: string, kind: Method['kind'], now: (() => Millis) | undefined) {
    const slash = path.lastIndexOf('/');
    this.service = path.slice(1, slash);
    this.method = path.slice(slash + 1);
    this.type = TYPES[kind];
    this.handling = now && new HandlingHistogram(now);
  }

  countReceived(bytes: number): void {
    this.messagesReceived++;
    this.bytesReceived += bytes;
  }

  countSent(bytes: number): void {
    this.messagesSent++;
    this.bytesSent += bytes;
  }
}
