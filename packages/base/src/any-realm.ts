// Checks for an application's values. `instanceof` fails on those of another realm, and Jest runs each test file in one of its own.

const hasTag = (value: unknown, tag: string): boolean => Object.prototype.toString.call(value) === `[object ${tag}]`;

/** Whether `await` would wait for it. */
export const isThenable = (value: unknown): value is PromiseLike<unknown> => typeof Object(value).then === 'function';

/** A Buffer is one too. */
export const isUint8Array = (value: unknown): value is Uint8Array => ArrayBuffer.isView(value) && hasTag(value, 'Uint8Array');

export const isError = (value: unknown): value is Error => value instanceof Error || hasTag(value, 'Error');
