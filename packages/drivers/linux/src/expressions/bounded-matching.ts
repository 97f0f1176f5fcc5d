// Matches a regular expression against texts in bounded time, whatever they are. V8 switches to a linear-time engine once
// an expression has backtracked too often. That engine supports neither look-around, nor back-references, nor large
// counts. Such expressions are interrupted, and the text that took too long is skipped.
import { setFlagsFromString } from 'node:v8';
import { createContext, Script } from 'node:vm';
import type { Millis } from '@reknit/base';
import { isLinear } from './is-linear.js';

/** Ordinary expressions need microseconds for a line. */
const RUN_MS: Millis = 200;
/** This limits one call to a second, because other calls wait meanwhile. */
const RUNS_MAX = 5;

export interface Matching {
  /** How many texts match. */
  readonly matched: number;
  /** The last text that matches. */
  readonly last?: string;
  /** Texts that were not judged, because the expression needs too long for them. */
  readonly passedOver: number;
}

// The flag applies to all expressions that are compiled from now on, in all threads of the process.
setFlagsFromString('--enable-experimental-regexp-engine-on-excessive-backtracks');

const context: { run: () => void } = { run: () => undefined };
const script = new Script('run()');
createContext(context);

export function matchAll(pattern: string, texts: readonly string[]): Matching {
  const expression = new RegExp(pattern);
  let at = 0;
  let matched = 0;
  let passedOver = 0;
  let last: string | undefined;
  const judge = (): void => {
    for (; at < texts.length; at++) {
      if (!expression.test(texts[at]!)) continue;
      matched++;
      last = texts[at];
    }
  };
  if (isLinear(pattern)) judge();
  // A text that is interrupted twice is skipped, because at least the second time it had a whole run for itself.
  let interruptedAt: number | undefined;
  for (let runs = 0; runs < RUNS_MAX && at < texts.length && !endsInTime(judge); runs++) {
    if (interruptedAt === at) {
      passedOver++;
      at++;
    } else interruptedAt = at;
  }
  return { matched, passedOver: passedOver + texts.length - at, ...(last === undefined ? {} : { last }) };
}

function endsInTime(run: () => void): boolean {
  context.run = run;
  try {
    script.runInContext(context, { timeout: RUN_MS });
    return true;
  } catch (error) {
    if (isTimeout(error)) return false;
    throw error;
  }
}

/** The error comes from another V8 context, so `instanceof` does not work. */
const isTimeout = (error: unknown): boolean =>
  typeof error === 'object' && error !== null && 'code' in error && error.code === 'ERR_SCRIPT_EXECUTION_TIMEOUT';
