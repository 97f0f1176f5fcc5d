// Reads for which a failure only means that there is nothing to tell.
import { readFileSync } from 'node:fs';

export function orElse<Value, const Fallback>(read: () => Value, fallback: Fallback): Value | Fallback {
  try {
    return read();
  } catch {
    return fallback;
  }
}

export const textOf = (path: string): string => orElse(() => readFileSync(path, 'utf8'), '');

export const lastLineOf = (path: string): string => textOf(path).trimEnd().split('\n').at(-1) ?? '';
