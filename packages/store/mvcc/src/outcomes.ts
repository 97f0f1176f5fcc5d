// The usual outcomes are allocated only once.
import type { Work } from './slicing.js';
import type { MvccError, Outcome, PutResult } from './types.js';

export const PUT_DONE: Outcome<PutResult> = { ok: true, value: { prevKv: undefined } };
export const DONE: Outcome<undefined> = { ok: true, value: undefined };

export const refuse = (error: MvccError): { readonly ok: false; readonly error: MvccError } => ({ ok: false, error });

export function* succeeding<T>(work: Work<T>): Work<Outcome<T>> {
  return { ok: true, value: yield* work };
}
