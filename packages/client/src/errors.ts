// The errors with which a call can end.
import { failedWithCode } from '@reknit/base/codes';
import { acceptAnyCopy } from './any-copy.js';
import type { StreamEnd } from './transport.js';

/** The status codes of gRPC. */
export const Code = {
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

/** These codes say nothing about whether the request took effect. */
const INDEFINITE: ReadonlySet<number> = new Set([
  Code.canceled,
  Code.unknown,
  Code.deadlineExceeded,
  Code.internal,
  Code.unavailable,
  Code.dataLoss,
]);

/** A learner's refusal is recognised by its text, because etcd's code differs between versions. A voter will accept the call. */
export const isLearnersRefusal = ({ message }: { readonly message: string }): boolean =>
  message.includes('rpc not supported for learner');

/** A shard refuses calls while it is filled from a backup. A single call fails with that, and what has no time limit waits. */
const isBeingRestored = (error: EtcdError): boolean => failedWithCode(error, 'error.shard-restoring');

/** The lease or the keyspace does not exist. */
export const isNotFound = (error: unknown): error is EtcdError => error instanceof EtcdError && error.code === Code.notFound;

export const isIndefinite = (code: number): boolean => INDEFINITE.has(code);

/**
 * `refused`: the request has had no effect and will have none. `unknown`: it may have taken effect, or may yet. Reads have no
 * effect, so theirs is always `refused`.
 */
export type FailedOutcome = 'refused' | 'unknown';

/** Why a call failed. These values are stable, so programs can rely on them. */
export type FailureReason =
  /** The server refused it: see `code` and `message`. */
  | 'status'
  /** No endpoint could be reached, or the connection broke. */
  | 'unreachable'
  | 'timeout'
  /** The caller's AbortSignal was aborted. */
  | 'aborted'
  /** The client was closed. */
  | 'closed'
  /** The revision that was asked for is compacted away. */
  | 'compacted'
  /** The lease expired, was revoked, or could not be kept alive in time; or a write's fence no longer holds. */
  | 'lease-lost';

export class EtcdError extends Error {
  /** It is `EtcdError`, or the name of a subclass. */
  override readonly name: string = 'EtcdError';
  /** One of `Code`. */
  readonly code: number;
  /** Whether the request may have taken effect. Check it before you repeat a write. */
  readonly outcome: FailedOutcome;
  /** Why the call has failed, as a stable value for programs. */
  readonly reason: FailureReason;
  /** Some of Reknit's own refusals, some failures to connect and a lock's time-out have one, such as `error.lock-held`. */
  detailCode?: string;

  /** The default reason is `status`. */
  constructor(code: number, message: string, outcome: FailedOutcome, reason: FailureReason = 'status') {
    super(message);
    this.code = code;
    this.outcome = outcome;
    this.reason = reason;
  }
}
acceptAnyCopy(EtcdError, 'EtcdError');

/** Gives an error the `detailCode` of what has led to it. */
export function detailed(error: EtcdError, origin: { readonly detailCode?: string | undefined } | undefined): EtcdError {
  if (origin?.detailCode !== undefined) error.detailCode = origin.detailCode;
  return error;
}

/** Describes a call or a stream that has ended without a response. */
export function errorOf(endpoint: string, end: StreamEnd): EtcdError {
  if (end.kind === 'status') return detailed(new EtcdError(end.code, end.message, 'refused'), end);
  const error = new EtcdError(Code.unavailable, `${endpoint}: ${end.cause}`, 'refused', 'unreachable');
  return end.kind === 'unsent' ? detailed(error, end) : error;
}

/** A watch cannot go on without a gap: read the state anew, and watch from the revision after that read. */
export class CompactedError extends EtcdError {
  /** It is `CompactedError`. */
  override readonly name: string = 'CompactedError';
  /** The oldest revision that is still there. */
  readonly compactRevision: number;

  /** The default message is etcd's, followed by the oldest revision. */
  constructor(
    compactRevision: number,
    message: string = `etcdserver: mvcc: required revision has been compacted; the oldest is ${compactRevision}`,
  ) {
    super(Code.outOfRange, message, 'refused', 'compacted');
    this.compactRevision = compactRevision;
  }
}
acceptAnyCopy(CompactedError, 'CompactedError');

/** From here on another client may hold what was held under this lease. */
export class LeaseLostError extends EtcdError {
  /** It is `LeaseLostError`. */
  override readonly name: string = 'LeaseLostError';
  /** The id of the lost lease. */
  readonly lease: bigint;

  /** `cause` becomes the end of the message. */
  constructor(lease: bigint, cause: string) {
    super(Code.failedPrecondition, `lease ${lease.toString(16)} is lost: ${cause}`, 'refused', 'lease-lost');
    this.lease = lease;
  }
}
acceptAnyCopy(LeaseLostError, 'LeaseLostError');

/** The first pause between attempts of something that waits for as long as no member answers. */
export const RETRY_PAUSE_MS = 100;
/** An alarm refuses at once and may last for hours, so the pauses grow. */
export const RETRY_BACK_OFF_MS: { readonly first: number; readonly max: number } = { first: RETRY_PAUSE_MS, max: 1000 };

/** A member may report a call's time-out before the client's own timer fires. */
const LATER: ReadonlySet<number> = new Set([Code.unavailable, Code.deadlineExceeded]);

/** Whether the same call may succeed later, because it failed for want of a member that serves. */
export const isTransient = (error: unknown): boolean =>
  error instanceof EtcdError &&
  (error.reason === 'unreachable' ||
    error.reason === 'timeout' ||
    (error.reason === 'status' && (LATER.has(error.code) || isLearnersRefusal(error) || isBeingRestored(error))));

/** These are etcd's texts. Their codes also stand for refusals that never pass, such as a message that is too large. */
const ALARMS = ['etcdserver: mvcc: database space exceeded', 'etcdserver: corrupt cluster'];
const BUSY = ['etcdserver: too many requests', 'etcdserver: request timed out'];

export const isAlarm = ({ message }: EtcdError): boolean => ALARMS.some((text) => message.includes(text));

/** Whether a long-lived recipe tries again, because the store is unavailable, is overloaded or has an alarm. */
export const isOutage = (error: unknown): error is EtcdError =>
  error instanceof EtcdError && (isTransient(error) || isAlarm(error) || BUSY.some((text) => error.message.includes(text)));

export const closedError = (): EtcdError => new EtcdError(Code.canceled, 'the client is closed', 'refused', 'closed');

export const abortedError = (outcome: FailedOutcome): EtcdError =>
  new EtcdError(Code.canceled, 'aborted by the caller', outcome, 'aborted');
