// Each group of a member has a quota of its own. So a group that runs full is a new fault, and does not show that the repair of
// another has failed.

import type { Signal, Verdict } from '@reknit/model';

interface Diagnosed {
  readonly verdict: Verdict;
  readonly facts: { readonly signals: readonly Signal[] };
}

const fullGroups = (signals: readonly Signal[]): readonly string[] =>
  signals.flatMap((signal) => (signal.kind === 'store' && signal.alarm === 'nospace' ? (signal.shards ?? ['default']) : []));

/** Tells whether an earlier diagnosis was about full groups, and these signals show a further one. */
export function isAnotherGroupFull(earlier: Diagnosed | undefined, signals: readonly Signal[]): boolean {
  const known = earlier?.verdict === 'disk-full' ? fullGroups(earlier.facts.signals) : [];
  return known.length > 0 && fullGroups(signals).some((group) => !known.includes(group));
}
