// What passes between the serving thread and the copy thread. A job reads or loads one snapshot, and each of its calls gets one reply.
import { CorruptRecordError, SnapshotError } from '../../errors.js';
import type { LeaseRow } from '../../leases/lease-rows.js';
import type { StoredState } from '../../meta.js';
import type { AppliedPosition } from '../../types.js';
import { PageDamage, type Tree } from '../page-layout.js';
import type { FileHead } from '../page-reader.js';

/** The serving thread keeps the file open, and the transaction's pages from being reused, until it has ended the job. */
export interface ReadTask {
  readonly kind: 'read';
  readonly file: number;
  readonly head: FileHead;
  readonly tables: ReadonlyMap<string, Tree>;
  readonly salt: number;
  readonly state: StoredState;
  readonly bytes: number;
}

/** The copy thread writes and closes the file. Only the serving thread creates, names and removes generations. */
export interface LoadTask {
  readonly kind: 'load';
  readonly file: number;
  readonly path: string;
  readonly salt: number;
  readonly position: AppliedPosition;
}

export type Call =
  | { readonly kind: 'next'; readonly bytesMax: number; readonly into: SharedArrayBuffer }
  | { readonly kind: 'add'; readonly piece: Uint8Array }
  | { readonly kind: 'finish' };

export interface Results {
  /** The piece lies in the call's buffer, or in a larger one if it did not fit. */
  readonly next: { readonly piece: Uint8Array | undefined; readonly checksum: number };
  /** The long keys are new ones, in the order of their ids. */
  readonly add: { readonly leases: readonly LeaseRow[]; readonly longKeys: readonly string[] };
  readonly finish: { readonly state: StoredState };
}

export type Result = Results[keyof Results];

export type Request =
  | { readonly kind: 'begin'; readonly job: number; readonly task: ReadTask | LoadTask }
  | { readonly kind: 'call'; readonly job: number; readonly id: number; readonly call: Call }
  | { readonly kind: 'end'; readonly job: number }
  | { readonly kind: 'exit' };

export type Reply = { readonly job: number; readonly id: number } & ({ readonly result: Result } | { readonly failure: Failure });

/** An error loses its class in a message. */
export type Failure =
  | { readonly kind: 'record'; readonly message: string; readonly table: string; readonly key: Uint8Array }
  | { readonly kind: 'page' | 'snapshot' | 'other'; readonly message: string };

export function failureOf(error: unknown): Failure {
  if (!(error instanceof Error)) return { kind: 'other', message: String(error) };
  const { message } = error;
  if (error instanceof CorruptRecordError) return { kind: 'record', message, table: error.table, key: error.key };
  // A sector that the disk cannot read is damage too.
  if (error instanceof PageDamage || ('code' in error && error.code === 'EIO')) return { kind: 'page', message };
  return { kind: error instanceof SnapshotError ? 'snapshot' : 'other', message };
}

export function errorOf(failure: Failure): Error {
  const { message } = failure;
  if (failure.kind === 'record') return Object.assign(new CorruptRecordError(failure.table, failure.key, ''), { message });
  if (failure.kind === 'page') return new PageDamage(message);
  return failure.kind === 'snapshot' ? new SnapshotError(message) : new Error(message);
}
