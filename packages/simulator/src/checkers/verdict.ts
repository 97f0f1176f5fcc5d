import type { Operation, Seen } from '../history/operation.js';

export type LinearizabilityVerdict =
  | { readonly kind: 'linearizable' }
  | {
      readonly kind: 'violation';
      readonly key: string;
      /** The smallest set found that no order explains, sorted by invocation. */
      readonly operations: readonly Operation[];
      readonly reason: string;
    }
  /** No violation was found, but not everything could be searched. */
  | { readonly kind: 'unknown'; readonly why: string };

/** A key whose state is known: before the history began, or after it ended. */
export type KnownState = Exclude<Seen, { readonly kind: 'unobserved' }>;

/** Keys that are not in the map are absent. */
export type InitialStates = ReadonlyMap<string, KnownState>;

export const groupByKey = <Keyed extends { readonly key: string }>(
  operations: readonly Keyed[],
): ReadonlyMap<string, readonly Keyed[]> => Map.groupBy(operations, ({ key }) => key);
