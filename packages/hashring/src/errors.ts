// All errors of this package. The code is stable, and the message names the cause and the cure.

export type HashRingErrorCode =
  /** A ring of no nodes can answer nothing. */
  | 'empty-ring'
  | 'duplicate-node'
  /** An id is empty or not a string. */
  | 'bad-id'
  /** A weight is zero, negative, infinite or not a number. */
  | 'bad-weight'
  /** Jump hash has no weights. */
  | 'weights-unsupported'
  /** The domain paths differ in length or are too deep. */
  | 'bad-domain'
  /** A setting is out of range. */
  | 'bad-option'
  | 'unknown-node'
  /** There are more replicas than nodes. */
  | 'too-many-replicas'
  /** There are more replicas than failure domains, and each replica must have its own. */
  | 'too-few-domains'
  /** No eligible node can take another replica. */
  | 'no-room'
  /** The virtual nodes would take too much memory. */
  | 'too-many-points'
  /** This package did not write the text. */
  | 'foreign'
  /** This package wrote the text, but it was changed since. */
  | 'damaged'
  /** A later version of this package wrote the text. */
  | 'later-format'
  /** Too many replicas of a key are dead to move it without losing what was acknowledged. */
  | 'quorum-lost'
  /** The progress or placement belongs to another plan. */
  | 'other-plan';

export class HashRingError extends Error {
  override readonly name: string = 'HashRingError';
  readonly code: HashRingErrorCode;

  constructor(code: HashRingErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export function refuse(code: HashRingErrorCode, message: string): never {
  throw new HashRingError(code, message);
}

/** @throws 'bad-option' unless `value` is a whole number from `min` to `max` */
export function requireWhole(name: string, value: number, min: number, max: number): void {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return;
  refuse('bad-option', `${name} is ${String(value)}; it must be a whole number from ${min} to ${max}`);
}
