// An operation is one request of a client on one key, as the client saw it. It holds all that a checker may rely on.
//
// Event numbers give the real-time order: one recorder numbers each invocation and each return, so "A returned before B was
// invoked" is exact and has no ties. The times beside them are only for reports.
import type { Millis } from '@reknit/base';

/** 'cas' is a transaction that compares the mod revision and then puts; its failure branch reads the key. */
export type OperationKind = 'get' | 'put' | 'delete' | 'cas';

/** Only linearizable reads promise to be fresh; serializable ones promise a consistent, perhaps old, revision. */
export type Consistency = 'linearizable' | 'serializable';

export interface OperationRequest {
  readonly kind: OperationKind;
  readonly key: string;
  /** The value that a put or a cas writes. It is unique in the history, so that a read tells whose write it saw. */
  readonly value: string | undefined;
  /** The mod revision that a cas compares with, where 0 demands an absent key. It is 0 for other operations. */
  readonly expected: number;
  readonly consistency: Consistency;
}

/** The key as it stood just before the operation took effect: a read's answer, `prevKv` of a write, a cas's failure branch. */
export type Seen =
  | { readonly kind: 'value'; readonly value: string; readonly modRevision: number }
  | { readonly kind: 'absent' }
  /** The response did not tell. */
  | { readonly kind: 'unobserved' };

export type Outcome =
  | {
      readonly kind: 'ok';
      /** The key was changed: every put, a delete that found the key, a cas whose comparison held. */
      readonly wrote: boolean;
      /** The header's revision, which for a write is the new mod revision. It is 0 if the store has no revisions. */
      readonly revision: number;
      readonly seen: Seen;
    }
  /** The operation has no effect, now or later. */
  | { readonly kind: 'failed'; readonly reason: string }
  /** The operation may have taken effect, or may do so at any later time. This includes operations without an answer. */
  | { readonly kind: 'unknown'; readonly reason: string };

export interface Operation extends OperationRequest {
  /** The position in the history. */
  readonly id: number;
  readonly client: number;
  readonly invokeEvent: number;
  readonly invokedAt: Millis;
  readonly returnEvent: number | undefined;
  readonly returnedAt: Millis | undefined;
  readonly outcome: Outcome;
}

export const ABSENT: Seen = { kind: 'absent' };
export const UNOBSERVED: Seen = { kind: 'unobserved' };

/** Every operation has this outcome until its answer comes. */
export const PENDING: Outcome = { kind: 'unknown', reason: 'no answer' };

/** Describes who did what, when, and with which result. */
export function describeOperation(operation: Operation): string {
  const { id, client, kind, key, value, expected } = operation;
  const written = value === undefined ? '' : ` ← ${JSON.stringify(value)}`;
  const condition = kind === 'cas' ? ` if mod revision is ${expected}` : '';
  const times = `${operation.invokedAt}–${operation.returnedAt ?? '…'} ms`;
  return `#${id} client ${client} ${kind} ${key}${written}${condition} [${times}]: ${describeOutcome(operation.outcome)}`;
}

function describeOutcome(outcome: Outcome): string {
  if (outcome.kind !== 'ok') return `${outcome.kind} (${outcome.reason})`;
  const { wrote, revision, seen } = outcome;
  return `${wrote ? 'wrote' : 'ok'} at revision ${revision}${describeSeen(seen)}`;
}

function describeSeen(seen: Seen): string {
  if (seen.kind === 'unobserved') return '';
  if (seen.kind === 'absent') return ', saw nothing';
  return `, saw ${JSON.stringify(seen.value)} of revision ${seen.modRevision}`;
}
