// Runs V8's top compiler, TurboFan, only while the member is busy. It takes milliseconds for each function, and a request may have to
// wait for that processor. Under a light load this lengthens the tail latency, and the code of the quick compiler, Maglev, is fast enough.
import { performance } from 'node:perf_hooks';
import { setInterval } from 'node:timers';
import { setFlagsFromString } from 'node:v8';
import { PRIVATE_STORE_VARIABLE } from '@reknit/runtime/save-memory';

/** A newer V8 would complain of flags that it does not know. */
const NEWEST_TUNED_NODE = 26;
/** A burst gets TurboFan back within two such intervals. */
const CHECK_INTERVAL_MS = 500;
/** A few hundred lone writes a second use less than this share of the event loop. */
const BUSY_UTILIZATION = 0.2;
/** By default Maglev waits for 400 calls, which take a quiet member minutes. */
const EARLY_MAGLEV = '--invocation-count-for-maglev=100';

/** The flags hold for the whole process, so a program that embeds a member does not call this. */
export function tuneCompiler(): void {
  if (Number.parseInt(process.versions.node, 10) > NEWEST_TUNED_NODE) return;
  // A member that saves memory has its own rule for the compilers.
  if (process.env[PRIVATE_STORE_VARIABLE] !== undefined) return;
  setFlagsFromString(EARLY_MAGLEV);
  // Without this, what Maglev compiles in a quiet time would never be optimized further.
  setFlagsFromString('--force-emit-interrupt-budget-checks');
  let last = performance.eventLoopUtilization();
  let wasBusy = true;
  setInterval(() => {
    const now = performance.eventLoopUtilization();
    const isBusy = performance.eventLoopUtilization(now, last).utilization >= BUSY_UTILIZATION;
    if (isBusy !== wasBusy) setFlagsFromString(isBusy ? '--turbofan' : '--no-turbofan');
    [last, wasBusy] = [now, isBusy];
  }, CHECK_INTERVAL_MS).unref();
}
