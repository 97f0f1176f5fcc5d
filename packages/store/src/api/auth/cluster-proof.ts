// Decides what the proof of the cluster's secret opens while authentication is on.
import type { CallContext, Failure } from '@reknit/grpc';
import type { ApiMember } from '../context.js';

/** Tells whether the call proves the cluster's secret. No call carries such a proof yet. */
export function isProven(_member: ApiMember, _context: CallContext): boolean {
  return false;
}

/**
 * Returns the reason why a call may not use `_system`, if any.
 * @param asRoot returns the failure for a caller who has neither the proof nor the role root
 */
export function systemRefusal(_member: ApiMember, _context: CallContext, asRoot: () => Failure | undefined): Failure | undefined {
  return asRoot();
}

/** Answers with the reason why authentication must not be enabled now, if any. */
export function enableVeto(_member: ApiMember, done: (refusal: Failure | undefined) => void): void {
  done(undefined);
}
