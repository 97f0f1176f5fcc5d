// Invariants are checked in production too: a broken one must stop the process before it
// can write or acknowledge anything that follows from it.

/** A broken invariant is a bug in Reknit, never a fault of the environment. No code may catch it and carry on. */
export class InvariantError extends Error {
  override readonly name: string = 'InvariantError';
}

/** @param detail returns the values to report. It is called only on failure. */
export function assert(condition: boolean, invariant: string, detail?: () => unknown): asserts condition {
  if (condition) return;
  const values = detail === undefined ? '' : ` (${JSON.stringify(detail(), stringifyBigint)})`;
  throw new InvariantError(`${invariant}${values}`);
}

/** Ends a switch over a union: the compiler proves that no case is missing. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable value ${JSON.stringify(value, stringifyBigint)}`);
}

const stringifyBigint = (_key: string, value: unknown): unknown => (typeof value === 'bigint' ? value.toString() : value);
