// Waits until a reload has taken effect. The reload commands of nginx and HAProxy only send a signal: the old workers go on
// accepting connections for a moment, and for good if the new configuration is refused.
import type { Millis } from '@reknit/base';
import { type Clock, sleep } from '@reknit/runtime';
import type { ReloadProgress } from './contract.js';
import { RELOAD_WITHIN_MS } from './proxy-files.js';

/** nginx tells its old workers to stop 100 ms after it has started the new ones. */
const SETTLE_MS: Millis = 500;
const LOOK_EVERY_MS = { first: 40, max: 500 };

/**
 * @param progress undefined if the workers cannot be watched; then the whole of `settleMs` is waited
 * @returns the failure, if any
 */
export async function confirmReload(
  clock: Clock,
  progress: (() => ReloadProgress) | undefined,
  settleMs: Millis = SETTLE_MS,
): Promise<string | undefined> {
  if (progress === undefined) return void (await sleep(clock, settleMs));
  const waitWhile = async (stage: ReloadProgress, forMs: Millis): Promise<boolean> => {
    const begun = clock.now();
    while (progress() === stage) {
      const waitedMs = clock.now() - begun;
      if (waitedMs >= forMs) return false;
      await sleep(clock, Math.min(LOOK_EVERY_MS.first + waitedMs / 8, LOOK_EVERY_MS.max));
    }
    return true;
  };
  if (!(await waitWhile('pending', RELOAD_WITHIN_MS)))
    return `its workers were not replaced within ${RELOAD_WITHIN_MS / 1000} s of the reload; see its error log`;
  await waitWhile('switched', settleMs);
  return undefined;
}
