import { isError } from './any-realm.js';

/** For calls whose failure only means that there is no result, such as reading a file that may be gone. */
export function attempt<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}

/** Returns undefined if the text is not JSON. */
export const parseJson = (text: string): unknown => attempt(() => JSON.parse(text));

export const messageOf = (error: unknown): string => (isError(error) ? error.message : String(error));
