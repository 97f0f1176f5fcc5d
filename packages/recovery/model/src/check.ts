import type { Coded } from '@reknit/base/codes';
/** The checks that follow a repair. The driver says which of them make sense for a subject. */
export type Check =
  /** The process that was verified is the one that runs. */
  | 'identity'
  /** A write and a read through the client path. */
  | 'canary'
  | 'lag'
  /** Every member that ought to be up is up. */
  | 'redundancy'
  /** All members have equal state hashes at one revision. */
  | 'hash'
  /** Its declared probes are good. */
  | 'probe'
  /** Its own verification passes, if it declares one. */
  | 'own'
  /** Its metrics are back in band, and no new error pattern stands in its log. */
  | 'metrics'
  /** The fault does not recur for a while. */
  | 'soak';

export type Answer = Coded &
  (
    | { readonly kind: 'good'; readonly detail: string }
    | { readonly kind: 'wait'; readonly detail: string }
    /** `errant` names the members at fault, if they are known. */
    | { readonly kind: 'wrong'; readonly detail: string; readonly errant?: readonly string[] }
  );

/**
 * The full verification that follows a repair: the repaired process's identity, a client's view, the cluster's redundancy
 * and state, the subject's own checks, a soak after which its metrics are back in range, and the identity once more. A
 * driver says which checks make sense for its subject.
 */
export const FULL_VERIFICATION: readonly Check[] = [
  'identity',
  'probe',
  'canary',
  'lag',
  'redundancy',
  'hash',
  'own',
  'soak',
  'metrics',
  'identity',
];
