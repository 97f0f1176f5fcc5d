// Works out what a restore has lost, from the clients' history and the restored keys. Pure.
import type { Millis } from '@reknit/base';
import type { Operation } from '@reknit/simulator';

export interface RestoredKey {
  readonly value: string;
  readonly modRevision: number;
}

export interface Loss {
  readonly acknowledged: number;
  readonly lostWrites: number;
  /** The time from the acknowledgement of the first lost write to the loss of the disks. */
  readonly lostMs: Millis;
  readonly highestRevision: number;
  /** The keys that differ from what the clients had written up to the restored revision. */
  readonly wrongKeys: readonly string[];
}

type Write = Operation & { readonly revision: number; readonly returnedAt: Millis };

export function lossOf(
  operations: readonly Operation[],
  restored: { readonly revision: number; readonly keys: ReadonlyMap<string, RestoredKey> },
  lostAt: Millis,
): Loss {
  const writes = operations
    .flatMap(({ outcome, returnedAt = lostAt, ...rest }): Write[] =>
      outcome.kind === 'ok' && outcome.wrote ? [{ ...rest, outcome, returnedAt, revision: outcome.revision }] : [],
    )
    .sort((a, b) => a.revision - b.revision);
  const lost = writes.filter(({ revision }) => revision > restored.revision);
  const firstLostAt = lost.reduce((first, { returnedAt }) => Math.min(first, returnedAt), lostAt);
  const newest = new Map(writes.filter(({ revision }) => revision <= restored.revision).map((write) => [write.key, write]));
  // A write without an answer may be in the backup, unless it began after one that is not.
  const unanswered = operations.filter(({ outcome, invokedAt }) => outcome.kind === 'unknown' && invokedAt < firstLostAt);
  const isRight = (key: string): boolean => {
    const [found, write] = [restored.keys.get(key), newest.get(key)];
    if (found?.value === write?.value && (found === undefined || found.modRevision === write?.revision)) return true;
    const isLater = found === undefined || found.modRevision > (write?.revision ?? 0);
    return isLater && unanswered.some((each) => each.key === key && each.kind !== 'get' && each.value === found?.value);
  };
  return {
    acknowledged: writes.length,
    lostWrites: lost.length,
    lostMs: lostAt - firstLostAt,
    highestRevision: writes.at(-1)?.revision ?? 0,
    wrongKeys: [...new Set([...newest.keys(), ...restored.keys.keys()])].filter((key) => !isRight(key)),
  };
}
