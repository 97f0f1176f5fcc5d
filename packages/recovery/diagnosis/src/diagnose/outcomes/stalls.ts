// Tells a worker that is stuck from one that has nothing to do. Both have ceased to write, and both may wait for an answer, so
// this goes by what they wait for. Pure.
import type { Millis } from '@reknit/base';
import { type Said, say } from '@reknit/base/codes';

/** An idle worker waits for its queue for as long as it likes. No SQL server is asked to wait for work. */
export type ServerKind = 'queue' | 'postgres' | 'sql' | 'other';

/** A long poll seldom lasts longer than 30 s, and a call to an unknown server may be one. */
const UNKNOWN_CALL_MS: Millis = 33_000;
/** TLS leaves a few hundred bytes unread on a connection that is only written to. */
const UNREAD_BYTES_MIN = 1024;

/** The regular output of a worker has ceased. */
export interface Silence {
  readonly since: number;
  /** A wait counts once it has lasted this long, which is several of its usual pauses. */
  readonly waitMsMin: Millis;
}

export interface WaitingCall {
  readonly address: string;
  readonly server: ServerKind;
  readonly waitedMs: Millis;
  /** The server has not read it, or has not accepted its connection. */
  readonly isUnread: boolean;
  /** It followed an answer at once, on a connection that has been in use. So does a message that needs no answer. */
  readonly mayNeedNoAnswer: boolean;
  /** Such a call was also open while the worker wrote. */
  readonly isUsual: boolean;
}

export interface UnreadInput {
  readonly address: string;
  readonly bytes: number;
  /** For this long none of them has been read. */
  readonly waitedMs: Millis;
  readonly hasGrown: boolean;
}

export interface WorkerWaits {
  readonly calls: readonly WaitingCall[];
  readonly inputs: readonly UnreadInput[];
  /** For how long it has been seen to wait for a file lock. */
  readonly lockMs?: Millis | undefined;
}

/** Returns what holds the worker up, or undefined if it may just have nothing to do. */
export function whyStalled({ waitMsMin }: Silence, { calls, inputs, lockMs = 0 }: WorkerWaits): Said | undefined {
  const asksForWork = calls.some(
    ({ server, isUnread, isUsual }) => !isUnread && (server === 'queue' || (server === 'other' && isUsual)),
  );
  const isStuck = ({ server, waitedMs, isUnread, mayNeedNoAnswer, isUsual }: WaitingCall): boolean => {
    if (waitedMs < waitMsMin) return false;
    if (isUnread || server === 'postgres') return true;
    if (mayNeedNoAnswer || server === 'queue') return false;
    return server === 'sql' || (!isUsual && !asksForWork && waitedMs >= UNKNOWN_CALL_MS);
  };
  const call = calls.find(isStuck);
  if (call !== undefined) return say('clients.stalled-call', { address: call.address });
  if (lockMs >= waitMsMin) return say('clients.stalled-lock');
  // Heartbeats pile up on a second connection while an idle worker waits on its first.
  const input = inputs.find(
    ({ address, bytes, waitedMs, hasGrown }) =>
      waitedMs >= waitMsMin &&
      (hasGrown || bytes >= UNREAD_BYTES_MIN) &&
      (!asksForWork || calls.every((each) => each.address === address)),
  );
  return input && say('clients.stalled-input', { address: input.address });
}
