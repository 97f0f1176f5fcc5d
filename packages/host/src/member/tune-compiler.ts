// Tells V8 how soon to optimize a function. By default that takes some thousand calls, which take an idle member many minutes. Until
// then each wake-up costs half as much again. But during a start or a burst an eager compiler would take a fifth of the processors,
// and during a repair, which runs much code for the first time, even the usual one takes more than the copy itself.
import type { EventEmitter } from 'node:events';
import { performance } from 'node:perf_hooks';
import { setInterval } from 'node:timers';
import { setFlagsFromString } from 'node:v8';

const LOOK_EVERY_MS = 1000;
/** A member is at rest if its event loop was used less than this at so many looks in a row. */
const REST = { utilization: 0.1, looks: 10 } as const;
/** Only Node.js 20 is tuned, because V8 complains of flags that it does not know. */
const BUDGETS = { atRest: 4000, usual: 67_584, copying: 1_000_000 } as const;

/** It stays undefined in a program that embeds a member. */
let budget: number | undefined;
let quietLooks = 0;
let copyThreads = 0;

/** The compiling takes seconds, which a member wins back only after minutes. */
export function tuneCompiler(): void {
  if (!process.versions.node.startsWith('20.')) return;
  budget = BUDGETS.usual;
  let last = performance.eventLoopUtilization();
  setInterval(() => {
    const now = performance.eventLoopUtilization();
    quietLooks = performance.eventLoopUtilization(now, last).utilization < REST.utilization ? quietLooks + 1 : 0;
    last = now;
    adjust();
  }, LOOK_EVERY_MS).unref();
}

/** Only the hottest code is optimized until the thread exits. */
export function deferCompiler<Thread extends EventEmitter>(copyThread: Thread): Thread {
  copyThreads++;
  adjust();
  return copyThread.once('exit', () => {
    copyThreads--;
    adjust();
  });
}

function adjust(): void {
  const wanted = copyThreads > 0 ? BUDGETS.copying : quietLooks >= REST.looks ? BUDGETS.atRest : BUDGETS.usual;
  if (budget === undefined || budget === wanted) return;
  budget = wanted;
  setFlagsFromString(`--interrupt-budget=${budget}`);
}
